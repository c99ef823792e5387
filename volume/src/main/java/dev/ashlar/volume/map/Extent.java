package dev.ashlar.volume.map;

/**
 * Consecutive volume blocks that lie at consecutive log positions, or are all unmapped, or were all
 * trimmed in a log with a store. A trim hides the content of the log's base.
 */
public record Extent(long position, int count) {
  /** The position of blocks that hold no data. */
  public static final long UNMAPPED = -1;

  /** The position of blocks whose trim was logged at a position. */
  public static long zeroedAt(long logged) {
    return UNMAPPED - 1 - logged;
  }

  /** The position of a later block of an extent. */
  static long advance(long position, long blocks) {
    return position < 0 ? position : position + blocks;
  }

  public boolean isMapped() {
    return position >= 0;
  }

  public boolean isZeroed() {
    return position < UNMAPPED;
  }

  /** Where the log recorded the write or the trim; negative for unmapped blocks. */
  public long loggedAt() {
    return isZeroed() ? zeroedAt(position) : position;
  }

  /** This extent, or a gap for as much of it as was logged before a position. */
  public Extent from(long floor) {
    if (loggedAt() >= floor) {
      return this;
    }
    return new Extent(UNMAPPED, isMapped() ? (int) Math.min(count, floor - position) : count);
  }

  /** The rest after some blocks. */
  public Extent skip(int blocks) {
    return new Extent(advance(position, blocks), count - blocks);
  }
}
