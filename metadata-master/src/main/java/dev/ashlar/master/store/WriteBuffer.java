package dev.ashlar.master.store;

import dev.ashlar.master.store.ReadTxn.Visitor;
import dev.ashlar.protocol.internal.concurrent.WorkerThread;
import java.time.Duration;
import java.util.Arrays;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Keeps recent commits in memory, and writes them to LMDB in one synced transaction, a checkpoint,
 * on a thread of its own. So the file is consistent after any crash, and no commit waits for a
 * sync. A crash loses at most two buffers, which the Raft log replays.
 */
final class WriteBuffer implements AutoCloseable {
  private static final Duration INTERVAL = Duration.ofSeconds(2);
  private static final long POLL_MS = 200;
  private static final long RETRY_NS = 10_000;

  /** A transaction larger than this many buffers is written directly to LMDB. */
  private static final int LARGE_TXN = 2;

  /**
   * The state that a new transaction sees.
   *
   * @param txnId the LMDB transaction of the last checkpoint
   * @param saving the changes that the running checkpoint writes; null if none runs
   * @param recent the changes committed since that checkpoint began
   * @param commits the number of commits included
   */
  private record State(
      long txnId, @Nullable Overlay saving, Overlay recent, Applied applied, long commits) {}

  private final Supplier<LmdbTxn> reads;
  private final Supplier<LmdbTxn> writes;
  private final Consumer<StoreException> onFailure;
  private final long limit;
  private final WorkerThread thread;
  private volatile State state;
  private volatile Applied durable;

  // The rest is guarded by this.
  private State frozen;
  private long frozenNs = System.nanoTime();
  private long savedCommits;
  private long wantedCommits;
  private boolean writing;
  private boolean closed;
  private @Nullable StoreException failure;

  /**
   * @param limit the bytes of changes that start a checkpoint early
   * @param onFailure called when a checkpoint cannot be committed
   */
  WriteBuffer(
      Supplier<LmdbTxn> reads,
      Supplier<LmdbTxn> writes,
      long limit,
      Consumer<StoreException> onFailure) {
    this.reads = reads;
    this.writes = writes;
    this.limit = limit;
    this.onFailure = onFailure;
    try (LmdbTxn txn = reads.get()) {
      durable = txn.applied();
      frozen = new State(txn.id(), null, Overlay.EMPTY, durable, 0);
    }
    state = frozen;
    thread = new WorkerThread("metadata-checkpoint").start(this::run);
  }

  Applied applied() {
    return state.applied;
  }

  Applied durable() {
    return durable;
  }

  ReadTxn read(Runnable onClose) {
    return begin(false, onClose, () -> {});
  }

  /** Waits while both buffers are full. */
  synchronized WriteTxn write(Runnable onClose, Runnable onCommit) {
    while (state.saving != null && state.recent.bytes() >= limit && failure == null) {
      pause();
    }
    requireHealthy();
    Txn txn = begin(true, onClose, onCommit);
    writing = true;
    return txn;
  }

  private Txn begin(boolean writer, Runnable onClose, Runnable onCommit) {
    while (true) {
      State s = state;
      LmdbTxn base = reads.get();
      long ahead = base.id() - s.txnId;
      if (ahead == 0 || (ahead == 1 && s.saving != null)) {
        return new Txn(s, base, writer, onClose, onCommit);
      }
      base.close(); // LMDB has newer rows than this state; the next one is about to be published
      requireHealthy();
      LockSupport.parkNanos(RETRY_NS);
    }
  }

  /** Waits until all commits so far are durable. The caller must not have a write open. */
  synchronized void checkpoint() {
    long wanted = state.commits;
    wantedCommits = wanted;
    freezeIfDue();
    while (savedCommits < wanted) {
      requireHealthy();
      pause();
    }
  }

  private synchronized void requireHealthy() {
    if (failure != null) {
      throw new StoreException(String.valueOf(failure.getMessage()), failure);
    }
  }

