package dev.ashlar.volume.log;

import dev.ashlar.protocol.AshlarException;
import java.nio.ByteBuffer;

/**
 * One operation in a volume's log, as listed in the {@link Footer} of its batch.
 *
 * @param level tree level of a map page, otherwise 0
 * @param block first volume block; for a map page, a block in the range that it covers
 * @param count length in blocks
 */
public record LogEntry(Kind kind, int level, long block, int count) {
  static final int BYTES = 12;

  /** The type of an entry. The codes are part of the log format. */
  public enum Kind {
    DATA(1),
    TRIM(2),
    MAP_PAGE(3),
    MANIFEST(4);

    private final long code;

    Kind(long code) {
      this.code = code;
    }
  }

  /** The blocks that the entry occupies in the payload of its batch. */
  public int payloadBlocks() {
    return kind == Kind.TRIM ? 0 : count;
  }

  void encode(ByteBuffer out) {
    out.putLong(kind.code << 56 | (long) level << 48 | block).putInt(count);
  }

  static LogEntry decode(ByteBuffer in, long footerPosition) throws AshlarException {
    long word = in.getLong();
    int count = in.getInt();
    for (Kind kind : Kind.values()) {
      if (kind.code == word >>> 56 && count > 0) {
        return new LogEntry(kind, (int) (word >>> 48) & 0xff, word & ((1L << 48) - 1), count);
      }
    }
    throw Blocks.corrupt("entry", footerPosition);
  }
}
