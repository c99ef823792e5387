package dev.ashlar.protocol.message;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import java.util.Objects;
import java.util.stream.Stream;

/** The reply to a failed request: an error code and a message. {@link TypedError} adds a reason. */
@Tag(1)
public record ErrorReply(ErrorCode code, String detail) implements Failure {
  /** Starts the detail of a RETRY while the masters work through a large command in steps. */
  public static final String IN_PROGRESS = "A large change is being applied";

  /** Starts the detail of the NO_SPACE that a quota causes. */
  public static final String QUOTA_EXCEEDED = "Disk quota exceeded";

  /** Starts the detail of the PERMISSION that answers a change inside a snapshot. */
  public static final String READ_ONLY_SNAPSHOT = "A snapshot is read-only";

  @Override
  public AshlarException exception() {
    return new AshlarException(code, detail);
  }

  /**
   * Whether a failure, or one of its causes, has a detail with this start.
   *
   * @deprecated use {@link dev.ashlar.protocol.ErrorReason#isCauseOf}
   */
  @Deprecated
  public static boolean isCause(String start, Throwable failure) {
    return Stream.iterate(failure, Objects::nonNull, Throwable::getCause)
        .anyMatch(cause -> String.valueOf(cause.getMessage()).startsWith(start));
  }
}
