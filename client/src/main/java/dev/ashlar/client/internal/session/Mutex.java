package dev.ashlar.client.internal.session;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.World;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.LongSupplier;

/** A fair, non-reentrant lock that may be held across I/O: it waits through the {@link World}. */
public final class Mutex {
  /** Releases the lock when closed. */
  public interface Held extends AutoCloseable {
    @Override
    void close();
  }

  private final World world;
  private final LongSupplier progress;
  private final AtomicReference<CompletableFuture<Boolean>> tail =
      new AtomicReference<>(CompletableFuture.completedFuture(true));

  public Mutex(World world) {
    this(world, () -> 0);
  }

  /** For a lock that is held during work of any size, whose {@code progress} renews the limits. */
  public Mutex(World world, LongSupplier progress) {
    this.world = world;
    this.progress = progress;
  }

  public Held lock() throws AshlarException {
    return lock(Duration.ofNanos(Long.MAX_VALUE));
  }

  /** Fails with TIMEOUT if the lock is not free in time. */
  public Held lock(Duration limit) throws AshlarException {
    CompletableFuture<Boolean> released = new CompletableFuture<>();
    Held held = () -> released.complete(true);
    CompletableFuture<Boolean> previous = tail.getAndSet(released);
    try {
      var _ = Detached.await(world, previous, limit, progress, "Waiting for another operation");
    } catch (Throwable e) {
      var _ = previous.thenRun(held::close);
      throw e;
    }
    return held;
  }
}
