package dev.ashlar.csi;

import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

final class BackgroundTest {
  @Test
  void periodicWorkContinuesAfterSuccessAndFailure() throws InterruptedException {
    CountDownLatch runs = new CountDownLatch(4);
    Background.repeat(
        "test",
        Duration.ZERO,
        () -> {
          runs.countDown();
          switch ((int) runs.getCount()) {
            case 2 -> throw new IOException("failed");
            case 1 -> throw new IllegalStateException("bug");
            case 0 -> throw new InterruptedException("ends the thread");
            default -> {}
          }
        });
    assertTrue(runs.await(1, TimeUnit.MINUTES));
  }
}
