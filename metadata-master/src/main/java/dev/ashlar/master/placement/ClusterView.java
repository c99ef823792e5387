package dev.ashlar.master.placement;

import dev.ashlar.protocol.BlockKey;
import java.util.List;

/**
 * The leader's soft state about disks: their health, address and free space. Implementations are
 * thread-safe and cheap. A caller that needs consistent answers must use a snapshot.
 */
@FunctionalInterface
public interface ClusterView {
  DiskView disk(long disk);

  /** The disks as their servers report them, if this view adjusts their free space. */
  default ClusterView reported() {
    return this;
  }

  /** Returns the disks that have reported a misplaced copy of this block, the latest first. */
  default List<Long> misplacedCopies(BlockKey block) {
    return List.of();
  }

  /** Whether the disk is an SSD with space for a journal, which other data may not use. */
  default boolean takesJournals(long disk) {
    return false;
  }

  /** Whether the disk may be spinning up. It stops being writable if a hang is more likely. */
  default boolean isWaking(long disk) {
    return false;
  }

  /**
   * The current state of one disk.
   *
   * @param address host:port of its server, empty if unknown
   * @param freeBytes as last reported, less the space that an SSD keeps for journals
   * @param usedBytes Ashlar's own data on it
   * @param fileSystem equal for disks that share free space, 0 if unknown
   * @param fileSystemFreeBytes the free space that those disks share
   */
  record DiskView(
      Health health,
      String address,
      long capacityBytes,
      long freeBytes,
      long usedBytes,
      long fileSystem,
      long fileSystemFreeBytes,
      Ailment ailment) {
    public static final DiskView UNKNOWN = new DiskView(Health.SUSPECT, "", 0, 0);

    /** A disk that has a file system to itself. */
    public DiskView(Health health, String address, long capacityBytes, long freeBytes) {
      this(
          health,
          address,
          capacityBytes,
          freeBytes,
          Math.max(0, capacityBytes - freeBytes),
          0,
          freeBytes,
          Ailment.NONE);
    }

    /** The same disk while its server does not answer. */
    public DiskView silent() {
      return health.readable() ? with(Health.SUSPECT, 0) : this;
    }

    DiskView lost() {
      return with(Health.LOST, 0);
    }

    DiskView withMoreData(long bytes) {
      return with(health, Math.min(bytes, freeBytes));
    }

    private DiskView with(Health newHealth, long moreBytes) {
      return new DiskView(
          newHealth,
          address,
          capacityBytes,
          freeBytes - moreBytes,
          usedBytes + moreBytes,
          fileSystem,
          fileSystemFreeBytes - moreBytes,
          ailment);
    }

    /** Whether new blocks can be put on it. */
    public boolean writable() {
      return health == Health.UP && hasSpace();
    }

    /** Whether a rebuilt block can be put on it if no other disk will do. */
    public boolean writableAtNeed() {
      return writable() || (health == Health.AILING && hasSpace());
    }

    private boolean hasSpace() {
      return freeBytes >= Placement.MIN_FREE_BYTES && !address.isEmpty();
    }
  }
}
