package dev.ashlar.master.healing;

/**
 * A token bucket that holds one second of traffic and may be overdrawn by one request. Not
 * thread-safe.
 */
public final class ByteRateLimit {
  private final long bytesPerSecond;
  private double tokens;
  private long lastRefillNs;

  /**
   * @param bytesPerSecond 0 for no limit
   */
  public ByteRateLimit(long bytesPerSecond, long nowNs) {
    this.bytesPerSecond = bytesPerSecond;
    tokens = (double) bytesPerSecond;
    lastRefillNs = nowNs;
  }

  /** Whether another request may start now. */
  public boolean allows(long nowNs) {
    tokens =
        Math.min((double) bytesPerSecond, tokens + (nowNs - lastRefillNs) * 1e-9 * bytesPerSecond);
    lastRefillNs = nowNs;
    return bytesPerSecond <= 0 || tokens > 0;
  }

  public void consume(long bytes) {
    tokens -= (double) bytes;
  }
}
