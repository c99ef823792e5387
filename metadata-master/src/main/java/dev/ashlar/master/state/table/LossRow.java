package dev.ashlar.master.state.table;

import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.master.state.table.Rows.GroupRow;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.Policy;
import java.util.List;
import java.util.stream.IntStream;

/**
 * The blocks of a chunk that are stored incompletely, from feature level 7 on. They result from a
 * <i>salvage</i>, which saves the readable slices of a chunk that can no longer be decoded in full.
 *
 * <p>The masks of the chunk's row say where the remains of such a block are, so a replacement that
 * holds them can be promoted. Whoever needs intact blocks asks {@link #intact}.
 *
 * @param blocks by block index
 * @param accepted whether an admin has accepted the loss, and it has not grown since
 * @param gains how often a block has gained slices. A salvage that began before a gain is outdated
 */
public record LossRow(long version, List<Remains> blocks, boolean accepted, long gains) {
  public static final int UNKNOWN = -1;

  public static final LossRow NONE = new LossRow(0, List.of(), false, 0);

  /**
   * The result of a block's last salvage.
   *
   * @param lostSlices 0 unless the block is incomplete, and {@link #UNKNOWN} if its loss was
   *     accepted before it was salvaged
   * @param disk the disk that has this copy, or 0
   * @param lagging whether the copy lacks slices that other disks supply
   * @param postponed whether a move waits for one more attempt to read the lost slices
   */
  public record Remains(int lostSlices, long disk, boolean lagging, boolean postponed) {
    public static final Remains COMPLETE = new Remains(0, 0, false, false);
    public static final Remains NOT_SALVAGED = new Remains(UNKNOWN, 0, false, false);
  }

  public static LossRow of(Tables t, ChunkRow chunk) {
    LossRow row = t.get(LossRow.class, Table.LOSSES.key(chunk.group(), chunk.chunk()));
    return row == null || row.version != chunk.version() ? NONE : row;
  }

  public static boolean existsAnywhere(Tables t) {
    return !t.keys(Table.LOSSES.key(), 1).isEmpty();
  }

  /** Whether any chunk of the group has an incomplete block. */
  public static boolean existsIn(Tables t, long group) {
    return !t.keys(Table.LOSSES.key(group), 1).isEmpty();
  }

  public Remains block(int index) {
    return index >= 0 && index < blocks.size() ? blocks.get(index) : Remains.COMPLETE;
  }

  public int lostSlices(int index) {
    return block(index).lostSlices;
  }

  /** Whether a slot's replacement has the best copy of its block, even if that is outdated. */
  public boolean isBestOnReplacement(ChunkRow chunk, GroupRow group, int index) {
    return Chunks.has(chunk.onReplacement(), index)
        || (block(index).disk != 0 && block(index).disk == group.replacements()[index]);
  }

  /** Whether no slice of a block is intact. */
  public boolean isEmpty(ChunkRow chunk, Policy policy, int index) {
    return lostSlices(index)
        == BlockLayout.slices(BlockLayout.blockLength(policy, chunk.storedLength(), index));
  }

  /** A bit mask of the incomplete blocks. */
  public long incomplete() {
    long mask = 0;
    for (int i = 0; i < blocks.size(); i++) {
      mask |= lostSlices(i) != 0 ? Chunks.bit(i) : 0;
    }
    return mask;
  }

  /** Whether more blocks are incomplete than the policy tolerates. */
  public boolean isBeyond(Policy policy) {
    return Long.bitCount(incomplete()) > policy.m();
  }

  /** The chunk's row, with the incomplete blocks on no disk. */
  public ChunkRow intact(ChunkRow chunk, GroupRow group) {
    long mask = incomplete();
    return mask == 0
        ? chunk
        : Chunks.masks(chunk, group, chunk.missing() | mask, chunk.onReplacement() & ~mask);
  }

  public LossRow with(ChunkRow chunk, int index, Remains remains) {
    List<Remains> changed =
        IntStream.range(0, chunk.roots().length)
            .mapToObj(i -> i == index ? remains : block(i))
            .toList();
    return new LossRow(chunk.version(), changed, accepted, gains);
  }

  public LossRow withAccepted(boolean value) {
    return new LossRow(version, blocks, value, gains);
  }

  public LossRow withGain() {
    return new LossRow(version, blocks, accepted, gains + 1);
  }

  /** Stores this row, or deletes it if no block is incomplete. */
  public void store(RowChanges c, ChunkRow chunk, Policy policy) {
    byte[] key = Table.LOSSES.key(chunk.group(), chunk.chunk());
    if (incomplete() == 0) {
      c.delete(key);
    } else {
      c.put(key, this);
    }
    c.setMember(Table.OPEN_LOSSES.key(chunk.group(), chunk.chunk()), isBeyond(policy) && !accepted);
  }

  /** Deletes the row of a version that is being deleted, if it has one. */
  static void forget(RowChanges c, long group, long chunk, long version) {
    LossRow row = c.get(LossRow.class, Table.LOSSES.key(group, chunk));
    if (row != null && row.version == version) {
      c.delete(Table.LOSSES.key(group, chunk));
      c.setMember(Table.OPEN_LOSSES.key(group, chunk), false);
    }
  }
}
