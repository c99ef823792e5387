package dev.ashlar.simulation;

import java.util.Random;
import org.jspecify.annotations.Nullable;

/** A simulated machine. It has a name and a clock, runs one process at a time, and can crash. */
abstract class Machine {
  private final String name;
  private final Scheduler scheduler;
  private final SimClock clock;
  private final Random random;
  private @Nullable SimProcess process;
  private int ioLeft = -1;
  private int messagesLeft = -1;
  private boolean powerAtEnd;
  private long downNs;

  Machine(String name, Scheduler scheduler, Random random) {
    this.name = name;
    this.scheduler = scheduler;
    this.random = random;
    clock = new SimClock(scheduler, 1 + (random.nextDouble() - 0.5) * 0.02);
  }

  String name() {
    return name;
  }

  SimClock clock() {
    return clock;
  }

  Scheduler scheduler() {
    return scheduler;
  }

  Random random() {
    return random;
  }

  boolean up() {
    return process != null;
  }

  /** Starts a process unless one runs. */
  void start() {
    if (process != null) {
      return;
    }
    SimProcess l = new SimProcess(scheduler, name);
    process = l;
    scheduler.note(name + " starts");
    run(new SimWorld(scheduler, l, clock, random.nextLong()));
  }

  /**
   * Starts the process. This runs outside any fiber, so it must start the threads that it needs.
   */
  abstract void run(SimWorld world);

  /** Applies a crash to the state that outlives the process, such as disks. */
  abstract void crashed(boolean power);

  /**
   * Kills the process abruptly.
   *
   * @param power whether the machine also loses power
   * @param down the nanoseconds until the restart, negative for no automatic restart
   */
  void crash(boolean power, long down) {
    SimProcess l = process;
    if (l == null) {
      return;
    }
    process = null;
    scheduler.note(name + (power ? " loses power" : " is killed"));
    try {
      l.kill();
    } finally {
      // Runs after all threads have unwound: a write in progress may have reached the page cache.
      scheduler.after(0, () -> crashed(power));
      if (down >= 0) {
        scheduler.after(down + 1, this::start);
      }
    }
  }

  void pause(long ns) {
    SimProcess l = process;
    if (l != null) {
      l.pause(ns);
    }
  }

  /** Schedules a crash after {@code count} more I/O operations. */
  void crashAtIo(int count, boolean power, long down) {
    ioLeft = count;
    powerAtEnd = power;
    downNs = down;
  }

  /** Schedules a crash after {@code count} more received messages. */
  void crashAtMessage(int count, boolean power, long down) {
    messagesLeft = count;
    powerAtEnd = power;
    downNs = down;
  }

  void io() {
    if (ioLeft >= 0 && ioLeft-- == 0) {
      crash(powerAtEnd, downNs);
    }
  }

  void message() {
    if (messagesLeft >= 0 && messagesLeft-- == 0) {
      crash(powerAtEnd, downNs);
    }
  }

  /** Cancels scheduled crashes and resets the wall clock. */
  void clearFaults() {
    ioLeft = -1;
    messagesLeft = -1;
    clock.resetWallClock();
  }
}
