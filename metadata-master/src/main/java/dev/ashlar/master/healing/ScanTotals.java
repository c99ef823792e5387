package dev.ashlar.master.healing;

import dev.ashlar.master.state.cluster.AcknowledgedTrees;
import dev.ashlar.master.state.snapshot.Retention;
import dev.ashlar.master.state.table.Chunks;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.BlockLayout;
import java.util.EnumMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/** The totals of one scan over the chunks of a placement group. */
final class ScanTotals {
  static final int MAX_LOST_INODES = 100;
  private static final int MAX_LOST_CHUNKS = 100;

  long degraded;
  long critical;
  long lost;
  long away;
  long missingBlocks;

  /** Missing blocks, in slots without a replacement, of undecodable chunks that no file uses. */
  long unusedBlocks;

  /** Blocks to rebuild whose chunks cannot be decoded. */
  long withoutSources;

  /** Union of {@link ChunkHealth#urgent}. */
  long urgent;

  /** Union of {@link ChunkHealth#kept}. */
  long kept;

  /** Union of {@link ChunkHealth#rebuildable}. */
  long rebuildable;

  /** Union of {@link ChunkHealth#needed} over the chunks that can be decoded. */
  long repairable;

  /** The needed blocks that are not intact, over the chunks that cannot be decoded. */
  long undecodable;

  /** Some blocks and their size. */
  record Blocks(long count, long bytes) {
    Blocks plus(Blocks other) {
      return new Blocks(count + other.count, bytes + other.bytes);
    }
  }

  /** By slot, blocks to rebuild that have no writable disk to go to. */
  final Map<Integer, Blocks> withoutTarget = new TreeMap<>();

  /** By slot, the blocks that are {@link ChunkHealth#deferred}. */
  final Map<Integer, Blocks> deferred = new TreeMap<>();

  /** The ids of the first chunks that {@link #lost} counts. */
  final Set<Long> lostChunks = new HashSet<>();

  final Set<Long> lostInodes = new LinkedHashSet<>();
  final Map<UnreadableData.Kind, UnreadableData> unreadable = new LinkedHashMap<>();
  private final Map<Purpose, Long> blocks = new EnumMap<>(Purpose.class);
  private final Map<Purpose, Long> bytes = new EnumMap<>(Purpose.class);

  void add(Tables tables, ChunkHealth chunk, GroupHealth group, List<Purpose> purposes) {
    urgent |= chunk.urgent();
    kept |= chunk.kept();
    rebuildable |= chunk.rebuildable();
    repairable |= chunk.needed() & (chunk.decodable(group) ? -1 : chunk.loss().incomplete());
    undecodable |= chunk.decodable(group) ? 0 : chunk.needed() & ~chunk.available();
    boolean recorded = chunk.loss().isBeyond(group.policy); // see OpenLosses
    long lacking = recorded ? chunk.unsaved(group) : chunk.stored() & ~chunk.available();
    missingBlocks += Long.bitCount(lacking);
    for (int i = 0; i < group.policy.width(); i++) {
      if (Chunks.has(chunk.needed(), i)) {
        addPending(chunk, group, i, chunk.purpose(i, purposes.get(i)));
      }
    }
    if (recorded) { // the rest of the chunk needs its redundancy too
      degraded += lacking != 0 && chunk.loss().accepted() ? 1 : 0;
      return;
    }
    if (!chunk.decodable(group)) {
      addUnreadable(tables, chunk, group);
    }
    if (chunk.lost(group)) {
      lost++;
      if (lostChunks.size() < MAX_LOST_CHUNKS) {
        lostChunks.add(chunk.row().chunk());
      }
      if (lostInodes.size() < MAX_LOST_INODES) {
        lostInodes.addAll(
            new Retention(tables).users(group.group.id(), chunk.row().chunk(), MAX_LOST_INODES));
      }
    } else if (!chunk.decodable(group)) {
      away++;
    } else if (!chunk.whole()) {
      degraded++;
      critical += chunk.critical(group) ? 1 : 0;
    }
  }

  void addUnused(ChunkHealth chunk, GroupHealth group) {
    for (int i = 0; i < group.policy.width(); i++) {
      unusedBlocks += Chunks.has(chunk.row().missing(), i) && !group.replacing(i) ? 1 : 0;
    }
  }

  /** Judges a chunk that many files share by the first few. */
  private void addUnreadable(Tables tables, ChunkHealth chunk, GroupHealth group) {
    UnreadableData known = unreadable.get(new UnreadableData.Kind(chunk.lost(group), false));
    AcknowledgedTrees trees = AcknowledgedTrees.of(tables);
    boolean acknowledgeable = group.policy.m() == 0 && !trees.paths().isEmpty();
    List<Long> files =
        acknowledgeable || known == null || known.chunks() < UnreadableData.EXAMPLE_FILES
            ? new Retention(tables)
                .users(group.group.id(), chunk.row().chunk(), UnreadableData.EXAMPLE_FILES)
            : List.of();
    var kind =
        new UnreadableData.Kind(
            chunk.lost(group),
            acknowledgeable && files.stream().allMatch(file -> trees.exposedPath(file).isEmpty()));
    unreadable.merge(kind, new UnreadableData(kind, 1, files), UnreadableData::plus);
  }

  private void addPending(ChunkHealth chunk, GroupHealth group, int index, Purpose purpose) {
    blocks.merge(purpose, 1L, Long::sum);
    long length = BlockLayout.blockLength(group.policy, chunk.row().storedLength(), index);
    bytes.merge(purpose, length, Long::sum);
    if (!purpose.background() && !Chunks.has(chunk.rebuildable(), index)) {
      if (Chunks.has(chunk.deferred(), index)) {
        deferred.merge(index, new Blocks(1, length), Blocks::plus);
      } else if (chunk.decodable(group) || Chunks.has(chunk.salvageable(), index)) {
        withoutTarget.merge(index, new Blocks(1, length), Blocks::plus);
      } else {
        withoutSources++;
      }
    }
  }

  long notWhole() {
    return degraded + lost + away;
  }

  long pendingBlocks(Purpose purpose) {
    return blocks.getOrDefault(purpose, 0L);
  }

  long pendingBytes(Purpose purpose) {
    return bytes.getOrDefault(purpose, 0L);
  }
}
