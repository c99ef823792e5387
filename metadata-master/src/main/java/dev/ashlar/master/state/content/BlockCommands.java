package dev.ashlar.master.state.content;

import dev.ashlar.master.state.extent.Staging;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.log.LogCommand.DeletionKey;
import dev.ashlar.master.state.log.LogCommand.DiskBlock;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Chunks;
import dev.ashlar.master.state.table.DiskLedgerRow;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.LossRow;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.ChunkOwner;
import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.master.state.table.Rows.GroupRow;
import dev.ashlar.master.state.table.Rows.StagedRow;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.LossRequest;
import dev.ashlar.protocol.message.ScrubRequest;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Applies the commands that record blocks as rebuilt, missing or deleted. Blocks are identified by
 * disk, so the commands remain correct if the placement group has changed meanwhile.
 */
public record BlockCommands(Changes c) {
  public void rebuilt(LogCommand.BlocksRebuilt m) {
    for (DiskBlock b : m.blocks()) {
      ChunkRow row = c.chunkById(b.group(), b.block().chunk());
      if (row != null && LossRow.of(c, row).incomplete() != 0) {
        new LossCommands(c)
            .salvaged(
                new LossRequest.Salvaged(
                    b.group(), b.block(), b.disk(), LossRequest.SalvageResult.of(0), 0));
      } else {
        change(b, true);
      }
    }
  }

  public void missing(LogCommand.BlocksMissing m) {
    var _ = markMissing(m.blocks());
  }

  /** Returns the blocks that were believed to be intact, and counts a repair for each. */
  public List<DiskBlock> markMissing(List<DiskBlock> blocks) {
    List<DiskBlock> news = new ArrayList<>();
    Map<Long, Long> repairs = new TreeMap<>();
    for (DiskBlock block : blocks) {
      if (change(block, false)) {
        repairs.merge(block.disk(), 1L, Long::sum);
        news.add(block);
      }
    }
    repairs.forEach((disk, added) ->
        c.put(
            Table.DISK_REPAIRS.key(disk),
            new DiskLedgerRow.Repairs(DiskLedgerRow.repairs(c, disk) + added)));
    return news;
  }

  /** Counts no repairs. */
  public void markMissingAgain(List<DiskBlock> blocks) {
    blocks.forEach(b -> change(b, false));
  }

  /** Records the correct parity roots. Healing then rebuilds the wrong blocks to match them. */
  public void correctParity(ScrubRequest.CorrectParity m) {
    ChunkRow row = c.chunkById(m.group(), m.chunk());
    if (row == null || row.version() != m.version()) {
      return; // deleted or extended since it was checked
    }
    GroupRow group = c.groupOf(row);
    Policy policy = Inodes.policy(group.policy());
    if (m.parityRoots().length != policy.m()) {
      throw new Refusal(ErrorCode.INVALID, policy + " needs " + policy.m() + " parity roots");
    }
    int[] roots = row.roots().clone();
    System.arraycopy(m.parityRoots(), 0, roots, policy.k(), policy.m());
    c.chunkChanges().updateChunk(row, Chunks.withRoots(row, roots));
    for (int i = policy.k(); i < roots.length; i++) {
      if (roots[i] != row.roots()[i]) {
        BlockKey block = new BlockKey(m.chunk(), m.version(), i);
        change(new DiskBlock(m.group(), block, group.members()[i]), false);
        change(new DiskBlock(m.group(), block, group.replacements()[i]), false);
      }
    }
  }

  /** Returns whether the chunk's row has changed, unless the block was incomplete anyway. */
  private boolean change(DiskBlock b, boolean present) {
    ChunkRow row = c.chunkById(b.group(), b.block().chunk());
    if (row == null) {
      return false;
    }
    GroupRow group = c.groupOf(row);
    int index = b.block().index();
    if (row.version() != b.block().version()
        || index < 0
        || index >= group.members().length
        || !Chunks.has(Chunks.stored(row, Inodes.policy(group.policy())), index)) {
      return false;
    }
    ChunkOwner owner = c.stagedOwner(row.chunk());
    if (!present && owner != null) {
      markStagedBad(owner, row, b);
    }
    ChunkRow changed = changed(row, group, b.disk(), index, present);
    if (changed != null
        && (changed.missing() != row.missing() || changed.onReplacement() != row.onReplacement())) {
      c.chunkChanges().updateChunk(row, changed);
      return LossRow.of(c, row).lostSlices(index) == 0;
    }
    return false;
  }

  /**
   * Marks the block as bad in a staged version that may share its bytes. They remain bad there even
   * if the block is rebuilt before the commit.
   */
  private void markStagedBad(ChunkOwner owner, ChunkRow row, DiskBlock b) {
    StagedRow next = c.staged(owner.inode(), owner.index());
    int index = b.block().index();
    if (next != null
        && next.chunk() == row.chunk()
        && next.targets()[index] == b.disk()
        && Chunks.isShared(row, Inodes.policy(c.groupOf(row).policy()))) {
      Staging.putStaged(
          c,
          owner.inode(),
          owner.index(),
          new StagedRow(
              next.chunk(),
              next.version(),
              next.base(),
              next.epoch(),
              next.group(),
              next.groupEpoch(),
              next.targets(),
              next.unshared() | Chunks.bit(index)));
    }
  }

  private static @Nullable ChunkRow changed(
      ChunkRow row, GroupRow group, long disk, int index, boolean present) {
    long bit = Chunks.bit(index);
    if (group.members()[index] == disk) {
      return Chunks.masks(
          row, group, present ? row.missing() & ~bit : row.missing() | bit, row.onReplacement());
    }
    if (group.replacements()[index] == disk) {
      return Chunks.masks(
          row,
          group,
          row.missing(),
          present ? row.onReplacement() | bit : row.onReplacement() & ~bit);
    }
    return null;
  }

  public void deleted(LogCommand.DeletionsDone m) {
    for (DeletionKey k : m.keys()) {
      if (c.deletion(k.group(), k.chunk(), k.version()) != null) {
        c.delete(Table.DELETIONS.key(k.group(), k.chunk(), k.version()));
        c.counters().countDeletions(-1);
      }
    }
  }
}
