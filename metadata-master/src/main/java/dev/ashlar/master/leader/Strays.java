package dev.ashlar.master.leader;

import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.master.state.Queries.Judgement;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.message.MasterRequest.BlockEntry;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Blocks on disks that were given up and came back, of chunks that cannot be decoded or only just:
 * rebuilds read them. All this may be forgotten: the next report has the blocks again. Thread-safe.
 */
final class Strays {
  private static final int MAX = 100_000;

  private final Map<BlockKey, Long> disks = new ConcurrentHashMap<>();

  /** Takes what a disk's report was judged to mean. */
  void judged(long disk, List<BlockEntry> reported, Judgement judgement) {
    reported.forEach(b -> disks.remove(b.block(), disk));
    for (BlockKey block : judgement.spare()) {
      if (disks.size() < MAX) {
        disks.put(block, disk);
      }
    }
  }

  /** The block is in its place again. Returns the disk that has it besides, 0 if none is known. */
  long settled(BlockKey block) {
    Long disk = disks.remove(block);
    return disk == null ? 0 : disk;
  }

  /** The view, with what is known here. */
  ClusterView within(ClusterView view) {
    return new ClusterView() {
      @Override
      public DiskView disk(long disk) {
        return view.disk(disk);
      }

      @Override
      public long astray(BlockKey block) {
        return disks.getOrDefault(block, 0L);
      }
    };
  }
}
