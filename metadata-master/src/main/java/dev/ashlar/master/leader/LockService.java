package dev.ashlar.master.leader;

import dev.ashlar.master.config.Timing;
import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.state.bucket.BucketTable;
import dev.ashlar.master.state.log.ContentLogCommand;
import dev.ashlar.master.state.protection.ReplicaStates;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.LockClock;
import dev.ashlar.master.state.table.LockTerm;
import dev.ashlar.master.state.table.MaxLock;
import dev.ashlar.master.state.table.ProtectionRow;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Tables.Found;
import dev.ashlar.master.state.version.ObjectWrite;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ClockReading;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.ObjectCommand;
import dev.ashlar.protocol.message.ObjectLock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;

/**
 * Enforces the maximum duration of locks, advances the replicated {@link LockClock} while any may
 * exist, and ends the expired ones of snapshots. Only the leader's duty thread may call {@link
 * #run}.
 */
public final class LockService {
  private static final long MIN_TERM_MS = 1_000;
  private static final long MIN_TICK_MS = 1_000;
  private static final long MAX_TICK_MS = 60_000;

  /**
   * The interval of readings after {@link #IDLE_AFTER_MS} without a change. Every running lock is
   * then older than that, so a failover loses less than the tenth of its term that it may lose.
   */
  private static final long IDLE_TICK_MS = 240_000;

  private static final long IDLE_AFTER_MS = 10 * IDLE_TICK_MS;

  private static final long CLOCK_SKEW_MS = 3_600_000;
  private static final int PAGE = 512;

  private final Metadata metadata;
  private final Timing timing;
  private final ClockReader clocks;

  private byte[] cursor = Table.SNAPSHOT_PROTECTIONS.key();
  private CompletableFuture<?> proposal = CompletableFuture.completedFuture(null);

  private long seenChanges = -1;
  private long changedMs;

  LockService(Metadata metadata, Timing timing, ClockReader clocks) {
    this.metadata = metadata;
    this.timing = timing;
    this.clocks = clocks;
  }

  /**
   * Refuses a term that the settings do not allow.
   *
   * @param restricted whether the sender has a uid, path or volume
   */
  public void requireAllowed(long termMs, boolean restricted) {
    boolean lower = restricted && timing.maxLimitedLock().compareTo(timing.maxLock()) < 0;
    Duration max = lower ? timing.maxLimitedLock() : timing.maxLock();
    if (termMs < MIN_TERM_MS || termMs > max.toMillis()) {
      String remedy =
          lower
              ? " for limited credentials and keys: choose a shorter term, use credentials or a key without limits, or raise --max-limited-lock on all masters"
              : ": choose a shorter term, or raise --max-lock on all masters";
      throw new Refusal(
          ErrorCode.INVALID,
          "The term of a lock must be between 1s and "
              + (max.toSeconds() % 86_400 == 0 ? max.toDays() + "d" : max.toSeconds() + "s")
              + (termMs < MIN_TERM_MS ? "" : remedy));
    }
  }

  public long maxVolumeBytes() {
    return timing.maxLockedVolumeBytes();
  }

  public long maxTermMs() {
    return timing.maxLock().toMillis();
  }

  /** Checks the term of an object lock, and gives the commands that start or end one the time. */
  public ObjectCommand prepare(ObjectCommand command) {
    return switch (command) {
      case ObjectCommand.Delete m ->
          new ObjectCommand.Delete(
              m.bucket(),
              m.key(),
              m.version(),
              m.condition(),
              m.onlyOld(),
              m.bypassGovernance(),
              m.version().isEmpty() ? ClockReading.NONE : clocks.read().orElse(ClockReading.NONE));
      case ObjectCommand.SetRetention m -> {
        requireAllowed(m.mode(), m.untilMs() - metadata.world().wallMs(), false);
        clocks.read().ifPresent(this::refreshClock);
        yield new ObjectCommand.SetRetention(
            m.inode(),
            m.mode(),
            m.untilMs(),
            m.bypassGovernance(),
            clocks.read().orElse(ClockReading.NONE));
      }
      case ObjectCommand.PutDirectory m -> {
        admit(m.name());
        refreshForDefaultRetention();
        yield m;
      }
      case ObjectCommand.SetLimitedBucketLock m -> {
        var _ = prepare(m.lock());
        yield m;
      }
      case ObjectCommand.SetBucketLock m -> {
        // A copy stores its source's term for the failback. Each lock is cut to the maximum.
        if (!metadata.read(t -> ReplicaStates.copies(t).contains(Inodes.path(t, m.bucket())))) {
          requireAllowed(m.retention().mode(), m.retention().termMs(), false);
        }
        refreshClock(requireReading()); // for the commits that pass before this one is applied
        yield m;
      }
      default -> command;
    };
  }

