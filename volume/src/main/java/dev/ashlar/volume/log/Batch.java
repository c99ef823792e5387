package dev.ashlar.volume.log;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/**
 * The unit of appending to a volume's log: payload blocks, followed by a {@link Footer} that lists
 * their entries. It stays in memory until it is durable, and is immutable once sealed.
 */
final class Batch {
  final long start;
  final List<LogEntry> entries = new ArrayList<>();
  private final int maxBytes;

  /** Grows on demand, because most commits of a gateway with many volumes are small. */
  ByteBuffer bytes;

  /** Segments to punch out in the commit that contains this batch. */
  List<Long> punches = List.of();

  Batch(long start, ByteBuffer bytes, int maxPayloadBlocks) {
    this.start = start;
    this.bytes = bytes;
    maxBytes = (maxPayloadBlocks + 1) * BLOCK_BYTES;
  }

  void put(ByteBuffer data) {
    if (data.remaining() > bytes.remaining()) {
      int withFooter = bytes.position() + data.remaining() + BLOCK_BYTES;
      int capacity = Math.min(maxBytes, Math.max(withFooter, 2 * bytes.capacity()));
      bytes = ByteBuffer.allocate(capacity).put(bytes.flip());
    }
    bytes.put(data);
  }

  int blocks() {
    return bytes.position() / BLOCK_BYTES;
  }

  long end() {
    return start + blocks();
  }
}
