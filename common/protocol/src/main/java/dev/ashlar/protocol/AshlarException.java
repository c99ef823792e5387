package dev.ashlar.protocol;

import dev.ashlar.protocol.ReleasedErrors.Explanation;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** A failed operation, with an {@link ErrorCode} and a one-sentence message for the user. */
public final class AshlarException extends IOException {
  private static final long serialVersionUID = 1L;

  /** The kind of the error. */
  private final ErrorCode code;

  private final transient @Nullable Explanation explanation;

  /** Creates an error without a cause. */
  public AshlarException(ErrorCode code, String message) {
    super(message);
    this.code = code;
    explanation = null;
  }

  /** Inherits the reason of a cause that has the same code. */
  public AshlarException(ErrorCode code, String message, Throwable cause) {
    super(message, cause);
    this.code = code;
    explanation = cause instanceof AshlarException e && e.code == code ? e.explain() : null;
  }

  /** Creates an error with a reason, and the detail that the reason refers to. */
  public AshlarException(ErrorCode code, String message, ErrorReason reason, String argument) {
    super(message);
    this.code = code;
    explanation = new Explanation(reason, argument);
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
    return explain().reason();
  }

  /** The detail that the {@link #reason} refers to; empty for most reasons. */
  public String argument() {
    return explain().argument();
  }

  private Explanation explain() {
    return explanation == null ? ReleasedErrors.explain(code, getMessage()) : explanation;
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
