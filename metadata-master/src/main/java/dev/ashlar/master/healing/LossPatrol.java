package dev.ashlar.master.healing;

import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.master.state.LogCommand.DiskBlock;
import dev.ashlar.master.state.table.Chunks;
import dev.ashlar.master.state.table.Counts;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.LossRow;
import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.master.state.table.Rows.GroupRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.BlockKey;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;

/**
 * Finds incomplete blocks that may gain slices, although no command has changed their chunk. A
 * failed disk may have returned, or a sector may be readable again. Each call examines one page of
 * the losses. Not thread-safe.
 */
public final class LossPatrol {
  private static final int PAGE = 200;

  /** Losses that are not accepted are salvaged again, so many blocks in each period. */
  private static final int RETRIES = 100;

  private static final long RETRY_PERIOD_NS = TimeUnit.HOURS.toNanos(1);

  private byte[] cursor = Table.LOSSES.key();
  private long periodEndNs = Long.MIN_VALUE;
  private int retries;

  /** Returns the blocks that are to be marked as missing. */
  public List<DiskBlock> next(Tables t, ClusterView view, long nowNs) {
    if (nowNs >= periodEndNs) {
      retries = periodEndNs == Long.MIN_VALUE ? 0 : RETRIES;
      periodEndNs = nowNs + RETRY_PERIOD_NS;
    }
    List<byte[]> keys = t.keysFrom(Table.LOSSES.key(), cursor, PAGE);
    List<DiskBlock> outdated = new ArrayList<>();
    for (byte[] key : keys) {
      ChunkRow row = t.chunkById(Keys.number(key, 0), Keys.number(key, 1));
      if (row != null) {
        examine(row, LossRow.of(t, row), t.groupOf(row), view, outdated);
      }
    }
    if (keys.size() < PAGE) {
      cursor = Table.LOSSES.key();
      retries = 0;
    } else {
      cursor = Keys.next(keys.getLast());
    }
    return outdated;
  }

  private void examine(
      ChunkRow row, LossRow loss, GroupRow group, ClusterView view, List<DiskBlock> outdated) {
    GroupHealth health = new GroupHealth(group, Counts.none(row.roots().length), view);
    boolean decodable = ChunkHealth.of(row, loss, health).decodable(health);
    for (int i = 0; i < health.policy.width(); i++) {
      boolean salvaged =
          health.targetIsReplacement(i)
              ? Chunks.has(row.onReplacement(), i)
              : !Chunks.has(row.missing(), i);
      if (loss.lostSlices(i) == 0 || !salvaged || !health.targetWritable(i)) {
        continue;
      }
      boolean due = decodable || loss.lostSlices(i) == LossRow.UNKNOWN;
      if (due || (!loss.accepted() && retries > 0)) {
        retries -= due ? 0 : 1;
        outdated.add(
            new DiskBlock(
                row.group(), new BlockKey(row.chunk(), row.version(), i), group.target(i)));
      }
    }
  }
}
