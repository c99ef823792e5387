package dev.ashlar.master.state.content;

import dev.ashlar.master.state.ContentLogCommand;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Chunks;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.LossRow;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.master.state.table.Rows.GroupRow;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.LossRequest;
import java.util.Arrays;
import java.util.stream.IntStream;

/** Applies the commands that change a chunk's {@link LossRow}. */
public record LossCommands(Changes c) {
  /** Records that a disk has all that is left of a block. */
  public void salvaged(LossRequest.Salvaged m) {
    c.requireLevel(FeatureLevel.SALVAGE, "Salvaging a block");
    ChunkRow row = c.chunkById(m.group(), m.block().chunk());
    int index = m.block().index();
    if (row == null
        || row.version() != m.block().version()
        || index < 0
        || c.groupOf(row).slotOf(m.disk()) != index) {
      return; // the chunk was deleted, or the disk has left its slot
    }
    if (m.lostSlices() < 0) {
      throw new Refusal(ErrorCode.INVALID, "A block cannot lack " + m.lostSlices() + " slices");
    }
    GroupRow group = c.groupOf(row);
    Policy policy = Inodes.policy(group.policy());
    LossRow before = LossRow.of(c, row);
    int lostBefore = before.lostSlices(index);
    long bit = Chunks.bit(index);
    ChunkRow changed =
        group.members()[index] == m.disk()
            ? Chunks.masks(row, group, row.missing() & ~bit, row.onReplacement())
            : Chunks.masks(row, group, row.missing(), row.onReplacement() | bit);
    if (m.lostSlices() == 0 || m.lostSlices() < lostBefore) {
      changed = afterGain(changed, group, before, index, m.disk());
    }
    c.chunkChanges().updateChunk(row, changed);
    LossRow after = before.with(row, index, m.lostSlices());
    after
        .withAccepted(before.accepted() && !hasGrown(before, after, policy, index))
        .store(c, row, policy);
  }

  /** Whether the new count of a block shows that more of the chunk's data is lost. */
  private static boolean hasGrown(LossRow before, LossRow after, Policy policy, int index) {
    if (policy.k() == 1) { // a mirror is as complete as its best copy
      return after.lostSlices(index) != 0 && fewestLost(after) > fewestLost(before);
    }
    // Lost parity costs data only where a data block has not been salvaged.
    boolean holdsData =
        index < policy.k()
            || IntStream.range(0, policy.k())
                .anyMatch(i -> before.lostSlices(i) == LossRow.UNKNOWN);
    return holdsData
        && before.lostSlices(index) != LossRow.UNKNOWN
        && after.lostSlices(index) > before.lostSlices(index);
  }

  private static int fewestLost(LossRow loss) {
    return Arrays.stream(loss.lostSlices())
        .filter(lost -> lost > 0)
        .min()
        .orElse(Integer.MAX_VALUE);
  }

  /**
   * Returns the row after a disk has gained slices of a block. The block's other copy is then
   * outdated if it is incomplete, and the other incomplete blocks must be salvaged again.
   */
  private static ChunkRow afterGain(
      ChunkRow row, GroupRow group, LossRow loss, int index, long disk) {
    long missing = row.missing();
    long onReplacement = row.onReplacement();
    for (int i = 0; i < group.members().length; i++) {
      if (Chunks.has(loss.incomplete(), i)) {
        long outdated = i != index ? group.target(i) : otherDisk(group, i, disk);
        missing |= outdated == group.members()[i] ? Chunks.bit(i) : 0;
        onReplacement &= outdated == group.members()[i] ? -1 : ~Chunks.bit(i);
      }
    }
    return Chunks.masks(row, group, missing, onReplacement);
  }

  private static long otherDisk(GroupRow group, int index, long disk) {
    return disk == group.members()[index] ? group.replacements()[index] : group.members()[index];
  }

  /** Accepts the loss of some chunks. Their lost blocks no longer wait for failed disks. */
  public void accept(ContentLogCommand.AcceptLosses m) {
    c.requireLevel(FeatureLevel.SALVAGE, "Accepting a loss");
    for (ContentLogCommand.LostBlocks lost : m.chunks()) {
      ChunkRow row = c.chunkById(lost.group(), lost.chunk());
      if (row == null || row.version() != lost.version()) {
        continue;
      }
      LossRow loss = LossRow.of(c, row);
      for (int i = 0; i < row.roots().length; i++) {
        if (Chunks.has(lost.blocks() & ~loss.incomplete(), i)) {
          loss = loss.with(row, i, LossRow.UNKNOWN);
        }
      }
      loss.withAccepted(true).store(c, row, Inodes.policy(c.groupOf(row).policy()));
    }
  }
}
