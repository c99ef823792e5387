package dev.ashlar.client.internal.batch;

import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.client.internal.session.ClientSettings;
import dev.ashlar.client.internal.session.Failures;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.concurrent.Retry;
import dev.ashlar.protocol.internal.concurrent.Turns;
import dev.ashlar.protocol.internal.concurrent.WorkerThread;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.CommitFiles;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Batches the commits of small files, new or leased. Files that arrive while one pack is written
 * share the chunk and the log entry of the next. Thread-safe; runs one thread until it has been
 * idle for a while.
 */
public final class SmallFileCommitter {
  /** Beyond this queue length, new files wait their turn, and others are written alone. */
  private static final int MAX_WAITING = 1_024;

  private static final int MAX_ATTEMPTS = 3;
  private static final long IDLE_NS = 3_000_000_000L;

  /** The longest that a file waits for others to share its commit. */
  private static final long GATHER_NS = 10_000_000;

  /** A batch this soon after another suggests that more files will follow. */
  private static final long BUSY_NS = 500_000_000;

  private final ClientServices services;
  private final DirectoryGroups groups;
  private final Supplier<PackWriter> writers;
  private final Turns turns;
  private final World.Signal arrival;
  private final ArrayDeque<SmallFile> waiting = new ArrayDeque<>();
  private boolean running;

  /**
   * How many files are worth waiting for. It is 1 unless the last commit had concurrent writers.
   */
  private int expected = 1;

  /** The first file of the last batch, which is the first to get its outcome. */
  private @Nullable SmallFile leading;

  /** The number of files queued or being written at that moment, each from another writer. */
  private int concurrent;

  public SmallFileCommitter(ClientServices services, Supplier<PackWriter> writers) {
    this.services = services;
    groups = new DirectoryGroups(services);
    this.writers = writers;
    this.turns =
        new Turns(MAX_WAITING, () -> services.masters().outage(services.config().masterDeadline()));
    this.arrival = services.world().signal();
  }

  /** Queues a file, or declines it if the queue is full. */
  public synchronized void submit(SmallFile file) {
    if (waiting.size() == MAX_WAITING) {
      file.decline();
      return;
    }
    if (!running) {
      new WorkerThread(services.world(), "ashlar-client-small-files").start(this::run);
      running = true; // only now, because starting the thread may fail
    }
    waiting.add(file);
    if (leading != null && !leading.outcome().isDone()) {
      concurrent++;
    }
    if (waiting.size() >= expected) {
      arrival.raise();
    }
  }

  /**
   * Queues a new file and returns its {@link SmallFile#outcome}. An interrupt or a stall withdraws
   * the file, so that it cannot replace one that the caller puts later. If the commit has begun,
   * the wait continues, bounded by the commit's deadlines.
   */
  public Optional<Attr> commit(SmallFile file) throws AshlarException {
    try (Turns.Turn _ = turns.take()) {
      submit(file);
      return await(file);
    }
  }

  private Optional<Attr> await(SmallFile file) throws AshlarException {
    ClientSettings config = services.config();
    long limitNs =
        config
            .masterDeadline()
            .plus(config.blockTimeout())
            .multipliedBy(2L * MAX_ATTEMPTS)
            .toNanos();
    boolean interrupted = false;
    try {
      while (true) {
        long progress = services.writeProgress();
        try {
          return services.world().await(file.outcome(), limitNs);
        } catch (InterruptedException | TimeoutException e) {
          interrupted |= e instanceof InterruptedException;
          if ((interrupted || progress == services.writeProgress()) && file.withdraw()) {
            file.fail(
                new AshlarException(
                    ErrorCode.UNAVAILABLE,
                    (interrupted ? "Interrupted" : "Timed out")
                        + " before it was written: nothing was changed"));
          }
        }
      }
    } catch (ExecutionException e) {
      throw Failures.asAshlar(e);
    } finally {
      if (interrupted) {
        Thread.currentThread().interrupt();
      }
    }
  }

  /** Writes a batch on the calling thread; see {@link PackWriter#write}. */
  public void writeNow(List<SmallFile> files) throws AshlarException {
    try (PackWriter writer = writers.get()) {
      writeWithRetries(writer, files, false);
    }
  }

  private void run() {
    boolean idle = false;
    try (PackWriter writer = writers.get()) {
      long lastNs = services.world().nanoTime() - BUSY_NS;
      while (!idle) {
        gather();
        List<SmallFile> batch = nextBatch();
        if (batch.isEmpty()) {
          idle = !awaitArrival(IDLE_NS) && stopIfIdle();
        } else {
          long now = services.world().nanoTime();
          write(writer, batch, now - lastNs < BUSY_NS);
          lastNs = now;
        }
      }
    } finally {
      if (!idle) {
        abandonQueue();
      }
    }
  }

