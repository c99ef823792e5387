package dev.ashlar.master.leader.liveness;

/** Decides when to request the block digests of one disk. Not thread-safe. */
final class DigestSchedule {
  /** An unanswered request is repeated after this time. */
  private static final long REQUEST_RETRY_NS = 30_000_000_000L;

  /** The first delay after a mismatch; it doubles with each further one. */
  private static final long FIRST_BACKOFF_NS = 2_000_000_000L;

  private final long periodNs;
  private long comparedNs;
  private boolean due = true;
  private long requestedNs;
  private boolean requested;

  /** The disk changed after it was asked, so the answer may be outdated. */
  private boolean changedSinceRequest;

  private long generation;
  private long notBeforeNs;
  private long backoffNs = FIRST_BACKOFF_NS;

  DigestSchedule(long periodNs) {
    this.periodNs = periodNs;
  }

  /** Changes whenever an event, such as a restart, outdates earlier comparisons. */
  long generation() {
    return generation;
  }

  void compareSoon(long now) {
    generation = now;
    due = true;
    changedSinceRequest = requested;
    notBeforeNs = now;
    backoffNs = FIRST_BACKOFF_NS;
  }

  /** The disk was away, so a pending request may never be answered. */
  void returned(long now) {
    requested = false;
    compareSoon(now);
  }

  /** Returns whether to ask now, and if so counts the request as sent. */
  boolean tryRequest(long now) {
    boolean wanted = due && now - notBeforeNs >= 0 || now - comparedNs >= periodNs;
    if (!wanted || requested && now - requestedNs < REQUEST_RETRY_NS) {
      return false;
    }
    requested = true;
    requestedNs = now;
    return true;
  }

  void matched(long now) {
    if (requested) { // otherwise the server restarted after it was asked
      due = changedSinceRequest;
      changedSinceRequest = false;
      comparedNs = now;
      requested = false;
      backoffNs = FIRST_BACKOFF_NS;
    }
  }

  void differed(long now) {
    due = true;
    comparedNs = now;
    requested = false;
    notBeforeNs = changedSinceRequest ? now : now + backoffNs;
    changedSinceRequest = false;
    backoffNs = Math.min(2 * backoffNs, Math.max(FIRST_BACKOFF_NS, periodNs));
  }
}
