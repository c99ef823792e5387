package dev.ashlar.s3;

import dev.ashlar.s3.wire.S3Error;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;

/** Limits how many requests use a large share of the memory at a time. Thread-safe. */
final class Slots {
  private static final Duration MAX_WAIT = Duration.ofSeconds(20);

  private final Semaphore free;

  Slots(int count) {
    free = new Semaphore(count, true);
  }

  boolean tryTake() {
    return free.tryAcquire();
  }

  void take() throws IOException {
    try {
      if (!free.tryAcquire(MAX_WAIT.toMillis(), TimeUnit.MILLISECONDS)) {
        throw S3Error.SLOW_DOWN.because(
            "The gateway has too many requests of this kind: try again");
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IOException("Interrupted", e);
    }
  }

  void release() {
    free.release();
  }
}
