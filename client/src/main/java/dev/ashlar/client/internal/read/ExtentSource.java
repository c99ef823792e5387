package dev.ashlar.client.internal.read;

import dev.ashlar.protocol.AshlarException;

/** Tells a {@link ContentStream} where its bytes are. */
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
}
