package dev.ashlar.protocol;

/**
 * Encodes the inode numbers of files in directory snapshots: the live inode number, with the
 * snapshot's <em>slot</em> (a small number that identifies it) in the high bits.
 */
public final class SnapshotIds {
  /** The unlisted entry through which a directory shows its snapshots. */
  public static final String DIRECTORY = ".snapshots";

  /** The highest slot of a snapshot. Slots start at 1. */
  public static final int MAX_SLOT = 0x7ffe;

  /** The slot of the {@link #DIRECTORY} of a directory. */
  public static final int LIST_SLOT = MAX_SLOT + 1;

  private static final int SHIFT = 48;

  private SnapshotIds() {}

  public static long of(int slot, long inode) {
    return (long) slot << SHIFT | inode;
  }

  /** Whether the number belongs to a snapshot or to a {@link #DIRECTORY}. */
  public static boolean isFrozen(long id) {
    return slot(id) > 0;
  }

  /** Returns 0 for a live file. */
  public static int slot(long id) {
    return id < 0 ? 0 : (int) (id >> SHIFT);
  }

  /** The number that the file has outside of snapshots. */
  public static long inode(long id) {
    return id < 0 ? id : id & (1L << SHIFT) - 1;
  }
}
