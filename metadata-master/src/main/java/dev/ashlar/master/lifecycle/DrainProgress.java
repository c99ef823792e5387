package dev.ashlar.master.lifecycle;

import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.state.table.Rows.GroupRow;
import dev.ashlar.protocol.message.Inventory;
import java.util.Collection;
import java.util.HashSet;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** The progress of drains, derived from the placement groups. */
public final class DrainProgress {
  private final Topology topology;
  private final Map<Long, String> blockedReasons;
  private final Map<Long, Long> blocksByDisk;
  private final Set<Long> inUse = new HashSet<>();

  /**
   * @param blockedReasons by disk, why its drain cannot continue
   */
  public DrainProgress(Topology topology, Map<Long, String> blockedReasons) {
    this.topology = topology;
    this.blockedReasons = blockedReasons;
    blocksByDisk = topology.blocksByDisk();
    for (GroupRow group : topology.groups().values()) {
      for (int i = 0; i < group.members().length; i++) {
        if (topology.inUse(group) || group.replacements()[i] != 0) {
          inUse.add(group.members()[i]);
          inUse.add(group.replacements()[i]);
        }
      }
    }
  }

  /** The blocks that are still on these disks. */
  public long blocks(Collection<Long> disks) {
    return disks.stream().mapToLong(d -> blocksByDisk.getOrDefault(d, 0L)).sum();
  }

  /** Whether a placement group with data, or one that takes writes, still names the disk. */
  public boolean inUse(long disk) {
    return inUse.contains(disk);
  }

  /** Null if the disk is not draining. */
  public Inventory.@Nullable Drain ofDisk(long disk) {
    return topology.lifecycle().draining(disk) ? of(Set.of(disk)) : null;
  }

  /** Null if the server is not draining. */
  public Inventory.@Nullable Drain ofServer(String server) {
    return topology.lifecycle().serverDraining(server) ? of(topology.disksOf(server)) : null;
  }

  private Inventory.Drain of(Set<Long> disks) {
    long initial =
        disks.stream().mapToLong(d -> topology.lifecycle().disk(d).initialBlocks()).sum();
    long remaining = blocks(disks);
    String blockedBy =
        disks.stream()
            .filter(this::inUse)
            .map(blockedReasons::get)
            .filter(Objects::nonNull)
            .findFirst()
            .orElse("");
    return new Inventory.Drain(
        disks.stream().noneMatch(this::inUse), Math.max(initial, remaining), remaining, blockedBy);
  }
}
