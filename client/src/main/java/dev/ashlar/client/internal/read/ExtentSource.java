package dev.ashlar.client.internal.read;

import dev.ashlar.protocol.AshlarException;

/** Maps the offsets of a {@link ContentStream} to the extents that store those bytes. */
public interface ExtentSource {
  /** The extent or hole that contains {@code offset}. */
  Extent at(long offset) throws AshlarException;

  /** Like {@link #at}, after the last answer could not be read: the bytes may have moved. */
  default Extent refresh(long offset) throws AshlarException {
    return at(offset);
  }

  /** Hints that the last answer was readable but seems outdated. Does not block. */
  default void refreshSoon(long offset) {}

  /** The offset in the file, for messages, if this source joins several ranges of it. */
  default long fileOffset(long offset) {
    return offset;
  }

  /** See {@code FileReader#alignedLength}. The file must have {@code maxLength} bytes there. */
  default int alignedLength(long offset, int maxLength) throws AshlarException {
    long limit = offset + maxLength;
    long boundary = offset;
    while (boundary < limit) {
      long next = at(boundary).end();
      if (next > limit) {
        break;
      }
      boundary = next;
    }
    return boundary == offset ? maxLength : (int) (boundary - offset);
  }
}
