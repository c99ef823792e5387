package dev.ashlar.volume.store;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.volume.log.Blocks;
import dev.ashlar.volume.log.Epoch;
import dev.ashlar.volume.log.LogPosition;
import dev.ashlar.volume.log.RangeSet;
import dev.ashlar.volume.map.Extent;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Adds the content of a volume's or a snapshot's log to their store as a new <i>epoch</i> (one
 * state of the volume), in bounded steps. It copies no data: a <i>lane</i>, one of the store's data
 * files, comes to share the segments of the log that have changed blocks. Nothing else may change
 * the store meanwhile. For one thread.
 */
public final class Absorption {
  private static final int EXTENTS_PER_STEP = 16_384;
  private static final int LEAVES_PER_READ = 128;

  /** One request shares at most so many segments, because it must be atomic. */
  private static final int SEGMENTS_PER_SHARE = 32;

  /** The lane for the new data, which is created on first use. */
  public interface Target {
    int lane() throws AshlarException;

    /** Makes a range of the lane share the data and holes of a range of the log. */
    void share(LogPosition from, LanePosition to, long blocks) throws AshlarException;
  }

  private final Store store;
  private final LogDelta delta;
  private final LogLayer log;
  private final Target target;
  private final Lineage.Ancestry parent;
  private final Lineage.Ancestry base;

  /** The segment of the lane for each part of the log, by the first position of that part. */
  private final Map<Long, Long> shared = new HashMap<>();

  private Epoch epoch;
  private long mappedBlocks;
  private long changedBlocks;

  public Absorption(Store store, LogDelta delta, Target target) throws AshlarException {
    this.store = store;
    this.delta = delta;
    this.target = target;
    log = delta.log();
    if (!store.root.keeps(delta.parent()) || !store.root.keeps(log.base().epoch())) {
      throw StoreImage.released();
    }
    if (log.segmentBlocks() > Segments.BLOCKS) {
      throw Blocks.corrupt("segment size", log.blocks() - 1);
    }
    parent = store.root.lineage.ancestry(delta.parent());
    base = store.root.lineage.ancestry(log.base().epoch());
    epoch = delta.parent();
    mappedBlocks = store.root.state(epoch).mappedBlocks();
  }

  /** The result. A log without changes has the epoch of its predecessor or base. */
  public Epoch epoch() {
    return epoch;
  }

  /** Returns false when the epoch is complete. The caller must then commit the store. */
  public boolean step() throws AshlarException {
    List<LogDelta.Change> changes = delta.next(EXTENTS_PER_STEP);
    shareSegments(changes);
    Deque<LogDelta.Change> rest = new ArrayDeque<>(changes);
    while (!rest.isEmpty()) {
      applySome(rest);
    }
    if (delta.isDone() && !epoch.equals(delta.parent())) {
      long written = store.root.state(delta.parent()).writtenBlocks() + changedBlocks;
      store.keep(epoch, new StoreRoot.State(mappedBlocks, written, -1));
      store.root.unsortedBlocks += changedBlocks;
    }
    return !delta.isDone();
  }

  /** A segment is divided where the new data begins, because the rest is in the store already. */
  private long partOf(long position) {
    long segment = position - position % log.segmentBlocks();
    return position >= delta.newFrom() ? Math.max(segment, delta.newFrom()) : segment;
  }

  private long endOfPart(long part) throws AshlarException {
    long end = log.segmentEnd(part);
    return part < delta.newFrom() ? Math.min(end, delta.newFrom()) : end;
  }

  private void shareSegments(List<LogDelta.Change> changes) throws AshlarException {
    NavigableSet<Long> parts = new TreeSet<>();
    for (LogDelta.Change change : changes) {
      long position = change.extent().position();
      if (change.extent().isMapped()) {
        if (position + change.extent().count() > endOfPart(partOf(position))) {
          throw Blocks.corrupt("extent", position);
        }
        parts.add(partOf(position));
      }
    }
    parts.removeIf(shared::containsKey);
    while (!parts.isEmpty()) {
      long from = parts.getFirst();
      long to = from;
      for (int count = 0; count < SEGMENTS_PER_SHARE && continuesRun(parts, from, count); count++) {
        long part = parts.removeFirst();
        to = endOfPart(part);
        Segments.Segment segment = store.segments.add(target.lane());
        store.segments.addWritten(segment, (int) (to - part));
        shared.put(part, segment.start);
      }
      target.share(new LogPosition(from), placeOf(from), to - from);
    }
  }

