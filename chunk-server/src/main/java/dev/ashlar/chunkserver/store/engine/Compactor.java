package dev.ashlar.chunkserver.store.engine;

import dev.ashlar.chunkserver.store.engine.StoreState.Retired;
import dev.ashlar.chunkserver.store.log.BlockLog;
import dev.ashlar.chunkserver.store.log.BlockLog.Segment;
import dev.ashlar.chunkserver.store.log.BlockRow;
import dev.ashlar.chunkserver.store.log.Extent;
import dev.ashlar.chunkserver.store.log.LogAddress;
import dev.ashlar.chunkserver.store.log.LogRecord;
import dev.ashlar.chunkserver.store.log.SegmentName;
import dev.ashlar.chunkserver.store.log.SegmentScanner;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.World;
import java.io.IOException;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reclaims the space that hole punching alone cannot. It copies the live records of mostly dead
 * segments to the end of the log and deletes those segments. Once after startup it also sweeps the
 * segments for unreferenced bytes, left by writes that were never sealed or by deletions that a
 * stop interrupted, and punches them out. Works in small steps on the disk's thread; the caller
 * syncs after each.
 */
final class Compactor {
  private static final Logger LOG = LoggerFactory.getLogger(Compactor.class);

  /** The maximum number of records processed in one step. */
  private static final int STEP_RECORDS = 512;

  /** No further record is begun after this time. On a hard disk, each one may cost a seek. */
  private static final long STEP_NS = 20_000_000;

  /**
   * While a disk is in use, a step is followed by a pause this many times as long, or by an equal
   * one if space is tight.
   */
  private static final int PAUSE_FACTOR = 3;

  /** The approximate limit on the bytes copied in one step. */
  private static final int STEP_BYTES = 4 << 20;

  /** With less free space than this, segments are compacted at a lower share of waste. */
  private static final long TIGHT_BYTES = 1L << 30;

  /** The free space at which a disk is nearly full. The masters stop using it soon after. */
  private static final long NEARLY_FULL_BYTES = 64L << 20;

  /**
   * The bounds of the free space that must remain during a copy. The requirement shrinks with the
   * bytes left to copy.
   */
  private static final long MIN_HEADROOM_BYTES = 16L << 20;

  private static final long MAX_HEADROOM_BYTES = 64L << 20;

  /**
   * The free space that must remain during this disk's time slot. The reserve may be partly gone:
   * btrfs reports its use late, and other programs may write to the file system.
   */
  private static final long HEADROOM_IN_TURN_BYTES = 2L << 20;

  /** The active segment is closed early to free at least this much. */
  private static final long ROLL_WASTE_BYTES = 4L << 20;

  /** Disks that share a nearly full file system compact in turns, using this many time slots. */
  private static final int TIME_SLOTS = 16;

  /** The length of a time slot, which must exceed the sleep of an idle disk. */
  private static final long TIME_SLOT_NS = 6_000_000_000L;

  private final StoreState state;
  private final StoreWriter writer;
  private final BlockMover mover;
  private final World world;

  /** Segments to skip until the next restart: already emptied, unreadable or damaged. */
  private final Set<Integer> done = new HashSet<>();

  /** Segments that existed at startup and may hold unreferenced bytes. */
  private final Set<Integer> unswept = new HashSet<>();

  private final Set<Long> fenced = new HashSet<>();
  private @Nullable Segment segment;
  private @Nullable SegmentScanner scan;
  private boolean sweeping;
  private long pausedUntilNs;

  Compactor(StoreState state, StoreWriter writer, World world) {
    this.state = state;
    this.writer = writer;
    this.world = world;
    this.mover = new BlockMover(state, writer);
    state.log.segments().forEach(s -> unswept.add(s.id()));
    pausedUntilNs = world.nanoTime();
  }

  boolean isScanning() {
    return scan != null;
  }

