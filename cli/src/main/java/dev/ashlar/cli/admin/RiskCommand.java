package dev.ashlar.cli.admin;

import dev.ashlar.cli.ClusterOptions;
import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.DescribedCommand;
import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Json;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.cli.status.AbsorptionText;
import dev.ashlar.cli.status.SpaceOutlook;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.Plural;
import dev.ashlar.protocol.internal.capacity.Absorption;
import dev.ashlar.protocol.internal.health.HealthCode;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.RiskPage;
import java.io.IOException;
import java.io.PrintStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.commons.cli.Option;
import org.apache.commons.cli.Options;
import org.jspecify.annotations.Nullable;

/** risk: the files and volumes that a loss would make unreadable. */
public final class RiskCommand extends DescribedCommand {
  private static final Duration TIMEOUT = Duration.ofSeconds(30);

  /** The file that backs a volume or a volume snapshot. */
  private static final Pattern VOLUME_FILE = Pattern.compile("/\\.volumes/([^./][^/]*)");

  record LostDisk(String id, String server, String path) {}

  record Volume(String name, boolean alreadyUnreadable) {}

  /**
   * The components are the JSON fields.
   *
   * @param absorption null if the loss names no disk, or the leader has no estimate
   */
  record Result(
      boolean safe,
      List<LostDisk> disks,
      long chunks,
      List<RiskPage.File> files,
      List<Volume> volumes,
      @Nullable Absorption absorption) {}

  public RiskCommand() {
    super(
        "risk --lose server=NAME|domain=NAME|disk=ID ... [--json]",
        "list the files and volumes that a loss would make unreadable",
        """
        Assumes that everything named fails at once, in addition to current failures. Changes nothing.
        Exits with 0 if all data would stay readable, 1 if not or on failure, and 2 for an unknown name.
        """,
        "ashlar risk --lose server=server-1",
        "ashlar risk --lose domain=rack1 --lose disk=7c6a8272 --json");
  }

  @Override
  public Options options() {
    return ClusterOptions.all()
        .addOption(
            Option.builder()
                .longOpt("lose")
                .hasArgs()
                .argName("KIND=NAME")
                .desc(
                    "a server, domain or disk that is assumed lost; a disk is named as for 'ashlar disk'; may be repeated")
                .get())
        .addOption(CommandOptions.flag("json", "print one JSON object"));
  }

  @Override
  public int run(Invocation in) throws UsageException, IOException {
    in.operands(0, 0, "the losses after --lose");
    if (!in.has("lose")) {
      throw new UsageException("Give --lose server=NAME, --lose domain=NAME or --lose disk=ID");
    }
    List<LossSelector> selectors = new ArrayList<>();
    for (String text : in.line().getOptionValues("lose")) {
      selectors.add(LossSelector.parse(text));
    }
    try (Connection connection = Connection.open(in, TIMEOUT)) {
      Result result = analyze(connection.fs(), select(connection.fs(), selectors));
      if (in.has("json")) {
        in.terminal().out().println(Json.pretty(result));
      } else {
        print(result, in.terminal().out());
        connection.fs().admin().health().reasons().stream()
            .filter(HealthCode.DATA_NARROW::matches)
            .forEach(reason -> in.terminal().out().println(Terminal.harmless(reason.message())));
      }
      return result.safe() ? ExitCode.GOOD : ExitCode.FAILED;
    }
  }

  static ClusterStatus leaderStatus(AshlarFileSystem fs) throws IOException {
    var _ = fs.admin().health(); // waits out an election: only the leader's status lists disks
    ClusterStatus status = fs.admin().status();
    if (!status.answeredBy().equals(status.leader())) {
      throw new FailedException("The masters are electing a leader: try again");
    }
    return status;
  }

  private static Set<ClusterStatus.Disk> select(AshlarFileSystem fs, List<LossSelector> selectors)
      throws UsageException, IOException {
    ClusterStatus status = leaderStatus(fs);
    Set<ClusterStatus.Disk> disks = new LinkedHashSet<>();
    for (LossSelector selector : selectors) {
      disks.addAll(selector.disks(status, fs.admin()));
    }
    return disks;
  }

  static Result analyze(AshlarFileSystem fs, Set<ClusterStatus.Disk> disks) throws AshlarException {
    long[] ids = disks.stream().mapToLong(ClusterStatus.Disk::id).toArray();
    Map<String, Boolean> paths = new TreeMap<>();
    long chunks = 0;
    for (RiskPage.Cursor cursor = RiskPage.Cursor.START; cursor != null; ) {
      RiskPage page = fs.admin().risk(ids, cursor);
      page.files()
          .forEach(file -> paths.merge(file.path(), file.alreadyUnreadable(), Boolean::logicalOr));
      chunks += page.chunks();
      cursor = page.next();
    }
    List<RiskPage.File> files = new ArrayList<>();
    List<Volume> volumes = new ArrayList<>();
    paths.forEach((path, alreadyUnreadable) -> {
      Matcher volume = VOLUME_FILE.matcher(path);
      if (volume.matches()) {
        volumes.add(new Volume(volume.group(1), alreadyUnreadable));
      } else {
        files.add(new RiskPage.File(path, alreadyUnreadable));
      }
    });
    List<LostDisk> lost =
        disks.stream()
            .map(disk -> new LostDisk(DiskName.id(disk.id()), disk.server(), disk.path()))
            .toList();
    List<Absorption> answer =
        ids.length == 0 ? List.of() : SpaceOutlook.absorptions(fs.admin(), ids);
    return new Result(
        paths.isEmpty(), lost, chunks, files, volumes, answer.isEmpty() ? null : answer.getFirst());
  }

  private static void print(Result result, PrintStream out) {
    result
        .files()
        .forEach(file -> out.println(line("file    ", file.path(), file.alreadyUnreadable())));
    result
        .volumes()
        .forEach(
            volume -> out.println(line("volume  ", volume.name(), volume.alreadyUnreadable())));
    String loss = "After this loss (" + Plural.of(result.disks().size(), "disk") + ")";
    if (result.safe()) {
      out.println(loss + ", all files and volumes would stay readable");
      if (result.absorption() != null) {
        out.println(
            "The remaining disks could rebuild the lost blocks: "
                + AbsorptionText.answer(result.absorption()));
      }
    } else {
      out.printf(
          "%s, %s and %s would be unreadable%n",
          loss,
          Plural.of(result.files().size(), "file"),
          Plural.of(result.volumes().size(), "volume"));
    }
  }

  private static String line(String label, String name, boolean alreadyUnreadable) {
    return label + Terminal.harmless(name) + (alreadyUnreadable ? "  (already unreadable)" : "");
  }
}
