package dev.ashlar.chunkserver.scrub;

import dev.ashlar.chunkserver.scrub.ScrubState.FullPass;
import dev.ashlar.chunkserver.store.BlockStore;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.MasterRequest.BadBlock;
import dev.ashlar.protocol.message.MasterRequest.BlockEntry;
import dev.ashlar.protocol.message.ScrubReport;
import dev.ashlar.protocol.message.ScrubReport.Activity;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The checksum scrub of one disk. It verifies the blocks in key order, one per {@link #step}, in
 * rounds that are paced over the scrub period. Disk damage tends to cluster, so any newly found
 * damage suspends the round for a full pass at the maximum rate. Used by one thread, which also
 * decides when to step.
 */
public final class DiskScrub {
  private static final Logger LOG = LoggerFactory.getLogger(DiskScrub.class);

  /** The longest interval between two saves of the progress. */
  private static final long SAVE_MS = 60_000;

  private static final long WARN_INTERVAL_MS = 3_600_000;

  /**
   * The delay before retrying a block that could not be read, or whose damage could not be
   * reported.
   */
  private static final long RETRY_MS = 1_000;

  private final Path directory;
  private final BlockStore store;
  private final ScrubPace pace;
  private final long bytesPerSecond;
  private final LongSupplier clockMs;
  private final Predicate<BadBlock> damageListener;
  private final KnownDamage knownDamage = new KnownDamage();
  private final BlockCursor round;
  private final BlockCursor fullPassCursor;
  private ScrubState state;
  private long savedMs;
  private long warnedMs;
  private long notBeforeMs;

  /**
   * Bytes that were read but not yet charged, since they amount to less than 1 ms at the rate
   * limit.
   */
  private long unchargedBytes;

  /**
   * @param directory the disk's directory, where the progress is saved
   * @param bytesPerSecond the maximum read rate, however late the round is
   * @param clockMs ms since 1970, never set back while this runs
   * @param damageListener receives damaged blocks; if it returns false, the block is offered again
   *     later
   */
  public DiskScrub(
      Path directory,
      BlockStore store,
      Duration period,
      long bytesPerSecond,
      LongSupplier clockMs,
      Predicate<BadBlock> damageListener) {
    this.directory = directory;
    this.store = store;
    this.pace = new ScrubPace(period.toMillis());
    this.bytesPerSecond = bytesPerSecond;
    this.clockMs = clockMs;
    this.damageListener = damageListener;
    round = new BlockCursor(store);
    fullPassCursor = new BlockCursor(store);
    state = ScrubState.fresh(clockMs.getAsLong());
    savedMs = clockMs.getAsLong();
  }

  /** Resumes from the last {@link #save()}. Reads the disk, which may hang. */
  public void resume() {
    state = ScrubState.load(directory, clockMs.getAsLong());
  }

  /** Starts a full pass at the maximum rate, unless this request number was already handled. */
  public void request(long number) {
    if (number > state.request()) {
      long now = clockMs.getAsLong();
      fullPassCursor.restart();
      state = state.requested(number, now);
      save(now);
    }
  }

  /** The progress to report in heartbeats. */
  public ScrubReport.Pass progress() {
    FullPass s = state.search();
    Activity activity =
        s != null ? Activity.FULL_SPEED : state.waiting() ? Activity.IDLE : Activity.BACKGROUND;
    return new ScrubReport.Pass(
        state.request(),
        activity,
        s == null ? state.doneBytes() : s.doneBytes(),
        state.lastRoundMs(),
        !overdue().isEmpty());
  }

  /** Blocks found damaged and not yet seen repaired. */
  public int damagedBlocks() {
    return knownDamage.size();
  }

  /** When to call {@link #step} next, ms since 1970. */
  public long nextMs() {
    return Math.max(notBeforeMs, Math.min(knownDamage.nextMs(), nextBlockMs()));
  }

  private long nextBlockMs() {
    if (state.search() != null) {
      return 0;
    }
    return state.waiting()
        ? state.startMs() + pace.targetDurationMs()
        : pace.nextMs(state.startMs(), state.doneBytes(), store.report().usedBytes());
  }

  /** Returns a warning if the round has exceeded the scrub period, else an empty string. */
  public String overdue() {
    long now = clockMs.getAsLong();
    if (state.waiting() || now <= pace.dueMs(state.startMs())) {
      return "";
    }
    return "scrub overdue since "
        + Instant.ofEpochMilli(pace.dueMs(state.startMs()))
        + ": "
        + state.doneBytes()
        + " of "
        + store.report().usedBytes()
        + " bytes verified";
  }

  /**
   * Returns a note for the operator if a full pass is looking for damage or the scrub is overdue,
   * else an empty string.
   */
  public String notice() {
    FullPass s = state.search();
    return s == null || s.requested()
        ? overdue()
        : "damage was found, verifying the whole disk: "
            + s.doneBytes()
            + " of "
            + store.report().usedBytes()
            + " bytes verified";
  }

  /**
   * Records damage that was reported to the master. New damage starts a full pass over the disk.
   */
  public void damaged(BlockKey block) {
    long now = clockMs.getAsLong();
    if (!knownDamage.add(block, now)) {
      return;
    }
    FullPass s = state.search();
    if (s == null) {
      LOG.warn("{} on the disk in {} is damaged: verifying the whole disk now", block, directory);
      fullPassCursor.restart();
      state = state.with(FullPass.from(now));
      save(now);
    } else if (s.passed(block) && !s.again()) {
      state = state.with(s.repeated());
      save(now);
    }
  }

  /**
   * Checks the next block, or ends the round, or starts the next one. Blocks for as long as one
   * block takes to read.
   */
  public void step() throws AshlarException {
    long now = clockMs.getAsLong();
    BlockKey due = knownDamage.next(now);
    FullPass search = state.search();
    if (due != null) {
      recheck(due, now);
    } else if (search != null) {
      search(search, now);
    } else if (nextBlockMs() <= now) {
      round(now);
    }
    if (now - savedMs >= SAVE_MS) {
      save(now);
    }
    warnIfOverdue(now);
  }

  private void search(FullPass search, long now) throws AshlarException {
    BlockEntry next = fullPassCursor.next(search.after());
    if (next == null) {
      LOG.info("Finished a full scrub of {}: {} damaged blocks", directory, knownDamage.size());
      fullPassCursor.restart();
      round.restart();
      state = state.searched(search, now);
      state = search.again() ? state.with(FullPass.from(now)) : state;
      save(now);
    } else if (verifyIfSealed(next, now)) {
      fullPassCursor.advance();
      // The check may have found damage and scheduled another pass, so read the state again.
      FullPass s = state.search();
      state = state.with((s == null ? search : s).checked(next.block(), next.length()));
    }
  }

  private void round(long now) throws AshlarException {
    if (state.waiting()) {
      state = state.nextRound(now);
      round.restart();
      save(now);
    }
    BlockEntry next = round.next(state.after());
    if (next == null) {
      state = state.ended(now);
      round.restart();
      save(now);
      LOG.debug("Scrub of {} has checked every block", directory);
    } else if (verifyIfSealed(next, now)) {
      round.advance();
      state = state.checked(next.block(), next.length());
    }
  }

  /** Verifies a block. Returns false if it has to be retried. */
  private boolean verifyIfSealed(BlockEntry next, long now) throws AshlarException {
    if (!next.sealed()) {
      return true;
    }
    chargeRateLimit(next.length(), now);
    return check(next.block(), now);
  }

  private void recheck(BlockKey block, long now) throws AshlarException {
    try {
      chargeRateLimit(store.stat(block).length(), now);
      check(block, now);
    } catch (AshlarException e) {
      if (e.code() != ErrorCode.VERSION_GONE) {
        throw e;
      }
      knownDamage.remove(block);
      recheckNext(block, now);
    }
  }

  /**
   * Verifies the next version of a damaged block that was deleted. That version may share the
   * damaged bytes, and may have been committed before a master learned of the damage.
   */
  private void recheckNext(BlockKey gone, long now) throws AshlarException {
    List<BlockEntry> after = store.list(gone, 1).blocks();
    if (after.isEmpty() || !after.getFirst().sealed()) {
      return;
    }
    BlockKey next = after.getFirst().block();
    if (next.chunk() == gone.chunk() && next.index() == gone.index()) {
      knownDamage.add(next, now);
      chargeRateLimit(after.getFirst().length(), now);
      check(next, now);
    }
  }

  private void chargeRateLimit(long bytes, long now) {
    unchargedBytes += bytes;
    long ms = (long) (1000.0 * unchargedBytes / bytesPerSecond);
    unchargedBytes -= (long) (ms / 1000.0 * bytesPerSecond);
    notBeforeMs = now + ms;
  }

  private boolean check(BlockKey block, long now) throws AshlarException {
    List<BadBlock> found;
    try {
      found = store.verify(List.of(block));
    } catch (AshlarException e) {
      if (e.code() != ErrorCode.RETRY) {
        throw e;
      }
      LOG.debug("{} on the disk in {} cannot be checked now", block, directory, e);
      notBeforeMs = Math.max(notBeforeMs, now + RETRY_MS);
      return false;
    }
    if (found.isEmpty()) {
      knownDamage.remove(block);
      return true;
    }
    damaged(block);
    boolean reported = damageListener.test(found.getFirst());
    if (!reported) {
      notBeforeMs = Math.max(notBeforeMs, now + RETRY_MS);
    }
    return reported;
  }

  private void warnIfOverdue(long now) {
    String alarm = overdue();
    if (!alarm.isEmpty() && now - warnedMs >= WARN_INTERVAL_MS) {
      warnedMs = now;
      LOG.warn("Disk in {}: {}", directory, alarm);
    }
  }

  private void save(long now) {
    savedMs = now;
    try {
      state.save(directory);
    } catch (IOException e) {
      LOG.warn("Cannot save the scrub progress of {}: {}", directory, e.getMessage());
    }
  }

  /** Saves the progress for the next start. */
  public void save() {
    save(clockMs.getAsLong());
  }
}
