package dev.ashlar.volume.keeper;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.internal.storage.WriteTuning;
import dev.ashlar.volume.store.LostParts;
import dev.ashlar.volume.store.Sweep;
import dev.ashlar.volume.store.SweepPolicy;
import java.time.Duration;
import java.util.HashSet;
import java.util.Set;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Starts, paces and ends the sweeps of one volume's store. A {@link Sweep} is a pass over the
 * store's index that frees garbage, defragments, and counts the space of each snapshot. For one
 * thread.
 */
final class Sweeper {
  /** A sweep that only counts or defragments waits this many times as long as the last one took. */
  private static final int REST_FACTOR = 200;

  private static final long MIN_REST_NS = Duration.ofSeconds(1).toNanos();

  /** The time for the commit, which does not grow with the store. */
  private static final long QUICK_SWEEP_NS = Duration.ofMillis(500).toNanos();

  private static final long DAY_NS = Duration.ofDays(1).toNanos();

  /** Logs stop sharing segments within seconds, and the snapshots of directories much later. */
  private static final long MIN_RECHECK_NS = Duration.ofSeconds(2).toNanos();

  private static final long MAX_RECHECK_NS = Duration.ofHours(1).toNanos();

  /** Defragmentation takes a quarter of the time, or a sixteenth if the volumes are never idle. */
  private static final int IDLE_PAUSE_FACTOR = 3;

  private static final int BUSY_PAUSE_FACTOR = 15;

  /** The values on which the last decision not to sweep was based. */
  private record Inputs(
      long freePercent,
      boolean hasRoom,
      boolean degraded,
      boolean idle,
      boolean rested,
      boolean overdue) {}

  private final LongSupplier clockNs;
  private final PendingDeletions deletions;
  private final Set<Long> unreadable = new HashSet<>();
  final LostParts lost = new LostParts(unreadable);
  private @Nullable SweepPolicy policy;
  private @Nullable Sweep sweep;
  private @Nullable Inputs declined;
  private long workedNs;
  private long resumeBlock;

  private long restEndNs;
  private long pauseEndNs;
  private long defragmentedNs;
  private long recheckNs;
  private long recheckPauseNs = MIN_RECHECK_NS;
  private boolean overloaded;
  private long garbageBytes;

  Sweeper(LongSupplier clockNs, PendingDeletions deletions) {
    this.deletions = deletions;
    this.clockNs = clockNs;
    restEndNs = clockNs.getAsLong();
    pauseEndNs = restEndNs;
    defragmentedNs = restEndNs;
    recheckNs = restEndNs;
  }

  boolean isRunning() {
    return sweep != null;
  }

  boolean isFreeingSpace() {
    return sweep != null && sweep.freesSpace();
  }

  /** As of the last decision about a sweep. */
  long garbageBytes() {
    return garbageBytes;
  }

  boolean isOverloaded() {
    return overloaded && (isFreeingSpace() || declined == null);
  }

  /** Notes that epochs were added or released. */
  void noteChange() {
    declined = null;
    recheckPauseNs = MIN_RECHECK_NS;
  }

  /** Notes that the store was closed. */
  void abandon() {
    declined = sweep == null ? declined : null;
    resumeBlock = sweep == null ? resumeBlock : sweep.committedBlock();
    sweep = null;
    policy = null;
  }

  /** Whether it is worth opening the store to decide about a sweep. */
  boolean mayHaveWork(SweepPolicy.Conditions conditions) {
    return sweep != null
        || !inputs(conditions).equals(declined)
        || clockNs.getAsLong() - recheckNs >= 0;
  }

  private Inputs inputs(SweepPolicy.Conditions conditions) {
    long now = clockNs.getAsLong();
    return new Inputs(
        Math.min(26, (long) (100 * conditions.freeShare())),
        conditions.roomBytes() >= (long) conditions.segmentFill() * BLOCK_BYTES,
        conditions.degraded(),
        conditions.idle(),
        now - restEndNs >= 0,
        now - defragmentedNs >= DAY_NS);
  }

  /** Does one step, and returns whether the next could follow at once. */
  boolean step(OpenStore open, SweepPolicy.Conditions conditions) throws AshlarException {
    Inputs inputs = inputs(conditions);
    SweepPolicy current =
        policy == null ? new SweepPolicy(open.store, conditions, unreadable) : policy;
    policy = current;
    current.update(conditions);
    current.repair(lost);
    overloaded = current.isOverloaded();
    garbageBytes = current.mostGarbageBytes();
    Sweep running = sweep == null ? start(open, current, inputs) : sweep;
    sweep = running;
    if (running == null) {
      return false;
    }
    if (!inputs.idle && !inputs.overdue) {
      running.stopDefragmenting();
    }
    long beganNs = clockNs.getAsLong();
    if (running.copies() && outrunsDeletions(conditions)) {
      // A sweep that waits finds no garbage, although the writers go on making it.
      overloaded |= current.mayBeOverloaded();
    }
    if ((running.isOptional() && beganNs - pauseEndNs < 0)
        || (running.copies() && outrunsDeletions(conditions))) {
      return false;
    }
    long before = running.defragmentedBytes();
    long freed = open.store.freedBytes();
    boolean more = running.step();
    deletions.add(open.store.freedBytes() - freed);
    long now = clockNs.getAsLong();
    long defragmented = running.defragmentedBytes() - before;
    WriteTuning.DEFRAGMENTATION.count(defragmented);
    if (defragmented > 0) {
      int factor = inputs.idle ? IDLE_PAUSE_FACTOR : BUSY_PAUSE_FACTOR;
      // The job's own pauses count too, so a few steps may follow each other.
      pauseEndNs =
          Math.max(pauseEndNs - now, -MIN_RECHECK_NS) + now + (factor + 1) * (now - beganNs);
    }
    workedNs += running.hasMoved() ? 0 : now - beganNs;
    if (!more) {
      restEndNs = now + Math.max(MIN_REST_NS, REST_FACTOR * Math.max(0, workedNs - QUICK_SWEEP_NS));
      defragmentedNs = running.isDefragmenting() ? now : defragmentedNs;
      sweep = null;
      declined = null;
    }
    return true;
  }

  /** Copies must leave free space to the clients, unless those are waiting for the sweep. */
  private boolean outrunsDeletions(SweepPolicy.Conditions conditions) {
    return deletions.bytes()
        > Math.max(
            4L * conditions.segmentFill() * BLOCK_BYTES,
            conditions.roomBytes() * (overloaded ? 2 : 1));
  }

  private @Nullable Sweep start(OpenStore open, SweepPolicy current, Inputs inputs)
      throws AshlarException {
    long now = clockNs.getAsLong();
    boolean defragment =
        WriteTuning.DEFRAGMENTATION.isOn()
            && inputs.rested
            && now - defragmentedNs >= recheckPauseNs
            && (inputs.overdue || (inputs.idle && current.hasMuchUnsorted()));
    open.files.forgetSnapshots();
    Sweep next = Sweep.next(current, inputs.rested, defragment).orElse(null);
    workedNs = 0;
    if (next != null) {
      next.resumeAt(resumeBlock);
      resumeBlock = 0;
    } else {
      declined = inputs;
      if (now - recheckNs >= 0) {
        recheckPauseNs = Math.min(MAX_RECHECK_NS, 2 * recheckPauseNs);
      }
      recheckNs = now + (current.mayHaveWorkLater() ? recheckPauseNs : DAY_NS);
    }
    return next;
  }
}
