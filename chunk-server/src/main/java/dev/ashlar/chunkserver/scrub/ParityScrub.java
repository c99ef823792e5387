package dev.ashlar.chunkserver.scrub;

import dev.ashlar.chunkserver.store.BlockStore;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.MasterRequest.BlockEntry;
import dev.ashlar.protocol.message.MasterRequest.DiskState;
import dev.ashlar.protocol.message.ScrubReply;
import dev.ashlar.protocol.message.ScrubReport;
import dev.ashlar.protocol.message.ScrubReport.Activity;
import java.io.IOException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Compares parity with data for one disk's share of the chunks. Checksums cannot find parity that a
 * writer computed wrongly. Separate from {@link DiskScrub}, which must go on without the network.
 * One thread, which also decides when to step.
 *
 * <p>Chunks are immutable, so one comparison suffices. The log's order tells which blocks are new:
 * a pass starts at the oldest segment with a block that the previous pass may have missed. A chunk
 * is compared again if its responsible block was rebuilt or moved, which gives it a new seal.
 */
public final class ParityScrub {
  private static final Logger LOG = LoggerFactory.getLogger(ParityScrub.class);
  private static final long SAVE_MS = 60_000;
  private static final long RETRY_MS = 1_000;

  /** A chunk is tried for this long while its disks may be spinning up. */
  private static final long WAKING_MS = 40_000;

  /** Bounds the lookups at the leader when chunks are tiny. */
  private static final long MIN_CHUNK_MS = 5;

  private final Path directory;
  private final BlockStore store;
  private final ScrubPace pace;

  private final LongSupplier clockMs;
  private final ParityRepair repair;
  private final BlockCursor walk;

  /** By placement group; cleared for each pass. */
  private final Map<Long, Policy> policies = new HashMap<>();

  private ParityProgress state;

  private long savedMs;
  private boolean retried;
  private long firstTryMs;

  /** Resumes from the saved progress. Reads the disk, which may hang. */
  public ParityScrub(
      Path directory, BlockStore store, ScrubSettings settings, ParityRepair repair) {
    this.directory = directory;
    this.store = store;
    this.repair = repair;
    clockMs = settings.clockMs();
    pace = new ScrubPace(settings, store);
    walk = new BlockCursor(store);
    savedMs = clockMs.getAsLong();
    state = ParityProgress.load(directory, savedMs);
  }

  /** The block whose disk compares the chunk: block 0 or a parity block, which every chunk has. */
  static int responsibleIndex(Policy policy, long chunk) {
    // Hashed, since the chunk ids of a group may come in strides.
    int choice = (int) ((chunk * 0x9E3779B97F4A7C15L >>> 33) % (policy.m() + 1));
    return choice == 0 ? 0 : policy.k() + choice - 1;
  }

  /** Restarts the pass at full speed, unless this request number was already handled. */
  public void request(long number) {
    if (number > state.request()) {
      restart(number, Activity.FULL_SPEED);
    }
  }

  private void restart(long number, Activity speed) {
    state = state.restarted(number, speed, clockMs.getAsLong());
    walk.restart();
    policies.clear();
    save();
  }

  /** When to call {@link #step} next, ms since 1970. Ask again within seconds. */
  public long nextMs() {
    boolean ended = state.activity() == Activity.IDLE;
    return pace.nextMs(ended ? pace.nextPassMs(state.startMs()) : 0, reason());
  }

  private ScrubPace.Reason reason() {
    return state.activity() == Activity.FULL_SPEED
        ? ScrubPace.Reason.REQUEST
        : ScrubPace.Reason.PERIOD;
  }

