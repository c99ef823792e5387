package dev.ashlar.master.state.content;

import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Chunks;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.master.state.table.Rows.GroupRow;
import dev.ashlar.master.state.table.Rows.StagedRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.BlockToken;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ChunkPlace;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Hands chunks out to a file's writer. A version number is never handed out twice for one chunk, so
 * the deletion of a dropped version cannot hit a later one, and a zombie of an older lease cannot
 * write into it.
 */
public final class Staging {
  /** Most chunks in one command: bounds the size of its reply. */
  public static final int MAX_CHUNKS = 256;

  /** So many versions of a chunk may lack a block before it is written anew. */
  private static final int ANEW = 16;

  private final Changes c;
  private final int rights;

  public Staging(Changes c) {
    this(c, false);
  }

  Staging(Changes c, boolean useReserve) {
    this.c = c;
    this.rights = BlockToken.READ | BlockToken.WRITE | (useReserve ? BlockToken.USE_RESERVE : 0);
  }

  /** Checks everything that {@link #stage} relies on. */
  void check(Policy policy, long inode, int first, int count, boolean fresh, long[] groups) {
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
      if (base(c, inode, first + i, fresh, groups[i]) == null) {
        GroupRow group = c.group(groups[i]);
        if (group == null || !group.policy().equals(policy.toString())) {
          throw new Refusal(
              ErrorCode.RETRY,
              "The placement chosen for chunk " + (first + i) + " is not valid any more");
        }
      }
    }
  }

  /**
   * The committed chunk whose next version a writer gets; null if it gets a new chunk: because it
   * wants one, there is none yet, or too few good blocks are left to build on; now and then also if
   * one block is missing, for each version lacks it again, and comes before the last one is healed.
   *
   * @param group for a new chunk, 0 if the leader knows of none that would be better
   */
  public static @Nullable ChunkRow base(
      Tables t, long inode, int index, boolean fresh, long group) {
    if (fresh) {
      return null;
    }
    ChunkRow row =
        t.level() < FeatureLevel.EXTENTS
            ? t.chunk(inode, index)
            : ExtentFormat.appendable(t, inode, index);
    if (row == null) {
      return null;
    }
    GroupRow present = t.groupOf(row);
    Policy policy = Inodes.policy(present.policy());
    long unshared = unshared(row, present, policy);
    boolean enough = policy.width() - Long.bitCount(unshared) >= policy.minimumBlocks();
    return enough && (unshared == 0 || group == 0 || row.lastVersion() % ANEW != 0) ? row : null;
  }

  /** Blocks whose bytes the next version would share, but that are not where it is written. */
  private static long unshared(ChunkRow row, GroupRow group, Policy policy) {
    if (!Chunks.isShared(row, policy)) {
      return 0;
    }
    long there = 0;
    for (int i = 0; i < policy.width(); i++) {
      boolean onMember = group.target(i) == group.members()[i];
      there |= (onMember ? ~row.missing() : row.onReplacement()) & Chunks.bit(i);
    }
    return Chunks.all(policy) & ~there;
  }

  List<ChunkPlace> stage(
      long inode, long epoch, int first, int count, boolean fresh, long[] groups) {
    List<ChunkPlace> places = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      int index = first + i;
      StagedRow before = c.staged(inode, index);
      if (before != null) {
        c.dropStaged(inode, index, before);
      }
      ChunkRow committed = base(c, inode, index, fresh, groups[i]);
      places.add(
          committed == null
              ? newChunk(inode, epoch, index, groups[i])
              : newVersion(inode, epoch, index, committed));
    }
    return places;
  }

  private ChunkPlace newChunk(long inode, long epoch, int index, long groupId) {
    GroupRow group = c.group(groupId);
    if (group == null) {
      throw new IllegalStateException("Group " + groupId + " was checked and is gone");
    }
    StagedRow row =
        new StagedRow(c.nextChunk(), 1, 0, epoch, groupId, group.epoch(), targets(group), 0);
    c.putStaged(inode, index, row);
    return place(index, row, group, 0, 0);
  }

  private ChunkPlace newVersion(long inode, long epoch, int index, ChunkRow committed) {
    GroupRow group = c.groupOf(committed);
    long version = committed.lastVersion() + 1;
    c.updateChunk(committed, Chunks.handedOut(committed, version));
    StagedRow row =
        new StagedRow(
            committed.chunk(),
            version,
            committed.version(),
            epoch,
            group.id(),
            group.epoch(),
            targets(group),
            unshared(committed, group, Inodes.policy(group.policy())));
    c.putStaged(inode, index, row);
    return place(index, row, group, committed.storedLength(), committed.validLength());
  }

  private static long[] targets(GroupRow group) {
    long[] targets = new long[group.members().length];
    for (int i = 0; i < targets.length; i++) {
      targets[i] = group.target(i);
    }
    return targets;
  }

  private ChunkPlace place(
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
        row.base(),
        storedLength,
        validLength,
        row.group(),
        row.groupEpoch(),
        blocks,
        new int[0],
        unsigned);
  }
}
