package dev.ashlar.protocol.internal;

import dev.ashlar.protocol.World;
import java.time.Duration;
import java.util.concurrent.TimeUnit;

/** Paces the attempts of an operation that is repeated for a limited time. */
public final class Deadline {
  public static final long MAX_PAUSE_MS = 250;

  private final World world;
  private final long endNs;
  private final Backoff backoff = new Backoff(5, MAX_PAUSE_MS);

  public Deadline(World world, Duration timeout) {
    this.world = world;
    endNs = world.nanoTime() + timeout.toNanos();
  }

  public boolean expired() {
    return world.nanoTime() - endNs >= 0;
  }

  /** Waits before the next attempt. Returns false if there is to be none. */
  public boolean pause() {
    if (expired()) {
      return false;
    }
    try {
      world.sleep(TimeUnit.MILLISECONDS.toNanos(backoff.nextMs()));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return false;
    }
    return true;
  }
}
