package dev.ashlar.protocol.internal.concurrent;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.errors.Calls;
import java.io.IOException;
import java.time.Duration;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Repeats a call while its failure is {@code retryable}, and defines the classes of failures. */
public record Retry(World world, Duration timeout, Predicate<AshlarException> retryable) {
  /** Retries every temporary failure, so the calls must be idempotent. */
  public Retry(World world, Duration timeout) {
    this(world, timeout, Retry::isTemporary);
  }

  /**
   * Waits for chunk servers, on which the library gives up within seconds. It waits for the masters
   * itself, and the margin keeps that wait from being repeated.
   */
  public static Retry whileServersAreAway(Duration masterDeadline) {
    return new Retry(
        RealWorld.INSTANCE, masterDeadline.minusMillis(Deadline.MAX_PAUSE_MS), Retry::lacksServers);
  }

  /** Whether the failure usually ends without any action by the caller. */
  public static boolean isTemporary(AshlarException e) {
    return switch (e.code()) {
      case RETRY, NOT_LEADER, SESSION_EXPIRED -> true;
      default -> isOutage(e) || lacksServers(e);
    };
  }

  /** Whether the cluster did not answer, so that any other request would probably fail too. */
  public static boolean isOutage(AshlarException e) {
    return e.code() == ErrorCode.UNAVAILABLE || e.code() == ErrorCode.TIMEOUT;
  }

  /** Whether too few servers were reachable. Unlike after a timeout, the call had no effect. */
  public static boolean lacksServers(AshlarException e) {
    return e.code() == ErrorCode.UNAVAILABLE || e.code() == ErrorCode.DATA_AWAY;
  }

  /** Throws the last failure after the timeout or an interrupt. */
  public <T, E extends IOException> T call(Calls.Call<T, E> attempt) throws E {
    Deadline deadline = new Deadline(world, timeout);
    while (true) {
      try {
        return attempt.run();
      } catch (IOException e) {
        if (!(e instanceof AshlarException known && retryable.test(known)) || !deadline.pause()) {
          throw e;
        }
      }
    }
  }

  /** Runs a call up to {@code attempts} times without a pause, and throws its last failure. */
  public static <T extends @Nullable Object, E extends IOException> T times(
      int attempts, Predicate<AshlarException> retryable, Calls.Call<T, E> call) throws E {
    for (int attempt = 1; ; attempt++) {
      try {
        return call.run();
      } catch (IOException e) {
        if (attempt >= attempts || !(e instanceof AshlarException known && retryable.test(known))) {
          throw e;
        }
      }
    }
  }

  public void run(Calls.Action<AshlarException> attempt) throws AshlarException {
    var _ = call(Calls.asCall(attempt));
  }
}
