package dev.ashlar.protocol.message;

import java.nio.ByteBuffer;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The retention and the legal hold of a version of an object. A commit sets them through the
 * extended attribute {@link #XATTR}, and {@link ObjectRequest.ResolveObject} returns them under
 * that name. A directory that may contain locked objects has the attribute too, with an empty
 * value.
 *
 * @param untilMs 0 without a mode
 */
public record ObjectLock(Mode mode, long untilMs, boolean legalHold) {
  public static final String XATTR = "ashlar.lock";
  public static final ObjectLock NONE = new ObjectLock(Mode.NONE, 0, false);
  public static final int BYTES = 10;

  /** The end of the year 9999, which is the last date that S3 can express. */
  public static final long MAX_UNTIL_MS = 253_402_300_799_999L;

  /** The order is the stored format: append only. */
  public enum Mode {
    NONE,
    /** A request can bypass the retention. */
    GOVERNANCE,
    COMPLIANCE
  }

  /** Ignores the bytes after the first {@link #BYTES}. Returns {@link #NONE} for invalid ones. */
  public static ObjectLock parse(byte @Nullable [] value) {
    if (value == null || value.length < BYTES || value[0] < 0 || value[0] >= Mode.values().length) {
      return NONE;
    }
    return new ObjectLock(
        Mode.values()[value[0]], ByteBuffer.wrap(value).getLong(2), value[1] != 0);
  }

  public byte[] toBytes() {
    return ByteBuffer.allocate(BYTES)
        .put((byte) List.of(Mode.values()).indexOf(mode))
        .put((byte) (legalHold ? 1 : 0))
        .putLong(untilMs)
        .array();
  }
}
