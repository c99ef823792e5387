package dev.ashlar.master.raft.apply;

import dev.ashlar.linux.LocalFiles;
import dev.ashlar.master.raft.FatalHandler;
import dev.ashlar.master.raft.LogApplier;
import dev.ashlar.master.raft.RaftSetup;
import dev.ashlar.master.raft.log.AcknowledgementFile;
import dev.ashlar.master.raft.log.DirectorySync;
import dev.ashlar.master.raft.log.LogVerifier;
import dev.ashlar.master.raft.log.StartCheck;
import dev.ashlar.master.raft.log.StartFailure;
import dev.ashlar.master.raft.snapshot.SnapshotFiles;
import dev.ashlar.master.raft.snapshot.SnapshotFiles.Snapshot;
import dev.ashlar.master.raft.snapshot.SnapshotManager;
import dev.ashlar.master.raft.snapshot.SnapshotRestore;
import dev.ashlar.master.raft.snapshot.SnapshotStorage;
import dev.ashlar.master.store.Applied;
import dev.ashlar.master.store.EnvironmentFaults;
import dev.ashlar.master.store.LmdbStore;
import dev.ashlar.master.store.StoreException;
import dev.ashlar.protocol.AshlarException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftPeerRole;
import org.apache.ratis.proto.RaftProtos.RoleInfoProto;
import org.apache.ratis.protocol.Message;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.storage.RaftStorage;
import org.apache.ratis.statemachine.SnapshotInfo;
import org.apache.ratis.statemachine.StateMachineStorage;
import org.apache.ratis.statemachine.TransactionContext;
import org.apache.ratis.statemachine.impl.BaseStateMachine;
import org.apache.ratis.thirdparty.com.google.protobuf.UnsafeByteOperations;
import org.apache.ratis.util.AtomicFileOutputStream;
import org.apache.ratis.util.LifeCycle;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Adapts the metadata store to the Ratis state machine interface. Entries go to the {@link
 * ApplyLoop} and snapshot requests to {@link SnapshotManager}. The live store is kept outside the
 * directories that Ratis manages.
 */
public final class LogStateMachine extends BaseStateMachine {
  private static final Logger LOG = LoggerFactory.getLogger(LogStateMachine.class);

  private final RaftSetup setup;
  private final String name;
  private final Path dir;
  private final AcknowledgementFile acknowledgements;
  private final LogApplier applier;
  private final FatalHandler fatal;
  private final SnapshotStorage storage;
  private volatile @Nullable Parts parts;
  private volatile boolean stopping;

  /** The last entry that Ratis has passed on. */
  private volatile long committedIndex = -1;

  private record Parts(LmdbStore store, ApplyLoop loop, SnapshotManager snapshots) {}

  private LogVerifier.Outcome log = LogVerifier.Outcome.NOTHING;

  /**
   * @param setup names the directory, whose {@code live} subdirectory has the store
   * @param acknowledgements remains owned by the caller
   */
  public LogStateMachine(
      RaftSetup setup,
      AcknowledgementFile acknowledgements,
      LogApplier applier,
      FatalHandler fatal) {
    this.setup = setup;
    this.acknowledgements = acknowledgements;
    this.name = setup.name();
    this.dir = setup.dir();
    this.applier = applier;
    this.fatal = fatal;
    storage = new SnapshotStorage(snapshotDir());
  }

