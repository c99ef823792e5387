package dev.ashlar.protocol.internal.concurrent;

import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.job.ProgressMeter;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.TimeUnit;

/**
 * Paces the attempts of an operation that is repeated for a limited time. Work that grows with the
 * data renews the deadline as it progresses, so the timeout limits only a stall.
 */
public final class Deadline {
  public static final long MAX_PAUSE_MS = 250;

  private final World world;
  private final long timeoutNs;
  private final Backoff backoff = new Backoff(5, MAX_PAUSE_MS);
  private volatile long endNs;
  private String lastProgress = "";

  public Deadline(World world, Duration timeout) {
    this.world = world;
    timeoutNs = timeout.toNanos();
    renew();
  }

  /** Starts the timeout again. */
  public void renew() {
    endNs = world.nanoTime() + timeoutNs;
  }

  /**
   * Renews the deadline if a {@link ProgressMeter} has advanced since the last call, and returns
   * whether it has.
   */
  public boolean renewIfAdvanced(String progress) {
    if (progress.isEmpty() || progress.equals(lastProgress)) {
      return false;
    }
    lastProgress = progress;
    renew();
    return true;
  }

  /** Polls a condition in real time, and returns whether it came true before the timeout. */
  public static <E extends IOException> boolean await(
      Duration timeout, Calls.Call<Boolean, E> condition) throws E, InterruptedException {
    Deadline deadline = new Deadline(RealWorld.INSTANCE, timeout);
    while (!condition.run()) {
      if (!deadline.pause()) {
        if (Thread.interrupted()) {
          throw new InterruptedException();
        }
        return false;
      }
    }
    return true;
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
