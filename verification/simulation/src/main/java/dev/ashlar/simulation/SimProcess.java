package dev.ashlar.simulation;

import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/** One run of a simulated process, from its start until it is killed. It owns the fibers. */
final class SimProcess implements Fiber.Owner {
  private final Scheduler scheduler;
  private final String name;
  private final Set<Fiber> fibers = new LinkedHashSet<>();
  private final List<Runnable> onExit = new ArrayList<>();
  private boolean dead;
  private boolean realThreads;
  private long pausedUntilNs;

  SimProcess(Scheduler scheduler, String name) {
    this.scheduler = scheduler;
    this.name = name;
  }

  String name() {
    return name;
  }

  @Override
  public boolean dead() {
    return dead;
  }

  @Override
  public long pausedUntilNs() {
    return pausedUntilNs;
  }

  /** Declares that fibers wait for threads outside the simulation, and never for each other. */
  void allowRealThreads() {
    realThreads = true;
  }

  @Override
  public boolean hasRealThreads() {
    return realThreads;
  }

  void pause(long ns) {
    pausedUntilNs = Math.max(pausedUntilNs, scheduler.nowNs() + ns);
  }

  Fiber start(String thread, Runnable task) {
    if (dead) {
      throw new ProcessKilled();
    }
    Fiber fiber = new Fiber(scheduler, this, name + "/" + thread, task);
    fibers.add(fiber);
    fiber.start();
    return fiber;
  }

  @Override
  public void ended(Fiber fiber) {
    fibers.remove(fiber);
  }

  /** Registers an action that runs when the process dies. */
  void onExit(Runnable action) {
    onExit.add(action);
  }

  /** Kills the process abruptly. If the caller is one of its threads, it is unwound too. */
  void kill() {
    if (!dead) {
      dead = true;
      scheduler.after(0, () -> List.copyOf(fibers).forEach(Fiber::resume));
      onExit.forEach(Runnable::run);
    }
    Fiber current = scheduler.current();
    if (current != null && current.process() == this) {
      throw new ProcessKilled();
    }
  }
}
