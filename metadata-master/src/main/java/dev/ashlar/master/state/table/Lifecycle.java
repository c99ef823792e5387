package dev.ashlar.master.state.table;

import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Rows.DiskRow;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;

/**
 * Replicated operator decisions about servers and disks: drain, maintenance, failure, removal.
 * Immutable.
 */
public final class Lifecycle {
  /** Everything is in normal service. */
  public static final Lifecycle NONE = new Lifecycle(List.of(), List.of(), List.of());

  /** The order is the storage format: append only. */
  public enum DiskMode {
    ACTIVE,
    /** Still readable while its blocks move to other disks. */
    DRAINING,
    /** Treated as lost, whatever its server reports. */
    FAILED,
    /** Like FAILED, and hidden as soon as no placement group names it. */
    REMOVED,
    /**
     * Like DRAINING, but decided by the leader for a disk that stayed slow, erring or read-only.
     */
    EVACUATING
  }

  /**
   * @param initialBlocks blocks on the disk when its drain began, for progress reports
   */
  public record DiskModeRow(long disk, DiskMode mode, long initialBlocks) {}

  /**
   * @param maintenanceUntilMs wall-clock end of its maintenance, 0 if there is none
   * @param removedProcess start time of the process that was removed; a later process of the same
   *     name joins as a new server
   */
  public record ServerModeRow(
      String server,
      boolean draining,
      long maintenanceUntilMs,
      boolean removed,
      long removedProcess) {
    public static ServerModeRow active(String server) {
      return new ServerModeRow(server, false, 0, false, 0);
    }

    public ServerModeRow withDrain() {
      return new ServerModeRow(server, true, maintenanceUntilMs, removed, removedProcess);
    }

    public ServerModeRow withMaintenanceUntil(long untilMs) {
      return new ServerModeRow(server, draining, untilMs, removed, removedProcess);
    }
  }

  private final Map<String, ServerModeRow> servers = new HashMap<>();
  private final Map<Long, DiskModeRow> disks = new HashMap<>();
  private final Set<Long> draining = new TreeSet<>();
  private final Set<Long> drainedByOperator = new TreeSet<>();

  private Lifecycle(
      List<ServerModeRow> serverModes,
      List<DiskModeRow> diskModes,
      Collection<DiskRow> registered) {
    serverModes.forEach(row -> servers.put(row.server(), row));
    diskModes.forEach(row -> disks.put(row.disk(), row));
    for (DiskRow d : registered) {
      DiskMode mode = disk(d.id()).mode();
      if (mode == DiskMode.DRAINING || serverDraining(d.server())) {
        drainedByOperator.add(d.id());
      }
      if (mode == DiskMode.EVACUATING || drainedByOperator(d.id())) {
        draining.add(d.id());
      }
    }
  }

  public static Lifecycle load(Tables tables, Collection<DiskRow> registered) {
    return new Lifecycle(
        tables.rows(ServerModeRow.class, Table.SERVER_MODES.key()),
        tables.rows(DiskModeRow.class, Table.DISK_MODES.key()),
        registered);
  }

  public ServerModeRow server(String server) {
    return servers.getOrDefault(server, ServerModeRow.active(server));
  }

  public DiskModeRow disk(long disk) {
    return disks.getOrDefault(disk, new DiskModeRow(disk, DiskMode.ACTIVE, 0));
  }

  /** Whether the disk, or its whole server, is being drained or has been drained. */
  public boolean draining(long disk) {
    return draining.contains(disk);
  }

  public boolean drainedByOperator(long disk) {
    return drainedByOperator.contains(disk);
  }

  public Set<Long> drainingDisks() {
    return Collections.unmodifiableSet(draining);
  }

  public boolean serverDraining(String server) {
    return server(server).draining();
  }

  /** Whether an operator failed or removed the disk, so that it counts as lost. */
  public boolean excluded(long disk) {
    return disk(disk).mode() == DiskMode.FAILED || removed(disk);
  }

  public boolean removed(long disk) {
    return disk(disk).mode() == DiskMode.REMOVED;
  }

  public boolean inMaintenance(String server) {
    return maintenanceUntilMs(server) != 0;
  }

  /** Wall-clock end of the server's maintenance, 0 if there is none. */
  public long maintenanceUntilMs(String server) {
    return server(server).maintenanceUntilMs();
  }

  public boolean serverRemoved(String server, long startedMs) {
    return server(server).removed() && server(server).removedProcess() == startedMs;
  }
}
