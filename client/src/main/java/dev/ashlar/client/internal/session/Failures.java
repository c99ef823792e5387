package dev.ashlar.client.internal.session;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;

/** Handles failures that happen on other threads, or that no caller waits for. */
public final class Failures {
  private Failures() {}

  /** Unwraps the AshlarException of a future, and wraps any other error as INTERNAL. */
  public static AshlarException asAshlar(Throwable error) {
    boolean wrapped = error instanceof CompletionException || error instanceof ExecutionException;
    Throwable cause = wrapped && error.getCause() != null ? error.getCause() : error;
    return cause instanceof AshlarException known
        ? known
        : new AshlarException(
            ErrorCode.INTERNAL, "Unexpected failure of a request: " + cause, cause);
  }

  /** Throws a recorded failure, if there is one, with the stack trace of this thread. */
  public static void rethrow(@Nullable AshlarException recorded) throws AshlarException {
    if (recorded != null) {
      throw new AshlarException(recorded.code(), recorded.getMessage(), recorded);
    }
  }

  /** Runs work that is optional or will be repeated, and logs its failure at debug level. */
  public static void tolerate(Calls.Action<AshlarException> work, String message) {
    try {
      work.run();
    } catch (AshlarException e) {
      LoggerFactory.getLogger(Failures.class).debug("{}: {}", message, e.getMessage());
    }
  }
}
