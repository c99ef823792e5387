package dev.ashlar.protocol.message;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.codec.OptionalTail;
import dev.ashlar.protocol.codec.Tag;
import dev.ashlar.protocol.previous.UntypedNotFound;

/**
 * The reply to a failed request.
 *
 * @param detail a one-sentence message; for NOT_LEADER the leader's client address, or empty
 * @param reasonNumber the position of the {@link ErrorReason}, counted from 1; 0 if none was given
 * @param argument the detail that the reason refers to
 */
@Tag(1)
public record ErrorReply(
    ErrorCode code, String detail, @OptionalTail int reasonNumber, String argument)
    implements Message {
  /** Starts the detail of a RETRY while the masters work through a large command in steps. */
  public static final String IN_PROGRESS = "A large change is being applied";

  /** Starts the detail of the NO_SPACE that a quota causes. */
  public static final String QUOTA_EXCEEDED = "Disk quota exceeded";

  /** Starts the detail of the PERMISSION that answers a change inside a snapshot. */
  public static final String READ_ONLY_SNAPSHOT = "A snapshot is read-only";

  private static final ErrorReason[] REASONS = ErrorReason.values();

  public ErrorReply(ErrorCode code, String detail) {
    this(code, detail, 0, "");
  }

  @SuppressWarnings("EnumOrdinal") // the order is the wire format
  public ErrorReply(ErrorCode code, String detail, ErrorReason reason, String argument) {
    this(code, detail, reason.ordinal() + 1, argument);
  }

  public static ErrorReply of(AshlarException e) {
    return new ErrorReply(e.code(), e.getMessage(), e.reason(), e.argument());
  }

  public ErrorReason reason() {
    return reasonNumber < 1 || reasonNumber > REASONS.length
        ? ErrorReason.NONE
        : REASONS[reasonNumber - 1];
  }

  public ErrorReply withoutReason() {
    return new ErrorReply(code, detail);
  }

  public AshlarException exception() {
    return reasonNumber == 0 && code == ErrorCode.NOT_FOUND
        ? UntypedNotFound.exception(detail)
        : new AshlarException(code, detail, reason(), argument);
  }
}
