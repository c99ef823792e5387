package dev.ashlar.protocol.internal.errors;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import java.io.IOException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Runs calls for which some error codes are an expected outcome. Other failures are thrown. */
public final class Calls {
  @FunctionalInterface
  public interface Call<T extends @Nullable Object, E extends IOException> {
    T run() throws E;
  }

  @FunctionalInterface
  public interface Action<E extends IOException> {
    void run() throws E;
  }

  private Calls() {}

  /** Runs {@code fallback} if the call fails with an expected code. */
  public static <T extends @Nullable Object, E extends IOException> T recover(
      Call<T, E> call, Call<T, E> fallback, ErrorCode... expected) throws E {
    try {
      return call.run();
    } catch (IOException e) {
      if (!(e instanceof AshlarException known && List.of(expected).contains(known.code()))) {
        throw e;
      }
      return fallback.run();
    }
  }

  public static <T, E extends IOException> T orElse(Call<T, E> call, T other, ErrorCode... expected)
      throws E {
    return recover(call, () -> other, expected);
  }

  public static <T, E extends IOException> @Nullable T orNull(
      Call<@Nullable T, E> call, ErrorCode... expected) throws E {
    return Calls.<@Nullable T, E>recover(call, () -> null, expected);
  }

  /** Returns false if the action failed with an expected code. */
  public static <E extends IOException> boolean attempt(Action<E> action, ErrorCode... expected)
      throws E {
    return orElse(asCall(action), false, expected);
  }

  /** Returns false if the action failed because of {@link AshlarException#isMissing}. */
  public static <E extends IOException> boolean unlessMissing(long inode, Action<E> action)
      throws E {
    try {
      action.run();
      return true;
    } catch (IOException e) {
      if (!(e instanceof AshlarException known && known.isMissing(inode))) {
        throw e;
      }
      return false;
    }
  }

  /** Returns a call that runs the action and returns true. */
  public static <E extends IOException> Call<Boolean, E> asCall(Action<E> action) {
    return () -> {
      action.run();
      return true;
    };
  }
}
