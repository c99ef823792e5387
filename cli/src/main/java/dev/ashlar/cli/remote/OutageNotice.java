package dev.ashlar.cli.remote;

import dev.ashlar.cli.Terminal;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.protocol.internal.concurrent.WorkerThread;
import java.io.PrintStream;
import java.time.Duration;
import java.util.Optional;

/** Tells the user once per outage that a command is waiting for the masters. */
final class OutageNotice implements AutoCloseable {
  private static final Duration QUIET = Duration.ofSeconds(1);
  private static final Duration POLL = Duration.ofMillis(100);

  private final WorkerThread worker = new WorkerThread("outage-notice");
  private boolean notified;

  OutageNotice(AshlarFileSystem fs, ClientConfig config, PrintStream err) {
    worker.every(POLL, () -> check(fs, config, err));
  }

  private void check(AshlarFileSystem fs, ClientConfig config, PrintStream err) {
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

  @Override
  public void close() {
    worker.stop();
  }
}
