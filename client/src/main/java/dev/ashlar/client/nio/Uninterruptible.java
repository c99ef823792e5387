package dev.ashlar.client.nio;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.errors.Calls;
import java.io.IOException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;

/**
 * Runs calls that an interrupt does not end on the default file system. The interrupt stays
 * pending, and the deadlines of the call limit the wait.
 */
final class Uninterruptible {
  private Uninterruptible() {}

  /** Uses another thread, because the outcome of an interrupted command is unknown. */
  static <T> T call(Calls.Call<T, IOException> call) throws IOException {
    CompletableFuture<T> result = new CompletableFuture<>();
    RealWorld.INSTANCE.startLight(
        "ashlar-nio",
        () -> {
          try {
            result.complete(call.run());
          } catch (IOException | RuntimeException | Error e) {
            result.completeExceptionally(e);
          }
        });
    try {
      return result.join();
    } catch (CompletionException e) {
      switch (e.getCause()) {
        case IOException cause -> throw (IOException) cause.fillInStackTrace(); // show the caller
        case RuntimeException cause -> throw cause;
        case Error cause -> throw cause;
        case null, default -> throw e;
      }
    }
  }

  static void run(Calls.Action<IOException> action) throws IOException {
    call(Calls.asCall(action));
  }

  /** Saves the change of threads unless an interrupt arrives, for a call that is safe to repeat. */
  static <T> T repeatable(Calls.Call<T, IOException> call) throws IOException {
    boolean interrupted = Thread.interrupted();
    try {
      return call.run();
    } catch (AshlarException e) {
      if (!Thread.currentThread().isInterrupted()) {
        throw e;
      }
      return call(call);
    } finally {
      if (interrupted) {
        Thread.currentThread().interrupt();
      }
    }
  }
}
