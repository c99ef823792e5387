package dev.ashlar.master.healing;

import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.master.placement.Health;
import dev.ashlar.master.placement.Placement;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.state.table.Chunks;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;

/** Explains the pending rebuilds of groups for which the planner can do nothing. */
final class StallFinder {
  private final Topology topology;
  private final ClusterView view;
  private final Placement placement;
  private final Map<Stall.Reason, Stall> stalls = new EnumMap<>(Stall.Reason.class);

  StallFinder(Topology topology, ClusterView view, Placement placement) {
    this.topology = topology;
    this.view = view;
    this.placement = placement;
  }

  void examine(GroupHealth g, ScanTotals tally) {
    if (tally.withoutSources > 0) {
      add(
          Stall.Reason.TOO_FEW_SOURCES,
          tally.withoutSources,
          "for example, policy " + g.policy + " needs " + g.policy.k());
    }
    tally.withoutTarget.forEach((index, blocks) -> {
      long disk = g.group.target(index);
      if (!g.targetWritable(index) && !g.absentForMaintenance(disk)) {
        add(reason(g, tally, index), blocks, "affects disk " + topology.diskName(disk));
      }
    });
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

  private void add(Stall.Reason reason, long blocks, String detail) {
    stalls.merge(reason, new Stall(reason, blocks, detail), Stall::plus);
  }

  List<Stall> found() {
    return List.copyOf(stalls.values());
  }
}
