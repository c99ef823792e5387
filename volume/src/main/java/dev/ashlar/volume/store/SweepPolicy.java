package dev.ashlar.volume.store;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.protocol.AshlarException;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * Decides when a volume's store needs a {@link Sweep}, the pass that frees its garbage, and which
 * segments of its data files the sweep empties. Garbage is data that no volume, snapshot or clone
 * contains any more. A store may keep garbage up to a share of its live data, and that share falls
 * with the cluster's free space. For one thread.
 */
public final class SweepPolicy {
  private static final double BUSY_GARBAGE_RATIO = 0.20;
  private static final double IDLE_GARBAGE_RATIO = 0.10;

  /** With 80 % of the cluster in live data, this allows a tenth of it as garbage. */
  private static final double GARBAGE_PER_FREE_SHARE = 0.8;

  /** Beyond this multiple of the allowed garbage, writers are slowed. */
  private static final double OVERLOAD_FACTOR = 1.4;

  /** A sweep aims this far below the allowed garbage, so that the next is not due at once. */
  private static final double GOAL_FACTOR = 0.75;

  /** Released epochs may hide this share of the allowed garbage before a sweep looks for it. */
  private static final double SUSPECT_FACTOR = 0.15;

  /** The copies of one sweep take at most this share of the live data, or a few segments. */
  private static final int COPY_DIVISOR = 20;

  private static final int FEW_SEGMENTS = 4;

  /** Each may cost two failing reads, for which ordinary cleaning has to wait. */
  private static final int MAX_DAMAGED_SEGMENTS = 32;

  /** A segment that another file shares is emptied only below this, and with ample space. */
  private static final double MAX_SHARED_UTILIZATION = 0.25;

  public static final double AMPLE_FREE_SHARE = 0.12;

  /** A copy that frees space only when snapshots expire needs this share of the cluster free. */
  private static final double MIN_FREE_SHARE_FOR_ROTATION = AMPLE_FREE_SHARE / 2;

  /** Each commit leaves a small extent in the index, so it is also rewritten when it is small. */
  private static final int MIN_INDEX_GARBAGE_BLOCKS = 64;

  /** Defragmentation is due when this fraction of the live data has been absorbed. */
  private static final int UNSORTED_DIVISOR = 64;

  /**
   * The state of the cluster and of the volumes.
   *
   * @param freeShare the free space as a share of the capacity
   * @param roomBytes the space that copies may take now
   * @param segmentFill the blocks of a new segment, whose copy must fit into the reserve
   * @param degraded whether a copy might have less redundancy than its source
   * @param idle whether the volumes have not been written for a while
   */
  public record Conditions(
      double freeShare, long roomBytes, int segmentFill, boolean degraded, boolean idle) {}

  /**
   * The work of one sweep.
   *
   * @param victims the segments that it empties
   */
  record Plan(Set<Long> victims, boolean defragments) {}

  /** Segments with lost data. */
  final Set<Long> unreadable;

  LostParts lost = new LostParts(new HashSet<>());

  final Store store;
  private final Map<Long, Boolean> shared = new HashMap<>();
  private Conditions conditions;
  private boolean metFrozen;

  /**
   * @param unreadable the segments in which earlier sweeps have met lost data; gets further ones
   */
  public SweepPolicy(Store store, Conditions conditions, Set<Long> unreadable) {
    this.store = store;
    this.conditions = conditions;
    this.unreadable = unreadable;
  }

  /** Makes the sweeps free lost chunks that no kept epoch needs. */
  public void repair(LostParts parts) {
    lost = parts;
  }

  public void update(Conditions now) {
    conditions = now;
  }

  /**
   * Returns the sweep that is due, if any.
   *
   * @param recount whether it is time to bring the figures of the epochs up to date
   * @param defragment whether there is time to defragment
   */
  Optional<Plan> next(boolean recount, boolean defragment) throws AshlarException {
    shared.clear();
    metFrozen = false;
    Set<Long> victims = damagedSegments();
    if (lost.isInIndex() || !victims.isEmpty()) {
      victims.addAll(victims());
      return Optional.of(new Plan(victims, false));
    }
    victims = victims();
    boolean defragments =
        defragment && victims.isEmpty() && store.root.unsortedBlocks > 0 && mayDefragment();
    return !victims.isEmpty()
            || defragments
            || hasSuspects()
            || (recount && (store.root.changed || indexHasGarbage()))
        ? Optional.of(new Plan(victims, defragments))
        : Optional.empty();
  }

  /** Whether enough has been absorbed to make defragmentation due before its daily turn. */
  public boolean hasMuchUnsorted() {
    return store.root.unsortedBlocks > store.segments.liveBlocks() / UNSORTED_DIVISOR;
  }

  /** Whether the volumes have made garbage faster than the sweeps have removed it. */
  public boolean isOverloaded() {
    return garbage() > overloadLimit();
  }

  /** The same, if all that the released epochs may have had to themselves is garbage. */
  public boolean mayBeOverloaded() {
    return garbage() + store.root.suspectBlocks > overloadLimit();
  }

  /** The garbage, if that includes all that the released epochs may have had to themselves. */
  public long mostGarbageBytes() {
    return (garbage() + store.root.suspectBlocks) * BLOCK_BYTES;
  }

  private double overloadLimit() {
    return OVERLOAD_FACTOR * allowedGarbage(BUSY_GARBAGE_RATIO) + FEW_SEGMENTS * segmentFill();
  }

