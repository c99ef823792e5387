package dev.ashlar.master.leader.blocks;

import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.master.placement.ClusterView.DiskView;
import dev.ashlar.master.query.BlockQueries.ReportDiff;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.message.MasterRequest.BlockEntry;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Tracks usable blocks on disks that were replaced and have returned, for chunks that have no
 * redundancy left. Rebuilds use them as sources. This is soft state: the next block report lists
 * them again. Thread-safe.
 */
public final class MisplacedBlocks {
  private static final int MAX_BLOCKS = 100_000;

  private final Map<BlockKey, Long> disks = new ConcurrentHashMap<>();

  /**
   * Updates the entries of a disk from the result of its block report.
   *
   * @return the blocks that were not known to be on this disk
   */
  List<BlockKey> update(long disk, List<BlockEntry> reported, ReportDiff diff) {
    List<BlockKey> unknown =
        diff.misplaced().stream().filter(block -> !Objects.equals(disks.get(block), disk)).toList();
    reported.forEach(b -> disks.remove(b.block(), disk));
    for (BlockKey block : diff.misplaced()) {
      if (disks.size() < MAX_BLOCKS) {
        disks.put(block, disk);
      }
    }
    return unknown.stream().filter(disks::containsKey).toList();
  }

  /**
   * Forgets a block that was rebuilt. Returns the disk with the surplus copy, or 0 if none is
   * known.
   */
  long remove(BlockKey block) {
    Long disk = disks.remove(block);
    return disk == null ? 0 : disk;
  }

  /** Returns a view that also knows the misplaced blocks. */
  ClusterView addTo(ClusterView view) {
    return new ClusterView() {
      @Override
      public DiskView disk(long disk) {
        return view.disk(disk);
      }

      @Override
      public long misplacedCopy(BlockKey block) {
        return disks.getOrDefault(block, 0L);
      }
    };
  }
}
