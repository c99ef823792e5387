package dev.ashlar.cli.files;

import dev.ashlar.cli.ClusterOptions;
import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.LocalPaths;
import dev.ashlar.cli.Progress;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.cli.remote.Destination;
import dev.ashlar.cli.remote.FileCommand;
import dev.ashlar.cli.transfer.Copy;
import dev.ashlar.cli.walk.Tasks;
import dev.ashlar.protocol.internal.text.ShellWords;
import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import org.apache.commons.cli.Options;

/** cp: clones files and trees within the cluster. */
public final class CpCommand extends FileCommand {
  private static final int PARALLEL = 64;

  public CpCommand() {
    super(
        "cp [-r] [-n] SOURCE... TARGET",
        "clone files within the cluster, without copying data",
        """
        TARGET is an existing directory or the name of the copy. A copy shares its stored data and its
        policy with the source, so it takes no space and adds no redundancy. Changing one does not affect
        the other. Each file is cloned atomically; a tree is cloned file by file.
        A file that is replaced keeps its owner, mode and ACL. A new one gets the mode of its source, less the umask.
        -r preserves symbolic links, the modes of new files and directories, modification times and
        directory policies.
        As in sync, the paths may be written :/PATH. For local files, use put and get.
        """,
        "ashlar cp /images/base.raw /images/vm1.raw",
        "ashlar cp -r /projects /backup/monday");
  }

  @Override
  public Options options() {
    return ClusterOptions.all()
        .addOption("r", "recursive", false, "copy directories recursively")
        .addOption("n", "no-clobber", false, "fail rather than replace an existing file");
  }

  /** Beside a path with a colon, one without it is meant to be local, if it can be. */
  private static void requireOneSide(List<String> operands) throws UsageException {
    if (operands.stream().noneMatch(CommandOptions::isMarked)) {
      return;
    }
    for (int i = 0; i < operands.size(); i++) {
      String operand = operands.get(i);
      if (!CommandOptions.isMarked(operand)
          && (!operand.startsWith("/")
              || Files.exists(LocalPaths.of(operand.replaceFirst("(?s)^(/+[^/]*).*", "$1"))))) {
        throw new UsageException(
            "cp clones within the cluster, but '%s' has no colon. If it is local, use %s; otherwise give it a colon too"
                .formatted(
                    operand,
                    ShellWords.command("ashlar %s", i == operands.size() - 1 ? "get" : "put")));
      }
    }
  }

  @Override
  public int run(Invocation in) throws UsageException, IOException {
    List<String> typed = in.operands(2, Integer.MAX_VALUE, "at least one SOURCE and then TARGET");
    requireOneSide(typed);
    List<String> operands = CommandOptions.remotes(typed);
    List<String> sources = operands.subList(0, operands.size() - 1);
    try (Connection connection = Connection.open(in);
        Progress progress = Progress.start(name(), in.terminal())) {
      connection.fs().snapshots().pinExisting();
      Destination to = Destination.of(connection.files(), operands.getLast(), !in.has("r"));
      CommandOptions.requireDirectory(sources, operands.getLast(), to.directory() != null);
      Tasks tasks = new Tasks(PARALLEL, sentence -> progress.say("ashlar cp: " + sentence));
      new Copy(connection.files(), tasks, progress, sources, in.has("r"), !in.has("n")).to(to);
      return tasks.failures() == 0 ? ExitCode.GOOD : ExitCode.FAILED;
    }
  }
}
