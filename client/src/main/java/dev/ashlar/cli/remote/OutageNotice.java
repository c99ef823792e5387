package dev.ashlar.cli.remote;

import dev.ashlar.cli.Terminal;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import java.io.PrintStream;
import java.time.Duration;
import java.util.Optional;

/** Tells the user once per outage that a command is waiting for the masters. */
final class OutageNotice implements AutoCloseable {
  private static final Duration QUIET = Duration.ofSeconds(1);
  private static final Duration POLL = Duration.ofMillis(100);

  private final Thread thread;

  OutageNotice(AshlarFileSystem fs, ClientConfig config, PrintStream err) {
    thread = Thread.ofPlatform().name("outage-notice").daemon().start(() -> watch(fs, config, err));
  }

  private static void watch(AshlarFileSystem fs, ClientConfig config, PrintStream err) {
    boolean notified = false;
    try {
      while (true) {
        Thread.sleep(POLL);
        Optional<String> outage = fs.outage(QUIET);
        if (outage.isPresent() && !notified) {
          err.println(
              Terminal.harmless(
                  "ashlar: waiting for the cluster at "
                      + String.join(",", config.masters())
                      + ", still trying ("
                      + outage.get()
                      + ")"));
        }
        notified = outage.isPresent();
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  @Override
  public void close() {
    thread.interrupt();
  }
}
