package dev.ashlar.master.state.extent;

import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Continuation;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.ChunkOwner;
import dev.ashlar.master.state.table.Rows.GroupRow;
import dev.ashlar.master.state.table.Rows.StagedRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.master.state.table.Tables.Found;
import dev.ashlar.protocol.BlockToken;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.ExtentCommand.Allocation;
import java.util.ArrayList;
import java.util.List;
import java.util.function.IntPredicate;

/**
 * Allocates chunks to a file's writer. A chunk's version numbers are never reused, so deleting a
 * dropped version cannot affect a later one, and a writer with an expired lease cannot write into
 * it.
 */
public final class Staging {
  /** The maximum number of chunks per command, which bounds the size of its reply. */
  public static final int MAX_CHUNKS = 256;

  private final Changes c;
  private final int rights;

  public Staging(Changes c) {
    this(c, false);
  }

  private Staging(Changes c, boolean useReserve) {
    this.c = c;
    this.rights = BlockToken.READ | BlockToken.WRITE | (useReserve ? BlockToken.USE_RESERVE : 0);
  }

  /** Checks an allocation and stages its chunks. */
  public List<ChunkPlace> stage(long inode, long epoch, Allocation a) {
    if (a.count() == 0) {
      return List.of();
    }
    check(Inodes.policy(a.policy()), a.firstSlot(), a.count(), a.groups(), _ -> true);
    return new Staging(c, a.useReserve()).stage(inode, epoch, a.firstSlot(), a.groups());
  }

  /**
   * Checks the slots of an allocation, and the placement group of each new chunk.
   *
   * @param isNew tells by position in the allocation whether a chunk is new
   */
  public void check(Policy policy, int first, int count, long[] groups, IntPredicate isNew) {
    if (first < 0 || count < 1 || count > MAX_CHUNKS || first > Integer.MAX_VALUE - count) {
      throw new Refusal(
          ErrorCode.INVALID,
          "Cannot allocate "
              + count
              + " chunks from number "
              + first
              + ": 1 to "
              + MAX_CHUNKS
              + " at once are allowed");
    }
    if (groups.length != count) {
      throw new Refusal(ErrorCode.RETRY, "No placement was chosen for these chunks");
    }
    for (int i = 0; i < count; i++) {
      GroupRow group = c.group(groups[i]);
      if (isNew.test(i) && (group == null || !group.policy().equals(policy.toString()))) {
        throw new Refusal(
            ErrorCode.RETRY,
            "The placement chosen for chunk " + (first + i) + " is not valid any more");
      }
    }
  }

  /** Stages a new chunk on each of the checked groups, in consecutive slots. */
  public List<ChunkPlace> stage(long inode, long epoch, int first, long... groups) {
    List<ChunkPlace> places = new ArrayList<>();
    for (int i = 0; i < groups.length; i++) {
      discard(inode, first + i);
      places.add(newChunk(inode, epoch, first + i, groups[i]));
    }
    return places;
  }

  /** Drops the chunk that is staged in a slot, if there is one. */
  public void discard(long inode, int slot) {
    StagedRow staged = c.staged(inode, slot);
    if (staged != null) {
      dropStaged(c, inode, slot, staged);
    }
  }

  private ChunkPlace newChunk(long inode, long epoch, int index, long groupId) {
    GroupRow group = c.existingGroup(groupId);
    StagedRow row =
        new StagedRow(
            c.counters().nextChunk(), 1, 0, epoch, groupId, group.epoch(), group.targets(), 0);
    putStaged(c, inode, index, row);
    return place(index, row, group, 0, 0);
  }

  /** Describes a staged chunk to its writer. The leader adds addresses and signs the token. */
  public ChunkPlace place(
      int index, StagedRow row, GroupRow group, long storedLength, long validLength) {
    List<BlockPlace> blocks = new ArrayList<>();
    for (int i = 0; i < row.targets().length; i++) {
      blocks.add(new BlockPlace("", row.targets()[i], row.targets()[i] != group.members()[i]));
    }
    BlockToken unsigned =
        new BlockToken(
            row.chunk(), row.version(), rights, row.epoch(), row.group(), 0, 0, new byte[0]);
    return new ChunkPlace(
        index,
        row.chunk(),
        row.version(),
        row.base(), // 0, except in the replies to the oldest entries, where this field had that
        // meaning
        storedLength,
        validLength,
        row.group(),
        row.groupEpoch(),
        blocks,
        new int[0],
        unsigned);
  }

  public static void putStaged(Changes c, long inode, int index, StagedRow row) {
    c.put(Table.STAGED.key(inode, index), row);
    c.put(Table.STAGED_CHUNKS.key(row.chunk()), new ChunkOwner(inode, index));
  }

  public static void removeStaged(Changes c, long inode, int index, StagedRow row) {
    c.delete(Table.STAGED.key(inode, index));
    c.delete(Table.STAGED_CHUNKS.key(row.chunk()));
  }

  /** Discards an uncommitted chunk and queues its blocks for deletion. */
  public static void dropStaged(Changes c, long inode, int index, StagedRow row) {
    removeStaged(c, inode, index, row);
    c.chunkChanges().queueDeletion(row.group(), row.chunk(), row.version(), inode);
  }

  /** Drops the chunks that were staged under an epoch, deferring those beyond the budget. */
  public void dropStaged(Continuation.DropStaged rest) {
    byte[] from = Table.STAGED.key(rest.inode(), rest.slot());
    int limit = (int) Math.min(Integer.MAX_VALUE, c.budget() + 1L);
    for (Found<StagedRow> staged :
        c.page(StagedRow.class, Table.STAGED.key(rest.inode()), from, limit)) {
      if (c.budget() == 0) {
        c.cleanUpLater(
            new Continuation.DropStaged(rest.inode(), rest.epoch(), Tables.index(staged.key())));
        return;
      }
      c.spend(1);
      if (staged.row().epoch() <= rest.epoch()) { // otherwise it belongs to the next writer
        dropStaged(staged);
      }
    }
  }

  public void dropStaged(Found<StagedRow> staged) {
    dropStaged(c, Keys.number(staged.key(), 0), Tables.index(staged.key()), staged.row());
  }
}
