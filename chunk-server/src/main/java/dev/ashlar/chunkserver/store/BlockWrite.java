package dev.ashlar.chunkserver.store;

import dev.ashlar.protocol.BlockKey;

/**
 * The parameters of a write to a block.
 *
 * @param group the chunk's placement group
 * @param epoch the writer's lease epoch; 0 for a rebuild, which holds no lease and is never fenced
 * @param base the version whose first {@code keep} bytes this version shares, 0 for none; used by
 *     the first write and by the seal
 * @param keep the bytes shared with base, a multiple of the slice size
 * @param offset the position of the first byte in the block, a multiple of the slice size
 * @param crcs CRC32C of each slice of the payload, as the writer computed them; must not be
 *     modified afterwards
 * @param leaveHeadroom whether to leave the last free bytes to writes that free space
 * @param salvaged whether slices that were lost elsewhere may fail their checksums
 */
public record BlockWrite(
    BlockKey block,
    long group,
    long epoch,
    long base,
    long keep,
    long offset,
    int[] crcs,
    boolean leaveHeadroom,
    boolean salvaged) {
  /** A write whose bytes must match their checksums. */
  public BlockWrite(
      BlockKey block,
      long group,
      long epoch,
      long base,
      long keep,
      long offset,
      int[] crcs,
      boolean leaveHeadroom) {
    this(block, group, epoch, base, keep, offset, crcs, leaveHeadroom, false);
  }

  /** A write that may fill the disk. */
  public BlockWrite(
      BlockKey block, long group, long epoch, long base, long keep, long offset, int[] crcs) {
    this(block, group, epoch, base, keep, offset, crcs, false);
  }
}
