package dev.ashlar.chunkserver.scrub;

import dev.ashlar.chunkserver.scrub.ScrubPace.Reason;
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
import org.slf4j.event.Level;

/**
 * The checksum scrub of one disk. A pass verifies the blocks in key order, one per {@link #step},
 * and one starts in each period. Damage tends to cluster, so the next pass starts early if readers
 * meet several damaged blocks that no pass has found. Used by one thread, which also decides when
 * to step.
 */
public final class DiskScrub {
  private static final Logger LOG = LoggerFactory.getLogger(DiskScrub.class);

  /** The longest time for which a change of the state stays unsaved. */
  private static final long SAVE_MS = 60_000;

  private static final long WARN_INTERVAL_MS = 3_600_000;

  /**
   * The delay before retrying a block that could not be read, or whose damage could not be
   * reported.
   */
  private static final long RETRY_MS = 1_000;

  /** So many newly damaged blocks start a pass early. One alone is no sign of more. */
  private static final int MANY_DAMAGED = 2;

  /** Early passes are at least this far apart, so that a bad disk is not read to death. */
  private static final int EARLY_PASS_PERIODS = 3;

  private static final long MAX_EARLY_PASS_GAP_MS = Duration.ofDays(90).toMillis();

  private final Path directory;
  private final BlockStore store;
  private final ScrubPace pace;
  private final long earlyPassGapMs;
  private final LongSupplier clockMs;
  private final Predicate<BadBlock> damageListener;
  private final KnownDamage knownDamage = new KnownDamage();
  private final BlockCursor cursor;
  private ScrubState state;
  private ScrubState saved;
  private long savedMs;
  private long warnedMs;

  /** The blocks that others have found damaged since the last start of a pass. */
  private int newlyDamaged;

  /**
   * @param directory the disk's directory, where the progress is saved
   * @param damageListener receives damaged blocks; if it returns false, the block is offered again
   *     later
   */
  public DiskScrub(
      Path directory,
      BlockStore store,
      ScrubSettings settings,
      Predicate<BadBlock> damageListener) {
    this.directory = directory;
    this.store = store;
    this.damageListener = damageListener;
    pace = new ScrubPace(settings, store);
    earlyPassGapMs =
        Math.min(MAX_EARLY_PASS_GAP_MS, EARLY_PASS_PERIODS * settings.period().toMillis());
    clockMs = settings.clockMs();
    cursor = new BlockCursor(store);
    savedMs = clockMs.getAsLong();
    state = ScrubState.fresh(savedMs);
    saved = state;
  }

  /** Resumes from the last {@link #save()}. Reads the disk, which may hang. */
  public void resume() {
    long now = clockMs.getAsLong();
    state = ScrubState.load(directory, now);
    saved = state;
    state.damaged().forEach(block -> knownDamage.add(block, now));
  }

  /** Starts a pass now, unless this request number was already handled. */
  public void request(long number) {
    if (number > state.request()) {
      start(Reason.REQUEST, number);
    }
  }

  private void start(Reason reason, long request) {
    cursor.restart();
    newlyDamaged = 0;
    state = state.started(reason, request, clockMs.getAsLong());
    save();
  }

  /** The progress to report in heartbeats. */
  public ScrubReport.Pass progress() {
    ScrubState.Pass pass = state.pass();
    Activity running = pass.reason() == Reason.PERIOD ? Activity.BACKGROUND : Activity.FULL_SPEED;
    return new ScrubReport.Pass(
        state.request(),
        pass.ended() ? Activity.IDLE : running,
        pass.doneBytes(),
        state.completedMs(),
        !overdue().isEmpty());
  }

  /** Blocks found damaged and not yet seen repaired. */
  public int damagedBlocks() {
    return knownDamage.size();
  }

  /** When to call {@link #step} next, ms since 1970. Ask again within seconds. */
  public long nextMs() {
    return Math.min(Math.max(pace.earliestMs(), knownDamage.nextMs()), nextBlockMs());
  }

  private long nextBlockMs() {
    ScrubState.Pass pass = state.pass();
    return pace.nextMs(pass.ended() ? pace.nextPassMs(pass.startMs()) : 0, pass.reason());
  }

