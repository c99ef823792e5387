package dev.ashlar.cli.output;

import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.UsageException;
import org.apache.commons.cli.Option;

/**
 * Prints the records of a listing that has file names: as lines in which control characters are
 * escaped, or with {@code -0} as raw bytes that end with NUL.
 */
public record NameLines(Terminal terminal, boolean raw) {
  private static final String OPTION = "null";

  public static Option option() {
    return new Option("0", OPTION, false, "end each entry with NUL, and do not escape names");
  }

  /** Call it before the command does any work. */
  public static void check(Invocation in) throws UsageException {
    if (in.has(OPTION) && in.has("json")) {
      throw new UsageException("Give either -0 or --json");
    }
  }

  public static NameLines of(Invocation in) {
    return new NameLines(in.terminal(), in.has(OPTION));
  }

  /**
   * @param prefix the command's own text
   * @param name text that users have chosen
   */
  public void print(String prefix, String name) {
    synchronized (terminal.out()) {
      terminal.out().print(prefix + (raw ? name : terminal.printable(name)));
      terminal.out().write(raw ? 0 : '\n');
    }
  }

  /** A name and where it leads. With {@code -0}, each of the two ends with NUL. */
  public void print(String prefix, String from, String to) {
    if (raw) {
      print(prefix, from);
      print("", to);
    } else {
      print(prefix, from + " -> " + to);
    }
  }
}
