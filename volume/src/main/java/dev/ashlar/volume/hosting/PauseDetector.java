package dev.ashlar.volume.hosting;

import dev.ashlar.protocol.World;

/**
 * Notices that this process has stood still, as when it was stopped or its host was suspended. It
 * asks nobody. Thread-safe.
 */
final class PauseDetector {
  static final long TICK_NS = 500_000_000;
  private static final long PAUSE_NS = 4 * TICK_NS;

  /** Enough to read the requests that have waited in the sockets. */
  private static final long AFTERMATH_NS = 10 * TICK_NS;

  private final World world;
  private long tickNs;
  private long tickMs;
  private long wokeNs;

  PauseDetector(World world) {
    this.world = world;
    wokeNs = world.nanoTime() - AFTERMATH_NS;
    start();
  }

  /** Forgets the time for which nobody has called {@link #tick}. */
  synchronized void start() {
    tickNs = world.nanoTime();
    tickMs = world.wallMs();
  }

  /** Must be called at every {@link #TICK_NS}. Returns whether a pause has ended a moment ago. */
  synchronized boolean tick() {
    long now = world.nanoTime();
    // The monotonic clock may not count a suspend.
    if (Math.max(now - tickNs, (world.wallMs() - tickMs) * 1_000_000) > PAUSE_NS) {
      wokeNs = now;
    }
    start();
    return now - wokeNs < AFTERMATH_NS;
  }
}
