package dev.ashlar.master.archive;

import dev.ashlar.master.backup.LaterChanges;
import dev.ashlar.master.backup.ScratchStores;
import dev.ashlar.master.health.Problem;
import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.master.raft.Replicator;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.internal.concurrent.WorkerThread;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.health.HealthCode;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.ErrorReply;
import dev.ashlar.protocol.message.JobStatus;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.RecoveryReply;
import dev.ashlar.protocol.rpc.RpcSender;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the archive during one term, on two threads: one writes the log, and the other does all long
 * work. It tells the leader's services when they may delete. Thread-safe.
 */
public final class Archive implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(Archive.class);
  private static final Duration POLL = Duration.ofMillis(500);
  private static final Duration RETRY = Duration.ofSeconds(1);

  /** Once the archive is this far behind, a cluster that needs space no longer waits for it. */
  private static final long STUCK_NS = Duration.ofSeconds(10).toNanos();

  private static final long WARN_NS = Duration.ofSeconds(15).toNanos();

  /** The disks may have spun down once the log has not been written for this long. */
  private static final long REST_NS = Duration.ofMinutes(1).toNanos();

  /** Longer than it takes to learn that a write waits for a spin-up. */
  private static final long WAKING_KNOWN_NS = Duration.ofSeconds(4).toNanos();

  /**
   * A change that waits longer for the disks is sent back, so that its client does not time out.
   */
  private static final Duration CHANGE_WAIT = Duration.ofSeconds(2);

  private static final Duration BARRIER_WAIT = Duration.ofSeconds(5);

  private static final CompletableFuture<Boolean> NOW = CompletableFuture.completedFuture(true);

  private final boolean enabled;
  private final ArchiveContext context;
  private final BooleanSupplier held;
  private final Supplier<CompletableFuture<?>> checkpoint;
  private final LaterChanges laterChanges;
  private final ArchiveKeeper keeper;
  private final RestoreTest test;
  private final ArchiveBarrier barrier;
  private final WorkerThread logThread;
  private final WorkerThread keeperThread;

  private boolean started;
  private volatile boolean shortOfSpace;
  private volatile boolean spaceWanted;
  private volatile boolean disksWaking;

  /** Whether the metadata has been held, and has had no archive since. */
  private volatile boolean recovered;

  /** When the archive was last seen to be restorable, or to have nothing to do. */
  private volatile long restorableNs;

  /** Whether blocks have been deleted that the state on the disks needs. */
  private volatile boolean overtaken;

  /**
   * @param held whether the metadata may be older than the disks, so that nothing may be written
   * @param checkpoint logs an entry that makes every disk store a stamp
   */
  public Archive(
      long term,
      boolean enabled,
      Metadata metadata,
      ClusterView view,
      RpcSender toServers,
      ScratchStores scratch,
      BooleanSupplier held,
      Supplier<CompletableFuture<?>> checkpoint,
      LaterChanges laterChanges) {
    this.enabled = enabled;
    this.held = held;
    this.checkpoint = checkpoint;
    this.laterChanges = laterChanges;
    context = new ArchiveContext(term, metadata, view, toServers);
    logThread = new WorkerThread(context.world, "master-archive-log");
    keeperThread = new WorkerThread(context.world, "master-archive");
    keeper = new ArchiveKeeper(context, logThread::wake);
    test = new RestoreTest(context, keeper, scratch);
    barrier = new ArchiveBarrier(context.world::nanoTime);
    restorableNs = context.world.nanoTime();
    recovered = held.getAsBoolean();
  }

  /** One round, on the duty thread. */
  public void run(BooleanSupplier isShortOfSpace) {
    if (!started) {
      started = true;
      logThread.repeat(RETRY, () -> round(this::writeLog));
      keeperThread.repeat(RETRY, () -> round(this::keep));
    }
    if (keeper.content() != null
        || held.getAsBoolean()
        || context.metadata.topology().disks().isEmpty()) {
      restorableNs = context.world.nanoTime();
    }
    recovered = held.getAsBoolean() || (recovered && keeper.content() == null);
    disksWaking =
        context.metadata.topology().disks().keySet().stream().anyMatch(context::isWorthWaitingFor);
    boolean stuck = lateNs() >= STUCK_NS;
    shortOfSpace = stuck && (spaceWanted || isShortOfSpace.getAsBoolean());
    spaceWanted &= behindNs() > 0;
    overtaken &= stuck;
    barrier.update(archivedIndex());
  }

  private Duration round(Calls.Call<Duration, AshlarException> work) {
    try {
      return context.isClosed() ? POLL : work.run();
    } catch (AshlarException e) {
      LOG.debug("Cannot write the metadata archive, will retry: {}", e.getMessage());
      return RETRY;
    } catch (RuntimeException e) {
      if (context.isClosed()) {
        return RETRY; // and so may be the store
      }
      throw e;
    }
  }

  private Duration writeLog() throws AshlarException {
    LogArchiver log = keeper.log();
    long waitNs = log == null || held.getAsBoolean() ? -1 : log.step();
    barrier.update(archivedIndex());
    return waitNs < 0 ? POLL : Duration.ofNanos(waitNs);
  }

  private Duration keep() throws AshlarException {
    if (held.getAsBoolean()) {
      keeper.stop();
      laterChanges.run(context.disks, context::requireOpen);
    } else if (enabled && keeper.isDue()) {
      long bases = keeper.bases();
      keeper.round();
      return keeper.bases() > bases ? Duration.ZERO : POLL;
    } else if (enabled) {
      test.runIfDue();
    }
    return POLL;
  }

  /** The state that the disks can restore; -1 if there is none. */
  private long archivedIndex() {
    LogArchiver log = keeper.log();
    return log == null || keeper.content() == null ? -1 : log.safeIndex();
  }

  /** For how long this leader has failed to bring the archive up to date. */
  private long behindNs() {
    LogArchiver log = keeper.log();
    LogArchiver.Backlog backlog = log == null ? null : log.backlog();
    long now = context.world.nanoTime();
    if (!enabled) {
      return 0;
    }
    return keeper.content() == null
        ? now - restorableNs
        : backlog == null ? 0 : now - backlog.seenNs();
  }

  /** As {@link #behindNs}, but from the end of the last spin-up. */
  private long lateNs() {
    return Math.min(behindNs(), context.awakeNs());
  }

  private boolean isLate() {
    return lateNs() >= WARN_NS;
  }

  private boolean isWaking() {
    return context.awakeNs() < WAKING_KNOWN_NS;
  }

  private boolean mayBeAsleep(LogArchiver log) {
    return isWaking() || (log.idleNs() >= REST_NS && behindNs() < WAKING_KNOWN_NS);
  }

  /** A recovered cluster has no archive to continue. It gives up if no disk takes the new one. */
  private boolean awaitsFirstBase() {
    return enabled
        && keeper.content() == null
        && !context.placement.readable().isEmpty()
        && (keeper.isStartingTimeline() || (recovered && behindNs() < STUCK_NS));
  }

  /**
   * Wakes all disks before the first change after a rest, and delays the change until the archive
   * can take it. A spin-up would otherwise outlast the time for which a change may stay unarchived.
   * Fails with RETRY while any disk spins up, because a writer would leave out its block, and until
   * a recovered cluster has its first base.
   */
  public CompletableFuture<?> beforeChange(long client, Command command) {
    LogArchiver log = keeper.log();
    if (command instanceof Command.OpenSession || command instanceof Command.CloseSession) {
      return NOW;
    }
    // A client of the lost masters must learn that its session has ended before any RETRY, which
    // would leave it in doubt about the outcome.
    if (awaitsFirstBase()
        && context.metadata.read(t -> t.bytes(Table.SESSIONS.key(client)) != null)) {
      return retry("Waiting for the first archive of the recovered metadata");
    }
    if (log == null) {
      return NOW;
    }
    if (!mayBeAsleep(log)) {
      return retryIf(disksWaking);
    }
    CompletableFuture<?> logged = log.backlog() == null ? checkpoint.get() : NOW;
    return logged
        .thenCompose(_ -> flush(CHANGE_WAIT, () -> mayBeAsleep(log)))
        .thenCompose(_ -> retryIf(disksWaking));
  }

  private static CompletableFuture<Boolean> retryIf(boolean waking) {
    return waking ? retry("Waiting for disks to spin up") : NOW;
  }

  private static CompletableFuture<Boolean> retry(String reason) {
    return CompletableFuture.failedFuture(
        new AshlarException(ErrorCode.RETRY, reason, ErrorReason.IN_PROGRESS, ""));
  }

  /**
   * Call this after deciding that blocks are no longer needed. The result says whether they may be
   * deleted, and is false if the archive takes too long; the caller then tries again later.
   */
  public CompletableFuture<Boolean> beforeDeletion() {
    if (!enabled) {
      return NOW;
    }
    if (shortOfSpace) {
      overtaken = true;
      return NOW;
    }
    logThread.wake();
    return barrier.await(context.metadata.replicator().appliedIndex(), BARRIER_WAIT);
  }

  /** Notes that a write waits for deletions. */
  public void noteSpaceWanted() {
    spaceWanted = true;
    hurry();
  }

  /** Delays the reply to a lock or to the removal of a key; see {@link #flush}. */
  public CompletableFuture<Message> beforeReply(Command command, Message reply) {
    return ArchivedEntries.mustPrecedeReply(command) && !(reply instanceof ErrorReply)
        ? flush(BARRIER_WAIT, this::isWaking).thenApply(_ -> reply)
        : CompletableFuture.completedFuture(reply);
  }

  /** Blocks until {@link #flush} completes. */
  public void awaitFlush() throws AshlarException {
    var _ = context.metadata.await(flush(BARRIER_WAIT, this::isWaking));
  }

  /**
   * Completes when the disks have the present state, or within seconds if they cannot take it.
   *
   * @param waking whether they are only spinning up, in which case this fails with RETRY instead
   */
  private CompletableFuture<?> flush(Duration wait, BooleanSupplier waking) {
    if (!enabled || lateNs() >= STUCK_NS || context.metadata.topology().disks().isEmpty()) {
      return NOW;
    }
    CompletableFuture<Boolean> done =
        barrier.await(context.metadata.replicator().appliedIndex(), wait);
    hurry();
    return done.thenCompose(archived -> retryIf(!archived && waking.getAsBoolean()));
  }

  private void hurry() {
    LogArchiver log = keeper.log();
    if (log != null) {
      log.hurry(context.metadata.replicator().appliedIndex());
      logThread.wake();
    }
  }

  public void requestTest() {
    test.request();
    keeperThread.wake();
  }

  /** The last entry of the base; -1 if there is none. */
  public long baseIndex() {
    ArchiveKeeper.Content content = keeper.content();
    return content == null ? -1 : content.base().end().index();
  }

  public List<JobStatus.Count> progress() {
    return List.of(new JobStatus.Count("backups_done", keeper.bases()));
  }

  public RecoveryReply.Archive status() {
    LogArchiver log = keeper.log();
    ArchiveKeeper.Content content = keeper.content();
    LogArchiver.Backlog backlog = log == null ? null : log.backlog();
    long nowMs = context.world.wallMs();
    long timeMs = backlog == null ? nowMs : Math.min(nowMs, backlog.timeMs());
    Replicator raft = context.metadata.replicator();
    RecoveryReply.BackupInfo state =
        log == null || content == null
            ? null
            : context.metadata.read(t ->
                new RecoveryReply.BackupInfo(
                    t.cluster().cluster(),
                    raft.term(),
                    log.safeIndex(),
                    t.level(),
                    timeMs,
                    t.cluster().files()));
    return new RecoveryReply.Archive(
        enabled,
        state,
        raft.appliedIndex(),
        state == null ? behindNs() / 1_000_000 : nowMs - timeMs,
        content == null ? 0 : content.bytes(),
        isLate() ? cause() : "",
        test.succeededMs(),
        test.isPending(),
        test.problem(),
        held.getAsBoolean() && laterChanges.hasFoundLaterState());
  }

  /** Empty if no write has failed, as during the first base of a large cluster. */
  private String cause() {
    AshlarException failure = context.lastFailure();
    return context.placement.readable().isEmpty()
        ? "no disk is in service"
        : failure == null ? "" : String.valueOf(failure.getMessage());
  }

  public List<Problem> healthReasons() {
    List<Problem> problems = new ArrayList<>();
    if (isLate()) {
      RecoveryReply.Archive status = status();
      String lag = describe(Duration.ofMillis(Math.max(status.behindMs(), behindNs() / 1_000_000)));
      problems.add(
          Problem.of(
              HealthCode.BACKUP_OLD,
              (status.state() == null
                      ? "The disks have had no complete archive of the metadata for " + lag
                      : "The archive of the metadata on the disks is " + lag + " behind")
                  + (overtaken
                      ? ", and data that it needs has been deleted to make room"
                      : ", and deleted data keeps its space meanwhile")
                  + (status.problem().isEmpty() ? "" : " (" + status.problem() + ")"),
              remedy(status)));
    }
    if (!test.problem().isEmpty()) {
      problems.add(
          Problem.of(
              HealthCode.BACKUP_TEST_FAILED,
              "The last restore test of the metadata archive failed: " + test.problem(),
              "The leader replaces a damaged archive by itself. Correct any other cause that the message names, then run 'ashlar metadata verify'"));
    }
    return problems;
  }

  private static String describe(Duration lag) {
    return lag.toMinutes() < 2 ? lag.toSeconds() + " s" : lag.toMinutes() + " minutes";
  }

  private String remedy(RecoveryReply.Archive status) {
    return status.problem().isEmpty()
        ? "Wait for the leader to finish writing it"
        : "Bring back the disks and servers that health reports as absent or unreachable, or add a disk if all are full. Meanwhile, 'ashlar metadata backup FILE' saves the metadata";
  }

  @Override
  public void close() {
    context.close();
    logThread.stop();
    keeperThread.stop();
    barrier.close();
  }
}
