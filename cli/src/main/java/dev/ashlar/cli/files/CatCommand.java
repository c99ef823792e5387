package dev.ashlar.cli.files;

import dev.ashlar.cli.ClusterOptions;
import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Progress;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.output.StandardOutput;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.cli.remote.FileCommand;
import dev.ashlar.cli.transfer.Get;
import dev.ashlar.cli.transfer.SalvagingCopy;
import dev.ashlar.cli.walk.Tasks;
import java.io.IOException;
import java.util.List;
import org.apache.commons.cli.Options;

/** {@code ashlar cat}: writes files to standard output. */
public final class CatCommand extends FileCommand {
  public CatCommand() {
    super(
        "cat REMOTE...", "write files to standard output", "", "ashlar cat /docs/notes.txt | less");
  }

  @Override
  public Options options() {
    return ClusterOptions.all();
  }

  @Override
  public int run(Invocation in) throws UsageException, IOException {
    List<String> sources =
        CommandOptions.remotes(in.operands(1, Integer.MAX_VALUE, "at least one REMOTE"));
    return print(in, sources, "cat", false);
  }

  static int print(Invocation in, List<String> sources, String command, boolean skipErrors)
      throws UsageException, IOException {
    Terminal terminal = in.terminal().outIsTerminal() ? in.terminal().unwatched() : in.terminal();
    StandardOutput out = new StandardOutput(terminal);
    try (Connection connection = Connection.open(in);
        Progress progress = Progress.start(command, terminal, skipErrors)) {
      connection.fs().snapshots().pinExisting();
      SalvagingCopy salvaging = skipErrors ? new SalvagingCopy(progress) : null;
      Tasks tasks = new Tasks(1, sentence -> reportError(out, progress, command, sentence));
      try (Get get = new Get(connection.files(), tasks, progress, salvaging)) {
        for (String source : sources) {
          if (out.isOpen() && !tasks.stopped()) {
            tasks.guard(source, () -> get.stream(source, out));
          }
        }
      }
      if (out.readerGone()) {
        return ExitCode.READER_GONE;
      }
      boolean lost = salvaging != null && salvaging.summarize();
      return tasks.failures() == 0 && !lost ? ExitCode.GOOD : ExitCode.FAILED;
    }
  }

  /** Reports an error unless the output pipe was closed, which is normal with head(1). */
  private static void reportError(
      StandardOutput out, Progress progress, String command, String sentence) {
    if (!out.readerGone()) {
      progress.say("ashlar " + command + ": " + sentence);
    }
  }
}
