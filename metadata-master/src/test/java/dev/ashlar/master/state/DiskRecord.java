package dev.ashlar.master.state;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.state.log.LogCommand.DeletionKey;
import dev.ashlar.master.state.table.Chunks;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.master.state.table.Rows.DeletionRow;
import dev.ashlar.master.state.table.Rows.GroupRow;
import dev.ashlar.master.state.table.SnapshotView;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.master.store.ReadTxn;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.Policy;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Tracks which blocks were allocated, stored and deleted, to verify the block masks. */
final class DiskRecord {
  private final Policy policy;
  private final Set<DeletionKey> handedOut = new HashSet<>();
  private final Set<DeletionKey> deleted = new HashSet<>();
  private final Set<Copy> copies = new HashSet<>();

  /** Maps a block to the unsealed blocks that share its bytes. */
  private final Map<Copy, Set<Copy>> sharing = new HashMap<>();

  /** Blocks that share lost or damaged bytes. */
  private final Set<Copy> damaged = new HashSet<>();

  /** A block on a particular disk. */
  record Copy(BlockKey block, long disk) {}

  DiskRecord(Policy policy) {
    this.policy = policy;
  }

  void handedOut(DeletionKey key) {
    handedOut.add(key);
  }

  void deleted(List<DeletionKey> keys) {
    deleted.addAll(keys);
  }

  void has(long chunk, long version, int index, long disk) {
    copies.add(new Copy(new BlockKey(chunk, version, index), disk));
  }

  /** Records the allocation of a version that shares bytes with {@code base}. */
  void shares(long chunk, long version, long base, int index, long disk) {
    Copy from = new Copy(new BlockKey(chunk, base, index), disk);
    Copy to = new Copy(new BlockKey(chunk, version, index), disk);
    sharing.computeIfAbsent(from, k -> new HashSet<>()).add(to);
    if (!copies.contains(from)) {
      damaged.add(to);
    }
  }

  /** Records a sealed block. It is intact only if its shared bytes are. */
  void sealed(long chunk, long version, int index, long disk) {
    if (!damaged.contains(new Copy(new BlockKey(chunk, version, index), disk))) {
      has(chunk, version, index, disk);
    }
  }

  /** Removes a random block from its disk and returns it, or null if there is none. */
  @Nullable Copy loseAny(Random random) {
    List<Copy> all =
        copies.stream()
            .sorted(Comparator.comparing(Copy::block).thenComparingLong(Copy::disk))
            .toList();
    if (all.isEmpty()) {
      return null;
    }
    Copy one = all.get(random.nextInt(all.size()));
    copies.remove(one);
    damaged.addAll(sharing.getOrDefault(one, Set.of()));
    return one;
  }

  private boolean holds(ChunkRow row, int index, long disk) {
    return copies.contains(new Copy(new BlockKey(row.chunk(), row.version(), index), disk));
  }

  /** Asserts that every block that the masks list as present exists. */
  void checkBlocks(ReadTxn txn) {
    Tables t = SnapshotView.tables(txn);
    for (ChunkRow row : Invariants.committedChunks(t)) {
      GroupRow g = t.groupOf(row);
      for (int i = 0; i < policy.width(); i++) {
        if (Chunks.has(Chunks.stored(row, policy) & ~row.missing(), i)) {
          assertTrue(holds(row, i, g.members()[i]), () -> "not on the member: " + row);
        }
        if (Chunks.has(row.onReplacement(), i)) {
          assertTrue(holds(row, i, g.replacements()[i]), () -> "not on the replacement: " + row);
        }
      }
    }
  }

  /** Asserts that exactly the allocated, unreferenced and undeleted versions await deletion. */
  void checkDeletions(ReadTxn txn) {
    Set<DeletionKey> queued = new HashSet<>();
    SnapshotView.tables(txn)
        .all(DeletionRow.class, Table.DELETIONS.key())
        .forEach(f ->
            queued.add(
                new DeletionKey(
                    Keys.number(f.key(), 0), Keys.number(f.key(), 1), Keys.number(f.key(), 2))));
    Set<DeletionKey> expected = new HashSet<>(handedOut);
    expected.removeAll(Invariants.live(txn));
    expected.removeAll(deleted);
    assertEquals(expected, queued);
  }
}
