package dev.ashlar.master.health;

import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.state.table.Rows.DiskRow;
import dev.ashlar.protocol.DiskName;

/** Formats a disk's id, server and path for messages to the operator. */
public final class DiskNames {
  private DiskNames() {}

  /** Returns id, server and path, or just the id if the disk is not registered. */
  public static String of(Topology topology, long disk) {
    DiskRow row = topology.disks().get(disk);
    return row == null ? DiskName.id(disk) : DiskName.of(disk, row.server(), row.path());
  }
}
