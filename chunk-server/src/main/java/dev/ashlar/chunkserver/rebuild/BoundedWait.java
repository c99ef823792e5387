package dev.ashlar.chunkserver.rebuild;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.World;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/**
 * Waits for futures that should time out by themselves, with a last-resort timeout in case one does
 * not. Translates all failures to AshlarException.
 */
public record BoundedWait(World world) {
  /** Far longer than any timeout of a peer or a disk. */
  private static final long LIMIT_SECONDS = 120;

  public <T> T await(CompletableFuture<T> future) throws AshlarException {
    return await(future, LIMIT_SECONDS, "No answer");
  }

  public <T> T await(CompletableFuture<T> future, long seconds, String timeoutText)
      throws AshlarException {
    try {
      return world.await(future, TimeUnit.SECONDS.toNanos(seconds));
    } catch (ExecutionException e) {
      if (e.getCause() instanceof AshlarException a) {
        throw a;
      }
      throw new AshlarException(ErrorCode.INTERNAL, "Unexpected failure: " + e.getCause(), e);
    } catch (TimeoutException e) {
      throw new AshlarException(ErrorCode.TIMEOUT, timeoutText + " within " + seconds + " s", e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw stopping();
    }
  }

  /** Fails a future that has no timeout of its own after this time. Does not block. */
  public <T> CompletableFuture<T> limit(
      CompletableFuture<T> future, Duration timeout, String timeoutText) {
    world.startLight(
        "timeout",
        () -> {
          try {
            var _ = await(future, Math.max(1, timeout.toSeconds()), timeoutText);
          } catch (AshlarException e) {
            future.completeExceptionally(e);
          }
        });
    return future;
  }

  void pause(Duration time) throws AshlarException {
    try {
      world.sleep(time.toNanos());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw stopping();
    }
  }

  /** The error of work that a shutdown has ended. */
  public static AshlarException stopping() {
    return new AshlarException(ErrorCode.UNAVAILABLE, "The chunk server is stopping");
  }
}
