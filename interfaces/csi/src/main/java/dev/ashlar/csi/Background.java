package dev.ashlar.csi;

import dev.ashlar.cli.Program;
import dev.ashlar.linux.Programs;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Work on a thread of its own, which goes on when its caller stops waiting. */
record Background(FutureTask<?> task) {
  private static final Logger LOG = LoggerFactory.getLogger(Background.class);
  private static final Duration RETRY_DELAY = Duration.ofSeconds(2);

  @FunctionalInterface
  interface Work {
    void run() throws IOException, InterruptedException;
  }

  static Background call(Work work) {
    FutureTask<Boolean> task =
        new FutureTask<>(() -> {
          work.run();
          return true;
        });
    Thread.ofVirtual().name("csi-background").start(task);
    return new Background(task);
  }

  /** Repeats the work until it succeeds. */
  static Background retry(String description, Work work) {
    return call(() -> {
      while (true) {
        try {
          work.run();
          return;
        } catch (IOException e) {
          LOG.warn("Cannot {}, will retry: {}", description, Program.explain(e));
          Thread.sleep(RETRY_DELAY);
        }
      }
    });
  }

  /** For a caller that stops waiting. */
  void logFailure(String description) {
    var _ =
        call(() -> {
          try {
            var _ = await(Programs.TIMEOUT.multipliedBy(2));
          } catch (IOException | RuntimeException e) {
            LOG.warn("Cannot {}: {}", description, Program.explain(e));
          }
        });
  }

  /** Returns whether the work has ended in time, or throws its failure. */
  boolean await(Duration timeout) throws IOException, InterruptedException {
    try {
      task.get(timeout.toNanos(), TimeUnit.NANOSECONDS);
      return true;
    } catch (TimeoutException e) {
      return false;
    } catch (ExecutionException e) {
      if (e.getCause() instanceof RuntimeException cause) {
        throw cause;
      }
      throw e.getCause() instanceof IOException cause ? cause : new IOException(e);
    }
  }
}