  /**
   * Waits briefly for the writers of the last pack. The kernel creates the files of a directory one
   * at a time, so concurrent writers arrive too far apart to form batches by themselves.
   */
  private void gather() {
    long deadlineNs = services.world().nanoTime() + GATHER_NS;
    long leftNs = GATHER_NS;
    while (leftNs > 0 && expectsMore() && awaitArrival(leftNs)) {
      leftNs = deadlineNs - services.world().nanoTime();
    }
  }

  private synchronized boolean expectsMore() {
    return waiting.size() < expected;
  }

  /** Expects three quarters of the writers back; the others keep working during the commit. */
  private synchronized void expectWriters() {
    expected = Math.clamp((concurrent + 1) * 3L / 4, 1, CommitFiles.MAX_FILES);
  }

  private boolean awaitArrival(long limitNs) {
    try {
      return arrival.await(limitNs);
    } catch (InterruptedException e) {
      return false;
    }
  }

  private synchronized boolean stopIfIdle() {
    running = !waiting.isEmpty();
    return !running;
  }

  /** After an unexpected end of the thread, as by OutOfMemoryError, nobody must keep waiting. */
  private synchronized void abandonQueue() {
    running = false;
    for (SmallFile file = waiting.poll(); file != null; file = waiting.poll()) {
      file.decline();
    }
  }

  /** The oldest file, and the others of its kind and policy that fit into the same pack. */
  private synchronized List<SmallFile> nextBatch() {
    expected = 1;
    leading = waiting.peek();
    concurrent = waiting.size();
    // Allocated first: a file that was dequeued but could not be added would never complete.
    List<SmallFile> batch = new ArrayList<>(waiting.size());
    long bytes = 0;
    long weight = 0;
    for (Iterator<SmallFile> all = waiting.iterator();
        all.hasNext() && batch.size() < CommitFiles.MAX_FILES; ) {
      SmallFile next = all.next();
      CommitFiles.Name name = next.name();
      int nameWeight = name == null ? 0 : name.weight();
      if (batch.isEmpty()
          || (next.isNew() == batch.getFirst().isNew()
              && next.policy().equals(batch.getFirst().policy())
              && bytes + next.bytes() <= PackWriter.MAX_BYTES
              && weight + nameWeight <= CommitFiles.MAX_NAME_WEIGHT)) {
        bytes += next.bytes();
        weight += nameWeight;
        batch.add(next);
        all.remove();
      }
    }
    return batch;
  }

  /** Writes a batch. A few new files after an idle period are declined, to avoid compaction. */
  private void write(PackWriter writer, List<SmallFile> batch, boolean busy) {
    try {
      if (batch.getFirst().isNew()
          && !busy
          && batch.size() < services.config().packFiles()
          && batch.stream().anyMatch(file -> file.bytes() > 0)) {
        batch.forEach(SmallFile::decline);
      } else {
        writeWithRetries(writer, batch, true);
        expectWriters();
      }
    } catch (AshlarException e) {
      batch.forEach(file -> file.fail(e));
    } catch (RuntimeException | VirtualMachineError e) {
      batch.forEach(file -> file.outcome().completeExceptionally(e));
      writer.close();
    } finally {
      batch.stream()
          .filter(file -> !file.outcome().isDone())
          .forEach(file ->
              file.fail(
                  new AshlarException(
                      ErrorCode.TIMEOUT, "It may not have been written: check whether it exists")));
    }
  }

  private static void writeWithRetries(PackWriter writer, List<SmallFile> batch, boolean more)
      throws AshlarException {
    Calls.Action<AshlarException> attempt =
        () -> writer.write(batch.stream().filter(file -> !file.outcome().isDone()).toList(), more);
    try {
      var _ =
          Retry.times(MAX_ATTEMPTS, SmallFileCommitter::isStagedDataLost, Calls.asCall(attempt));
    } catch (AshlarException e) { // the leases of the files themselves are not affected
      throw isStagedDataLost(e)
          ? new AshlarException(
              ErrorCode.UNAVAILABLE, "Small files could not be written: " + e.getMessage(), e)
          : e;
    }
  }

  /** Whether the error means that the staged data is gone and nothing was published. */
  public static boolean isStagedDataLost(AshlarException e) {
    return e.code() == ErrorCode.CONFLICT || e.code() == ErrorCode.LEASE_LOST;
  }

  public DirectoryGroups groups() {
    return groups;
  }
}
