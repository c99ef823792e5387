package dev.ashlar.master.raft.lease;

import java.time.Duration;
import java.util.function.LongSupplier;

/**
 * A follower's promise to its leader: for a while, it gives no vote and asks for none. The {@link
 * ReadLease} relies on it. Ratis alone would not do: a follower with a leader refuses only
 * pre-votes, and a candidate may have collected those before the leader's heartbeat arrived.
 *
 * <p>Nothing ends a promise early. A leader that wants to hand over stops asking, and waits.
 * Thread-safe.
 */
public final class VotePromise {
  /**
   * No promise is longer. A restarted master waits this long, because it has forgotten its last.
   */
  public static final Duration MAX_LENGTH = Duration.ofMillis(800);

  private final long lengthNs;
  private long untilNs;
  private int votesInProgress;

  /**
   * @param electionTimeout the shortest one. A promise ends within it, and so delays no election
   */
  public VotePromise(Duration electionTimeout, long nowNs) {
    lengthNs = Math.min(electionTimeout.toNanos(), MAX_LENGTH.toNanos());
    untilNs = nowNs;
  }

  /**
   * Gives a promise for a request that Raft has accepted, unless this master has voted since or is
   * about to.
   *
   * @param receivedNs when the request arrived
   * @return the length of the promise, or 0
   */
  public synchronized long give(long leaderTerm, LongSupplier currentTerm, long receivedNs) {
    if (votesInProgress > 0 || currentTerm.getAsLong() != leaderTerm) {
      return 0;
    }
    if (receivedNs + lengthNs - untilNs > 0) {
      untilNs = receivedNs + lengthNs;
    }
    return lengthNs;
  }

  public synchronized boolean binds(long nowNs) {
    return untilNs - nowNs > 0;
  }

  /** Returns whether this master may vote. If so, {@link #endVote} must follow. */
  public synchronized boolean beginVote(long nowNs) {
    if (binds(nowNs)) {
      return false;
    }
    votesInProgress++;
    return true;
  }

  public synchronized void endVote() {
    votesInProgress--;
  }
}