  /** Does a bounded amount of work. Returns false if there is nothing to do now. */
  boolean step(boolean diskInUse) throws IOException {
    Segment at = segment;
    SegmentScanner records = scan;
    if (at == null || records == null) {
      return begin();
    }
    if (!sweeping && !fits(at)) {
      // Other disks on this file system are compacting too. Back off so that they can finish.
      endScan();
      return false;
    }
    long startNs = world.nanoTime();
    if (diskInUse && startNs - pausedUntilNs < 0) {
      return false;
    }
    int pauseFactor = writer.capacity.full(TIGHT_BYTES) == null ? PAUSE_FACTOR : 1;
    try {
      int copied = 0;
      long tookNs = 0;
      for (int i = 0; i < STEP_RECORDS && copied < STEP_BYTES && tookNs < STEP_NS; i++) {
        LogRecord r = next(at, records);
        if (r == null) {
          finish(at, records);
          return true;
        }
        if (sweeping) {
          sweep(r);
        } else {
          copied += copyIfLive(r, at.id());
        }
        tookNs = world.nanoTime() - startNs;
        pausedUntilNs = startNs + (1 + pauseFactor) * tookNs;
      }
    } catch (AshlarException e) {
      // Out of descriptors or space. The segment is not at fault and is retried later.
      LOG.debug("Disk {}: {} must wait", DiskName.id(state.log.disk()), SegmentName.of(at.id()), e);
      if (sweeping) {
        unswept.add(at.id());
      }
      endScan();
      return false;
    } catch (UnreadableException e) {
      LOG.warn(
          "Disk {}: not compacting {}: {}",
          DiskName.id(state.log.disk()),
          SegmentName.of(at.id()),
          e.getMessage());
      skipUntilRestart(at);
    }
    return true;
  }

  private static @Nullable LogRecord next(Segment at, SegmentScanner records)
      throws AshlarException, UnreadableException {
    try {
      return records.next();
    } catch (AshlarException e) {
      throw e; // out of descriptors: not a sign of damage
    } catch (IOException e) {
      throw new UnreadableException(
          SegmentName.of(at.id()) + " cannot be read: " + e.getMessage(), e);
    }
  }

  private boolean begin() throws IOException {
    boolean tight = writer.capacity.full(TIGHT_BYTES) != null;
    Segment victim = null;
    long victimWaste = 0;
    for (Segment s : state.log.segments()) {
      if (s.damaged()
          || done.contains(s.id())
          || (!tight && writer.reclaimer.hasUnpunched(s.id()))) {
        continue;
      }
      // Record overhead counts as live, or segments of tiny blocks would be compacted endlessly.
      long live = liveBytes(s);
      long waste = state.space.allocated(s.id()) - live;
      boolean idle = !state.log.isActive(s.id());
      if (idle && waste > victimWaste && waste > toleratedWaste(live, tight) && mayBegin(s)) {
        victim = s;
        victimWaste = waste;
      } else if (!idle && worthRolling(live, waste) && fits(s) && roll()) {
        return true;
      } else if (unswept.remove(s.id()) && waste > live / 16) {
        start(s, true);
        return true;
      }
    }
    if (victim == null) {
      return false;
    }
    start(victim, false);
    return true;
  }

  /**
   * Even with hole punching, small blocks such as journal records leave waste that can fill a disk.
   */
  private boolean worthRolling(long live, long waste) throws IOException {
    if (!writer.reclaimer.punching()) {
      return waste > Math.max(live, ROLL_WASTE_BYTES);
    }
    return waste > Math.max(toleratedWaste(live, true), ROLL_WASTE_BYTES)
        && !writer.reclaimer.hasWork()
        && !writer.transaction.unsynced()
        && writer.capacity.full(NEARLY_FULL_BYTES) != null;
  }

  private long toleratedWaste(long live, boolean tight) {
    if (writer.reclaimer.punching()) {
      return tight ? live / 8 : live;
    }
    return tight ? live / 16 : live / 4;
  }

  /** Closes the active segment so that it can be compacted. Returns false if that must wait. */
  private boolean roll() throws IOException {
    try {
      state.log.roll();
      writer.sync();
      return true;
    } catch (AshlarException e) {
      LOG.debug("Cannot start a new segment now", e);
      return false;
    }
  }

  /** The live bytes of a segment, including record overhead. */
  private long liveBytes(Segment s) {
    return state.space.live(s.id()) + state.space.records(s.id());
  }

  /** Whether the file system has space for a copy of the segment's live bytes. */
  private boolean fits(Segment s) throws IOException {
    long left = liveBytes(s);
    long headroom =
        hasTurn()
            ? HEADROOM_IN_TURN_BYTES
            : Math.min(MAX_HEADROOM_BYTES, MIN_HEADROOM_BYTES + left);
    return state.log.usableBytes() > left + writer.capacity.headroomBytes(headroom);
  }

  /**
   * If all disks of a file system started at once, none might have the space to finish, and a
   * partial copy frees nothing. So a disk waits for its turn, unless there is space for all.
   */
  private boolean mayBegin(Segment s) throws IOException {
    return fits(s) && (state.log.usableBytes() > TIME_SLOTS * liveBytes(s) || hasTurn());
  }

