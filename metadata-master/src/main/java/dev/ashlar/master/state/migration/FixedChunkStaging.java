package dev.ashlar.master.state.migration;

import dev.ashlar.master.state.extent.Staging;
import dev.ashlar.master.state.file.LeaseTable;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Chunks;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.LossRow;
import dev.ashlar.master.state.table.OldLevel;
import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.master.state.table.Rows.GroupRow;
import dev.ashlar.master.state.table.Rows.StagedRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.MasterReply;
import java.util.ArrayList;
import java.util.List;
import java.util.function.IntFunction;
import org.jspecify.annotations.Nullable;

/** Applies {@link Command.Allocate}, which stages new chunks or new versions of a file's chunks. */
final class FixedChunkStaging {
  /** A degraded chunk is rewritten instead of extended once in this many versions. */
  private static final int DEGRADED_REWRITE_INTERVAL = 16;

  private final Changes c;
  private final Staging staging;

  FixedChunkStaging(Changes c) {
    this.c = c;
    staging = new Staging(c);
  }

  MasterReply allocate(long client, Command.Allocate m) {
    new LeaseTable(c).require(m.inode(), m.epoch(), client);
    Policy policy = LeaseTable.writerPolicy(c, Inodes.file(c, m.inode()).attr());
    IntFunction<@Nullable ChunkRow> base =
        i -> base(c, m.inode(), m.first() + i, m.fresh(), m.groups()[i]);
    staging.check(policy, m.first(), m.count(), m.groups(), i -> base.apply(i) == null);
    List<ChunkPlace> places = new ArrayList<>();
    for (int i = 0; i < m.count(); i++) {
      int index = m.first() + i;
      staging.discard(m.inode(), index);
      ChunkRow committed = base.apply(i);
      places.add(
          committed == null
              ? staging.stage(m.inode(), m.epoch(), index, m.groups()[i]).getFirst()
              : newVersion(m.inode(), m.epoch(), index, committed));
    }
    return new MasterReply.Allocated(places);
  }

  /**
   * Returns the committed chunk that a writer extends with a new version, or null if it gets a new
   * chunk. That happens if it asks for one, if there is none yet, or if too few intact blocks
   * remain. A degraded chunk is also replaced periodically, because each new version inherits the
   * missing block before healing can catch up.
   *
   * @param group the group for a new chunk; 0 if the leader has no better one
   */
  static @Nullable ChunkRow base(Tables t, long inode, int index, boolean fresh, long group) {
    if (fresh) {
      return null;
    }
    ChunkRow row =
        t.level() < OldLevel.EXTENTS
            ? t.chunk(inode, index)
            : ChunkExtension.appendable(t, inode, index);
    if (row == null) {
      return null;
    }
    GroupRow present = t.groupOf(row);
    Policy policy = Inodes.policy(present.policy());
    long unshared = unshared(t, row, present, policy);
    boolean enough = policy.width() - Long.bitCount(unshared) >= policy.minimumBlocks();
    return enough
            && (unshared == 0 || group == 0 || row.lastVersion() % DEGRADED_REWRITE_INTERVAL != 0)
        ? row
        : null;
  }

  /**
   * Returns the blocks whose bytes the next version would share, but which its target disks lack.
   */
  private static long unshared(Tables t, ChunkRow row, GroupRow group, Policy policy) {
    if (!Chunks.isShared(row, policy)) {
      return 0;
    }
    long present = 0;
    for (int i = 0; i < policy.width(); i++) {
      boolean onMember = group.target(i) == group.members()[i];
      present |= (onMember ? ~row.missing() : row.onReplacement()) & Chunks.bit(i);
    }
    return (Chunks.all(policy) & ~present) | LossRow.of(t, row).incomplete();
  }

  private ChunkPlace newVersion(long inode, long epoch, int index, ChunkRow committed) {
    GroupRow group = c.groupOf(committed);
    long version = committed.lastVersion() + 1;
    c.chunkChanges().updateChunk(committed, Chunks.withLastVersion(committed, version));
    StagedRow row =
        new StagedRow(
            committed.chunk(),
            version,
            committed.version(),
            epoch,
            group.id(),
            group.epoch(),
            group.targets(),
            unshared(c, committed, group, Inodes.policy(group.policy())));
    Staging.putStaged(c, inode, index, row);
    return staging.place(index, row, group, committed.storedLength(), committed.validLength());
  }
}