  /** Returns a warning if the pass has taken longer than the period, else an empty string. */
  public String overdue() {
    long dueMs = pace.nextPassMs(state.pass().startMs());
    return state.pass().ended() || clockMs.getAsLong() <= dueMs
        ? ""
        : "scrub overdue since " + Instant.ofEpochMilli(dueMs) + ": " + describeProgress();
  }

  /**
   * Returns a note for the operator if damage has started a pass or the scrub is overdue, else an
   * empty string.
   */
  public String notice() {
    return state.pass().reason() == Reason.DAMAGE
        ? "damage was found, verifying the whole disk: " + describeProgress()
        : overdue();
  }

  private String describeProgress() {
    return state.pass().doneBytes() + " of " + store.report().usedBytes() + " bytes verified";
  }

  /** Records damage that something else has found, and has reported to the master. */
  public void damaged(BlockKey block) {
    long now = clockMs.getAsLong();
    if (knownDamage.add(block, now)
        && ++newlyDamaged >= MANY_DAMAGED
        && state.pass().reason() == Reason.PERIOD
        && (state.earlyMs() == 0 || now - state.earlyMs() >= earlyPassGapMs)) {
      LOG.warn("Several blocks on the disk in {} are damaged: verifying the whole disk", directory);
      start(Reason.DAMAGE, state.request());
    }
  }

  /**
   * Checks the next block, or ends the pass, or starts the next one. Blocks for as long as one
   * block takes to read.
   */
  public void step() throws AshlarException {
    long now = clockMs.getAsLong();
    BlockKey due = knownDamage.next(now);
    if (due != null) {
      recheck(due, now);
    } else if (nextBlockMs() <= now) {
      advance(now);
    }
    if (now - savedMs >= SAVE_MS) {
      savedMs = now;
      if (!saved.equals(state.withDamaged(knownDamage.blocks()))) {
        save();
      }
    }
    warnIfOverdue(now);
  }

  private void advance(long now) throws AshlarException {
    if (state.pass().ended()) {
      start(Reason.PERIOD, state.request());
    }
    BlockEntry next = cursor.next(state.pass().after());
    if (next == null) {
      LOG.atLevel(state.pass().reason() == Reason.PERIOD ? Level.DEBUG : Level.INFO)
          .log("Finished a scrub of {}: {} damaged blocks", directory, knownDamage.size());
      state = state.ended(now);
      save();
    } else if (!next.sealed() || check(next.block(), next.length(), now)) {
      cursor.advance();
      state = state.checked(next.block(), next.length());
    }
  }

  /** A block that nothing can repair must neither be read every hour, nor keep its disk awake. */
  private void recheck(BlockKey block, long now) throws AshlarException {
    KnownDamage.Look last = knownDamage.settledLook(block);
    long usedBytes = store.report().usedBytes();
    if (last != null && last.usedBytes() == usedBytes) {
      knownDamage.add(block, now);
      return;
    }
    try {
      long length = store.stat(block).length();
      if (last != null && store.sealSegment(block) < last.segment()) {
        knownDamage.add(block, now);
        knownDamage.looked(block, new KnownDamage.Look(last.segment(), usedBytes));
      } else {
        check(block, length, now);
      }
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
      check(next, after.getFirst().length(), now);
    }
  }

  /** Verifies a block. Returns false if it has to be retried. */
  private boolean check(BlockKey block, long length, long now) throws AshlarException {
    pace.charge(length, state.pass().reason());
    KnownDamage.Look look;
    List<BadBlock> found;
    try {
      look = new KnownDamage.Look(store.currentSegment(), store.report().usedBytes());
      found = store.verify(List.of(block));
    } catch (AshlarException e) {
      if (e.code() != ErrorCode.RETRY) {
        throw e;
      }
      LOG.debug("{} on the disk in {} cannot be checked now", block, directory, e);
      pace.pause(RETRY_MS);
      return false;
    }
    if (found.isEmpty()) {
      knownDamage.remove(block);
      return true;
    }
    knownDamage.add(block, now);
    boolean reported = damageListener.test(found.getFirst());
    if (reported) {
      knownDamage.looked(block, look);
    } else {
      pace.pause(RETRY_MS);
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

  /** Saves the progress for the next start. */
  public void save() {
    savedMs = clockMs.getAsLong();
    saved = state.withDamaged(knownDamage.blocks());
    try {
      saved.save(directory);
    } catch (IOException e) {
      LOG.warn("Cannot save the scrub progress of {}: {}", directory, e.getMessage());
    }
  }
}