  @SuppressWarnings("WaitNotInLoop") // every caller loops
  private void pause() {
    try {
      wait(POLL_MS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new StoreException("Interrupted while waiting for a checkpoint of the store", e);
    }
  }

  private void freezeIfDue() {
    State s = state;
    if (!writing
        && s.saving == null
        && s.commits > savedCommits
        && (closed
            || wantedCommits > savedCommits
            || s.recent.bytes() >= limit
            || System.nanoTime() - frozenNs >= INTERVAL.toNanos())) {
      frozen = s;
      frozenNs = System.nanoTime();
      state = new State(s.txnId, s.recent, Overlay.EMPTY, s.applied, s.commits);
      notifyAll();
    }
  }

  private void run() {
    try {
      for (State next = awaitFrozen(); next != null; next = awaitFrozen()) {
        try (LmdbTxn txn = writes.get()) {
          next.recent.writeTo(txn);
          saved(save(txn, next.applied), next);
        }
      }
    } catch (RuntimeException | Error e) {
      fail(e instanceof StoreException known ? known : new StoreException(e.toString(), e));
    }
  }

  private synchronized @Nullable State awaitFrozen() {
    for (freezeIfDue(); state.saving == null; freezeIfDue()) {
      if (closed) {
        return null;
      }
      pause();
    }
    return frozen;
  }

  private long save(LmdbTxn txn, Applied position) {
    long id = txn.id();
    txn.setApplied(position);
    try {
      txn.commit();
    } catch (StoreException e) {
      onFailure.accept(e);
      fail(e);
      throw e;
    }
    return id;
  }

  private synchronized void saved(long txnId, State saved) {
    State s = state;
    state = new State(txnId, null, s.recent, s.applied, s.commits);
    frozen = state;
    durable = saved.applied;
    savedCommits = saved.commits;
    notifyAll();
  }

  private synchronized void fail(StoreException e) {
    failure = e;
    notifyAll();
  }

  private synchronized void committed(Overlay recent, Applied position) {
    State s = state;
    state = new State(s.txnId, s.saving, recent, position, s.commits + 1);
  }

  private synchronized void committedDirectly(long txnId, Applied position) {
    state = new State(txnId, null, Overlay.EMPTY, position, state.commits + 1);
    saved(txnId, state);
  }

  private synchronized void awaitNoCheckpoint() {
    while (state.saving != null) {
      requireHealthy();
      pause();
    }
  }

  private synchronized void writeEnded() {
    writing = false;
    freezeIfDue();
  }

  /** Writes a last checkpoint if it can. No transaction may be open. */
  @Override
  public void close() {
    synchronized (this) {
      closed = true;
      notifyAll();
    }
    thread.joinUninterruptibly();
  }

  private final class Txn implements WriteTxn {
    private final LmdbTxn base;
    private final Overlay.Rows below;
    private final boolean writer;
    private final Runnable onClose;
    private final Runnable onCommit;
    private Overlay changes;
    private Applied position;
    private boolean open = true;

    /** Takes the changes once they are too large for the heap. LMDB spills them to its file. */
    private @Nullable LmdbTxn direct;

    Txn(State s, LmdbTxn base, boolean writer, Runnable onClose, Runnable onCommit) {
      this.base = base;
      this.writer = writer;
      this.onClose = onClose;
      this.onCommit = onCommit;
      below = s.saving == null ? base : s.saving.over(base);
      changes = s.recent;
      position = s.applied;
    }

    private Overlay.Rows rows(byte[] key) {
      LmdbTxn.requireValid(key);
      return direct == null ? changes.over(below) : direct;
    }

    @Override
    public byte @Nullable [] get(byte[] key) {
      return isTooLong(key) ? null : rows(key).get(key);
    }

    @Override
    public void scan(byte[] from, byte @Nullable [] toExclusive, Visitor visitor) {
      if (isTooLong(from)) {
        byte[] before = Arrays.copyOf(from, KeyBuffers.KEY_BYTES); // no key lies between the two
        scan(
            before,
            toExclusive,
            (key, value) -> Arrays.equals(key, before) || visitor.visit(key, value));
      } else {
        rows(from).scan(from, toExclusive, visitor);
      }
    }

    private static boolean isTooLong(byte[] key) {
      return key.length > KeyBuffers.KEY_BYTES;
    }

    @Override
    public void put(byte[] key, byte[] value) {
      prepare(key);
      if (direct == null) {
        changes = changes.put(key, value);
      } else {
        direct.put(key, value);
      }
    }

    @Override
    public void delete(byte[] key) {
      if (isTooLong(key)) {
        return;
      }
      prepare(key);
      if (direct == null) {
        changes = changes.delete(below, key);
      } else {
        direct.delete(key);
      }
    }

    private void prepare(byte[] key) {
      LmdbTxn.requireValid(key);
      if (direct == null && changes.bytes() > (1 + LARGE_TXN) * limit) {
        awaitNoCheckpoint();
        direct = writes.get();
        changes.writeTo(direct);
        changes = Overlay.EMPTY;
      }
    }

    @Override
    public Applied applied() {
      return position;
    }

    @Override
    public void setApplied(Applied reached) {
      position = reached;
    }

    @Override
    public void commit() {
      if (direct == null) {
        committed(changes, position);
      } else {
        committedDirectly(save(direct, position), position);
      }
      onCommit.run();
    }

    @Override
    public void close() {
      if (!open) {
        return;
      }
      open = false;
      try (base) {
        if (direct != null) {
          direct.close();
        }
      } finally {
        if (writer) {
          writeEnded();
        }
        onClose.run();
      }
    }
  }
}
