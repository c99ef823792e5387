package dev.ashlar.s3.objects;

import dev.ashlar.client.FileReader;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.internal.bounded.BoundedMap;
import dev.ashlar.protocol.internal.damage.LostBytes;
import dev.ashlar.s3.storage.Part;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Collections;
import java.util.Map;

/**
 * Remembers where downloads have broken off at lost bytes. A client retries such a download, and
 * can get an error only before the body begins. Thread-safe.
 */
public final class KnownLosses {
  private static final int MAX_OBJECTS = 10_000;

  private final Map<Long, Long> offsetsByInode =
      Collections.synchronizedMap(new BoundedMap<>(MAX_OBJECTS));

  void note(FileReader reader, IOException failure) {
    LostBytes lost = LostBytes.of(failure);
    if (lost != null) {
      offsetsByInode.put(reader.attr().inode(), lost.inFile().offset());
    }
  }

  /** Fails if the range has a byte that was found lost, and still is. */
  void requireReadable(FileReader reader, Part range) throws AshlarException {
    long inode = reader.attr().inode();
    Long offset = offsetsByInode.get(inode);
    if (offset != null && offset >= range.offset() && offset < range.offset() + range.size()) {
      var _ = reader.read(offset, ByteBuffer.allocate(1));
      offsetsByInode.remove(inode, offset);
    }
  }
}
