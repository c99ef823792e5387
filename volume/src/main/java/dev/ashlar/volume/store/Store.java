package dev.ashlar.volume.store;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.internal.errors.Invariant;
import dev.ashlar.volume.log.Epoch;
import dev.ashlar.volume.log.LogBase;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The store of a volume, its snapshots and its clones, open for writing. It holds each of their
 * blocks once, in data files called <i>lanes</i>. Its <i>index</i> locates the blocks of each
 * <i>epoch</i>, which is one state of a volume. Changes are invisible until they are committed.
 * After a failure the store must be opened again. For one thread.
 *
 * <p>A commit makes the lanes durable, then the index, and then frees what the index no longer
 * needs. The store is therefore whole after a crash between any two of these steps.
 */
public final class Store {
  /** A leaf or branch of this many rows takes about one block. */
  public static final int PAGE_ROWS = 320;

  public static final int SEGMENT_BLOCKS = Segments.BLOCKS;

  /** More bases than this are of no use, because a volume takes a new one within seconds. */
  private static final int MAX_BASES = 16;

  final StoreFiles files;
  final StoreRoot root;
  final Segments segments = new Segments();
  final IndexReader reader;
  final IndexWriter index;

  private final LongSupplier unixSeconds;
  final Grants grants;
  private Set<Epoch> current = Set.of();
  private @Nullable Viewers viewers;
  private long freedBlocks;

  /** The epochs that the last commit keeps. */
  private Set<Epoch> committed;

  public Store(StoreFiles files, long cacheBytes, int pageRows, LongSupplier unixSeconds)
      throws AshlarException {
    this.files = files;
    this.unixSeconds = unixSeconds;
    root = StoreRoot.read(files.index());
    if (root.segments.blocks() > 0) {
      segments.restore(StoreRoot.read(files.index(), root.segments));
    }
    reader = new IndexReader(files.index(), new PageCache(() -> cacheBytes));
    grants = new Grants(files, root, reader);
    index = new IndexWriter(reader, files, root, pageRows);
    segments.retainLanes(files.lanes());
    for (int lane : files.lanes()) { // an interrupted writer may have left data at the end
      long end = segments.endOffset(lane);
      long size = files.laneBytes(lane);
      segments.requireNoneAfterEnd(lane);
      if (size > end) {
        files.lane(lane).punch(end, size - end);
      }
      segments.skipTo(lane, size);
    }
    committed = root.epochs();
    punch(segments.dead()); // the last commit lists those that it was about to punch
  }

  public StoreRoot root() {
    return root;
  }

  public Grants grants() {
    return grants;
  }

  public long liveBytes() {
    return segments.liveBlocks() * BLOCK_BYTES;
  }

  /** The bytes that commits have punched since the store was opened. */
  public long freedBytes() {
    return freedBlocks * BLOCK_BYTES;
  }

  /** A lane number that was never used. */
  public int newLane() {
    int lane = segments.lastLane() + 1;
    segments.skipTo(lane, 0);
    return lane;
  }

  Epoch newEpoch(Epoch parent) {
    return root.lineage.extend(parent, unixSeconds.getAsLong());
  }

  /** Names the epochs of the writable volumes, which defragmentation lays out for reading. */
  public void setCurrent(Set<Epoch> epochs) {
    if (!epochs.equals(current)) {
      current = Set.copyOf(epochs);
      viewers = null;
    }
  }

  Viewers viewers() {
    if (viewers == null) {
      root.lineage.requireOrdered(root.kept.keySet());
      viewers = new Viewers(root.lineage, root.kept.keySet(), current);
    }
    return viewers;
  }

  void keep(Epoch epoch, StoreRoot.State state) {
    root.kept.put(epoch, state);
    root.changed = true;
    viewers = null;
  }

