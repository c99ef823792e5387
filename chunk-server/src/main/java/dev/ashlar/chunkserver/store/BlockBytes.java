package dev.ashlar.chunkserver.store;

import dev.ashlar.protocol.message.ChunkReply.BlockData;
import java.util.List;

/**
 * The file locations of a range of a sealed block, widened to whole slices. The bytes are pinned
 * until this is closed. Close it promptly, since the space of deleted blocks is not reclaimed
 * meanwhile. Any thread may close it, more than once.
 *
 * @param offset of the first byte in the block, a multiple of the slice size
 * @param length of all extents together; 0 if the range starts at or past the end of the block
 * @param crcs CRC32C of each slice of the range, as the writer computed them
 * @param release run on every close; must be idempotent
 */
public record BlockBytes(
    long offset,
    int length,
    long blockLength,
    int[] crcs,
    List<FileExtent> extents,
    Runnable release)
    implements AutoCloseable {
  /** The offset in the block after the last byte. */
  public long end() {
    return offset + length;
  }

  /** The reply that precedes these bytes. */
  public BlockData header() {
    return new BlockData(offset, crcs, blockLength);
  }

  @Override
  public void close() {
    release.run();
  }
}
