package dev.ashlar.client.internal.session;

import java.time.Duration;

/**
 * The time limit of a loop that waits for other writes of this client. It starts with the first
 * check, and again whenever the cluster has accepted data. For one thread.
 */
public final class StallTimer {
  private final ClientServices services;
  private final Duration limit;
  private long progress = -1;
  private long sinceNs;

  public StallTimer(ClientServices services, Duration limit) {
    this.services = services;
    this.limit = limit;
  }

  public boolean expired() {
    long nowNs = services.world().nanoTime();
    long current = services.writeProgress();
    if (current != progress) {
      progress = current;
      sinceNs = nowNs;
    }
    return nowNs - sinceNs > limit.toNanos();
  }
}
