package dev.ashlar.cli.internal;

import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.posix.Libc;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;

/** Asks the person at a terminal before a command does what is hard to undo. */
public final class Confirmation {
  private static final int STANDARD_INPUT = 0;

  private Confirmation() {}

  /** False in a script, which is never asked. */
  public static boolean isPossible(Terminal terminal) {
    return terminal.errIsTerminal() && Libc.isTerminal(STANDARD_INPUT);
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
