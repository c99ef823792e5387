package dev.ashlar.master.healing;

import dev.ashlar.master.healing.HealingPlanner.RebuildTask;
import dev.ashlar.master.placement.ClientShare;
import dev.ashlar.master.placement.Placement;
import dev.ashlar.master.state.table.Chunks;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;

/**
 * Rations the space that the {@link ClientShare} of one device class leaves to replacement disks,
 * for one round of planning. Every chunk gets one spare block before any gets a second. A repair on
 * a member is not rationed, because the block already had its place there.
 */
final class RebuildSpace {
  private final Placement placement;
  private final ClientShare share;
  private final int maxSpares;
  private final Map<Long, Long> takenByDisk = new HashMap<>();
  private long taken;

  /**
   * @param groups those of the class that need healing
   */
  RebuildSpace(Placement placement, List<GroupHealth> groups) {
    this.placement = placement;
    share = placement.share();
    maxSpares = share.spareBytes() <= 0 ? 0 : maxSpares(groups, share.spareBytes());
  }

  /** The lowest number of spare blocks that not all chunks can get. */
  private static int maxSpares(List<GroupHealth> groups, long budget) {
    List<GroupHealth> rebuilding = groups.stream().filter(GroupHealth::isRebuilding).toList();
    int mostParity = rebuilding.stream().mapToInt(g -> g.policy.m()).max().orElse(0);
    return IntStream.range(1, mostParity)
        .filter(spares -> rebuilding.stream().mapToLong(g -> g.bytesFor(spares)).sum() > budget)
        .findFirst()
        .orElse(Integer.MAX_VALUE);
  }

  SlotLimits limits(GroupHealth g, GroupScan scan) {
    long unfit = 0;
    long rationed = 0;
    for (int i = 0; i < g.policy.width(); i++) {
      if (g.targetIsReplacement(i) && g.replacement(i).readable() && !g.replacementComplete(i)) {
        long disk = g.group.target(i);
        unfit |= share.aboveFloor(disk) < 0 || isMisplaced(g, scan, i) ? Chunks.bit(i) : 0;
        rationed |= share.surplusBytes(disk) == 0 ? Chunks.bit(i) : 0;
      }
    }
    return new SlotLimits(unfit, maxSpares == Integer.MAX_VALUE ? 0 : rationed, maxSpares);
  }

  /**
   * Whether a rebuild had better start again on a disk that has become available, as on a new host.
   * Its blocks would otherwise fill the old disks, only to move once more.
   */
  private boolean isMisplaced(GroupHealth g, GroupScan scan, int index) {
    return g.member(index).gone()
        && !g.replacementHasMostBlocks(index)
        && !Chunks.has(scan.kept(), index)
        && placement.hasBetterSpread(g.group, index);
  }

  /**
   * Whether the space suffices for a task, besides those that were {@linkplain #take taken}. The
   * last task may exceed a limit, so that a rebuild never rests just short of it.
   */
  boolean admits(RebuildTask task) {
    long onDisk = takenByDisk.getOrDefault(task.disk(), 0L);
    return !task.onReplacement()
        || (share.aboveFloor(task.disk()) >= onDisk
            && (task.purpose() != Purpose.REBUILD
                || share.spareBytes() > taken
                || share.surplusBytes(task.disk()) > onDisk));
  }

  /** Counts a task whose block the disk's last report does not include. */
  void take(RebuildTask task) {
    takenByDisk.merge(task.disk(), task.bytes(), Long::sum);
    taken += task.bytes();
  }
}
