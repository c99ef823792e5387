package dev.ashlar.master.leader.blocks;

import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.master.placement.ClusterView.DiskView;
import dev.ashlar.master.query.BlockQueries.ReportDiff;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.message.MasterRequest.BlockEntry;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;

/**
 * Tracks usable blocks on disks that were replaced and have returned, for chunks that have no
 * redundancy left. Rebuilds use them as sources. This is soft state: the next block report lists
 * them again. Thread-safe.
 */
public final class MisplacedBlocks {
  private static final int MAX_BLOCKS = 100_000;

  /** Each copy that a salvage reads costs memory. */
  private static final int MAX_COPIES = 8;

  /** The disks of each block, the latest first. */
  private final Map<BlockKey, List<Long>> disks = new ConcurrentHashMap<>();

  /**
   * Updates the entries of a disk from the result of its block report.
   *
   * @return the blocks that were not known to be on this disk
   */
  synchronized List<BlockKey> update(long disk, List<BlockEntry> reported, ReportDiff diff) {
    Set<BlockKey> kept = Set.copyOf(diff.misplaced());
    List<BlockKey> unknown = new ArrayList<>();
    for (BlockEntry entry : reported) {
      BlockKey block = entry.block();
      List<Long> known = disks.getOrDefault(block, List.of());
      if (!kept.contains(block)) {
        List<Long> others = known.stream().filter(other -> other != disk).toList();
        disks.compute(block, (_, _) -> others.isEmpty() ? null : others);
      } else if (!known.contains(disk) && disks.size() < MAX_BLOCKS) {
        disks.put(block, Stream.concat(Stream.of(disk), known.stream()).limit(MAX_COPIES).toList());
        unknown.add(block);
      }
    }
    return unknown;
  }

  /** Forgets a block that was rebuilt. Returns the disks with surplus copies. */
  synchronized List<Long> remove(BlockKey block) {
    return Objects.requireNonNullElse(disks.remove(block), List.of());
  }

  /** Returns a view that also knows the misplaced blocks. */
  ClusterView addTo(ClusterView view) {
    return new ClusterView() {
      @Override
      public DiskView disk(long disk) {
        return view.disk(disk);
      }

      @Override
      public List<Long> misplacedCopies(BlockKey block) {
        return disks.getOrDefault(block, List.of());
      }
    };
  }
}