  /** True in this disk's time slot, and while it holds more than half of the used space. */
  private boolean hasTurn() throws IOException {
    return state.space.allocated() > (state.log.totalBytes() - state.log.usableBytes()) / 2
        || world.nanoTime() / TIME_SLOT_NS % TIME_SLOTS
            == Math.floorMod(state.log.disk(), TIME_SLOTS);
  }

  private void start(Segment s, boolean sweep) throws IOException {
    sweeping = sweep;
    segment = s;
    // Beyond the synced address, the active file may be shorter or longer than the log. The records
    // to sweep predate startup, which synced them.
    long end =
        state.log.isActive(s.id()) ? LogAddress.position(state.log.synced()) : s.file().size();
    scan = new SegmentScanner(s.file(), state.log.disk(), s.id(), BlockLog.FILE_HEADER, end, 0);
    fenced.clear();
  }

  private void finish(Segment at, SegmentScanner records) {
    if (sweeping) {
      endScan();
    } else if (!records.damage().isEmpty() || liveBytes(at) > 0) {
      LOG.error(
          "Disk {}: {} has damaged records and cannot be compacted; its other blocks were moved",
          DiskName.id(state.log.disk()),
          SegmentName.of(at.id()));
      skipUntilRestart(at);
    } else {
      writer.transaction.retire(new Retired.File(at));
      skipUntilRestart(at);
    }
  }

  private void skipUntilRestart(Segment at) {
    done.add(at.id());
    endScan();
  }

  private void endScan() {
    segment = null;
    scan = null;
  }

  private void sweep(LogRecord r) throws IOException {
    if (r.type() == LogRecord.Type.DATA && r.payloadBytes() > 0) {
      List<Extent> unused =
          state.unused(r.key(), List.of(new Extent(r.payload(), r.payloadBytes())));
      if (!unused.isEmpty()) {
        writer.transaction.retire(new Retired.Bytes(unused));
      }
    }
  }

  /**
   * Rewrites a record at the end of the log if it is still needed. Returns the data bytes copied.
   */
  private int copyIfLive(LogRecord r, int leaving) throws IOException {
    BlockKey key = r.key();
    long epoch = r.epoch();
    int copied = 0;
    switch (r.type()) {
      case DATA -> copied = mover.move(key.chunk(), key.index(), leaving);
      case SEAL -> {
        BlockRow row = state.index.row(state.index.pending(), key);
        if (row != null && row.sealTo() == leaving) {
          // Keep this segment in the seal range: its file, with the old seal, may survive a crash.
          writer.transaction.replace(
              writer.appender.appendSeal(row.sealed(state.log.oldestFrom(row.sealFrom()), 0)));
        }
      }
      case TOMBSTONE -> tombstone(r, leaving);
      case FENCE, MARK -> {}
    }
    if (epoch > 0) {
      fence(key.chunk(), epoch);
    }
    return copied;
  }

  /**
   * A tombstone is needed while another segment exists that may hold a seal that it cancels. Seals
   * in its own segment are deleted together with it.
   */
  private void tombstone(LogRecord r, int leaving) throws IOException {
    int from = state.log.oldestFrom((int) r.a());
    if (from == leaving) {
      from = state.log.oldestFrom(leaving + 1);
    }
    if (from > r.b()) {
      return;
    }
    BlockRow row = state.index.row(state.index.pending(), r.key());
    if (row == null) {
      writer.appender.appendSmall(
          LogRecord.Type.TOMBSTONE, r.key(), r.epoch(), r.group(), from, r.b());
    } else if (row.sealFrom() > from) {
      // The block exists again, so its future tombstone must cancel the old seals too.
      writer.transaction.replace(writer.appender.appendSeal(row.sealed(from, 0)));
    }
  }

  private void fence(long chunk, long epoch) throws IOException {
    if (epoch == state.index.fence(state.index.pending(), chunk) && !fenced.contains(chunk)) {
      if (state.index.hasRow(state.index.pending(), chunk, 0)
          && !state.index.hasRow(state.index.pending(), chunk, epoch)) {
        fenced.add(chunk);
        writer.appender.appendSmall(
            LogRecord.Type.FENCE, new BlockKey(chunk, 0, 0), epoch, 0, 0, 0);
      }
    }
  }

  /** A part of the log is unreadable. This does not fail the disk, which may still be writable. */
  static final class UnreadableException extends IOException {
    private static final long serialVersionUID = 1L;

    UnreadableException(String message, @Nullable Throwable cause) {
      super(message, cause);
    }
  }
}
