package dev.ashlar.volume.engine;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.volume.log.SegmentTable;
import java.util.Set;

/**
 * Decides how much garbage (overwritten and trimmed blocks) the {@link Cleaner} should remove from
 * a volume's log. A volume may keep garbage up to a share of its live data, and that share follows
 * the cluster's share of free space. So the total garbage of all volumes stays in proportion to the
 * free space, without coordination.
 */
final class CleaningPolicy {
  /** Cleaning starts at this much garbage per live block, or at twice the free share. */
  private static final double TARGET_GARBAGE_RATIO = 0.28;

  private static final double DETACHED_GARBAGE_RATIO = 0.10;
  private static final double DEGRADED_GARBAGE_RATIO = 0.36;

  /** Writers clean too at this much garbage per live block, or at four times the free share. */
  private static final double MAX_GARBAGE_RATIO = 0.40;

  /** The old copies stay for a while, which must not raise health's warning at 20 %. */
  private static final double AMPLE_FREE_SHARE = 0.25;

  /** Under load, a checkpoint should free this many times its own size. */
  private static final int CHECKPOINT_PAYOFF = 8;

  /** A large volume collects so many dead segments, because a checkpoint interrupts an upload. */
  private static final int SEGMENTS_PER_CHECKPOINT = 8;

  /** The job absorbs a log when it has half of this share of the store, or within seconds. */
  private static final int UNABSORBED_DIVISOR = 16;

  private static final int UNABSORBED_SEGMENTS = 4;

  private final double garbageRatio;
  private final int segmentFill;
  private final long free;
  private final double freeShare;
  private final double freeShareAfterWrites;
  private final long available;
  private final long pendingRelease;
  private final long checkpointBlocks;
  private final SegmentTable.Usage usage;

  /**
   * The garbage that is left to the job of the store. Blocks that the log moves would be changes
   * for a snapshot that it has not heard of yet, so it cleans only if the job falls behind.
   */
  private final long leftToJob;

  /** Call with the volume's lock held. */
  CleaningPolicy(VolumeState state, boolean full, long sharedEnd, Set<Long> unreadable) {
    this(state, full, sharedEnd, unreadable, /* copyShared= */ true);
  }

  /** A policy that leaves even the nearly empty shared segments alone. */
  static CleaningPolicy ofUnshared(
      VolumeState state, boolean full, long sharedEnd, Set<Long> unreadable) {
    return new CleaningPolicy(state, full, sharedEnd, unreadable, /* copyShared= */ false);
  }

  private CleaningPolicy(
      VolumeState state, boolean full, long sharedEnd, Set<Long> unreadable, boolean copyShared) {
    garbageRatio =
        state.degraded
            ? DEGRADED_GARBAGE_RATIO
            : state.detached ? DETACHED_GARBAGE_RATIO : TARGET_GARBAGE_RATIO;
    segmentFill = state.segmentFill;
    available = state.space.available(full);
    free = full ? 0 : state.space.free();
    freeShare = full ? 0 : state.space.freeShare();
    freeShareAfterWrites = full ? 0 : state.space.freeShareAfterWrites();
    pendingRelease = state.space.pendingRelease();
    checkpointBlocks = state.checkpointBlocks();
    long unabsorbed =
        Math.max(
            state.image.storedBytes() / BLOCK_BYTES / UNABSORBED_DIVISOR,
            (long) UNABSORBED_SEGMENTS * segmentFill);
    leftToJob = state.tail.base().hasStore() ? Math.clamp(free / 4, 0, unabsorbed) : 0;
    // A copy that exhausted the reserve would block the trims behind it.
    long keptEnd =
        isShortOfSpace() || !copyShared ? Math.max(sharedEnd, state.keptEnd()) : state.keptEnd();
    usage = state.segments.usage(sharedEnd, keptEnd, unreadable, available * 2 / 3);
  }

  boolean isShortOfSpace() {
    return 2 * freeShare < TARGET_GARBAGE_RATIO;
  }

  boolean hasAmpleSpace() {
    return freeShareAfterWrites >= AMPLE_FREE_SHARE;
  }

  long victim() {
    return usage.victim();
  }

  /** The additional garbage, in blocks, that is allowed before writers must clean. */
  long headroom() {
    long minGarbage = Math.clamp(free / 4, segmentFill / 2, 3L * segmentFill);
    long limit =
        Math.max((long) (usage.live() * Math.min(MAX_GARBAGE_RATIO, 4 * freeShare)), minGarbage);
    return limit + leftToJob - usage.garbage() - usage.reclaimable();
  }

  boolean shouldCopy(boolean idle) {
    long minGarbage =
        idle
            ? Math.max(16, segmentFill / 32)
            : Math.clamp(free / 8, segmentFill / 4, 2L * segmentFill);
    return usage.victim() >= 0 && usage.garbage() > leftToJob + Math.max(minGarbage, target());
  }

  private long target() {
    return (long) (usage.live() * Math.min(garbageRatio, 2 * freeShare));
  }

  /** The garbage that cleaning would remove before it reaches its target. */
  long reclaimable() {
    return Math.clamp(usage.garbage() - target(), 0, usage.cleanable());
  }

  long cleanable() {
    return usage.victim() < 0 || !hasAmpleSpace() ? 0 : usage.cleanable();
  }

  boolean shouldCheckpoint(boolean idle) {
    long allowed = Math.max(target() / 4, target() - usage.garbage());
    long batched = Math.min(allowed, (long) SEGMENTS_PER_CHECKPOINT * segmentFill);
    long minGain = Math.min(Math.max(checkpointBlocks * CHECKPOINT_PAYOFF, batched), available / 8);
    return usage.reclaimable() > (idle && !shouldCopy(true) ? 0 : minGain);
  }

  boolean expectsSpace() {
    long copyable = usage.victim() >= 0 || pendingRelease > 0 ? usage.cleanable() : 0;
    return copyable + usage.reclaimable() + pendingRelease > 2L * segmentFill;
  }
}
