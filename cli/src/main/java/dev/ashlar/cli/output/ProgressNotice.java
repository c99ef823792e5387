package dev.ashlar.cli.output;

import dev.ashlar.cli.Terminal;
import java.time.Duration;
import java.util.function.Consumer;

/** Prints the progress that a server reports, at most once in a few seconds. Not thread-safe. */
public final class ProgressNotice implements Consumer<String> {
  private static final Duration INTERVAL = Duration.ofSeconds(5);

  private final Terminal terminal;
  private long nextNs = System.nanoTime() + INTERVAL.toNanos();

  public ProgressNotice(Terminal terminal) {
    this.terminal = terminal;
  }

  @Override
  public void accept(String progress) {
    if (System.nanoTime() - nextNs >= 0) {
      nextNs = System.nanoTime() + INTERVAL.toNanos();
      terminal.err().println("ashlar: " + Terminal.harmless(progress));
    }
  }
}
