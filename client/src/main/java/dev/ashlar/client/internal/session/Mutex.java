package dev.ashlar.client.internal.session;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.World;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;

/** A fair, non-reentrant lock that may be held across I/O: it waits through the {@link World}. */
public final class Mutex {
  /** Releases the lock when closed. */
  public interface Held extends AutoCloseable {
    @Override
    void close();
  }

  private final World world;
  private final AtomicReference<CompletableFuture<Boolean>> tail =
      new AtomicReference<>(CompletableFuture.completedFuture(true));

  public Mutex(World world) {
    this.world = world;
  }

  public Held lock() throws AshlarException {
    CompletableFuture<Boolean> released = new CompletableFuture<>();
    Held held = () -> released.complete(true);
    CompletableFuture<Boolean> previous = tail.getAndSet(released);
    try {
      Waits.await(world, previous);
    } catch (Throwable e) {
      var _ = previous.thenRun(held::close);
      throw e;
    }
    return held;
  }
}