  /**
   * Verifies the log, vote, store and snapshots before Ratis opens them. Snapshots are read only if
   * the store needs them; otherwise they are verified in the background.
   *
   * @throws AshlarException if this master must not join the Raft group
   */
  public void check() throws IOException {
    SnapshotFiles.restoreReplacedDirectory(snapshotDir());
    Store store = store(dir.resolve("live"));
    List<Snapshot> snapshots = SnapshotFiles.unverified(snapshotDir());
    if (store.applied < SnapshotFiles.newest(snapshots)) {
      snapshots = SnapshotFiles.verified(snapshotDir(), setup.progress());
    }
    List<Snapshot> usable = SnapshotFiles.chain(snapshots);
    long intactIndex = SnapshotFiles.end(usable);
    log =
        StartCheck.run(
            setup,
            acknowledgements,
            new StartCheck.StoredIndexes(
                SnapshotFiles.newest(snapshots), intactIndex, store.applied));
    long base = Math.max(intactIndex, store.applied);
    if (base < log.first() - 1) {
      throw StartFailure.damaged(
          setup,
          "its log begins at entry "
              + log.first()
              + ", but the earlier state is lost: "
              + (store.fault == null ? "" : store.fault + ", and ")
              + describeSnapshotFault(snapshots));
    }
    if (store.fault != null) {
      LOG.warn(
          "{} is rebuilding its store from the newest snapshot and the log: {}", name, store.fault);
      LocalFiles.delete(dir.resolve("live"));
    }
    for (Snapshot s : snapshots) {
      if (s.fault() != null) {
        LOG.warn("{} is setting aside a damaged snapshot: {} {}", name, s.path(), s.fault());
        SnapshotFiles.setAside(s);
      }
    }
    if (log.last() >= 0 && log.last() < intactIndex) {
      replaceLog(usable);
    }
    SnapshotFiles.deleteLeftovers(snapshotDir());
    LocalFiles.delete(dir.resolve(SnapshotManager.WORK));
  }

  /**
   * Deletes a log that a snapshot has superseded. It is left behind if the process was killed while
   * installing a snapshot from the leader. Ratis would continue at the end of that log, where no
   * leader's entries fit.
   */
  private void replaceLog(List<Snapshot> snapshot) throws IOException {
    LOG.warn(
        "{} deletes its log up to entry {}: {} replaces it",
        name,
        log.last(),
        snapshot.getLast().path());
    Path current = StartCheck.current(setup);
    for (Snapshot file : snapshot) {
      LocalFiles.sync(file.path());
    }
    DirectorySync.sync(dir, snapshotDir());
    LogVerifier.delete(current);
    DirectorySync.sync(dir, current);
    log = LogVerifier.Outcome.NOTHING;
  }

  private static String describeSnapshotFault(List<Snapshot> snapshots) {
    return snapshots.stream()
        .filter(s -> s.fault() != null)
        .map(s -> "the snapshot " + s.path() + " " + s.fault())
        .findFirst()
        .orElse(snapshots.isEmpty() ? "there is no snapshot" : "a file of the snapshot is missing");
  }

  /**
   * @param fault why the store is unusable; null if it is usable or absent
   * @param applied its last applied index, -1 if it is unusable
   */
  private record Store(@Nullable String fault, long applied) {}

  /** A store that is damaged or was not synced is rebuilt from the snapshot and the log. */
  private Store store(Path live) throws IOException {
    if (!Files.exists(live)) {
      return new Store(null, -1);
    }
    String fault =
        LmdbStore.trusted(live)
            ? LmdbStore.faultAtStart(live, setup.progress())
            : live + " is not known to be synced";
    if (fault == null) {
      try (LmdbStore store = openLive()) {
        return new Store(null, store.applied().index());
      } catch (StoreException e) {
        EnvironmentFaults.rethrow(e);
        fault = String.valueOf(e.getMessage());
      }
    }
    return new Store(fault, -1);
  }

  private LmdbStore openLive() {
    return new LmdbStore(dir.resolve("live"), setup.settings().mapSizeBytes());
  }

  private Path snapshotDir() {
    return StartCheck.current(setup).resolveSibling("sm");
  }

  public AcknowledgementFile acknowledgements() {
    return acknowledgements;
  }

  /**
   * @throws IllegalStateException if Ratis has not initialized this state machine yet
   */
  public LmdbStore store() {
    return parts().store;
  }

  public SnapshotManager snapshots() {
    return parts().snapshots;
  }

  private Parts parts() {
    Parts p = parts;
    if (p == null) {
      throw new IllegalStateException("The state machine of " + name + " is not initialised");
    }
    return p;
  }

