package dev.ashlar.client.internal.session;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.Calls;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;

/** Work that runs to its end on another thread, even if its caller is interrupted or times out. */
public final class Detached {
  private static final long STEP_NS = 5_000_000_000L;

  private Detached() {}

  public static CompletableFuture<Boolean> start(
      World world, String name, Calls.Action<AshlarException> job) {
    CompletableFuture<Boolean> done = new CompletableFuture<>();
    world.startLight(
        name,
        () -> {
          try {
            job.run();
            done.complete(true);
          } catch (AshlarException | RuntimeException | VirtualMachineError e) {
            done.completeExceptionally(e);
          }
        });
    return done;
  }

  /** Waits for the result; {@code operation} is the subject of the error message. */
  public static <T> T await(
      World world, CompletableFuture<T> result, Duration limit, String operation)
      throws AshlarException {
    try {
      return awaitInSteps(world, result, limit.toNanos());
    } catch (ExecutionException e) {
      AshlarException cause = Failures.asAshlar(e);
      throw new AshlarException(cause.code(), cause.getMessage(), e);
    } catch (TimeoutException e) {
      throw new AshlarException(
          ErrorCode.TIMEOUT,
          operation
              + " did not finish within "
              + limit.toSeconds()
              + " s: check that the cluster is reachable",
          e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new AshlarException(ErrorCode.TIMEOUT, operation + " was interrupted", e);
    }
  }

  /** A pause of this process, however long, uses up only one step of the limit. */
  private static <T> T awaitInSteps(World world, CompletableFuture<T> result, long limitNs)
      throws InterruptedException, ExecutionException, TimeoutException {
    for (long leftNs = limitNs; ; leftNs -= STEP_NS) {
      try {
        return world.await(result, Math.min(leftNs, STEP_NS));
      } catch (TimeoutException e) {
        if (leftNs <= STEP_NS) {
          throw e;
        }
      }
    }
  }
}
