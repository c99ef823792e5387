package dev.ashlar.master.lifecycle;

import dev.ashlar.master.healing.Movement;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.state.table.Lifecycle;
import dev.ashlar.master.state.table.Rows.ServerRow;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.DiskHold;
import dev.ashlar.protocol.message.Inventory;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Combines the cluster status with operator state into an {@link Inventory}. */
public final class InventoryBuilder {
  private final Topology topology;
  private final Lifecycle lifecycle;
  private final Movement movement;
  private final DrainProgress progress;

  public InventoryBuilder(Topology topology, Movement movement) {
    this.topology = topology;
    this.movement = movement;
    lifecycle = topology.lifecycle();
    progress = new DrainProgress(topology, movement.blockedDrains());
  }

  public Inventory build(ClusterStatus status, List<DiskHold> holds, long nowMs) {
    Set<Long> held = holds.stream().map(DiskHold::disk).collect(Collectors.toSet());
    List<Inventory.Disk> disks = new ArrayList<>();
    status.disks().forEach(d -> disks.add(disk(d, held.contains(d.id()))));
    holds.stream()
        .filter(h -> !topology.disks().containsKey(h.disk()))
        .forEach(h ->
            disks.add(
                new Inventory.Disk(
                    "", h.server(), h.path(), "held", "active", 0, 0, 0, h.reason(), null)));
    disks.sort(Comparator.comparing(Inventory.Disk::server).thenComparing(Inventory.Disk::path));
    Map<String, List<Inventory.Disk>> working =
        disks.stream()
            .filter(d -> !d.state().equals("failed"))
            .collect(Collectors.groupingBy(Inventory.Disk::server));
    return new Inventory(
        status.servers().stream()
            .map(s -> server(s, working.getOrDefault(s.name(), List.of()), nowMs))
            .toList(),
        disks,
        new Inventory.Movement(movement.pendingBlocks(), movement.pendingBytes()));
  }

  private Inventory.Server server(
      ClusterStatus.Server server, List<Inventory.Disk> working, long nowMs) {
    String name = server.name();
    ServerRow row = topology.servers().get(name);
    Inventory.Drain drain = progress.ofServer(name);
    return new Inventory.Server(
        name,
        server.address(),
        server.domain(),
        server.state(),
        row == null || lifecycle.serverRemoved(name, row.startedMs())
            ? "removed"
            : mode(name, drain),
        server.disks(),
        working.stream().mapToLong(Inventory.Disk::usedBytes).sum(),
        working.stream().mapToLong(Inventory.Disk::capacityBytes).sum(),
        Math.max(0, lifecycle.maintenanceUntilMs(name) - nowMs),
        drain);
  }

  private Inventory.Disk disk(ClusterStatus.Disk disk, boolean held) {
    Inventory.Drain drain = progress.ofDisk(disk.id());
    String mode =
        switch (lifecycle.disk(disk.id()).mode()) {
          case FAILED -> "failed";
          case REMOVED -> "removed";
          case ACTIVE, DRAINING, EVACUATING -> mode(disk.server(), drain);
        };
    return new Inventory.Disk(
        DiskName.id(disk.id()),
        disk.server(),
        disk.path(),
        held ? "held" : disk.state(),
        mode,
        disk.usedBytes(),
        disk.capacityBytes(),
        progress.blocks(Set.of(disk.id())),
        disk.error(),
        drain);
  }

  private String mode(String server, Inventory.@Nullable Drain drain) {
    if (drain != null) {
      return drain.finished() ? "drained" : "draining";
    }
    return lifecycle.inMaintenance(server) ? "maintenance" : "active";
  }
}
