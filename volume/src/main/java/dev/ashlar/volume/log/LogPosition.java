package dev.ashlar.volume.log;

/**
 * A place in a volume's log, for calls that also take a block of the volume or another position.
 *
 * @param blocks the blocks of the log before it
 */
public record LogPosition(long blocks) {
  public static LogPosition atByte(long offset) {
    return new LogPosition(offset / Blocks.BLOCK_BYTES);
  }

  public long offset() {
    return blocks * Blocks.BLOCK_BYTES;
  }
}
