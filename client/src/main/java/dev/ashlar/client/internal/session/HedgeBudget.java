package dev.ashlar.client.internal.session;

/**
 * Allows extra requests as a share of all, with a small reserve, so that a slow cluster is not made
 * slower by asking everything twice. Thread-safe.
 */
public final class HedgeBudget {
  private static final double RESERVE = 16;

  private final double share;
  private double tokens = RESERVE;

  public HedgeBudget(double share) {
    this.share = share;
  }

  /** A regular request was sent. */
  public synchronized void earned() {
    tokens = Math.min(RESERVE, tokens + share);
  }

  /** Whether an extra request may be sent now. */
  public synchronized boolean trySpend() {
    if (tokens < 1) {
      return false;
    }
    tokens--;
    return true;
  }
}
