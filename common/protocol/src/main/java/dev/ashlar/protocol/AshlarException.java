package dev.ashlar.protocol;

import java.io.IOException;
import java.util.Objects;
import java.util.stream.Stream;

/** A failed operation, with an {@link ErrorCode} and a one-sentence message for the user. */
public final class AshlarException extends IOException {
  private static final long serialVersionUID = 1L;

  /** The kind of the error. */
  private final ErrorCode code;

  /** Tells apart errors with the same code. */
  private final ErrorReason reason;

  /** The detail that the reason refers to. */
  private final String argument;

  /** Creates an error without a cause. */
  public AshlarException(ErrorCode code, String message) {
    this(code, message, ErrorReason.NONE, "");
  }

  /** Inherits the reason of a cause that has the same code. */
  public AshlarException(ErrorCode code, String message, Throwable cause) {
    super(message, cause);
    this.code = code;
    AshlarException same = cause instanceof AshlarException e && e.code == code ? e : null;
    reason = same == null ? ErrorReason.NONE : same.reason;
    argument = same == null ? "" : same.argument;
  }

  /** Creates an error with a reason, and the detail that the reason refers to. */
  public AshlarException(ErrorCode code, String message, ErrorReason reason, String argument) {
    super(message);
    this.code = code;
    this.reason = reason;
    this.argument = argument;
  }

  /** Whether a failure, or one of its causes, has a reason. */
  public static boolean hasReason(Throwable failure, ErrorReason reason) {
    return Stream.iterate(failure, Objects::nonNull, Throwable::getCause)
        .anyMatch(cause -> cause instanceof AshlarException e && e.reason == reason);
  }

  /** Never null, unlike that of other exceptions. */
  @Override
  public String getMessage() {
    return String.valueOf(super.getMessage());
  }

  /** The kind of the error. */
  public ErrorCode code() {
    return code;
  }

  /** Tells apart errors with the same code; {@link ErrorReason#NONE} for most. */
  public ErrorReason reason() {
    return reason;
  }

  /** The detail that the {@link #reason} refers to; empty for most reasons. */
  public String argument() {
    return argument;
  }

  /**
   * Whether the request failed because its inode, or the name that it gave in that directory, does
   * not exist. The code NOT_FOUND alone may be about something else.
   */
  public boolean isMissing(long inode) {
    return reason() == ErrorReason.NO_SUCH_NAME
        || (reason() == ErrorReason.NO_SUCH_INODE && argument().equals(Long.toString(inode)));
  }
}