  /**
   * Records an absorbed log.
   *
   * @param extended an earlier version of the log, if the log only adds to that one's content
   */
  public void addLog(
      long token, Epoch epoch, LogLayer log, StoreRoot.@Nullable AbsorbedLog extended) {
    List<LogBase> bases = new ArrayList<>(List.of(log.base()));
    if (extended != null) {
      bases.add(new LogBase(0, extended.epoch(), extended.blocks()));
      // The log's writer has forgotten what lies before its floor.
      long floor =
          Math.max(log.base().floor(), extended.baseLike(log.base()).orElseThrow().floor());
      extended.bases().stream().filter(base -> base.floor() >= floor).forEach(bases::add);
    }
    Set<Epoch> seen = new HashSet<>(Set.of(epoch));
    bases.removeIf(base -> !seen.add(base.epoch()));
    root.logs.add(
        new StoreRoot.AbsorbedLog(
            token, epoch, log.blocks(), bases.stream().limit(MAX_BASES).toList()));
  }

  public void removeLog(StoreRoot.AbsorbedLog log) {
    root.logs.remove(log);
  }

  /** Gives up epochs. The next sweep frees the versions that only they have seen. */
  public void release(Set<Epoch> epochs) {
    for (StoreRoot.AbsorbedLog log : root.logs) {
      Invariant.check(
          !epochs.contains(log.epoch()),
          () ->
              "A volume's store is to release the epoch %s, with which it still compares logs"
                  .formatted(log.epoch()));
    }
    Map<Epoch, StoreRoot.State> released = new TreeMap<>(root.kept);
    released.keySet().retainAll(epochs);
    root.kept.keySet().removeAll(epochs);
    Map<Epoch, Lineage.Ancestry> others = new HashMap<>();
    root.kept.keySet().forEach(epoch -> others.put(epoch, root.lineage.ancestry(epoch)));
    released.forEach((epoch, state) -> root.suspectBlocks += mostFreed(epoch, state, others));
    root.lineage.retain(root.kept.keySet());
    root.changed = true;
    viewers = null;
  }

  /** An epoch has nothing more to itself than it differs from any ancestor or descendant. */
  private long mostFreed(Epoch epoch, StoreRoot.State state, Map<Epoch, Lineage.Ancestry> others) {
    Lineage.Ancestry own = root.lineage.ancestry(epoch);
    long blocks = state.mappedBlocks();
    for (Map.Entry<Epoch, Lineage.Ancestry> other : others.entrySet()) {
      if (own.contains(other.getKey()) || other.getValue().contains(epoch)) {
        long written = root.state(other.getKey()).writtenBlocks();
        blocks = Math.min(blocks, Math.abs(written - state.writtenBlocks()));
      }
    }
    return blocks;
  }

  /** Checks that an epoch survives a crash, before a log gives up its own copy of the data. */
  public void requireCommitted(Epoch epoch) {
    Invariant.check(
        epoch.isEmpty() || (committed.contains(epoch) && root.keeps(epoch)),
        () ->
            "A log is to build on the epoch %s, which its store does not keep durably"
                .formatted(epoch));
  }

  /** Checks that the tree has no page before a position, up to which the index is to be freed. */
  void requirePagesFrom(long position) throws AshlarException {
    long first = reader.firstPosition(root.tree.root(), root.tree.height());
    Invariant.check(
        first >= position,
        () ->
            "The index of a volume's store is to be freed up to block %d, but has a page at %d"
                .formatted(position, first));
  }

  public void commit() throws AshlarException {
    files.syncLanes();
    grants.publish();
    List<Segments.Segment> dead = segments.dead();
    root.storedBlocks =
        segments.writtenBlocks() - dead.stream().mapToLong(each -> each.written).sum();
    root.lanes.clear();
    segments.all().stream()
        .filter(each -> each.live > 0)
        .forEach(each -> root.lanes.add(LanePosition.laneOf(each.start)));
    // The table still lists the dead segments, so that a crash cannot keep them from being punched.
    root.segments = index.append(segments.encode(), 0);
    index.appendRoot();
    files.syncIndex();
    committed = root.epochs();
    punch(dead);
    freedBlocks += dead.stream().mapToLong(each -> each.written).sum();
  }

  private void punch(List<Segments.Segment> dead) throws AshlarException {

    Set<Integer> lanes = files.lanes();
    for (Segments.Segment segment : dead) {
      if (lanes.contains(LanePosition.laneOf(segment.start))) {
        files
            .lane(LanePosition.laneOf(segment.start))
            .punch(LanePosition.offsetOf(segment.start), (long) Segments.BLOCKS * BLOCK_BYTES);
      }
      segments.remove(segment);
    }
    files.syncLanes();
  }
}
