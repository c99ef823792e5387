package dev.ashlar.cli.files;

import dev.ashlar.cli.ClusterOptions;
import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Progress;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.cli.remote.Destination;
import dev.ashlar.cli.remote.FileCommand;
import dev.ashlar.cli.remote.RemoteFiles;
import dev.ashlar.cli.transfer.OwnMounts;
import dev.ashlar.cli.transfer.Put;
import dev.ashlar.cli.walk.Tasks;
import dev.ashlar.client.StageOptions;
import java.io.IOException;
import java.nio.channels.Channels;
import java.util.List;
import org.apache.commons.cli.Options;

/** {@code ashlar put}: copies local files into the cluster. */
public final class PutCommand extends FileCommand {
  static final int PARALLEL = 16;
  static final int MAX_PARALLEL = 256;

  /** Small files mostly wait for a shared batch commit, so more of them run concurrently. */
  private static final int SMALL_PER_LARGE = 8;

  public PutCommand() {
    super(
        "put [-r] LOCAL... REMOTE",
        "copy local files into the cluster",
        """
        REMOTE is an existing directory, or the name of the copy in one. LOCAL may be '-' for standard input.
        As in sync, REMOTE may be written :/PATH.
        Each file appears atomically once it is durable; an interrupted put leaves the old file in place,
        and is resumed for a large file. A file that is replaced keeps its owner, mode and ACL.
        A new file gets the mode of its source, or 0644 for standard input, less the umask.
        A file that shrinks or is modified while it is being read is not stored. A file that only grows is
        stored at its original length, with a warning. Holes in sparse files are preserved.
        -r preserves symbolic links, modification times (years 1678 to 2261), and the modes of new files and directories.
        Names and link targets keep their bytes. Local paths are limited to 4095 bytes.
        """,
        "ashlar put report.pdf /docs/",
        "ashlar put -r photos /backup",
        "tar c . | ashlar put - /backup/tree.tar");
  }

  @Override
  public Options options() {
    return ClusterOptions.all()
        .addOption("r", "recursive", false, "copy directories recursively")
        .addOption(
            CommandOptions.value(
                "policy",
                "POLICY",
                "redundancy policy, such as rs-6-3 or mirror-3 (default: the directory's)"))
        .addOption(
            CommandOptions.value(
                "parallel",
                "N",
                "files to copy in parallel; for small files, "
                    + SMALL_PER_LARGE
                    + " times as many (default "
                    + PARALLEL
                    + ")"));
  }

  @Override
  public int run(Invocation in) throws UsageException, IOException {
    List<String> operands = in.operands(2, Integer.MAX_VALUE, "at least one LOCAL and then REMOTE");
    List<String> sources = operands.subList(0, operands.size() - 1);
    String remote = CommandOptions.remote(operands.getLast());
    for (String source : sources) {
      CommandOptions.requireLocal(
          source, "Use 'ashlar get' to copy out of the cluster, or 'ashlar cp' within it");
    }
    StageOptions stage = StageOptions.DEFAULT.withPolicy(CommandOptions.policy(in));
    int parallel = in.integer("parallel", PARALLEL, 1, MAX_PARALLEL);
    boolean standardInput = sources.contains("-");
    if (standardInput && sources.size() > 1) {
      throw new UsageException("'-' (standard input) cannot be combined with other sources");
    }
    try (Connection connection = Connection.open(in);
        Progress progress = Progress.start("put", in.terminal())) {
      RemoteFiles files = connection.files();
      Destination to = Destination.of(files, remote, !in.has("r"));
      Tasks tasks =
          new Tasks(
              parallel * SMALL_PER_LARGE, sentence -> progress.say("ashlar put: " + sentence));
      Put put = new Put(files, tasks, parallel, progress, stage);
      if (standardInput) {
        if (to.place() == null || to.mustBeDirectory()) {
          throw new FailedException(
              remote + " is a directory: specify a file name for standard input");
        }
        put.stream(Channels.newChannel(in.terminal().in()), to.place());
        return ExitCode.GOOD;
      }
      CommandOptions.requireDirectory(sources, remote, to.directory() != null);
      if (in.has("r")) {
        put.avoid(OwnMounts.of(connection.fs(), Connection.config(in).masters()));
      }
      put.copy(sources, to, in.has("r"));
      return tasks.failures() == 0 ? ExitCode.GOOD : ExitCode.FAILED;
    }
  }
}
