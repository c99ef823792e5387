package dev.ashlar.chunkserver.store.engine;

import dev.ashlar.chunkserver.store.engine.DiskQueue.Operation;
import dev.ashlar.chunkserver.store.engine.DiskQueue.Outcome;
import dev.ashlar.chunkserver.store.io.DiskMeter;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.World;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The main loop of a disk's writer thread. It takes a batch of queued operations, runs them, syncs
 * once for all that must be durable, and completes them. Between batches and when idle, it reclaims
 * space.
 *
 * <p>The loop ends when the queue is drained after shutdown, or on any error other than a rejected
 * operation. It ends immediately when the queue is closed, because the path may hold another disk
 * by then.
 */
final class DiskLoop implements Runnable {
  private static final long IDLE_MILLIS = 500;

  /** The wait when the disk is idle and no background work is pending. */
  private static final long QUIESCENT_MILLIS = 5_000;

  /**
   * The wait while space that is to be reclaimed is pinned by readers, or held back by the rate.
   */
  private static final long WAIT_MILLIS = 50;

  /** Longer than the pauses of a client whose journal is on an SSD, and is striped every 2 s. */
  private static final long SPARES_IDLE_NS = 3_000_000_000L;

  /** Batches between two searches for a segment to compact under load. */
  private static final int BATCHES_PER_STEP = 16;

  private final Function<Throwable, AshlarException> fail;
  private final DiskQueue queue;
  private final StoreState state;
  private final StoreWriter writer;
  private final Compactor compactor;
  private final PunchRate punchRate;
  private final World world;

  /** The urgent operations in progress. */
  private List<Operation<?>> urgent = List.of();

  private int sinceStep;

  /** The current step of the work; null while the thread waits for operations. */
  private DiskMeter.@Nullable Request step;

  DiskLoop(
      Function<Throwable, AshlarException> fail,
      DiskQueue queue,
      StoreState state,
      StoreWriter writer,
      World world) {
    this.fail = fail;
    this.queue = queue;
    this.state = state;
    this.writer = writer;
    this.compactor = new Compactor(state, writer, world);
    this.punchRate = new PunchRate(world.nanoTime());
    this.world = world;
  }

  @Override
  @SuppressWarnings("CatchingUnchecked")
  public void run() {
    List<Operation<?>> batch = List.of();
    try {
      long wait = 0;
      while (!queue.finished()) {
        end();
        batch = queue.take(wait);
        begin();
        boolean idle = !serveUrgent() && batch.isEmpty();
        serve(batch);
        requireOpen();
        if (state.log.isReadOnly()) {
          wait = QUIESCENT_MILLIS;
          continue;
        }
        begin();
        boolean more = reclaimSpace(idle);
        begin();
        checkpointIfDue();
        boolean quiescent =
            idle && !state.checkpointer.waiting() && punchRate.idleNs() >= SPARES_IDLE_NS;
        wait =
            more
                ? 0
                : writer.reclaimer.hasWork() || compactor.isScanning()
                    ? WAIT_MILLIS
                    : quiescent ? QUIESCENT_MILLIS : IDLE_MILLIS;
      }
      requireOpen();
      writer.sync();
      writer.mark();
      writer.sync();
    } catch (InterruptedException | IOException | RuntimeException | Error e) {
      AshlarException closed = queue.closed();
      AshlarException reason = closed == null ? fail.apply(e) : closed;
      urgent.forEach(o -> o.answer().completeExceptionally(reason));
      batch.forEach(o -> o.answer().completeExceptionally(reason));
    } finally {
      end();
      writer.coalescer.close();
      state.index.rollback();
    }
  }

  /** Starts a step. Only one that does not end counts as a hang, however long a batch takes. */
  private void begin() {
    end();
    step = state.log.meter().begin();
  }

  private void end() {
    if (step != null) {
      step.close();
      step = null;
    }
  }

  private void requireOpen() throws AshlarException {
    AshlarException closed = queue.closed();
    if (closed != null) {
      throw closed;
    }
  }

  private void serve(List<Operation<?>> batch) throws IOException {
    List<Outcome> synced = new ArrayList<>();
    for (Operation<?> operation : batch) {
      requireOpen();
      Outcome outcome = operation.run(writer);
      begin();
      if (outcome.afterSync()) {
        synced.add(outcome);
      } else {
        queue.answer(List.of(outcome));
      }
      var _ = serveUrgent();
    }
    if (!synced.isEmpty()) {
      writer.sync();
      queue.answer(synced);
    }
  }

  /** Runs the urgent operations with one sync of their own. Returns whether there were any. */
  private boolean serveUrgent() throws IOException {
    urgent = queue.takeUrgent();
    if (urgent.isEmpty()) {
      return false;
    }
    requireOpen();
    List<Outcome> outcomes = new ArrayList<>();
    for (Operation<?> operation : urgent) {
      outcomes.add(operation.run(writer));
    }
    state.log.sync(); // the index is committed later; after a crash it is completed from the log
    queue.answer(outcomes);
    return true;
  }

  private boolean reclaimSpace(boolean idle) throws IOException {
    boolean verified = state.index.verified(); // a damaged index might disown live bytes
    boolean busy = verified && writer.reclaim(punchRate, world::nanoTime);
    if (idle || compactor.isScanning() || ++sinceStep >= BATCHES_PER_STEP) {
      sinceStep = 0;
      busy |= verified && compactor.step(!isUnused());
      if (writer.transaction.unsynced()) {
        writer.sync();
      }
      if (idle && !busy) {
        writer.mark();
        busy = verified && punchRate.idleNs() >= SPARES_IDLE_NS && writer.prepareSegments();
      }
    }
    return busy;
  }

  private boolean isUnused() {
    return punchRate.idleNs() >= IDLE_MILLIS * 1_000_000;
  }

  private void checkpointIfDue() throws IOException {
    if (state.checkpointer.due(world.nanoTime(), !isUnused())) {
      writer.sync();
      state.checkpointer.checkpoint();
    }
  }
}
