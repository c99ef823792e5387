package dev.ashlar.torture;

import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.DescribedCommand;
import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.UsageException;
import dev.ashlar.linux.LocalFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.commons.cli.Options;

/** {@code ashlar torture}: tests a real cluster under real, seeded faults. */
public final class TortureCommand extends DescribedCommand {
  private static final int MAX_MINUTES = 60 * 24 * 30;
  private static final int FIRST_PORT = 21_000;
  private static final int LAST_PORT = 65_000;
  private static final String AILMENTS =
      Stream.of(DiskAilment.values()).map(DiskAilment::label).collect(Collectors.joining(", "));

  private final ServerCommandFactory program;

  public TortureCommand(ServerCommandFactory program) {
    super(
        "torture [--minutes M] [--seed S] [--dir D] [--port P] [--tolerable] [--ailments LIST]",
        "inject faults into a local test cluster and verify its data",
        """
        Starts 3 masters and 7 chunk servers as separate processes. Clients put, replace, append, overwrite,
        punch holes, clone, rename, delete and read, and check every result against a model.
        Faults include killed and paused processes, power cuts, I/O errors, flipped bits, full and destroyed
        disks, and network partitions. After each round the faults are cleared and the cluster must recover.
        With an even seed, the cluster is 75 % full from the start. It first loses a disk or a server, which must
        leave the clients a third of the free space. Its disks grow after the first round.
        The final phase destroys more disks than the policy tolerates and checks that the loss is reported.

        With --ailments, a smaller cluster with SSDs starts empty with any seed, and gets one kind of ailing disk
        at a time instead. No operation may then take over 15 s, and health must name the disk.
        Disk faults need /dev/fuse and partitions need network namespaces, so run as root or with user
        namespaces enabled. Unavailable fault types are reported and skipped.
        The seed determines the faults, but not their exact timing. The exit code is 0 only if every check
        passed; the directory is then removed, unless it was given with --dir.
        """,
        "ashlar torture --minutes 30",
        "ashlar torture --minutes 5 --seed 42",
        "ashlar torture --ailments hang,slow --minutes 0");
    this.program = program;
  }

  @Override
  public Options options() {
    return new Options()
        .addOption(
            CommandOptions.value(
                "minutes", "M", "keep starting new rounds for this long (default 5)"))
        .addOption(
            CommandOptions.value("seed", "S", "seed for the sequence of faults (default: random)"))
        .addOption(
            CommandOptions.value(
                "dir", "D", "a new or empty directory (default: a temporary directory)"))
        .addOption(
            CommandOptions.value(
                "port",
                "P",
                "first of 20 ports, used if network namespaces are unavailable (default 21000)"))
        .addOption(
            CommandOptions.flag(
                "tolerable",
                "skip the final phase, which destroys more disks than the policy tolerates"))
        .addOption(CommandOptions.value("ailments", "LIST", "all, or some of " + AILMENTS));
  }

  private static List<DiskAilment> ailments(String list) throws UsageException {
    List<DiskAilment> chosen = new ArrayList<>();
    for (String label : (list.equals("all") ? AILMENTS : list).split(", ?", -1)) {
      chosen.add(
          Stream.of(DiskAilment.values())
              .filter(ailment -> ailment.label().equals(label))
              .findFirst()
              .orElseThrow(() ->
                  new UsageException("--ailments: '" + label + "' is not one of " + AILMENTS)));
    }
    return chosen;
  }

  @Override
  public int run(Invocation in) throws UsageException, IOException {
    in.operands(0, 0, "no operands");
    int minutes = in.integer("minutes", 5, 0, MAX_MINUTES);
    int seed =
        in.integer("seed", (int) (System.nanoTime() & Integer.MAX_VALUE), 0, Integer.MAX_VALUE);
    int port = in.integer("port", FIRST_PORT, 1024, LAST_PORT);
    String list = in.text("ailments");
    List<DiskAilment> ailments = list == null ? List.of() : ailments(list);
    if (UserNamespace.isNeeded()) {
      return UserNamespace.reexecute();
    }
    String given = in.text("dir");
    Path dir = given == null ? Files.createTempDirectory("ashlar-torture") : Path.of(given);
    dir = dir.toAbsolutePath().normalize();
    if (!isEmpty(dir)) {
      throw new FailedException(dir + " is not an empty directory: choose another with --dir");
    }
    Torture torture = new Torture(program, dir, port, in.terminal());
    Duration time = Duration.ofMinutes(minutes);
    boolean good =
        ailments.isEmpty()
            ? torture.run(seed, time, !in.has("tolerable"))
            : torture.runAilments(seed, time, ailments);
    if (good && given == null) {
      LocalFiles.delete(dir);
    }
    return good ? ExitCode.GOOD : ExitCode.FAILED;
  }

  private static boolean isEmpty(Path dir) throws IOException {
    if (!Files.exists(dir)) {
      return true;
    }
    if (!Files.isDirectory(dir)) {
      return false;
    }
    try (Stream<Path> files = Files.list(dir)) {
      return files.findAny().isEmpty();
    }
  }
}
