package dev.ashlar.protocol.message;

/**
 * A file of a store. Fields may only be appended.
 *
 * @param number the copy of the index, the lane, or the token of a frozen log
 * @param volume the id of the volume whose writes it has; 0 for an index, or if that is unknown
 * @param volumeName the last name of that volume once it is deleted; until then empty
 */
public record StoreFileRow(
    long inode, long store, Kind kind, long number, long volume, String volumeName) {
  public static final int INDEX_COPIES = 2;

  /** The order is the stored format: append only. */
  public enum Kind {
    INDEX,
    LANE,
    /** The frozen copy of a log, which the store absorbs or compares later logs with. */
    LOG
  }

  public StoreFileRow ownedBy(long owner, String lastName) {
    return new StoreFileRow(inode, store, kind, number, owner, lastName);
  }
}
