package dev.ashlar.protocol.rpc;

import io.netty.channel.EventLoop;
import io.netty.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * One timer for many deadlines on one event loop. It fires when the earliest has passed, at most
 * {@link #RESOLUTION_NS} late.
 */
final class DeadlineTimer {

  /** The minimum delay, so that deadlines close together are handled in one run. */
  private static final long RESOLUTION_NS = 5_000_000;

  private final EventLoop loop;
  private final Runnable action;
  private @Nullable ScheduledFuture<?> timer;
  private long atNs;

  /** The action handles the expired deadlines, and schedules the others again. */
  DeadlineTimer(EventLoop loop, Runnable action) {
    this.loop = loop;
    this.action = action;
  }

  void scheduleBy(long deadlineNs) {
    if (timer == null || deadlineNs - atNs < 0) {
      cancel();
      atNs = deadlineNs;
      timer =
          loop.schedule(
              this::fire,
              Math.max(deadlineNs - System.nanoTime(), 0) + RESOLUTION_NS,
              TimeUnit.NANOSECONDS);
    }
  }

  void cancel() {
    ScheduledFuture<?> old = timer;
    timer = null;
    if (old != null) {
      old.cancel(false);
    }
  }

  private void fire() {
    timer = null;
    action.run();
  }
}
