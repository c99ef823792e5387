package dev.ashlar.master.state.table;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.ErrorReply;
import java.util.function.Supplier;

/**
 * Rejects a command or query with an error for its sender. The state machine rolls back any changes
 * that the command has made.
 */
public final class Refusal extends RuntimeException {
  private static final long serialVersionUID = 1L;
  private final ErrorCode code;

  public Refusal(ErrorCode code, String message) {
    super(message, null, false, false);
    this.code = code;
  }

  ErrorCode code() {
    return code;
  }

  public ErrorReply reply() {
    return new ErrorReply(code, message());
  }

  public AshlarException exception() {
    return new AshlarException(code, message());
  }

  private String message() {
    String s = getMessage();
    return s == null ? code.name() : s;
  }

  /** Runs a query, and rethrows a refusal as the checked exception that callers expect. */
  public static <T> T checked(Supplier<T> query) throws AshlarException {
    try {
      return query.get();
    } catch (Refusal refusal) {
      throw refusal.exception();
    }
  }
}
