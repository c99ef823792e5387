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
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.commons.cli.Option;
import org.apache.commons.cli.Options;
import org.jspecify.annotations.Nullable;

/** risk: the files and volumes that a loss would make unreadable. */
public final class RiskCommand extends DescribedCommand {
  private static final Duration TIMEOUT = Duration.ofSeconds(30);

  /** The file that backs a volume or a volume snapshot. */
  private static final Pattern VOLUME_FILE = Pattern.compile("/\\.volumes/([^./][^/]*)");

  /** The masters name a volume that has no path like this. */
  private static final Pattern WITHOUT_PATH =
      Pattern.compile("\\((removed|unfinished) volume (.+)\\)");

  private static final Pattern IN_SNAPSHOT =
      Pattern.compile(
          "(/\\.volumes/\\.snapshots/[^/]+|/\\.snapshots/[^/]+/\\.volumes)/([^./][^/]*)");

  private enum Kind {
    FILE,
    VOLUME,
    SNAPSHOT
  }

  /** A line of the text output. */
  private record Loss(Kind kind, String name, boolean alreadyUnreadable) {
    static Loss ofVolume(String name, boolean alreadyUnreadable) {
      return new Loss(name.contains("@") ? Kind.SNAPSHOT : Kind.VOLUME, name, alreadyUnreadable);
    }

    static Loss of(RiskPage.File file) {
      Matcher hidden = WITHOUT_PATH.matcher(file.path());
      if (hidden.matches()) {
        return ofVolume(hidden.group(2) + " (" + hidden.group(1) + ")", file.alreadyUnreadable());
      }
      Matcher frozen = IN_SNAPSHOT.matcher(file.path());
      return frozen.matches()
          ? new Loss(
              Kind.SNAPSHOT,
              frozen.group(2) + " (in " + frozen.group(1) + ")",
              file.alreadyUnreadable())
          : new Loss(Kind.FILE, file.path(), file.alreadyUnreadable());
    }

    String line() {
      return "%-7s %s%s"
          .formatted(
              kind.name().toLowerCase(Locale.ROOT),
              Terminal.harmless(name),
              alreadyUnreadable ? "  (already unreadable)" : "");
    }
  }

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

  static void print(Result result, PrintStream out) {
    List<Loss> losses =
        Stream.concat(
                result.volumes().stream()
                    .map(volume -> Loss.ofVolume(volume.name(), volume.alreadyUnreadable())),
                result.files().stream().map(Loss::of))
            .sorted(Comparator.comparing(Loss::kind))
            .toList();
    losses.forEach(each -> out.println(each.line()));
    String loss = "After this loss (" + Plural.of(result.disks().size(), "disk") + ")";
    if (result.safe()) {
      out.println(loss + ", all files and volumes would stay readable");
      if (result.absorption() != null) {
        out.println(
            "The remaining disks could rebuild the lost blocks: "
                + AbsorptionText.answer(result.absorption()));
      }
    } else {
      out.printf("%s, %s would be unreadable%n", loss, count(losses));
    }
  }

  private static String count(List<Loss> losses) {
    Map<Kind, Long> counts =
        losses.stream().collect(Collectors.groupingBy(Loss::kind, Collectors.counting()));
    String files = Plural.of(counts.getOrDefault(Kind.FILE, 0L), "file");
    String volumes = Plural.of(counts.getOrDefault(Kind.VOLUME, 0L), "volume");
    long snapshots = counts.getOrDefault(Kind.SNAPSHOT, 0L);
    return snapshots == 0
        ? files + " and " + volumes
        : files + ", " + volumes + " and " + Plural.of(snapshots, "snapshot");
  }
}
