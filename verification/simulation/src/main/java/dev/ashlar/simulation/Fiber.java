package dev.ashlar.simulation;

import java.util.Arrays;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * A thread of a simulated process. It is a virtual thread that runs inside an event of the {@link
 * Scheduler}, so exactly one thread of the simulation runs at a time.
 *
 * <p>It may wait for the JDK's locks and futures, because only another fiber or an event releases
 * those. A timed wait must use the {@link SimWorld}. Simulated time stands still while it waits for
 * a monitor, which a thread of the JVM may hold, so no other fiber may hold that monitor. In a
 * process {@linkplain Owner#hasRealThreads with real threads}, simulated time stands still during a
 * JDK wait.
 */
final class Fiber {
  private static final long STUCK_SECONDS = 60;

  private final Scheduler scheduler;
  private final Owner process;
  private final String name;
  private final long id;
  private final Thread thread;

  /** While the thread is runnable, holds the task that runs it until it blocks. */
  private final BlockingQueue<Runnable> continuation = new LinkedBlockingQueue<>();

  /** The wait in the {@link SimWorld} that blocks the fiber, if any. */
  private volatile @Nullable Waiter waiter;

  private boolean ended;

  /** The process that a fiber belongs to. */
  interface Owner {
    boolean dead();

    /** The time until which the process is paused, as by SIGSTOP. */
    long pausedUntilNs();

    /** Whether fibers wait for threads outside the simulation. */
    boolean hasRealThreads();

    void ended(Fiber fiber);
  }

  /** A single wait, which ends on a wake-up or a timeout. */
  final class Waiter {
    private boolean completed;
    private boolean woken;

    /** Ends the wait. Returns false if it had already ended. */
    boolean wake() {
      if (completed) {
        return false;
      }
      completed = true;
      woken = true;
      scheduler.after(0, Fiber.this::resume);
      return true;
    }

    private void timeout() {
      if (!completed) {
        completed = true;
        resume();
      }
    }
  }

  Fiber(Scheduler scheduler, Owner process, String name, Runnable task) {
    this.scheduler = scheduler;
    this.process = process;
    this.name = name;
    this.id = scheduler.nextFiber();
    thread = VirtualThreads.unstarted(name, this::schedule, () -> run(task));
  }

  void start() {
    thread.start();
  }

  private void run(Runnable task) {
    try {
      if (!process.dead()) {
        task.run();
      }
    } catch (ProcessKilled e) {
      // the process was killed
    } catch (Throwable e) {
      if (!process.dead()) {
        scheduler.fail(new Violation(name + " died: " + e, e));
      }
    } finally {
      ended = true;
    }
  }

  @Override
  public String toString() {
    return name;
  }

  Thread thread() {
    return thread;
  }

  Owner process() {
    return process;
  }

  /** Called by the JDK, on the thread that has made this one runnable. */
  private void schedule(Runnable next) {
    boolean awaited = waiter != null || scheduler.current() == this;
    continuation.add(next);
    if (awaited) {
      return; // the waiter schedules the fiber, or resume() is still running
    }
    if (!scheduler.runsCallingThread()) {
      if (!process.hasRealThreads()) {
        scheduler.fail(new Violation(name + " was woken by " + Thread.currentThread()));
      }
    } else {
      scheduler.after(0, this::resume);
    }
  }

  /** Runs the fiber until it blocks or ends. Only an event may call this. */
  void resume() {
    if (ended) {
      return;
    }
    if (!process.dead() && process.pausedUntilNs() > scheduler.nowNs()) {
      scheduler.after(process.pausedUntilNs() - scheduler.nowNs(), this::resume);
      return;
    }
    scheduler.trace().note(scheduler.nowNs());
    scheduler.trace().note(id);
    scheduler.enter(this, thread);
    LockSupport.unpark(thread);
    do {
      awaitContinuation().run();
    } while (!ended && waiter == null && (process.hasRealThreads() || !isParked()));
    scheduler.leave();
    if (ended) {
      process.ended(this);
    }
  }

  /** Whether only another fiber or an event can make this one runnable. */
  private boolean isParked() {
    Thread.State state = thread.getState();
    return state != Thread.State.BLOCKED
        && state != Thread.State.RUNNABLE
        && continuation.isEmpty();
  }

  private Runnable awaitContinuation() {
    try {
      Runnable next = continuation.poll(STUCK_SECONDS, TimeUnit.SECONDS);
      if (next == null) {
        throw new IllegalStateException(
            name + " is stuck at " + Arrays.toString(thread.getStackTrace()));
      }
      return next;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IllegalStateException(e);
    }
  }

  /** Creates a wait that can be woken. Call {@link #sleep} next. */
  Waiter waiter() {
    return new Waiter();
  }

  /**
   * Blocks the fiber. Only the fiber itself may call this.
   *
   * @param ns the timeout, negative for none
   * @return whether it was woken
   */
  boolean sleep(Waiter w, long ns) throws InterruptedException {
    if (scheduler.current() != this) {
      throw new IllegalStateException("A wait outside of its thread");
    }
    if (ns >= 0) {
      // Even a zero timeout advances the clock, so that a polling loop cannot stop time.
      scheduler.after(Math.max(1_000, ns), w::timeout);
    }
    waiter = w;
    while (!w.completed && !process.dead() && !thread.isInterrupted()) {
      LockSupport.park(this);
    }
    waiter = null;
    w.completed = true;
    if (process.dead()) {
      throw new ProcessKilled();
    }
    if (Thread.interrupted()) {
      throw new InterruptedException();
    }
    return w.woken;
  }

  void interrupt() {
    thread.interrupt();
    Waiter w = waiter;
    if (w != null) {
      w.wake();
    }
  }
}
