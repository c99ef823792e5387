package dev.ashlar.cli;

import dev.ashlar.linux.Libc;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import org.apache.commons.cli.Option;

/** Asks the person at a terminal before a command does what is hard to undo. */
public final class Confirmation {
  private static final int STANDARD_INPUT = 0;

  private Confirmation() {}

  /** False in a script, which is never asked. */
  public static boolean isPossible(Terminal terminal) {
    return terminal.errIsTerminal() && Libc.terminalColumns(STANDARD_INPUT) >= 0;
  }

  /** The option with which a script passes {@link #require}. */
  public static Option option() {
    return CommandOptions.flag("yes", "do not ask; needed without a terminal");
  }

  /**
   * Goes on if --yes was given or the person at the terminal agrees, and fails otherwise.
   *
   * @param consequence a sentence that says what cannot be undone
   */
  public static void require(Invocation in, String consequence) throws IOException {
    if (in.has("yes")) {
      return;
    }
    if (!isPossible(in.terminal())) {
      throw new FailedException(
          consequence + " Nothing was changed. To go on, repeat the command with --yes");
    }
    if (!ask(in.terminal(), consequence + " Go on?")) {
      throw new FailedException("Nothing was changed");
    }
  }

  /** Returns whether the answer is yes. */
  public static boolean ask(Terminal terminal, String question) throws IOException {
    terminal.err().print(question + " [y/N] ");
    terminal.err().flush();
    String answer =
        new BufferedReader(new InputStreamReader(terminal.in(), StandardCharsets.UTF_8)).readLine();
    return answer != null && answer.matches("(?i)\\s*y(es)?\\s*");
  }
}
