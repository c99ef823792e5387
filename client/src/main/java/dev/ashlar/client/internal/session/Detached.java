package dev.ashlar.client.internal.session;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.errors.Calls;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.function.LongSupplier;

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
    return await(world, result, limit, () -> 0, operation);
  }

  /** Waits for the result. The limit starts again whenever {@code progress} has changed. */
  public static <T> T await(
      World world,
      CompletableFuture<T> result,
      Duration limit,
      LongSupplier progress,
      String operation)
      throws AshlarException {
    try {
      return awaitInSteps(world, result, limit.toNanos(), progress);
    } catch (ExecutionException e) {
      AshlarException cause = Failures.asAshlar(e);
      throw new AshlarException(cause.code(), cause.getMessage(), cause);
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
  private static <T> T awaitInSteps(
      World world, CompletableFuture<T> result, long limitNs, LongSupplier progress)
      throws InterruptedException, ExecutionException, TimeoutException {
    long seen = result.isDone() ? 0 : progress.getAsLong();
    for (long leftNs = limitNs; ; ) {
      try {
        return world.await(result, Math.min(leftNs, STEP_NS));
      } catch (TimeoutException e) {
        long now = progress.getAsLong();
        leftNs = now == seen ? leftNs - STEP_NS : limitNs;
        seen = now;
        if (leftNs <= 0) {
          throw e;
        }
      }
    }
  }
}
