package dev.ashlar.master.healing;

import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.master.placement.DiskAdvice;
import dev.ashlar.master.placement.Health;
import dev.ashlar.master.placement.Placement;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.state.table.Chunks;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;

/** Explains the pending rebuilds of groups for which the planner can do nothing. */
final class StallFinder {
  private final Topology topology;
  private final ClusterView view;
  private final Placement placement;
  private final Map<Stall.Reason, Stall> stalls = new EnumMap<>(Stall.Reason.class);

  /** For the stalls that a new disk would end, the members whose blocks wait. */
  private final Map<Stall.Reason, Set<Long>> waitingDisks = new EnumMap<>(Stall.Reason.class);

  StallFinder(Topology topology, ClusterView view, Placement placement) {
    this.topology = topology;
    this.view = view;
    this.placement = placement;
  }

  void examine(GroupHealth g, ScanTotals tally) {
    if (tally.withoutSources > 0) {
      add(
          new Stall(
              Stall.Reason.TOO_FEW_SOURCES,
              tally.withoutSources,
              "for example, policy " + g.policy + " needs " + g.policy.k()));
    }
    tally.withoutTarget.forEach((index, blocks) -> {
      if (!g.targetWritable(index) && !g.absentForMaintenance(g.group.target(index))) {
        add(reason(g, tally, index), g, index, blocks);
      }
    });
    tally.deferred.forEach((index, blocks) -> add(Stall.Reason.NO_SPACE, g, index, blocks));
  }

  private Stall.Reason reason(GroupHealth g, ScanTotals tally, int index) {
    Health target = view.disk(g.group.target(index)).health();
    if (target.inService()) {
      return Stall.Reason.NO_SPACE;
    }
    if (g.replacing(index) || target == Health.SUSPECT && !Chunks.has(tally.urgent, index)) {
      return Stall.Reason.TARGET_UNAVAILABLE;
    }
    return placement.of(g.policy).hasReplacementDisk(g.group)
        ? Stall.Reason.NO_SPACE
        : Stall.Reason.NO_REPLACEMENT_DISK;
  }

  private void add(Stall.Reason reason, GroupHealth g, int index, ScanTotals.Blocks blocks) {
    boolean needsDisk = reason != Stall.Reason.TARGET_UNAVAILABLE;
    long disk = needsDisk ? g.group.members()[index] : g.group.target(index);
    if (needsDisk) {
      waitingDisks.computeIfAbsent(reason, _ -> new TreeSet<>()).add(disk);
    }
    String detail = "affects disk " + topology.diskName(disk);
    add(new Stall(reason, blocks.count(), needsDisk ? blocks.bytes() : 0, detail, ""));
  }

  private void add(Stall stall) {
    stalls.merge(stall.reason(), stall, Stall::plus);
  }

  private Stall withRemedy(Stall stall) {
    Set<Long> disks = waitingDisks.get(stall.reason());
    return stall.withRemedy(
        disks == null ? stall.reason().remedy : DiskAdvice.replace(topology, view, disks));
  }

  List<Stall> found() {
    return stalls.values().stream().map(this::withRemedy).toList();
  }
}
