package dev.ashlar.master.placement;

import dev.ashlar.master.placement.ClusterView.DiskView;
import dev.ashlar.protocol.message.MasterReply;
import java.util.Objects;

/**
 * Decides whether a lack of space justifies giving up data, such as the pin of a backup. Absent
 * disks offer no space either, but giving up data does not bring them back, so they count as empty.
 */
public record SpacePressure(Topology topology, ClusterView view) {
  /** Whether less than 5 % of the space for files is free. */
  public boolean isShort() {
    if (!hasNearlyFullDisk()) {
      return false;
    }
    MasterReply.Space space = FreeSpace.space(topology, this::assumePresent);
    return space.usableFreeBytes() < space.usableBytes() / 20;
  }

  /** Whether less than a fifth of the space for files is free. */
  public boolean isNearlyFull() {
    MasterReply.Space space = FreeSpace.space(topology, this::assumePresent);
    return space.usableFreeBytes() < space.usableBytes() / 5;
  }

  /** Whether full disks are the reason why a write has found no space. */
  public boolean explainsRefusal() {
    return topology.disks().keySet().stream().anyMatch(disk -> view.disk(disk).health().isAbsent())
        ? isShort()
        : hasNearlyFullDisk();
  }

  private DiskView assumePresent(long id) {
    DiskView disk = view.disk(id);
    if (!disk.health().isAbsent()) {
      return disk;
    }
    long capacity = Objects.requireNonNull(topology.disks().get(id)).capacityBytes();
    long used = disk.health() == Health.AILING ? disk.usedBytes() : 0; // it still reports that
    return new DiskView(Health.UP, "absent", capacity, Math.max(0, capacity - used));
  }

  /** Whether a disk in service is over 90 % full, or takes no new blocks. */
  public boolean hasNearlyFullDisk() {
    return topology.disks().keySet().stream()
        .map(SpaceReserve.excludedFrom(view)::disk)
        .anyMatch(disk ->
            disk.health().inService()
                && (!disk.writable() || disk.freeBytes() < disk.capacityBytes() / 10));
  }
}
