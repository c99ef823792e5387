package dev.ashlar.master.query;

import dev.ashlar.master.healing.ChunkHealth;
import dev.ashlar.master.healing.GroupHealth;
import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.master.query.BlockQueries.ReportDiff;
import dev.ashlar.master.state.lease.Journals;
import dev.ashlar.master.state.table.Chunks;
import dev.ashlar.master.state.table.Counts;
import dev.ashlar.master.state.table.LossRow;
import dev.ashlar.master.state.table.Policies;
import dev.ashlar.master.state.table.Rows.ChunkOwner;
import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.master.state.table.Rows.GroupRow;
import dev.ashlar.master.state.table.Rows.StagedRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.Checksums;
import dev.ashlar.protocol.JournalFormat;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.MasterReply.BlockFate;
import dev.ashlar.protocol.message.MasterRequest.BlockEntry;
import dev.ashlar.protocol.message.MasterRequest.GroupDigest;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.ObjIntConsumer;

/**
 * Compares the blocks that a disk reports with the metadata, in one read transaction. It finds the
 * blocks that are garbage, missing or wrong. It also computes the expected <i>digest</i>, the count
 * and checksum of a placement group's blocks on the disk.
 */
public record BlockReportChecker(Tables t) {
  public GroupDigest digest(long disk, long groupId) {
    long[] sum = new long[2];
    expected(
        disk,
        groupId,
        0,
        0,
        (block, root) -> {
          sum[0]++;
          sum[1] += Checksums.digest(block, root);
        });
    return new GroupDigest(groupId, sum[0], sum[1]);
  }

  public ReportDiff compare(
      long disk, long groupId, List<BlockEntry> blocks, long from, long to, ClusterView view) {
    ReportDiff j = emptyDiff();
    Set<BlockKey> sealed = new HashSet<>();
    for (BlockEntry b : blocks) {
      if (b.sealed()) {
        sealed.add(b.block());
      }
      compare(disk, groupId, b, view, j);
    }
    expected(
        disk,
        groupId,
        from,
        to,
        (block, root) -> {
          if (!sealed.contains(block)) {
            j.absent().add(block);
          }
        });
    return j;
  }

  private void compare(long disk, long groupId, BlockEntry b, ClusterView view, ReportDiff j) {
    BlockKey key = b.block();
    if (key.chunk() < 1
        || key.chunk() >= t.cluster().nextChunk()
        || t.deletion(groupId, key.chunk(), key.version()) != null) {
      return; // an id that was never allocated is left alone, and so is a block
      // in the deletion queue
    }
    ChunkOwner staged = t.stagedOwner(key.chunk());
    if (staged != null && isStaged(staged, disk, key)) {
      return;
    }
    if (groupId == JournalFormat.GROUP && Journals.find(t, key.chunk()) != null) {
      return;
    }
    ChunkRow row = t.chunkById(groupId, key.chunk());
    if (row == null) {
      j.delete().add(key);
      return;
    }
    if (key.version() > row.lastVersion()) {
      return; // this version was never allocated
    }
    GroupRow group = t.groupOf(row);
    Policy policy = Policies.of(group.policy());
    if (row.version() != key.version()
        || key.index() >= policy.width()
        || !Chunks.has(Chunks.stored(row, policy), key.index())) {
      j.delete().add(key);
      return;
    }
    boolean good = b.sealed() && b.root() == row.roots()[key.index()];
    if (group.slotOf(disk) != key.index()) {
      GroupHealth health = new GroupHealth(group, Counts.none(policy.width()), view);
      boolean wanted =
          good && ChunkHealth.of(row, LossRow.of(t, row), health).wants(health, key.index());
      (wanted ? j.misplaced() : j.delete()).add(key);
      return;
    }
    if (!b.sealed()) {
      return; // left by a writer or a rebuild; the next rebuild replaces it
    }
    boolean expected =
        ChunkLocator.expected(
            LossRow.of(t, row).intact(row, group), group, policy, key.index(), disk);
    if (good && !expected) {
      j.found().add(key);
    } else if (!good) {
      j.wrong().add(key);
    }
  }

  private static ReportDiff emptyDiff() {
    return new ReportDiff(
        new ArrayList<>(),
        new ArrayList<>(),
        new ArrayList<>(),
        new ArrayList<>(),
        new ArrayList<>());
  }

  /** Like {@link #classify}, but a misplaced copy that a comparison would keep is needed. */
  BlockFate explain(long disk, BlockEntry b, ClusterView view) {
    BlockFate fate = classify(disk, b);
    if (fate != BlockFate.GARBAGE) {
      return fate;
    }
    ReportDiff diff = emptyDiff();
    compare(disk, b.group(), b, view, diff);
    return diff.misplaced().isEmpty() ? fate : BlockFate.NEEDED;
  }

  /** Classifies a block on a disk as needed, staged, being deleted or garbage. */
  BlockFate classify(long disk, BlockEntry b) {
    BlockKey key = b.block();
    if (t.deletion(b.group(), key.chunk(), key.version()) != null) {
      return BlockFate.DELETING;
    }
    ChunkOwner staged = t.stagedOwner(key.chunk());
    if (staged != null && isStaged(staged, disk, key)) {
      return BlockFate.STAGED;
    }
    Journals.JournalRow journal =
        b.group() == JournalFormat.GROUP ? Journals.find(t, key.chunk()) : null;
    if (journal != null) {
      return Journals.isOpen(t, journal) ? BlockFate.STAGED : BlockFate.DELETING;
    }
    ChunkRow row = t.chunkById(b.group(), key.chunk());
    if (row == null) {
      return BlockFate.GARBAGE;
    }
    GroupRow group = t.groupOf(row);
    boolean place =
        row.version() == key.version()
            && group.slotOf(disk) == key.index()
            && Chunks.has(Chunks.stored(row, Policy.parse(group.policy())), key.index());
    return !place ? BlockFate.GARBAGE : b.sealed() ? BlockFate.NEEDED : BlockFate.STAGED;
  }

  /** Nothing may be stored of a block that has no intact slice. */
  private boolean isExpected(ChunkRow row, GroupRow group, Policy policy, int index, long disk) {
    LossRow loss = LossRow.of(t, row);
    return ChunkLocator.expected(row, group, policy, index, disk)
        && loss.lostSlices(index) != LossRow.UNKNOWN
        && !loss.isEmpty(row, policy, index);
  }

  private boolean isStaged(ChunkOwner owner, long disk, BlockKey key) {
    StagedRow row = t.staged(owner.inode(), owner.index());
    return row != null
        && row.chunk() == key.chunk()
        && row.version() == key.version()
        && key.index() >= 0
        && key.index() < row.targets().length
        && row.targets()[key.index()] == disk;
  }

  /**
   * Visits the blocks of a group that should be on a disk.
   *
   * @param to the exclusive upper bound of the chunk ids; 0 for no bound
   */
  private void expected(
      long disk, long groupId, long fromChunk, long to, ObjIntConsumer<BlockKey> each) {
    GroupRow group = t.group(groupId);
    int index = group == null ? -1 : group.slotOf(disk);
    if (group == null || index < 0) {
      return;
    }
    Policy policy = Policies.of(group.policy());
    for (ChunkRow row : t.chunksOfGroup(groupId, fromChunk)) {
      if (to != 0 && row.chunk() >= to) {
        return;
      }
      if (isExpected(row, group, policy, index, disk)) {
        each.accept(new BlockKey(row.chunk(), row.version(), index), row.roots()[index]);
      }
    }
  }
}
