package dev.ashlar.master.state.table;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.message.ErrorReply;
import java.util.function.Supplier;

/**
 * Rejects a command or query with an error for its sender. The state machine rolls back any changes
 * that the command has made.
 */
public final class Refusal extends RuntimeException {
  private static final long serialVersionUID = 1L;
  private final ErrorCode code;
  private final ErrorReason reason;
  private final String argument;

  public Refusal(ErrorCode code, String message) {
    this(code, ErrorReason.NONE, "", message);
  }

  public Refusal(ErrorCode code, ErrorReason reason, String argument, String message) {
    super(message, null, false, false);
    this.code = code;
    this.reason = reason;
    this.argument = argument;
  }

  /** For a name, path or key of the request that does not exist. */
  public static Refusal noSuchName(String message) {
    return new Refusal(ErrorCode.NOT_FOUND, ErrorReason.NO_SUCH_NAME, "", message);
  }

  public static Refusal noSuchInode(long inode) {
    return new Refusal(
        ErrorCode.NOT_FOUND,
        ErrorReason.NO_SUCH_INODE,
        Long.toString(inode),
        "inode " + inode + ": no such file or directory");
  }

  public static Refusal versionGone(long inode, long version) {
    return new Refusal(
        ErrorCode.VERSION_GONE,
        "Version "
            + version
            + " of inode "
            + inode
            + " is no longer available: open the file again");
  }

  public ErrorReply reply() {
    return new ErrorReply(code, String.valueOf(getMessage()), reason, argument);
  }

  public AshlarException exception() {
    return reply().exception();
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
