package dev.ashlar.master.state.cluster;

import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Lifecycle;
import dev.ashlar.master.state.table.Lifecycle.DiskMode;
import dev.ashlar.master.state.table.Lifecycle.DiskModeRow;
import dev.ashlar.master.state.table.Lifecycle.ServerModeRow;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.DiskRow;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.message.KnownHost;
import java.util.List;

/** Applies the commands that change the modes of servers and disks. Normal service needs no row. */
public final class LifecycleCommands {
  private LifecycleCommands() {}

  public static void setModes(Changes changes, LogCommand.SetModes command) {
    command.servers().forEach(row -> Inodes.validName(changes, row.server()));
    command.servers().forEach(row -> store(changes, row));
    for (DiskModeRow row : command.disks()) {
      if (row.mode() == DiskMode.ACTIVE && row.initialBlocks() == 0) {
        changes.delete(Table.DISK_MODES.key(row.disk()));
      } else if (row.mode() != DiskMode.EVACUATING || isActive(changes, row.disk())) {
        changes.put(Table.DISK_MODES.key(row.disk()), row);
      }
    }
  }

  public static void requireSameHost(Changes changes, KnownHost host) {
    changes.requireLevel(FeatureLevel.GUARDED_HOSTS, "A change of one particular host");
    List<DiskRow> disks = changes.rows(DiskRow.class, Table.DISKS.key());
    Lifecycle lifecycle = Lifecycle.load(changes, disks);
    List<String> present =
        disks.stream()
            .filter(disk -> disk.server().equals(host.name()) && !lifecycle.removed(disk.id()))
            .map(disk -> DiskName.id(disk.id()))
            .toList();
    if (host.isReplacedBy(present)) {
      throw new Refusal(ErrorCode.CONFLICT, host.failure());
    }
  }

  /** The leader's own decision never overrides an operator's. */
  private static boolean isActive(Changes changes, long disk) {
    DiskModeRow row = changes.get(DiskModeRow.class, Table.DISK_MODES.key(disk));
    return row == null || row.mode() == DiskMode.ACTIVE;
  }

  public static void endMaintenance(Changes changes, LogCommand.EndMaintenance command) {
    Inodes.validName(changes, command.server());
    ServerModeRow row = changes.get(ServerModeRow.class, Table.SERVER_MODES.key(command.server()));
    if (row != null && row.maintenanceUntilMs() == command.untilMs()) {
      store(changes, row.withMaintenanceUntil(0));
    }
  }

  private static void store(Changes changes, ServerModeRow row) {
    if (row.equals(ServerModeRow.active(row.server()))) {
      changes.delete(Table.SERVER_MODES.key(row.server()));
    } else {
      changes.put(Table.SERVER_MODES.key(row.server()), row);
    }
  }
}
