package dev.ashlar.master.raft;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.apache.ratis.util.AwaitForSignal;
import org.junit.jupiter.api.Test;

/** Ashlar's replacement for the Ratis class of this name must not lose signals. */
final class AwaitForSignalTest {
  private final AwaitForSignal signal = new AwaitForSignal("test");

  @Test
  void signalIsKeptForALaterWaiter() throws Exception {
    signal.signal();
    signal.signal();
    assertTrue(signal.await(1, TimeUnit.MILLISECONDS));
    assertFalse(signal.await(1, TimeUnit.MILLISECONDS), "it was taken");
    assertFalse(signal.await(0, TimeUnit.MILLISECONDS));
    signal.signal();
    signal.await();
  }

  /** Two threads signal each other in turn, to cover many interleavings. */
  @Test
  void noSignalIsLostInManyExchanges() throws Exception {
    AwaitForSignal back = new AwaitForSignal("back");
    CompletableFuture<Boolean> all = new CompletableFuture<>();
    Thread.ofPlatform()
        .daemon()
        .start(() -> {
          try {
            boolean heard = true;
            for (int i = 0; i < 10_000 && heard; i++) {
              heard = signal.await(60, TimeUnit.SECONDS);
              back.signal();
            }
            all.complete(heard);
          } catch (InterruptedException e) {
            all.completeExceptionally(e);
          }
        });
    for (int i = 0; i < 10_000; i++) {
      signal.signal();
      assertTrue(back.await(60, TimeUnit.SECONDS));
    }
    assertTrue(all.get());
  }
}