  /** Whether the next part lies as far from the first in the log as it will in the lane. */
  private boolean continuesRun(NavigableSet<Long> parts, long first, int count) {
    return count == 0
        || (!parts.isEmpty()
            && parts.getFirst() == first + (long) count * Segments.BLOCKS
            && first >= delta.newFrom() == parts.getFirst() >= delta.newFrom());
  }

  private LanePosition placeOf(long position) {
    long part = partOf(position);
    return new LanePosition(Objects.requireNonNull(shared.get(part)) + position - part);
  }

  /** Applies the changes of the next few leaves. */
  private void applySome(Deque<LogDelta.Change> rest) throws AshlarException {
    List<IndexReader.Slot> slots = new ArrayList<>();
    List<List<LogDelta.Change>> changes = new ArrayList<>();
    while (!rest.isEmpty() && slots.size() < LEAVES_PER_READ) {
      IndexReader.Slot slot = store.reader.locate(store.root.tree, rest.getFirst().block());
      slots.add(slot);
      changes.add(takeBefore(rest, slot.end()));
    }
    List<IndexPage.Leaf> leaves = store.reader.leaves(slots);
    NavigableMap<Long, List<Version>> replaced = new TreeMap<>();
    for (int i = 0; i < slots.size(); i++) {
      List<Version> added = new ArrayList<>();
      for (LogDelta.Change change : changes.get(i)) {
        apply(change, leaves.get(i), added);
      }
      if (!added.isEmpty()) {
        added.addAll(leaves.get(i).versions());
        replaced.put(slots.get(i).start(), added);
      }
    }
    store.index.replace(replaced);
  }

  private static List<LogDelta.Change> takeBefore(Deque<LogDelta.Change> rest, long end) {
    List<LogDelta.Change> taken = new ArrayList<>();
    while (!rest.isEmpty() && rest.getFirst().block() < end) {
      LogDelta.Change change = rest.removeFirst();
      int count = (int) (Math.min(change.end(), end) - change.block());
      taken.add(new LogDelta.Change(change.block(), new Extent(change.extent().position(), count)));
      if (change.end() > end) {
        rest.addFirst(new LogDelta.Change(end, change.extent().skip(count)));
      }
    }
    return taken;
  }

  private void apply(LogDelta.Change change, IndexPage.Leaf leaf, List<Version> added) {
    Extent extent = change.extent();
    List<Version> data =
        extent.isMapped()
            ? List.of(
                new Version(
                    change.block(), extent.count(), Epoch.EMPTY, placeOf(extent.position())))
            : extent.isZeroed() ? List.of() : leaf.visible(change.block(), change.end(), base);
    RangeSet written = new RangeSet();
    for (Version version : data) {
      add(version.block(), version.end(), version.start(), added);
      written.add(version.block(), version.end());
      mappedBlocks += version.count();
    }
    for (Version old : leaf.visible(change.block(), change.end(), parent)) {
      mappedBlocks -= old.count();
      long from = old.block();
      for (RangeSet.Range covered : written.within(old.block(), old.end())) {
        add(from, covered.start(), LanePosition.ZEROS, added);
        from = covered.end();
      }
      add(from, old.end(), LanePosition.ZEROS, added);
    }
  }

  private void add(long from, long to, LanePosition position, List<Version> added) {
    if (from == to) {
      return;
    }
    if (epoch.equals(delta.parent())) {
      epoch = store.newEpoch(epoch);
    }
    Version version = new Version(from, (int) (to - from), epoch, position);
    store.segments.count(version, 1);
    changedBlocks += version.count();
    if (!added.isEmpty() && added.getLast().isContinuedBy(version)) {
      added.add(added.removeLast().extendedBy(version));
    } else {
      added.add(version);
    }
  }
}