  @Override
  public void initialize(RaftServer server, RaftGroupId group, RaftStorage raftStorage)
      throws IOException {
    super.initialize(server, group, raftStorage);
    getLifeCycle()
        .startAndTransition(() -> {
          storage.init(raftStorage);
          LmdbStore store = openStore();
          advanceApplied(store.applied());
          SnapshotManager snapshots =
              new SnapshotManager(
                  setup, storage, store, applier, d -> Files.getFileStore(d).getUsableSpace());
          long needed = log.first() < 0 ? store.applied().index() : log.first() - 1;
          if (snapshots.finished() < needed) {
            snapshots.copy();
          }
          if (snapshots.finished() < needed) {
            store.close();
            throw new IOException( // Ratis would wait forever for the missing entries
                "It needs a snapshot, but " + snapshots.failure());
          }
          snapshots.loaded();
          parts = new Parts(store, new ApplyLoop(name, store, applier, fatal), snapshots);
        });
    // Ratis only logs such a failure and continues with its in-memory state.
    AtomicFileOutputStream.onFailure(
        StartCheck.current(setup),
        e ->
            fatal.fatal(
                name
                    + " cannot write its vote or the list of members in "
                    + dir
                    + "; free some space or check the disk, and start it again",
                e));
    // This must precede any reply by this master, in particular any vote.
    DirectorySync.sync(dir, StartCheck.current(setup));
    acknowledgements.begin(
        name,
        Math.max(log.last(), store().applied().index()),
        StartCheck.current(setup),
        this::recordingFailed);
  }

  private LmdbStore openStore() throws IOException {
    LmdbStore store = openLive();
    store.onDamage(e ->
        fatal.fatal(
            "The metadata store of "
                + name
                + " is damaged, so the master is stopping: restart it to rebuild the store",
            e));
    long snapshot = SnapshotFiles.end(storage.chain());
    if (store.applied().index() < snapshot) {
      try {
        SnapshotRestore.run(storage.chain(), store, applier, setup.progress());
      } catch (IOException | RuntimeException e) {
        store.close();
        throw e;
      }
    }
    LOG.info(
        "{} starts with its store at index {}, snapshot {}",
        name,
        store.applied().index(),
        snapshot);
    return store;
  }

  @Override
  public StateMachineStorage getStateMachineStorage() {
    return storage;
  }

  @Override
  public @Nullable SnapshotInfo getLatestSnapshot() {
    return storage.getLatestSnapshot();
  }

  /** Called by the log writer thread before it syncs the log. */
  @Override
  public CompletableFuture<Void> flush(long logIndex) {
    return new Synced(logIndex);
  }

  /**
   * Records a synced index when Ratis calls {@code get()}. Ratis does so on the log writer thread,
   * after the sync and before it acknowledges the entries (see {@code RatisProperties}). It makes
   * no call after a failed sync, so entries that may not be durable are never recorded.
   */
  private final class Synced extends CompletableFuture<Void> {
    private final long index;

    Synced(long index) {
      this.index = index;
      complete(null);
    }

    @Override
    public @Nullable Void get() throws InterruptedException, ExecutionException {
      try {
        acknowledgements.synced(index);
      } catch (UncheckedIOException e) {
        recordingFailed(e);
        throw e;
      }
      return super.get();
    }
  }

  private void recordingFailed(Throwable e) {
    if (!stopping) {
      fatal.fatal(name + " cannot record acknowledged entries in " + dir + "; check the disk", e);
    }
  }

  @Override
  public CompletableFuture<Void> truncate(long logIndex) {
    try {
      acknowledgements.truncated(logIndex);
    } catch (UncheckedIOException e) {
      recordingFailed(e);
      return CompletableFuture.failedFuture(e);
    }
    return CompletableFuture.completedFuture(null);
  }