  /** Whether work is left that needs no new writes: other files may stop sharing a segment. */
  public boolean mayHaveWorkLater() {
    return hasMetSharedSegment() || store.root.unsortedBlocks > 0;
  }

  boolean hasMetSharedSegment() {
    return metFrozen || shared.containsValue(true);
  }

  boolean hasSuspects() {
    return store.root.suspectBlocks > SUSPECT_FACTOR * allowedGarbage(BUSY_GARBAGE_RATIO);
  }

  int segmentFill() {
    return conditions.segmentFill;
  }

  boolean isShortOfSpace() {
    return conditions.freeShare < AMPLE_FREE_SHARE;
  }

  boolean mayDefragment() {
    return !isShortOfSpace() && !conditions.degraded && !isOverloaded() && !hasSuspects();
  }

  boolean indexHasGarbage() {
    long blocks = store.index.end() - store.root.indexStart;
    long needed = store.root.indexLiveBlocks + store.root.segments.blocks();
    return lost.isInIndex() || blocks > 3 * needed + MIN_INDEX_GARBAGE_BLOCKS;
  }

  boolean isReadable(long segment) {
    return !unreadable.contains(segment)
        && store.files.lanes().contains(LanePosition.laneOf(segment));
  }

  /** Whether another file, or the snapshot of a directory, keeps a segment. */
  boolean isShared(long start) throws AshlarException {
    return isFrozen(start) || isSharedWithFile(start);
  }

  private boolean isFrozen(long start) throws AshlarException {
    boolean frozen =
        isReadable(start)
            && LanePosition.offsetOf(start)
                < store.files.newestFrozenBytes(LanePosition.laneOf(start));
    metFrozen |= frozen;
    return frozen;
  }

  private boolean isSharedWithFile(long start) throws AshlarException {
    Boolean known = shared.get(start);
    if (known == null) {
      long bytes = (long) store.segments.at(start).written * BLOCK_BYTES;
      known =
          isReadable(start)
              && store.files.isShared(
                  LanePosition.laneOf(start), LanePosition.offsetOf(start), bytes);
      shared.put(start, known);
    }
    return known;
  }

  private long garbage() {
    return store.segments.writtenBlocks() - store.segments.liveBlocks();
  }

  private double allowedGarbage(double ratio) {
    return store.segments.liveBlocks()
        * Math.min(ratio, GARBAGE_PER_FREE_SHARE * conditions.freeShare);
  }

  /** Some segments with lost chunks, as many as there is room to copy. */
  private Set<Long> damagedSegments() {
    Set<Long> damaged = new HashSet<>();
    long room = conditions.roomBytes / BLOCK_BYTES / 2;
    for (Segments.Segment segment : store.segments.all()) {
      if (lost.isInSegment(segment.start)
          && isReadable(segment.start)
          && !conditions.degraded
          && segment.live <= room
          && damaged.size() < MAX_DAMAGED_SEGMENTS) {
        damaged.add(segment.start);
        room -= segment.live;
      }
    }
    return damaged;
  }

  /** The emptiest segments, as many as reach the goal and as there is room to copy. */
  private Set<Long> victims() throws AshlarException {
    double allowed =
        allowedGarbage(
            conditions.idle && !conditions.degraded ? IDLE_GARBAGE_RATIO : BUSY_GARBAGE_RATIO);
    Set<Long> victims = new HashSet<>();
    if (garbage() <= allowed + segmentFill() / 4.0) {
      return victims;
    }
    double excess = garbage() - GOAL_FACTOR * allowed;
    long room =
        Math.min(
            conditions.roomBytes / BLOCK_BYTES,
            Math.max(
                store.segments.liveBlocks() / COPY_DIVISOR, (long) FEW_SEGMENTS * Segments.BLOCKS));
    List<Segments.Segment> candidates =
        store.segments.all().stream()
            .filter(each -> each.written - each.live > each.written / 32 && isReadable(each.start))
            .sorted(Comparator.comparingDouble(Segments.Segment::utilization))
            .toList();
    double outlivedExcess = outlivedGarbage() - allowed;
    for (Segments.Segment segment : candidates) {
      if (excess <= 0 || (segment.live > room && !victims.isEmpty())) {
        break;
      }
      if (segment.live <= room
          && (paysDespiteSharing(segment)
              || ((outlivedExcess > 0 || !isFrozen(segment.start))
                  && !isSharedWithFile(segment.start)))) {
        victims.add(segment.start);
        room -= segment.live;
        outlivedExcess -= segment.written; // its garbage goes, and its copy is new data
      }
      // The garbage of a shared segment is no reason to copy fuller ones.
      excess -= segment.written - segment.live;
    }
    return victims;
  }

  /**
   * The garbage that the oldest snapshot of a directory has only inherited. No snapshot needs it,
   * but each new one would take it over. Later garbage was mostly replaced by later data.
   */
  private long outlivedGarbage() throws AshlarException {
    if (conditions.freeShare < MIN_FREE_SHARE_FOR_ROTATION) {
      return 0;
    }
    long later = 0;
    for (Segments.Segment segment : store.segments.all()) {
      if (isReadable(segment.start)
          && LanePosition.offsetOf(segment.start)
              >= store.files.oldestFrozenBytes(LanePosition.laneOf(segment.start))) {
        later += segment.written;
      }
    }
    return garbage() - later;
  }

  /** Rotating snapshots of a directory would otherwise keep a nearly empty segment for ever. */
  private boolean paysDespiteSharing(Segments.Segment segment) {
    return segment.utilization() < MAX_SHARED_UTILIZATION && !isShortOfSpace();
  }
}
