package dev.ashlar.chunkserver.store.index;

import dev.ashlar.chunkserver.store.log.BlockRow;
import dev.ashlar.protocol.Checksums;
import dev.ashlar.protocol.message.MasterRequest.GroupDigest;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;

/**
 * The count and digest of a disk's sealed blocks per placement group, for block reports. Only the
 * disk's thread changes them; any thread may read them.
 */
public final class GroupTotals {
  private final Map<Long, GroupDigest> groups = new ConcurrentHashMap<>();
  private final AtomicLong blocks = new AtomicLong();

  private final AtomicLong highestChunk = new AtomicLong();

  /** Starts with the totals of an index. */
  public void restore(List<GroupDigest> totals, long highest) {
    highestChunk.set(highest);
    for (GroupDigest group : totals) {
      groups.put(group.group(), group);
      blocks.addAndGet(group.blocks());
    }
  }

  public void add(BlockRow row) {
    highestChunk.accumulateAndGet(row.key().chunk(), Math::max);
    change(row, 1);
  }

  public void remove(BlockRow row) {
    change(row, -1);
  }

  private void change(BlockRow row, int sign) {
    blocks.addAndGet(sign);
    groups.compute(
        row.group(),
        (group, old) -> {
          long count = (old == null ? 0 : old.blocks()) + sign;
          long digest =
              (old == null ? 0 : old.digest()) + sign * Checksums.digest(row.key(), row.root());
          return count == 0 ? null : new GroupDigest(group, count, digest);
        });
  }

  public List<GroupDigest> all() {
    return List.copyOf(groups.values());
  }

  public long blocks() {
    return blocks.get();
  }

  /** The highest chunk id added since the disk was opened. */
  public long highestChunk() {
    return highestChunk.get();
  }
}
