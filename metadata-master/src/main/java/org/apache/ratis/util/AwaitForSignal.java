package org.apache.ratis.util;

import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.NullMarked;

/**
 * Replaces the Ratis class of this name, which loses a signal that arrives while no thread waits. A
 * thread that was about to wait then oversleeps: committed entries are applied up to 100 ms late,
 * and appended ones reach a follower up to half an election timeout late. Here a signal stays set
 * until a wait consumes it.
 *
 * <p>Supports one waiting thread. All waiters in Ratis recheck their condition on waking, so a
 * stale signal costs only one check.
 */
@NullMarked
public final class AwaitForSignal {
  private final String name;
  private boolean signaled;

  /** Creates a signal whose name appears in {@link #toString}. */
  public AwaitForSignal(Object name) {
    this.name = name + "-" + AwaitForSignal.class.getSimpleName();
  }

  /** Waits for a signal. */
  public synchronized void await() throws InterruptedException {
    while (!signaled) {
      wait();
    }
    signaled = false;
  }

  /** Waits for a signal until the timeout, and returns whether one arrived. */
  public synchronized boolean await(long time, TimeUnit unit) throws InterruptedException {
    long end = System.nanoTime() + unit.toNanos(time);
    for (long rest = unit.toNanos(time); !signaled && rest > 0; rest = end - System.nanoTime()) {
      TimeUnit.NANOSECONDS.timedWait(this, rest);
    }
    boolean wasSignaled = signaled;
    signaled = false;
    return wasSignaled;
  }

  /** Wakes the waiting thread, or makes the next wait return immediately. */
  public synchronized void signal() {
    signaled = true;
    notifyAll();
  }

  @Override
  public String toString() {
    return name;
  }
}
