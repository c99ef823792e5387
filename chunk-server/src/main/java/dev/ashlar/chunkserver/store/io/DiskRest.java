package dev.ashlar.chunkserver.store.io;

import dev.ashlar.protocol.internal.disk.DiskCondition;
import java.time.Duration;

/**
 * Decides when a disk is left alone, so that it can spin down, and when it may be spinning up. A
 * disk whose last requests were normal is probed only once a day. Not thread-safe.
 */
final class DiskRest {
  /**
   * A disk that looks unwell is probed for this long after its last use, which can get it drained.
   */
  private static final long WATCH_NS = Duration.ofMinutes(15).toNanos();

  private static final long CHECK_INTERVAL_NS = Duration.ofDays(1).toNanos();
  private static final long CHECK_NS = Duration.ofSeconds(5).toNanos();

  /** The timers of drives are set to minutes. */
  private static final long MIN_SLEEP_NS = Duration.ofMinutes(1).toNanos();

  private boolean allowed;
  private long writeFloorMicros = DiskCondition.HARD_DISK_FLOOR_MICROS;
  private long usedNs;
  private long answeredNs;
  private long checkNs;

  DiskRest(long nowNs) {
    usedNs = nowNs;
    answeredNs = nowNs;
    checkNs = nowNs - CHECK_NS;
  }

  void allow(DiskCondition.Medium medium) {
    allowed = true;
    if (medium == DiskCondition.Medium.FAST) {
      writeFloorMicros = DiskCondition.FAST_FLOOR_MICROS;
    }
  }

  /** Notes a request that was no probe. */
  void used(long nowNs) {
    usedNs = nowNs;
  }

  /** Notes a request that no cache can have answered. */
  void answered(long nowNs) {
    answeredNs = nowNs;
  }

  /** Has the disk probed now. */
  void check(long nowNs) {
    checkNs = nowNs;
    usedNs = nowNs;
  }

  boolean mayBeAsleep(long nowNs) {
    return allowed && nowNs - answeredNs >= MIN_SLEEP_NS;
  }

  /** Whether a latency could make the leader call the disk slow. */
  boolean isLate(boolean write, long micros) {
    return micros > (write ? writeFloorMicros : DiskCondition.HARD_DISK_FLOOR_MICROS);
  }

  /** Whether a disk that looks unwell is still probed. */
  boolean isWatched(long nowNs) {
    return !allowed || nowNs - usedNs < WATCH_NS;
  }

  boolean wantsProbe(boolean looksWell, long nowNs) {
    if (nowNs - answeredNs >= CHECK_INTERVAL_NS && nowNs - checkNs >= CHECK_INTERVAL_NS) {
      check(nowNs);
    }
    return !allowed || nowNs - checkNs < CHECK_NS || (!looksWell && isWatched(nowNs));
  }
}
