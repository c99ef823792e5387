package dev.ashlar.cli.admin;

import dev.ashlar.protocol.message.Inventory;
import java.util.List;

/** Recognizes the dead disks that the masters still record after their replacement. */
public final class ReplacedDisks {
  private ReplacedDisks() {}

  /**
   * Leaves out each failed disk that has been removed or has a successor at its path, once all its
   * blocks have been rebuilt. Until then, the state of a disk with a successor is "replaced".
   */
  public static List<Inventory.Disk> forTable(List<Inventory.Disk> disks) {
    return disks.stream()
        .filter(disk ->
            disk.blocks() > 0 || !(hasSuccessor(disk, disks) || isRemovedAfterFailure(disk)))
        .map(disk -> hasSuccessor(disk, disks) ? asReplaced(disk) : disk)
        .toList();
  }

  private static boolean isRemovedAfterFailure(Inventory.Disk disk) {
    return disk.state().equals("failed") && disk.mode().equals("removed");
  }

  /** Whether a disk has failed or was removed, and a working disk now has its path. */
  public static boolean isSuperseded(Inventory.Disk disk, List<Inventory.Disk> disks) {
    return (disk.state().equals("failed") || disk.mode().equals("removed"))
        && disks.stream()
            .anyMatch(other ->
                other.server().equals(disk.server())
                    && other.path().equals(disk.path())
                    && !other.state().matches("failed|held")
                    && !other.mode().equals("removed"));
  }

  private static boolean hasSuccessor(Inventory.Disk disk, List<Inventory.Disk> disks) {
    return disk.state().equals("failed") && isSuperseded(disk, disks);
  }

  private static Inventory.Disk asReplaced(Inventory.Disk d) {
    return new Inventory.Disk(
        d.id(),
        d.server(),
        d.path(),
        "replaced",
        d.mode(),
        d.usedBytes(),
        d.capacityBytes(),
        d.blocks(),
        d.note(),
        d.drain());
  }
}