  /**
   * Checks the requested locks of a commit, and refreshes the clock from which they start. Gateways
   * check each file before, with their own clock, because this refuses a whole pack.
   */
  public void admit(CommitFiles commit) {
    commit.files().stream()
        .map(CommitFiles.File::name)
        .filter(Objects::nonNull)
        .forEach(this::admit);
    if (commit.files().stream().anyMatch(file -> file.name() != null)) {
      refreshForDefaultRetention();
    }
  }

  /** Puts the clock and the longest terms into the log ahead of a new object, if they are due. */
  public void refreshForDefaultRetention() {
    if (!anyBucketHasLock()) {
      return;
    }
    clocks.read().ifPresent(this::refreshClock);
    MaxLock max =
        new MaxLock(maxTermMs(), Math.min(maxTermMs(), timing.maxLimitedLock().toMillis()));
    if (metadata.read(t -> !MaxLock.of(t).equals(max))
        && metadata.propose(new ContentLogCommand.SetMaxLock(max)).isCompletedExceptionally()) {
      throw new Refusal(ErrorCode.RETRY, "The leader cannot store the longest term of locks");
    }
  }

  private void admit(CommitFiles.Name name) {
    ObjectLock lock = ObjectWrite.requestedLock(name);
    requireAllowed(lock.mode(), lock.untilMs() - metadata.world().wallMs() - CLOCK_SKEW_MS, false);
  }

  /**
   * Puts a reading into the log ahead of a command that may start a term, unless the stored clock
   * is recent. The next reading adds all the time since the stored one to the running time, so a
   * term that starts from an old clock would be short by that time.
   */
  private void refreshClock(ClockReading now) {
    if (isTickDue(storedClock(), now)
        && metadata
            .propose(new ContentLogCommand.EndLocks(now, List.of()))
            .isCompletedExceptionally()) {
      throw new Refusal(ErrorCode.RETRY, "The leader cannot advance the clock of locks");
    }
  }

  /** Refuses the term of an object lock. Governance mode has no maximum. */
  public void requireAllowed(ObjectLock.Mode mode, long termMs, boolean restricted) {
    if (mode == ObjectLock.Mode.COMPLIANCE) {
      requireAllowed(Math.max(termMs, MIN_TERM_MS), restricted);
    }
  }

  /** Checks the term of a new lock, and returns the time at which it starts. */
  public ClockReading start(long termMs, boolean restricted) {
    requireAllowed(termMs, restricted);
    return requireReading();
  }

  private ClockReading requireReading() {
    return clocks
        .read()
        .orElseThrow(() ->
            new Refusal(ErrorCode.RETRY, "The leader waits for the clocks of the chunk servers"));
  }

  /** Examines the next page of locks. */
  void run() {
    if (!proposal.isDone()) {
      return;
    }
    byte[] all = Table.SNAPSHOT_PROTECTIONS.key();
    List<Found<ProtectionRow>> page =
        metadata.read(t -> t.page(ProtectionRow.class, all, cursor, PAGE));
    cursor = page.size() < PAGE ? all : Keys.next(page.getLast().key());
    if (page.stream().anyMatch(found -> found.row().lock() != null) || anyBucketHasLock()) {
      clocks.read().ifPresent(now -> advance(now, page));
    }
  }

  private boolean anyBucketHasLock() {
    return metadata.read(t -> BucketTable.hasLockBelow(t, Attr.ROOT));
  }

  private LockClock storedClock() {
    return metadata.read(LockClock::of);
  }

  private static boolean isTickDue(LockClock stored, ClockReading now) {
    // A failover loses the time since the last reading, so a new leader stores them more often.
    long tickMs = Math.clamp(now.monotonicMs() / 10, MIN_TICK_MS, MAX_TICK_MS);
    return stored.reading().leader() != now.leader()
        || now.monotonicMs() - stored.reading().monotonicMs() >= tickMs;
  }

  private boolean mayRest(LockClock stored, ClockReading now) {
    long changes = metadata.changes();
    if (changes != seenChanges) {
      seenChanges = changes;
      changedMs = now.monotonicMs();
    }
    return now.monotonicMs() - changedMs >= IDLE_AFTER_MS
        && now.monotonicMs() - stored.reading().monotonicMs() < IDLE_TICK_MS;
  }

  private void advance(ClockReading now, List<Found<ProtectionRow>> page) {
    LockClock stored = storedClock();
    LockClock clock = stored.at(now, 0);
    List<ProtectionRow.Target> due = new ArrayList<>();
    for (Found<ProtectionRow> found : page) {
      LockTerm lock = found.row().lock();
      if (lock != null && lock.hasEnded(clock)) {
        due.add(ProtectionRow.Target.of(found.key()));
      }
    }
    if (!due.isEmpty() || (isTickDue(stored, now) && !mayRest(stored, now))) {
      proposal = metadata.propose(new ContentLogCommand.EndLocks(now, due));
    }
  }
}
