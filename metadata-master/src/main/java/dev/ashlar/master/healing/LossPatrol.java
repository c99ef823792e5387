package dev.ashlar.master.healing;

import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.master.state.log.LogCommand.DiskBlock;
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

  /** Losses that are not accepted are salvaged again in turn, about so many blocks a period. */
  private static final int RETRIES = 100;

  private static final long RETRY_PERIOD_NS = TimeUnit.HOURS.toNanos(1);

  private byte[] cursor = Table.LOSSES.key();
  private byte[] retryCursor = Table.LOSSES.key();
  private long periodEndNs = Long.MIN_VALUE;
  private int retries;

  /** Returns the blocks that are to be marked as missing. */
  public List<DiskBlock> outdated(Tables t, ClusterView view) {
    List<byte[]> keys = t.keysFrom(Table.LOSSES.key(), cursor, PAGE);
    List<DiskBlock> outdated = new ArrayList<>();
    keys.forEach(key -> outdated.addAll(examine(t, key, view, false)));
    cursor = keys.size() < PAGE ? Table.LOSSES.key() : Keys.next(keys.getLast());
    return outdated;
  }

  /** Returns the blocks whose turn it is to be salvaged again. */
  public List<DiskBlock> retries(Tables t, ClusterView view, long nowNs) {
    if (nowNs >= periodEndNs) {
      retries = periodEndNs == Long.MIN_VALUE ? 0 : RETRIES;
      periodEndNs = nowNs + RETRY_PERIOD_NS;
    }
    List<DiskBlock> due = new ArrayList<>();
    if (retries > 0) {
      retry(t, view, due);
    }
    return due;
  }

  /** Continues after the chunk that was retried last. A period ends with the last chunk. */
  private void retry(Tables t, ClusterView view, List<DiskBlock> due) {
    List<byte[]> keys = t.keysFrom(Table.LOSSES.key(), retryCursor, PAGE);
    for (byte[] key : keys) {
      if (retries <= 0) {
        return;
      }
      List<DiskBlock> blocks = examine(t, key, view, true);
      due.addAll(blocks);
      retries -= blocks.size();
      retryCursor = Keys.next(key);
    }
    if (keys.size() < PAGE) {
      retryCursor = Table.LOSSES.key();
      retries = 0;
    }
  }

  /** Returns the salvaged blocks of a chunk that are due, or else those that can be retried. */
  private static List<DiskBlock> examine(Tables t, byte[] key, ClusterView view, boolean retry) {
    ChunkRow row = t.chunkById(Keys.number(key, 0), Keys.number(key, 1));
    if (row == null) {
      return List.of();
    }
    LossRow loss = LossRow.of(t, row);
    GroupRow group = t.groupOf(row);
    GroupHealth health = new GroupHealth(group, Counts.none(row.roots().length), view);
    boolean decodable = ChunkHealth.of(row, loss, health).decodable(health);
    List<DiskBlock> blocks = new ArrayList<>();
    for (int i = 0; i < health.policy.width(); i++) {
      boolean salvaged =
          health.targetIsReplacement(i)
              ? Chunks.has(row.onReplacement(), i)
              : !Chunks.has(row.missing(), i);
      if (loss.lostSlices(i) == 0 || !salvaged || !health.targetWritable(i)) {
        continue;
      }
      boolean due = decodable || loss.lostSlices(i) == LossRow.UNKNOWN;
      if (retry ? !due && !loss.accepted() : due) {
        blocks.add(
            new DiskBlock(
                row.group(), new BlockKey(row.chunk(), row.version(), i), group.target(i)));
      }
    }
    return blocks;
  }
}
