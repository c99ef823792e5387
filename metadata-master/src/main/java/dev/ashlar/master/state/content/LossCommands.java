package dev.ashlar.master.state.content;

import dev.ashlar.master.state.log.ContentLogCommand;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Chunks;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.LossRow;
import dev.ashlar.master.state.table.LossRow.Remains;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.master.state.table.Rows.GroupRow;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.LossRequest;
import java.util.stream.IntStream;

/** Applies the commands that change a chunk's {@link LossRow}. */
public record LossCommands(Changes c) {
  /**
   * Records that a disk has all that is left of a block. If it has gained slices, all other copies
   * of the chunk's incomplete blocks must be salvaged again.
   */
  public void salvaged(LossRequest.Salvaged m) {
    ChunkRow row = c.chunkById(m.group(), m.block().chunk());
    int index = m.block().index();
    if (row == null
        || row.version() != m.block().version()
        || index < 0
        || c.groupOf(row).slotOf(m.disk()) != index) {
      return; // the chunk was deleted, or the disk has left its slot
    }
    LossRequest.SalvageResult result = m.result();
    int lost = result.lostSlices();
    if (lost < 0) {
      throw new Refusal(ErrorCode.INVALID, "A block cannot lack " + lost + " slices");
    }
    GroupRow group = c.groupOf(row);
    Policy policy = Inodes.policy(group.policy());
    LossRow before = LossRow.of(c, row);
    boolean onMember = group.members()[index] == m.disk();
    // A mirror's copy that catches up with the best one has nothing new for the others.
    boolean gained =
        lost == 0
            || result.repaired()
            || (lost < before.lostSlices(index) && (policy.k() > 1 || lost < fewestLost(before)));
    boolean outdated = lost > 0 && m.gains() != before.gains();
    // The old disk may be removed after the move, so its unreadable sectors get another chance.
    boolean postponed =
        result.unread() && !onMember && !result.repaired() && !before.block(index).postponed();

    long bit = Chunks.bit(index);
    long stale = gained ? before.incomplete() : 0;
    long missing = row.missing() | stale;
    long onReplacement = row.onReplacement() & ~stale;
    if (onMember) {
      missing = outdated ? missing | bit : missing & ~bit;
    } else {
      onReplacement = outdated || postponed ? onReplacement & ~bit : onReplacement | bit;
    }
    c.chunkChanges().updateChunk(row, Chunks.masks(row, group, missing, onReplacement));

    Remains remains =
        lost == 0 ? Remains.COMPLETE : new Remains(lost, m.disk(), result.lagging(), postponed);
    LossRow after = (gained ? before.withGain() : before).with(row, index, remains);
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
    return loss.blocks().stream()
        .mapToInt(Remains::lostSlices)
        .filter(lost -> lost > 0)
        .min()
        .orElse(Integer.MAX_VALUE);
  }

  /** Accepts the loss of some chunks. Their lost blocks no longer wait for failed disks. */
  public void accept(ContentLogCommand.AcceptLosses m) {
    for (ContentLogCommand.LostBlocks lost : m.chunks()) {
      ChunkRow row = c.chunkById(lost.group(), lost.chunk());
      if (row == null || row.version() != lost.version()) {
        continue;
      }
      LossRow loss = LossRow.of(c, row);
      for (int i = 0; i < row.roots().length; i++) {
        if (Chunks.has(lost.blocks() & ~loss.incomplete(), i)) {
          loss = loss.with(row, i, Remains.NOT_SALVAGED);
        }
      }
      loss.withAccepted(true).store(c, row, Inodes.policy(c.groupOf(row).policy()));
    }
  }
}
