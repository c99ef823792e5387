package dev.ashlar.cli.files;

import dev.ashlar.cli.ClusterOptions;
import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Progress;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.cli.remote.FileCommand;
import dev.ashlar.cli.transfer.Get;
import dev.ashlar.cli.transfer.LocalDestination;
import dev.ashlar.cli.transfer.OwnMounts;
import dev.ashlar.cli.transfer.SalvagingCopy;
import dev.ashlar.cli.walk.Tasks;
import java.io.IOException;
import java.util.List;
import org.apache.commons.cli.Options;

/** {@code ashlar get}: copies files out of the cluster. */
public final class GetCommand extends FileCommand {
  public GetCommand() {
    super(
        "get [-r] [--skip-errors] REMOTE... LOCAL",
        "copy files out of the cluster",
        """
        LOCAL is an existing directory, the name of the copy, or '-' for standard output. As in sync, REMOTE may be written :/PATH.
        All data is verified against its checksums. A file gets its final name only after it has been
        completely written and synced. Holes in sparse files are preserved. An interrupted get of a large file is
        resumed. A file that is replaced keeps its owner, mode and ACL.
        --skip-errors saves damaged files too: lost bytes become zeros, and their ranges are listed. It does not resume.
        -r preserves symbolic links, modification times, and the modes of new files.
        Local paths, including the 49-byte temporary name of a file being written, are limited to 4095 bytes.
        """,
        "ashlar get /docs/report.pdf .",
        "ashlar get -r /backup/photos restored",
        "ashlar get /backup/tree.tar - | tar x");
  }

  @Override
  public Options options() {
    return ClusterOptions.all()
        .addOption("r", "recursive", false, "copy directories recursively")
        .addOption(
            CommandOptions.flag(
                "skip-errors",
                "write everything readable, with zeros for lost bytes; exits 1 if any is lost"))
        .addOption(
            CommandOptions.value(
                "parallel",
                "N",
                "files to copy in parallel (default " + PutCommand.PARALLEL + ")"));
  }

  @Override
  public int run(Invocation in) throws UsageException, IOException {
    List<String> operands = in.operands(2, Integer.MAX_VALUE, "at least one REMOTE and then LOCAL");
    List<String> sources = CommandOptions.remotes(operands.subList(0, operands.size() - 1));
    String local = operands.getLast();
    if (local.isEmpty()) {
      throw new UsageException("LOCAL is empty: use '.' for the current directory");
    }
    CommandOptions.requireLocal(
        local, "Use 'ashlar put' to copy into the cluster, or 'ashlar cp' within it");
    int parallel = in.integer("parallel", PutCommand.PARALLEL, 1, PutCommand.MAX_PARALLEL);
    if (local.equals("-") || local.equals("/dev/stdout")) {
      return toStandardOutput(in, sources);
    }
    LocalDestination to = LocalDestination.of(local);
    CommandOptions.requireDirectory(sources, local, to.directory());
    try (Connection connection = Connection.open(in);
        Progress progress = Progress.start("get", in.terminal(), in.has("skip-errors"))) {
      connection.fs().snapshots().pinExisting();
      SalvagingCopy salvaging = in.has("skip-errors") ? new SalvagingCopy(progress) : null;
      Tasks tasks = new Tasks(parallel, sentence -> progress.say("ashlar get: " + sentence));
      try (Get get = new Get(connection.files(), tasks, progress, salvaging)) {
        if (in.has("r")) {
          get.avoid(OwnMounts.of(connection.fs(), Connection.config(in).masters()));
        }
        get.copy(sources, to, in.has("r"));
      }
      boolean lost = salvaging != null && salvaging.summarize();
      return tasks.failures() == 0 && !lost ? ExitCode.GOOD : ExitCode.FAILED;
    }
  }

  private static int toStandardOutput(Invocation in, List<String> sources)
      throws UsageException, IOException {
    if (sources.size() > 1 || in.has("r")) {
      throw new UsageException(
          "Only one file can be written to '-' (standard output); use cat for several");
    }
    return CatCommand.print(in, sources, "get", in.has("skip-errors"));
  }
}
