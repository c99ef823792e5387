package dev.ashlar.protocol.message;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;

/**
 * An {@link ErrorReply} with a reason. As a message it has the tag of ErrorReply, so releases
 * before 0.5.0 read it as one. It is separate because the public ErrorReply cannot change.
 *
 * @param reasonNumber the position of the {@link ErrorReason}, counted from 1
 */
@Tag(4000)
public record TypedError(ErrorCode code, String detail, int reasonNumber, String argument)
    implements Failure {
  private static final ErrorReason[] REASONS = ErrorReason.values();

  @SuppressWarnings("EnumOrdinal") // the order is the wire format
  public TypedError(ErrorCode code, String detail, ErrorReason reason, String argument) {
    this(code, detail, reason.ordinal() + 1, argument);
  }

  public static TypedError of(AshlarException e) {
    return new TypedError(e.code(), e.getMessage(), e.reason(), e.argument());
  }

  public ErrorReason reason() {
    return reasonNumber < 1 || reasonNumber > REASONS.length
        ? ErrorReason.NONE
        : REASONS[reasonNumber - 1];
  }

  public ErrorReply withoutReason() {
    return new ErrorReply(code, detail);
  }

  @Override
  public AshlarException exception() {
    return new AshlarException(code, detail, reason(), argument);
  }
}
