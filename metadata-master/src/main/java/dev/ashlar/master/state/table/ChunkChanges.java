package dev.ashlar.master.state.table;

import dev.ashlar.master.state.table.ExtentRows.ChunkEntry;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.master.state.table.Rows.DeletionRow;
import dev.ashlar.master.state.table.Rows.GroupCounts;
import dev.ashlar.master.state.table.Rows.GroupRow;
import dev.ashlar.master.store.WriteTxn;
import dev.ashlar.protocol.internal.errors.Invariant;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The changes of one command to the metadata of chunks. It keeps these consistent: a chunk's entry
 * with the count of the extents that refer to it, the counters of its placement group and of the
 * cluster, the {@link BackupPins}, and the queue of chunks to delete from the disks. Entries and
 * counters are buffered.
 */
public final class ChunkChanges {
  private static final int MAX_HELD_CHUNKS = 1_024;

  private final RowChanges c;
  private final WriteTxn txn;
  private final UndoLog undo;
  private final Map<Long, ChunkEntry> chunkEntries = new TreeMap<>();
  private final Map<Long, Counts> counts = new TreeMap<>();
  private @Nullable BackupPins pins;
  private int spillAt = MAX_HELD_CHUNKS;

  ChunkChanges(RowChanges c, WriteTxn txn, UndoLog undo) {
    this.c = c;
    this.txn = txn;
    this.undo = undo;
  }

  @Nullable ChunkEntry heldEntry(long group, long chunk) {
    ChunkEntry held = chunkEntries.get(chunk);
    return held != null && Objects.requireNonNull(held.row()).group() == group ? held : null;
  }

  @Nullable Counts heldCounts(long group) {
    return counts.get(group);
  }

  /** Replaces the row of a committed chunk, as {@link Tables#chunkById} returned it. */
  public void updateChunk(ChunkRow old, ChunkRow row) {
    ChunkEntry entry = Objects.requireNonNull(c.chunkEntry(old.group(), old.chunk()));
    if (entry.row() == null) {
      c.oldRows().replaceChunk(entry.inode(), entry.index(), old, row);
    } else {
      countChunk(old, -1);
      addChunk(entry.withRow(row));
    }
  }

  /** Adds a reference-counted chunk. It is deleted again unless this command refers to it. */
  public void addChunk(ChunkEntry entry) {
    countChunk(Objects.requireNonNull(entry.row()), 1);
    putChunkEntry(entry);
  }

  /** Changes the counters or flags of a reference-counted chunk. */
  public void putChunkEntry(ChunkEntry entry) {
    chunkEntries.put(Objects.requireNonNull(entry.row()).chunk(), entry);
    if (undo.isAccepted() && chunkEntries.size() >= spillAt) {
      // Unreferenced chunks stay: the command may still refer to them.
      chunkEntries.values().stream().filter(e -> e.references() > 0).forEach(this::flushChunk);
      chunkEntries.values().removeIf(e -> e.references() > 0);
      spillAt = MAX_HELD_CHUNKS + 2 * chunkEntries.size();
    }
  }

  public void queueDeletion(long group, long chunk, long version, long inode) {
    if (c.deletion(group, chunk, version) == null) {
      c.counters().countDeletions(1);
    }
    c.put(Table.DELETIONS.key(group, chunk, version), new DeletionRow(inode, c.nowNs()));
    LossRow.forget(c, group, chunk, version);
  }

  public Counts countsOf(GroupRow group) {
    return counts.computeIfAbsent(
        group.id(),
        id -> {
          GroupCounts row = c.counts(id);
          if (row != null) {
            return new Counts(row, DigestRow.read(c, id));
          }
          int width = group.members().length;
          return new Counts(
              Counts.none(width), DigestRow.computed(DigestRow.Sums.none(width), c.nowNs()));
        });
  }

  /** Adds a chunk to the counters of its group and of the cluster, or with -1 removes it. */
  public void countChunk(ChunkRow row, int sign) {
    GroupRow group = c.groupOf(row);
    countsOf(group).count(row, Policies.of(group.policy()), sign);
    c.counters().countData(0, sign);
  }

  void deleteChunk(ChunkEntry entry) {
    ChunkRow row = Objects.requireNonNull(entry.row());
    c.delete(Table.CHUNK_INDEX.key(row.group(), row.chunk()));
    countChunk(Chunks.current(row, c.groupOf(row)), -1);
    queueDeletion(
        row.group(), row.chunk(), row.version(), entry.pack() == 0 ? entry.inode() : entry.pack());
  }

  void flushEntries() {
    chunkEntries.values().forEach(this::flushChunk);
  }

  /** Deletes a chunk that neither an extent nor a backup needs; else stores and indexes it. */
  private void flushChunk(ChunkEntry entry) {
    ChunkRow row = Objects.requireNonNull(entry.row());
    boolean referenced = entry.references() > 0;
    Invariant.check(
        referenced || (entry.references() == 0 && entry.referencedBytes() == 0),
        () ->
            "Chunk %x counts %d references to %d bytes"
                .formatted(row.chunk(), entry.references(), entry.referencedBytes()));
    if (referenced || keepForBackup(row)) {
      txn.put(Table.CHUNK_INDEX.key(row.group(), row.chunk()), Encoding.encode(entry));
    } else {
      deleteChunk(entry);
    }
    c.setMember(
        Table.CHUNK_CANDIDATES.key(row.chunk(), row.group()),
        referenced && entry.mayBeCandidate(Policies.of(c.groupOf(row).policy())));
    if (entry.pack() != 0) {
      c.setMember(Table.PACK_NUMBERS.key(entry.pack(), row.group(), row.chunk()), referenced);
    }
  }

  private boolean keepForBackup(ChunkRow row) {
    ChunkEntry old = c.stored().chunkEntry(row.group(), row.chunk());
    if (old == null || old.row() == null) {
      return false;
    }
    if (pins == null) {
      pins = new BackupPins(c);
    }
    return old.references() == 0 || pins.keep(row, Long.MAX_VALUE);
  }

  void flushCounts() {
    counts.forEach((group, changed) -> {
      txn.put(Table.GROUP_COUNTS.key(group), Encoding.encode(changed.row()));
      DigestRow digests = changed.digests();
      if (digests != null && c.stores(Table.GROUP_DIGESTS.key(group))) {
        txn.put(Table.GROUP_DIGESTS.key(group), Encoding.encode(digests));
      }
    });
  }

  /**
   * Passes the chunks of an ended pin to older pins, or deletes them. Returns whether the budget
   * sufficed.
   */
  public boolean sweepPin(long ended) {
    BackupPins others = new BackupPins(c);
    return c.forEachKey(
        Table.PINNED_CHUNKS.key(ended),
        key -> {
          c.delete(key);
          ChunkEntry entry =
              Objects.requireNonNull(c.chunkEntry(Keys.number(key, 2), Keys.number(key, 1)));
          if (!others.keep(Objects.requireNonNull(entry.row()), ended)) {
            deleteChunk(entry);
          }
        });
  }
}