  /**
   * Processes the next block.
   *
   * @throws AshlarException if the leader or the disk does not answer; the step can be repeated
   */
  public void step() throws AshlarException {
    if (state.activity() == Activity.IDLE) {
      restart(state.request(), Activity.BACKGROUND);
    }
    if (state.nextComparedBelow() == ParityProgress.NOT_BEGUN) {
      state = state.repeatingFrom(store.currentSegment());
    }
    BlockEntry block = walk.next(state.after());
    if (block == null) {
      state = state.completed(clockMs.getAsLong());
      save();
      return;
    }
    firstTryMs = retried ? firstTryMs : clockMs.getAsLong();
    Outcome outcome = block.sealed() ? compare(block) : Outcome.DONE;
    retried = outcome == Outcome.RETRY;
    if (!retried) {
      walk.advance();
      state = state.advanced(block, outcome == Outcome.SKIPPED);
    }
    if (clockMs.getAsLong() - savedMs >= SAVE_MS) {
      save();
    }
  }

  private enum Outcome {
    DONE,
    RETRY,
    SKIPPED
  }

  private Outcome compare(BlockEntry block) throws AshlarException {
    BlockKey key = block.block();
    Policy known = policies.get(block.group());
    if (known != null && !isResponsible(known, key)) {
      return Outcome.DONE;
    }
    int segment = store.sealSegment(key);
    if (segment == 0 || segment < state.comparedBelow()) {
      return Outcome.DONE;
    }
    pace.pause(MIN_CHUNK_MS);
    ScrubReply.Located located = repair.locate(block.group(), key.chunk());
    ChunkPlace chunk = located.place();
    if (chunk == null || chunk.version() != key.version()) {
      if (chunk == null || chunk.version() < key.version()) {
        state = state.repeatingFrom(segment); // it may still be committed
      }
      return Outcome.DONE;
    }
    Policy policy = policies.computeIfAbsent(block.group(), _ -> Policy.parse(located.policy()));
    if (!isResponsible(policy, key)) {
      return Outcome.DONE;
    }
    pace.charge(chunk.storedLength(), reason());
    try {
      repair.run(policy, chunk);
      forgetMismatch(key);
      return Outcome.DONE;
    } catch (AshlarException e) {
      LOG.debug("Cannot compare the parity of {}: {}", key, e.getMessage());
      boolean mayBeWaking =
          e.code() == ErrorCode.TIMEOUT && clockMs.getAsLong() - firstTryMs < WAKING_MS;
      if ((retried && !mayBeWaking) || e.code() == ErrorCode.DATA_AWAY) {
        state = state.repeatingFrom(segment);
        return Outcome.SKIPPED;
      }
      pace.pause(RETRY_MS); // it may have been moved or deleted meanwhile
      return Outcome.RETRY;
    }
  }

  private static boolean isResponsible(Policy policy, BlockKey block) {
    return policy.m() > 0 && responsibleIndex(policy, block.chunk()) == block.index();
  }

  private void forgetMismatch(BlockKey block) {
    if (state.mismatched().contains(block)) {
      state =
          state.withMismatched(
              state.mismatched().stream().filter(other -> !other.equals(block)).toList());
      save();
    }
  }

  /** Drops the findings for blocks that have left this disk. */
  public void forgetDeleted() throws AshlarException {
    for (BlockKey block : state.mismatched()) {
      if (!Calls.attempt(() -> store.stat(block), ErrorCode.VERSION_GONE)) {
        forgetMismatch(block);
      }
    }
  }

  /** For heartbeats; the fields about checksums are left empty. */
  public ScrubReport report() {
    boolean overdue =
        state.activity() != Activity.IDLE && clockMs.getAsLong() > pace.nextPassMs(state.startMs());
    return new ScrubReport(
        ScrubReport.Pass.UNKNOWN,
        new ScrubReport.Pass(
            state.request(), state.activity(), state.doneBytes(), state.completedMs(), overdue),
        0,
        state.skippedChunks(),
        state.mismatched().stream().mapToLong(BlockKey::chunk).toArray());
  }

  /** Keeps the progress for the next start, unless the path no longer holds this disk. */
  public void save() {
    savedMs = clockMs.getAsLong();
    store.check();
    if (store.report().state() == DiskState.FAILED) {
      return;
    }
    try {
      state.save(directory);
    } catch (IOException e) {
      LOG.warn("Cannot save the parity scrub progress in {}: {}", directory, e.getMessage());
    }
  }
}
