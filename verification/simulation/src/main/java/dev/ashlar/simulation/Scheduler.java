package dev.ashlar.simulation;

import java.util.PriorityQueue;
import org.jspecify.annotations.Nullable;

/**
 * The event queue and clock of the simulation. Simultaneous events run in scheduling order. Only
 * one thing runs at a time: an event, or the {@link Fiber} that it resumed. Both run on the
 * platform thread that has created the scheduler.
 */
final class Scheduler {
  private final PriorityQueue<Event> queue = new PriorityQueue<>();
  private final Trace trace;
  private long nowNs;
  private long sequence;
  private long fibers;
  private volatile @Nullable Fiber current;
  private volatile @Nullable Thread currentThread;
  private volatile @Nullable RuntimeException failure;
  private final Thread thread = Thread.currentThread();

  private record Event(long atNs, long number, Runnable action) implements Comparable<Event> {
    @Override
    public int compareTo(Event o) {
      int byTime = Long.compare(atNs, o.atNs);
      return byTime != 0 ? byTime : Long.compare(number, o.number);
    }
  }

  Scheduler(Trace trace) {
    this.trace = trace;
  }

  Trace trace() {
    return trace;
  }

  /** Adds an event with a description to the trace. */
  void note(String message) {
    trace.note(nowNs, message);
  }

  /** The time since the start of the simulation. */
  long nowNs() {
    return nowNs;
  }

  /** Schedules an action after a delay. */
  void after(long ns, Runnable action) {
    queue.add(new Event(nowNs + Math.max(0, ns), sequence++, action));
  }

  /** Returns the running fiber, or null while an event runs. */
  @Nullable Fiber current() {
    return current;
  }

  /** Notes that a fiber runs on its thread, until {@link #leave}. */
  void enter(Fiber fiber, Thread own) {
    current = fiber;
    currentThread = own;
  }

  void leave() {
    current = null;
    currentThread = null;
  }

  long nextFiber() {
    return ++fibers;
  }

  /** Fails the simulation after the current event. */
  void fail(RuntimeException cause) {
    if (failure == null) {
      failure = cause;
    }
  }

  /** Whether the caller is an event or a fiber, and not a thread outside the simulation. */
  boolean runsCallingThread() {
    Thread caller = Thread.currentThread();
    return caller.equals(thread) || caller.equals(currentThread);
  }

  /** Runs the events that are due, even after a failure, and discards the rest. */
  void drain() {
    for (Event next = queue.peek(); next != null && next.atNs <= nowNs; next = queue.peek()) {
      queue.remove();
      next.action.run();
    }
    queue.clear();
  }

  /** Runs events until the given time, or throws the first failure. */
  void runUntil(long untilNs) {
    while (failure == null) {
      Event next = queue.peek();
      if (next == null || next.atNs > untilNs) {
        break;
      }
      queue.remove();
      nowNs = next.atNs;
      next.action.run();
    }
    if (failure != null) {
      throw failure;
    }
    nowNs = Math.max(nowNs, untilNs);
  }
}
