package dev.ashlar.volume.log;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;

/** The 4 KiB block: the unit of volume addresses ("block") and of log offsets ("position"). */
public final class Blocks {
  public static final int BLOCK_BYTES = 4096;

  private Blocks() {}

  /** The number of blocks needed for {@code bytes}. */
  public static int covering(int bytes) {
    return Math.ceilDiv(bytes, BLOCK_BYTES);
  }

  /** The blocks after which a segment ends, so that its copy fits into the cluster's reserve. */
  public static int segmentFill(int segmentBlocks, long reserveBytes) {
    return (int)
        Math.min(
            segmentBlocks, Math.max(2 * LogTail.MAX_BATCH_BLOCKS, reserveBytes / 4 / BLOCK_BYTES));
  }

  /** The error for a structure that does not decode. */
  public static AshlarException corrupt(String structure, long position) {
    return new AshlarException(
        ErrorCode.CORRUPT,
        "The volume log has no valid "
            + structure
            + " at byte "
            + position * BLOCK_BYTES
            + "; it was changed as an ordinary file. Roll the volume back to a snapshot");
  }
}
