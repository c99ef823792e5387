package dev.ashlar.master.raft.replication;

import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/**
 * Detects that the disk of this master's log is slow or hangs, and decides what to do about it.
 * Ratis commits no entry that the leader itself has not synced, and no follower takes over, because
 * heartbeats need no disk.
 *
 * <p>A disk is slow once its syncs have taken over half a second each for the limit, and until they
 * have been quick for as long. A hang is one such sync, and a busy disk has many quick ones.
 *
 * <p>All requests wait for the leader's disk, so it hands over after half the limit, but only if
 * much faster followers form a majority by themselves. Otherwise another leader would do no better.
 * One thread checks; any may read the verdict.
 */
public final class DiskStallDetector {
  /** A longer gap between two checks is a pause of the process, not of its disk. */
  private static final long MAX_STEP_NS = TimeUnit.SECONDS.toNanos(1);

  private static final long SLOW_SYNC_NS = TimeUnit.MILLISECONDS.toNanos(500);

  /** A follower is much faster if its syncs take at most this fraction of the leader's. */
  private static final int FASTER_DIVISOR = 4;

  public enum Action {
    NONE,
    /** Stand in no election for now, so that a master with a better disk can win. */
    ABSTAIN,
    HAND_OVER,
    /** The disk hangs, and handing over has failed. */
    HALT
  }

  /** Times the syncs of one master's log. */
  private final class SyncTimer {
    private long synced;
    private long runningNs;
    private long finishedNs;
    private long averageNs;

    SyncTimer(long averageNs) {
      this.averageNs = averageNs;
    }

    void advance(long stepNs, long appended, long nowSynced) {
      if (nowSynced != synced) {
        finishedNs = Math.min(runningNs, limitNs / 2); // a hang that has ended is soon forgotten
      }
      runningNs = nowSynced == synced && appended > synced ? runningNs + stepNs : 0;
      synced = nowSynced;
      averageNs += (long) ((syncNs() - averageNs) * Math.min(1, 2.0 * stepNs / limitNs));
    }

    boolean endedSlowly() {
      return runningNs == 0 && finishedNs > SLOW_SYNC_NS / 2;
    }

    /** The duration of the last sync, or of the running one if that is longer. */
    long syncNs() {
      return Math.max(runningNs, finishedNs);
    }
  }

  private final long limitNs;
  private final SyncTimer own = new SyncTimer(0);
  private final Map<String, SyncTimer> followers = new HashMap<>();
  private long checkedNs;
  private long slowNs;
  private long leaderlessNs;

  /** For how long another leader would have done better. */
  private long replaceableNs;

  private volatile long slowSyncNs;

  /**
   * @param limit see {@code RaftSettings#diskLimit}
   */
  public DiskStallDetector(Duration limit, long nowNs) {
    limitNs = limit.toNanos();
    checkedNs = nowNs;
  }

  /**
   * Must be called several times a second.
   *
   * @param appended the last index in this master's log
   * @param synced the last index that this master has synced
   * @param syncedByFollowers the same for each follower; empty if this master is not the leader
   * @param hasLeader whether this master knows a leader
   */
  public Action check(
      long nowNs,
      long appended,
      long synced,
      Map<String, Long> syncedByFollowers,
      boolean hasLeader) {
    long stepNs = Math.min(nowNs - checkedNs, MAX_STEP_NS);
    checkedNs = nowNs;
    own.advance(stepNs, appended, synced);
    followers.keySet().retainAll(syncedByFollowers.keySet());
    syncedByFollowers.forEach((name, index) ->
        followers
            .computeIfAbsent(name, _ -> new SyncTimer(own.averageNs)) // no faster until measured
            .advance(stepNs, appended, index));
    slowNs = Math.clamp(slowNs + (own.syncNs() > SLOW_SYNC_NS ? stepNs : -stepNs), 0, limitNs);
    boolean slow = slowNs == limitNs || slowSyncNs > 0 && slowNs > 0;
    slowSyncNs = slow ? Math.max(own.averageNs, SLOW_SYNC_NS) : 0;
    leaderlessNs = hasLeader ? 0 : leaderlessNs + stepNs;
    boolean suspect = slow || slowNs > limitNs / 2;
    if (!suspect || 2 * fasterFollowers().size() <= followers.size() + 1) {
      replaceableNs = 0;
      // After a few election timeouts, this master may be the only one that can win.
      return suspect && leaderlessNs < limitNs / 3 ? Action.ABSTAIN : Action.NONE;
    }
    boolean due = replaceableNs == 0 || replaceableNs % (3 * limitNs) + stepNs >= 3 * limitNs;
    replaceableNs += stepNs;
    if (replaceableNs > 2 * limitNs && own.runningNs > 3 * limitNs) {
      return Action.HALT;
    }
    return due ? Action.HAND_OVER : Action.ABSTAIN;
  }

  /**
   * Whether the last sync of some master was slow, or nearly so by the coarse measure of this
   * leader. Each master keeps that verdict until its next sync.
   */
  public boolean needsProbe() {
    return own.endedSlowly() || followers.values().stream().anyMatch(SyncTimer::endedSlowly);
  }

  /** The followers whose disks are much faster than this leader's. */
  List<String> fasterFollowers() {
    return followersWithin(own.averageNs / FASTER_DIVISOR);
  }

  /** The followers that would not have to hand the leadership on at once. */
  List<String> promptFollowers() {
    return followersWithin(Math.max(SLOW_SYNC_NS, own.averageNs));
  }

  private List<String> followersWithin(long syncNs) {
    return followers.entrySet().stream()
        .filter(follower -> follower.getValue().averageNs <= syncNs)
        .map(Map.Entry::getKey)
        .sorted()
        .toList();
  }

  /** About how long a sync takes while the disk is slow; 0 while it is not. */
  public long slowSyncNs() {
    return slowSyncNs;
  }
}
