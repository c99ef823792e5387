package dev.ashlar.client.internal.delegation;

import dev.ashlar.client.internal.batch.PackWriter;
import dev.ashlar.client.internal.batch.SmallFile;
import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.client.internal.session.Detached;
import dev.ashlar.client.internal.session.Failures;
import dev.ashlar.client.internal.session.Waits;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.concurrent.WorkerThread;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.PosixCommand;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntFunction;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The uncommitted operations of a delegation. One thread commits them in order, each batch as one
 * pack, and repeats a batch for as long as the cluster is unavailable or full. A refused operation
 * ends the queue: it and all later ones are lost. Thread-safe.
 */
final class OperationQueue {
  private static final Logger LOG = LoggerFactory.getLogger(OperationQueue.class);

  private static final int MAX_OPERATIONS = 4 * CommitFiles.MAX_FILES;
  static final int MAX_BYTES = 2 * PackWriter.MAX_BYTES;

  /** The longest that an operation waits for others to share its commit. */
  private static final long GATHER_NS = 100_000_000;

  private static final long IDLE_NS = 3_000_000_000L;
  private static final long RETRY_MS = 200;

  /** How long a caller that must not fail waits on a full cluster before the queue is dropped. */
  private static final long MAX_STUCK_NS = 10_000_000_000L;

  private static final ByteBuffer NO_CONTENT = ByteBuffer.allocate(0);

  private record Operation(
      CommitFiles.Delegated target, long timeNs, ByteBuffer content, String policy) {}

  private final ClientServices services;
  private final PosixCommand.Hold hold;
  private final World.Signal wakeUp;
  private final ArrayDeque<Operation> waiting = new ArrayDeque<>();

  // Sequence numbers: committed <= sent <= last.
  private long last;
  private long sent;
  private long committed;

  /** The highest sequence number that a caller waits for. */
  private long wanted;

  private long bytes;
  private long dueNs;
  private boolean running;
  private boolean shortOfSpace;

  /** The time since which commits have failed even with the reserved capacity, or null. */
  private @Nullable Long stuckNs;

  private @Nullable AshlarException failure;

  /** Completes after the next attempt to commit. */
  private CompletableFuture<Boolean> progress = new CompletableFuture<>();

  OperationQueue(ClientServices services, PosixCommand.Hold hold) {
    this.services = services;
    this.hold = hold;
    this.wakeUp = services.world().signal();
  }

  /**
   * Queues a command, and returns its sequence number.
   *
   * @param inode the inode that it creates, or 0
   */
  synchronized long add(Command command, long inode, long timeNs) {
    if (last > sent
        && command instanceof Command.SetAttr next
        && waiting.getLast().target.command() instanceof Command.SetAttr earlier
        && earlier.inode() == next.inode()) {
      waiting.removeLast();
      waiting.add(
          new Operation(
              new CommitFiles.Delegated(hold, last, 0, merge(earlier, next)),
              timeNs,
              NO_CONTENT,
              ""));
      return last;
    }
    return add(command, inode, timeNs, NO_CONTENT, "");
  }

  /** Queues the whole content of a file, and returns its sequence number. */
  synchronized long addContent(Attr file, ByteBuffer content) {
    return add(null, file.inode(), file.modifiedNs(), content, file.policy());
  }

  private long add(
      @Nullable Command command, long inode, long timeNs, ByteBuffer content, String policy) {
    if (failure != null) {
      return ++last;
    }
    if (!running) {
      new WorkerThread(services.world(), "ashlar-client-operations").start(this::run);
      running = true;
    }
    if (last == committed) {
      dueNs = services.world().nanoTime() + GATHER_NS;
    }
    waiting.add(
        new Operation(
            new CommitFiles.Delegated(hold, ++last, inode, command), timeNs, content, policy));
    bytes += content.remaining();
    if (waiting.size() == 1 || isBatchFull()) {
      wakeUp.raise();
    }
    return last;
  }

  private static Command merge(Command.SetAttr earlier, Command.SetAttr next) {
    IntFunction<Command.SetAttr> source = field -> (next.mask() & field) != 0 ? next : earlier;
    return new Command.SetAttr(
        next.inode(),
        earlier.mask() | next.mask(),
        source.apply(Command.SetAttr.MODE).mode(),
        source.apply(Command.SetAttr.UID).uid(),
        source.apply(Command.SetAttr.GID).gid(),
        source.apply(Command.SetAttr.ACCESSED).accessedNs(),
        source.apply(Command.SetAttr.MODIFIED).modifiedNs());
  }

  private boolean isBatchFull() {
    return waiting.size() >= CommitFiles.MAX_FILES || bytes >= PackWriter.MAX_BYTES;
  }

  synchronized long last() {
    return last;
  }

  synchronized long committed() {
    return committed;
  }

  /** Whether a pack has needed the reserved capacity. */
  synchronized boolean isShortOfSpace() {
    return shortOfSpace;
  }

  /** Why the queue has ended, or null. */
  synchronized @Nullable AshlarException failure() {
    return failure;
  }

  /** Waits while the queue is at its limit. */
  void awaitRoom() throws AshlarException {
    for (long oldest = oldestIfFull(); oldest != 0; oldest = oldestIfFull()) {
      await(oldest, false);
    }
  }

  private synchronized long oldestIfFull() {
    return waiting.size() >= MAX_OPERATIONS || bytes >= MAX_BYTES ? committed + 1 : 0;
  }

