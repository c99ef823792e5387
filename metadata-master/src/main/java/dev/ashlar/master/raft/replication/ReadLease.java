package dev.ashlar.master.raft.replication;

import java.util.function.LongSupplier;

/**
 * The period in which this leader knows that no other master leads, and may serve reads locally. A
 * majority that accepted an entry votes for no other candidate for one election timeout. The lease
 * therefore starts when a committed entry was <em>submitted</em>, and is valid only in that term.
 * Thread-safe.
 */
public final class ReadLease {
  private final LongSupplier lengthNs;
  private final boolean enabled;
  private State state = new State(-1, 0);
  private boolean suspended;
  private long notBeforeNs;
  private boolean floor;

  private record State(long term, long fromNs) {}

  public ReadLease(LongSupplier lengthNs, boolean enabled) {
    this.lengthNs = lengthNs;
    this.enabled = enabled;
  }

  /** An entry submitted at this time, in this term, was committed and applied here. */
  public synchronized void renew(long term, long submittedNs) {
    if (floor && submittedNs - notBeforeNs < 0) {
      return;
    }
    if (term > state.term || (term == state.term && submittedNs - state.fromNs > 0)) {
      state = new State(term, submittedNs);
    }
  }

  public synchronized boolean valid(long term, long nowNs) {
    return enabled
        && !suspended
        && term == state.term
        && nowNs - state.fromNs < lengthNs.getAsLong();
  }

  /** Revokes the lease for the duration of a leadership transfer. */
  synchronized void suspend() {
    suspended = true;
    state = new State(-1, 0);
  }

  /** Allows a lease again after a transfer attempt. Only entries submitted from now on renew it. */
  synchronized void resume(long nowNs) {
    suspended = false;
    floor = true;
    notBeforeNs = nowNs;
    state = new State(-1, 0);
  }
}
