package dev.ashlar.master.state.content;

import dev.ashlar.master.state.extent.Staging;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Chunks;
import dev.ashlar.master.state.table.ExtentRows.ChunkEntry;
import dev.ashlar.master.state.table.Policies;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.master.state.table.Rows.DiskRow;
import dev.ashlar.master.state.table.Rows.GroupRow;
import dev.ashlar.master.state.table.Rows.StagedRow;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.CommittedChunk;
import dev.ashlar.protocol.message.MasterRequest.DiskState;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Validates the chunks that a writer has finished, and turns them from staged into committed.
 *
 * <p>The writer's bit masks of written blocks refer to the disks that it was allocated, which the
 * staged row records, but disks may have been replaced since. A block counts if its disk is still
 * the slot's member or replacement; otherwise it is recorded as missing and rebuilt. So is a block
 * that shares bytes with a missing or damaged one.
 *
 * <p>The commit fails with CONFLICT only if too few blocks remain, or if a chunk is no longer
 * staged. In both cases the writer allocates a new chunk, rewrites it and commits again.
 */
public record Commits(Changes c) {
  /** A chunk that can be published. */
  public record Accepted(int index, StagedRow staged, ChunkRow row) {}

  /** Turns staged chunks into committed ones, and returns them by slot. */
  public Map<Integer, ChunkRow> commit(long inode, long epoch, List<CommittedChunk> chunks) {
    Map<Integer, ChunkRow> bySlot = new HashMap<>();
    for (CommittedChunk chunk : chunks) {
      if (bySlot.containsKey(chunk.index())) {
        throw new Refusal(ErrorCode.INVALID, "Chunk " + chunk.index() + " is listed twice");
      }
      Accepted accepted = checkNew(inode, epoch, chunk);
      var _ = adopt(inode, inode, accepted);
      bySlot.put(chunk.index(), accepted.row());
    }
    return bySlot;
  }

  /**
   * Turns a staged chunk into a committed one. Returns how many of its bytes the file has without
   * an edit, because the chunk extends one of the file's .
   */
  public long adopt(long inode, long stagedUnder, Accepted chunk) {
    long present = 0;
    if (chunk.staged.base() == 0) {
      c.chunkChanges().addChunk(ChunkEntry.unreferenced(inode, chunk.row));
    } else {
      present = c.oldRows().extendChunk(inode, chunk.index, chunk.row);
    }
    Staging.removeStaged(c, stagedUnder, chunk.index, chunk.staged);
    return present;
  }

  /**
   * Validates a sealed chunk against its staged row and lease.
   *
   * @param size the file size after the commit
   */
  public Accepted check(long inode, long epoch, long size, Policy policy, CommittedChunk chunk) {
    requireWellFormed(size, policy, chunk);
    StagedRow staged = c.staged(inode, chunk.index());
    if (staged == null
        || staged.epoch() != epoch
        || staged.chunk() != chunk.chunk()
        || staged.version() != chunk.version()
        || staged.group() != chunk.group()
        || staged.groupEpoch() != chunk.groupEpoch()) {
      throw rejected(chunk, " (version " + chunk.version() + ") is not staged: allocate it again");
    }
    if (!c.policyOf(staged.group()).equals(policy.toString())) {
      throw new Refusal(
          ErrorCode.INVALID, "Chunk " + chunk.index() + " was not allocated for policy " + policy);
    }
    ChunkRow old = c.chunkById(staged.group(), staged.chunk());
    if (staged.base() != 0 && (old == null || old.version() != staged.base())) {
      throw rejected(
          chunk,
          " was changed since version "
              + staged.base()
              + ", which the new one builds on: allocate it again");
    }
    return accept(policy, chunk, staged, old);
  }

