package dev.ashlar.cli.sync;

import dev.ashlar.cli.walk.Tasks;
import dev.ashlar.protocol.RealWorld;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;

/**
 * Holds the changes of a sync back until the comparison has ended, so that the {@link Safeguard}
 * can judge the whole run before its first change. For one thread.
 */
final class Backlog {
  /** So many changes take about 60 MB. */
  private static final int MAX_STEPS = Integer.getInteger("ashlar.sync.backlog", 100_000);

  /** A run that is stopped each night before its comparison has ended must still get on. */
  private static final Duration MAX_DELAY = Duration.ofMinutes(5);

  private record Step(String label, Tasks.Task task) {}

  private final Deque<Step> steps = new ArrayDeque<>();
  private final Tasks tasks;
  private final Safeguard safeguard;
  private final Impact impact;
  private boolean released;

  /** Whether changes have begun, although the comparison goes on. */
  private boolean isEarly;

  private long firstStepNs;

  /**
   * @param released whether nothing has to wait, as in a dry run
   */
  Backlog(Tasks tasks, Safeguard safeguard, Impact impact, boolean released) {
    this.impact = impact;
    this.tasks = tasks;
    this.safeguard = safeguard;
    this.released = released;
  }

  boolean isReleased() {
    return released;
  }

  /** Runs a change now or later. The label starts its error message. */
  void add(String label, Tasks.Task task) {
    if (released) {
      if (!isEarly || tasks.require(() -> safeguard.beforeFurtherChange(impact))) {
        tasks.guard(label, task);
      }
      return;
    }
    if (steps.isEmpty()) {
      firstStepNs = RealWorld.INSTANCE.nanoTime();
    }
    steps.addLast(new Step(label, task));
    releaseIfOverdue();
  }

  /** Begins before the impact is known, if the changes are too many or have waited too long. */
  void releaseIfOverdue() {
    if (!released
        && !steps.isEmpty()
        && !tasks.stopped()
        && (steps.size() >= MAX_STEPS
            || RealWorld.INSTANCE.nanoTime() - firstStepNs > MAX_DELAY.toNanos())
        && tasks.require(() -> safeguard.beforeUnknownChanges(impact))) {
      release();
      isEarly = true;
    }
  }

  /** Runs the changes that have waited, and lets later ones run at once. */
  void release() {
    released = true;
    isEarly = false;
    while (!steps.isEmpty() && !tasks.stopped()) {
      Step step = steps.removeFirst();
      tasks.guard(step.label, step.task);
    }
  }
}