  /**
   * Waits until an operation is durable. Fails if no write progresses for the master deadline.
   *
   * @param dropIfFull whether a full cluster ends the queue, instead of failing this call with
   *     NO_SPACE
   */
  void await(long sequence, boolean dropIfFull) throws AshlarException {
    Duration deadline = services.config().masterDeadline();
    for (long idleMs = 0; ; ) {
      CompletableFuture<Boolean> next;
      synchronized (this) {
        if (committed >= sequence) {
          return;
        }
        if (stuckNs != null) {
          checkStuck(stuckNs, dropIfFull);
        }
        if (failure != null) {
          throw new AshlarException(ErrorCode.LEASE_LOST, failure.getMessage(), failure);
        }
        wanted = Math.max(wanted, sequence);
        next = progress;
      }
      wakeUp.raise();
      long startNs = services.world().nanoTime();
      boolean advanced =
          Detached.await(
              services.world(),
              next,
              deadline.minusMillis(idleMs),
              services::writeProgress,
              "Committing queued operations");
      // A pause of this process counts as one attempt.
      idleMs =
          advanced
              ? 0
              : idleMs
                  + Math.min(
                      (services.world().nanoTime() - startNs) / 1_000_000, deadline.toMillis() / 2);
      if (idleMs >= deadline.toMillis()) {
        throw new AshlarException(
            ErrorCode.TIMEOUT,
            "Queued operations could not be committed for "
                + deadline.toSeconds()
                + " s: check the cluster's health");
      }
    }
  }

  private void checkStuck(long sinceNs, boolean drop) throws AshlarException {
    AshlarException full =
        new AshlarException(
            ErrorCode.NO_SPACE,
            "The cluster is too full for the queued files: delete other files or add disks");
    if (!drop) {
      throw full;
    }
    if (services.world().nanoTime() - sinceNs >= MAX_STUCK_NS) {
      fail(full);
    }
  }

  /** Drops all operations. A commit that has begun may still succeed. */
  synchronized void fail(AshlarException cause) {
    if (failure == null) {
      failure = cause;
    }
    waiting.clear();
    sent = Long.MAX_VALUE;
    bytes = 0;
    stuckNs = null;
    signalProgress(false);
    wakeUp.raise();
  }

  private synchronized void signalProgress(boolean advanced) {
    progress.complete(advanced);
    progress = new CompletableFuture<>();
  }

  private void run() {
    try (PackWriter writer = new PackWriter(services)) {
      while (true) {
        long waitNs = untilDueNs();
        if (waitNs <= 0) {
          commit(writer);
        } else if ((failure() != null || !wakeUp.await(waitNs)) && stopIfIdle()) {
          return;
        }
      }
    } catch (AshlarException | InterruptedException | RuntimeException | VirtualMachineError e) {
      fail(Failures.asAshlar(e));
    }
  }

  private synchronized long untilDueNs() {
    if (waiting.isEmpty()) {
      return IDLE_NS;
    }
    return wanted > committed || isBatchFull() ? 0 : dueNs - services.world().nanoTime();
  }

  private synchronized boolean stopIfIdle() {
    running = !waiting.isEmpty();
    return !running;
  }

  /** Throws only errors that repeating cannot overcome. */
  private void commit(PackWriter writer) throws AshlarException {
    List<SmallFile> batch = nextBatch();
    try {
      writer.write(batch, true);
    } catch (AshlarException e) {
      if (services.masters().isClosed()
          || e.code() == ErrorCode.PERMISSION
          || e.code() == ErrorCode.INVALID) {
        throw e;
      }
      LOG.debug("Queued operations were not committed, will retry: {}", e.getMessage());
      if (e.code() == ErrorCode.NO_SPACE) {
        noteFull();
        writer.useReserve(true);
      }
    }
    int count = (int) batch.stream().takeWhile(SmallFile::isCommitted).count();
    remove(count);
    if (count < batch.size() && batch.get(count).outcome().isCompletedExceptionally()) {
      throw Failures.asAshlar(batch.get(count).outcome().exceptionNow());
    }
    if (count == 0) {
      Waits.sleep(services.world(), RETRY_MS);
    }
  }

  /** The oldest operations whose content has one policy and fits into a pack. */
  private synchronized List<SmallFile> nextBatch() {
    List<SmallFile> batch = new ArrayList<>();
    String policy = "";
    long size = 0;
    for (Operation next : waiting) {
      size += next.content.remaining();
      policy = policy.isEmpty() ? next.policy : policy;
      if (batch.size() == CommitFiles.MAX_FILES
          || size > PackWriter.MAX_BYTES
          || !(next.policy.isEmpty() || next.policy.equals(policy))) {
        break;
      }
      batch.add(SmallFile.existing(next.target, next.policy, next.content, next.timeNs));
      sent = Math.max(sent, next.target.sequence());
    }
    dueNs = services.world().nanoTime() + (batch.size() < waiting.size() ? 0 : GATHER_NS);
    return batch;
  }

  private synchronized void noteFull() {
    if (shortOfSpace && stuckNs == null && failure == null) {
      stuckNs = services.world().nanoTime();
    }
    shortOfSpace = true;
  }

  private synchronized void remove(int count) {
    for (int i = 0; i < count && failure == null; i++) {
      bytes -= waiting.remove().content.remaining();
      committed++;
      stuckNs = null;
    }
    signalProgress(count > 0);
  }
}
