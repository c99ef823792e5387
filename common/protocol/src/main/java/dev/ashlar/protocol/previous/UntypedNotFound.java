package dev.ashlar.protocol.previous;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Tells from the message what was not found. Masters of 0.7.0 give no reason inside the answer to a
 * mount's query, and at level 7 the outcome of a packed file does not name the missing inode.
 */
public final class UntypedNotFound {
  private static final Pattern INODE = Pattern.compile("inode (\\d+): no such file or directory");

  private UntypedNotFound() {}

  public static AshlarException exception(String message) {
    Matcher inode = INODE.matcher(message);
    if (inode.matches()) {
      return new AshlarException(
          ErrorCode.NOT_FOUND, message, ErrorReason.NO_SUCH_INODE, inode.group(1));
    }
    return message.endsWith(": no such file or directory") || message.endsWith(": no such object")
        ? new AshlarException(ErrorCode.NOT_FOUND, message, ErrorReason.NO_SUCH_NAME, "")
        : new AshlarException(ErrorCode.NOT_FOUND, message);
  }
}
