package dev.ashlar.client.internal.session;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.World;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/** Waits through a {@link World} and reports interruption as an {@link AshlarException}. */
public final class Waits {
  private Waits() {}

  public static void sleep(World world, long millis) throws AshlarException {
    try {
      world.sleep(TimeUnit.MILLISECONDS.toNanos(millis));
    } catch (InterruptedException e) {
      throw interrupted(e);
    }
  }

  /** Waits for work on another thread, whose own requests all have deadlines. */
  public static void await(World world, CompletableFuture<?> done) throws AshlarException {
    var _ = await(world, done, Long.MAX_VALUE);
  }

  /** Returns false after the timeout. */
  public static boolean await(World world, CompletableFuture<?> done, long timeoutNs)
      throws AshlarException {
    try {
      var _ = world.await(done, Math.max(0, timeoutNs));
      return true;
    } catch (TimeoutException e) {
      return false;
    } catch (InterruptedException e) {
      throw interrupted(e);
    } catch (ExecutionException e) {
      throw Failures.asAshlar(e);
    }
  }

  private static AshlarException interrupted(InterruptedException cause) {
    Thread.currentThread().interrupt();
    return new AshlarException(ErrorCode.TIMEOUT, "Interrupted while waiting for I/O", cause);
  }
}
