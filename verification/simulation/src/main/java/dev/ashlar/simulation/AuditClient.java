package dev.ashlar.simulation;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import org.jspecify.annotations.Nullable;

/** A dedicated client that runs the simulation's checks, one at a time. */
final class AuditClient {
  private static final long STEP_NS = 10_000_000L;

  private final Scheduler scheduler;
  private final ClientMachine machine;
  private @Nullable Job<?> job;
  private @Nullable Object result;
  private boolean done;

  /** A check to run. It returns null on failure. */
  interface Job<T> {
    @Nullable T run(AshlarFileSystem fs, SimWorld world) throws AshlarException;
  }

  AuditClient(Cluster cluster, Scheduler scheduler) {
    this.scheduler = scheduler;
    machine = cluster.auditor(this::work);
    machine.start();
  }

  private void work(AshlarFileSystem fs, SimWorld world) {
    while (true) {
      Job<?> next = null;
      try {
        world.pause(STEP_NS);
        next = job;
        if (next != null && !done) {
          end(next, next.run(fs, world));
        }
      } catch (AshlarException e) {
        scheduler.note("audit: " + e.code() + " " + e.getMessage());
        end(next, null);
      }
    }
  }

  /** Stores a job's result, unless the caller has stopped waiting for it. */
  private void end(@Nullable Job<?> ended, @Nullable Object outcome) {
    if (ended == job) {
      result = outcome;
      done = true;
    }
  }

  /** Runs a job while simulated time advances. Returns null if it fails or times out. */
  @SuppressWarnings("unchecked")
  <T> @Nullable T runJob(Job<T> check, long limitNs) {
    long until = scheduler.nowNs() + limitNs;
    done = false;
    result = null;
    job = check;
    while (!done && scheduler.nowNs() < until) {
      scheduler.runUntil(scheduler.nowNs() + STEP_NS);
    }
    job = null;
    return done ? (T) result : null;
  }

  void end() {
    machine.crash(false, -1);
  }
}