  /** Like {@link #check}, for a new chunk in a slot, which has any policy and no file offset. */
  Accepted checkNew(long inode, long epoch, CommittedChunk chunk) {
    StagedRow staged = c.staged(inode, chunk.index());
    if (staged == null || staged.base() != 0) {
      throw rejected(chunk, " is not staged as a new chunk: allocate it again");
    }
    return check(inode, epoch, Long.MAX_VALUE, Policies.of(c.policyOf(staged.group())), chunk);
  }

  private static Refusal rejected(CommittedChunk chunk, String problem) {
    String slot = Integer.toString(chunk.index());
    return new Refusal(
        ErrorCode.CONFLICT, ErrorReason.CHUNK_REJECTED, slot, "Chunk " + slot + problem);
  }

  /** Validates the fields of a chunk that can be checked without the state. */
  static void requireWellFormed(long size, Policy policy, CommittedChunk chunk) {
    long all = Chunks.all(policy);
    String prefix = "Chunk " + chunk.index() + ": ";
    if (chunk.index() < 0 || chunk.length() < 1 || chunk.length() > policy.chunkBytes()) {
      throw new Refusal(
          ErrorCode.INVALID,
          prefix
              + "cannot hold "
              + chunk.length()
              + " bytes, with policy "
              + policy
              + " it must be 1 to "
              + policy.chunkBytes());
    }
    if (chunk.index() * policy.chunkBytes() + chunk.length() > size) {
      throw new Refusal(
          ErrorCode.INVALID, prefix + "reaches past the end of the file (" + size + " bytes)");
    }
    if (chunk.roots().length != policy.width()) {
      throw new Refusal(
          ErrorCode.INVALID,
          prefix
              + "has "
              + chunk.roots().length
              + " roots, but policy "
              + policy
              + " has "
              + policy.width()
              + " blocks");
    }
    if (((chunk.onMember() | chunk.onReplacement()) & ~all) != 0) {
      throw new Refusal(
          ErrorCode.INVALID, prefix + "names blocks that policy " + policy + " does not have");
    }
  }

  private Accepted accept(
      Policy policy, CommittedChunk chunk, StagedRow staged, @Nullable ChunkRow old) {
    GroupRow group = c.existingGroup(staged.group());
    long stored = BlockLayout.storedMask(policy, chunk.length());
    long durable = (chunk.onMember() | chunk.onReplacement()) & stored;
    long onMember = 0;
    long onReplacement = 0;
    for (int i = 0; i < policy.width(); i++) {
      if (Chunks.has(durable & ~staged.unshared(), i) && !failed(staged.targets()[i])) {
        onMember |= staged.targets()[i] == group.members()[i] ? Chunks.bit(i) : 0;
        onReplacement |= staged.targets()[i] == group.replacements()[i] ? Chunks.bit(i) : 0;
      }
    }
    int goodBlocks = Long.bitCount(onMember | onReplacement | (Chunks.all(policy) & ~stored));
    if (goodBlocks < policy.minimumBlocks()) {
      String problem =
          ": only "
              + goodBlocks
              + " good blocks are on disks of its placement group, policy "
              + policy
              + " needs "
              + policy.minimumBlocks()
              + ": allocate it again with 'fresh' and write it again";
      throw Long.bitCount(durable | (Chunks.all(policy) & ~stored)) < policy.minimumBlocks()
          ? new Refusal(ErrorCode.INVALID, "Chunk " + chunk.index() + problem)
          : rejected(chunk, problem);
    }
    long lastVersion = old != null ? old.lastVersion() : staged.version();
    ChunkRow row =
        new ChunkRow(
            staged.chunk(),
            staged.version(),
            lastVersion,
            group.id(),
            group.epoch(),
            chunk.length(),
            chunk.length(),
            stored & ~onMember,
            onReplacement,
            chunk.roots());
    return new Accepted(chunk.index(), staged, row);
  }

  /** Blocks on a failed disk count as lost, even though they were durable when written. */
  private boolean failed(long disk) {
    DiskRow row = c.disk(disk);
    return row != null && row.state() == DiskState.FAILED;
  }
}