  @Override
  public CompletableFuture<Message> applyTransaction(TransactionContext trx) {
    LogEntryProto entry = trx.getLogEntry();
    Applied position = new Applied(entry.getTerm(), entry.getIndex());
    acknowledgements.committed(position.index());
    committedIndex = position.index();
    return parts()
        .loop
        .submit(
            position,
            entry.getStateMachineLogEntry().getLogData().asReadOnlyByteBuffer(),
            trx.getServerRole() == RaftPeerRole.LEADER)
        .thenApply(replies -> {
          advanceApplied(position);
          return Message.valueOf(UnsafeByteOperations.unsafeWrap(replies));
        });
  }

  /**
   * Ratis calls this for its internal entries. They count as applied only after the entries queued
   * before them.
   */
  @Override
  public void notifyTermIndexUpdated(long term, long index) {
    acknowledgements.committed(index);
    committedIndex = index;
    var _ = parts().loop.barrier().thenRun(() -> advanceApplied(new Applied(term, index)));
  }

  /**
   * Ratis requires a monotonic applied index, but replay after a restart starts below the store's
   * position.
   */
  private synchronized void advanceApplied(Applied position) {
    TermIndex now = getLastAppliedTermIndex();
    TermIndex next = TermIndex.valueOf(position.term(), position.index());
    if (position.index() >= 0 && (now == null || next.compareTo(now) > 0)) {
      updateLastAppliedTermIndex(next);
    }
  }

  @Override
  public long takeSnapshot() {
    return parts().snapshots.take(committedIndex);
  }

  @Override
  public void pause() {
    getLifeCycle().transition(LifeCycle.State.PAUSING);
    getLifeCycle().transition(LifeCycle.State.PAUSED);
  }

  /** Replaces the live store with the snapshot that was just installed from the leader. */
  @Override
  public void reinitialize() throws IOException {
    Parts p = parts();
    p.loop.barrier().join();
    storage.load();
    p.snapshots.loaded();
    SnapshotInfo snapshot = storage.getLatestSnapshot();
    if (snapshot == null) {
      throw new IOException("The snapshot that was just installed is missing");
    }
    if (p.store.applied().index() < snapshot.getIndex()) {
      SnapshotRestore.run(storage.chain(), p.store, applier, setup.progress());
      LOG.info("{} replaced its store by a snapshot at index {}", name, snapshot.getIndex());
    }
    setLastAppliedTermIndex(TermIndex.valueOf(p.store.applied().term(), p.store.applied().index()));
    if (getLifeCycleState() == LifeCycle.State.PAUSED) {
      getLifeCycle().transition(LifeCycle.State.STARTING);
      getLifeCycle().transition(LifeCycle.State.RUNNING);
    }
  }

  @Override
  public void notifyLogFailed(Throwable cause, @Nullable LogEntryProto entry) {
    fatal.fatal(
        "The Raft log of " + name + " in " + dir + " cannot be written; check the disk", cause);
  }

  /** Ratis has shut down and will not restart by itself. */
  @Override
  public void notifyServerShutdown(RoleInfoProto role, boolean allServer) {
    stoppedUnexpectedly("Role was " + role.getRole());
  }

  public void stoppedUnexpectedly(String description) {
    if (!stopping) {
      fatal.stopped(
          "Raft of "
              + name
              + " stopped by itself: it was removed from the cluster, or failed with an error shown in its log. In the latter case start it again",
          new IllegalStateException(description));
    }
  }

  public void diskHangs() {
    fatal.fatal(
        "The disk of "
            + name
            + " below "
            + dir
            + " hangs and leadership could not be transferred; check the disk",
        new IllegalStateException("No sync completed"));
  }

  /** Must be called before an intentional shutdown, so that it is not treated as fatal. */
  public void stopping() {
    stopping = true;
    AtomicFileOutputStream.onFailure(StartCheck.current(setup), null);
    Parts p = parts;
    if (p != null) {
      p.loop.closing();
      p.snapshots.stop();
    }
  }

  @Override
  public void close() {
    Parts p = parts;
    if (p != null) {
      p.loop.close();
      p.snapshots.close();
      p.store.close();
    }
  }
}
