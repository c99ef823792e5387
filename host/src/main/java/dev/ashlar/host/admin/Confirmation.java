package dev.ashlar.host.admin;

import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.UsageException;
import java.io.Console;
import java.io.IOException;

/** Lets the operator stop a recovery after its report, and before its first change. */
@FunctionalInterface
public interface Confirmation {
  Confirmation GIVEN = _ -> {};

  void require(String question) throws UsageException, IOException;

  /** Accepts --yes, and otherwise asks on a terminal. */
  static Confirmation of(Invocation in) {
    return in.has("yes")
        ? GIVEN
        : question -> {
          in.terminal().out().flush();
          Console console = in.terminal().errIsTerminal() ? System.console() : null;
          if (console == null) {
            throw new UsageException(
                "Nothing was changed. To go on, repeat the command with --yes");
          }
          if (!String.valueOf(console.readLine("%s [y/N] ", question))
              .matches("(?i)\\s*y(es)?\\s*")) {
            throw new FailedException("Nothing was changed");
          }
        };
  }
}
