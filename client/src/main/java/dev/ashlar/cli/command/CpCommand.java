package dev.ashlar.cli.command;

import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Progress;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.internal.CommandOptions;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.cli.remote.Destination;
import dev.ashlar.cli.transfer.Copy;
import dev.ashlar.cli.transfer.Tasks;
import java.io.IOException;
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
        -r preserves symbolic links, modes, modification times and directory policies.
        """,
        "ashlar cp /images/base.raw /images/vm1.raw",
        "ashlar cp -r /projects /backup/monday");
  }

  @Override
  public Options options() {
    return Connection.options()
        .addOption("r", "recursive", false, "copy directories recursively")
        .addOption("n", "no-clobber", false, "fail rather than replace an existing file");
  }

  @Override
  public int run(Invocation in) throws UsageException, IOException {
    List<String> operands =
        CommandOptions.remotes(
            in.operands(2, Integer.MAX_VALUE, "at least one SOURCE and then TARGET"));
    List<String> sources = operands.subList(0, operands.size() - 1);
    try (Connection connection = Connection.open(in);
        Progress progress = Progress.start(name(), in.terminal())) {
      Destination to = Destination.of(connection.files(), operands.getLast(), !in.has("r"));
      CommandOptions.requireDirectory(sources, operands.getLast(), to.directory() != null);
      Tasks tasks = new Tasks(PARALLEL, sentence -> progress.say("ashlar cp: " + sentence));
      new Copy(connection.files(), tasks, progress, sources, in.has("r"), !in.has("n")).to(to);
      return tasks.failures() == 0 ? ExitCode.GOOD : ExitCode.FAILED;
    }
  }
}
