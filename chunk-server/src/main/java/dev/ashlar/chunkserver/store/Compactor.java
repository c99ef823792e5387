package dev.ashlar.chunkserver.store;

import dev.ashlar.chunkserver.store.BlockLog.Segment;
import dev.ashlar.chunkserver.store.StoreState.Retired;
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
 * Gives back the space that hole punching alone does not: segments that hold mostly waste are
 * emptied to the end of the log and deleted, and bytes that nothing refers to (writes that were
 * never sealed) are found and punched once after a start. Works in small steps on the disk's
 * thread; the caller syncs after each.
 */
final class Compactor {
  private static final Logger LOG = LoggerFactory.getLogger(Compactor.class);

  /** Records looked at in one step. */
  private static final int STEP_RECORDS = 512;

  /** Bytes copied in one step, about. */
  private static final int STEP_BYTES = 4 << 20;

  /** With less room than this for new data, less waste is worth the copying. */
  private static final long TIGHT_BYTES = 1L << 30;

  /** The masters stop placing blocks soon after this. */
  private static final long NEARLY_FULL_BYTES = 64L << 20;

  /**
   * Free space that must remain while copying: the less is left to copy, the less, down to this.
   */
  private static final long LEAST_SPARE_BYTES = 16L << 20;

  private static final long MOST_SPARE_BYTES = 64L << 20;

  /** The active segment is closed early to free at least this much. */
  private static final long ROLL_WASTE_BYTES = 4L << 20;

  /** So many disks may share a file system, and take turns there when room is short. */
  private static final int TURNS = 16;

  /** Longer than an idle disk sleeps. */
  private static final long TURN_NS = 6_000_000_000L;

  private final StoreState state;
  private final StoreCore core;
  private final BlockMover mover;
  private final World world;

  /**
   * Segments not to look at again until the next start: already emptied, or unreadable, or damaged.
   */
  private final Set<Integer> done = new HashSet<>();

  /** Segments that were there at the start and may hold bytes that nothing refers to. */
  private final Set<Integer> unswept = new HashSet<>();

  private final Set<Long> fenced = new HashSet<>();
  private @Nullable Segment segment;
  private @Nullable SegmentScanner scan;
  private boolean sweeping;

  Compactor(StoreState state, StoreCore core, World world) {
    this.state = state;
    this.core = core;
    this.world = world;
    this.mover = new BlockMover(state, core);
    state.log.segments().forEach(s -> unswept.add(s.id()));
  }

  /** Does a little. Answers false if there is nothing to do at present. */
  boolean step() throws IOException {
    Segment at = segment;
    SegmentScanner records = scan;
    if (at == null || records == null) {
      return begin();
    }
    if (!sweeping && !fits(at)) {
      // Other disks of this file system copy too: whoever is left has room to end.
      leave();
      return false;
    }
    try {
      int copied = 0;
      for (int i = 0; i < STEP_RECORDS && copied < STEP_BYTES; i++) {
        LogRecord r = next(at, records);
        if (r == null) {
          finish(at, records);
          return true;
        }
        if (sweeping) {
          sweep(r);
        } else {
          copied += rescue(r, at.id());
        }
      }
    } catch (AshlarException e) {
      // No descriptor or no room: says nothing about the segment, which is begun anew later.
      LOG.debug("Disk {}: {} must wait", DiskName.id(state.log.disk()), SegmentName.of(at.id()), e);
      if (sweeping) {
        unswept.add(at.id());
      }
      leave();
      return false;
    } catch (UnreadableException e) {
      LOG.warn(
          "Disk {}: not compacting {}: {}",
          DiskName.id(state.log.disk()),
          SegmentName.of(at.id()),
          e.getMessage());
      abandon(at);
    }
    return true;
  }

  private static @Nullable LogRecord next(Segment at, SegmentScanner records)
      throws AshlarException, UnreadableException {
    try {
      return records.next();
    } catch (AshlarException e) {
      throw e; // no descriptor: the bytes may be as good as any
    } catch (IOException e) {
      throw new UnreadableException(
          SegmentName.of(at.id()) + " cannot be read: " + e.getMessage(), e);
    }
  }

  private boolean begin() throws IOException {
    boolean tight = core.full(TIGHT_BYTES) != null;
    Segment most = null;
    long mostWaste = 0;
    for (Segment s : state.log.segments()) {
      if (s.damaged() || done.contains(s.id())) {
        continue;
      }
      // All that a copy would take: else segments of tiny blocks would be copied again and again.
      long live = left(s);
      long waste = state.space.allocated(s.id()) - live;
      boolean idle = !state.log.isActive(s.id());
      if (idle && waste > mostWaste && waste > toleratedWaste(live, tight) && mayBegin(s)) {
        most = s;
        mostWaste = waste;
      } else if (!idle && worthRolling(live, waste) && fits(s) && roll()) {
        return true;
      } else if (unswept.remove(s.id()) && waste > live / 4) {
        start(s, true);
        return true;
      }
    }
    if (most == null) {
      return false;
    }
    start(most, false);
    return true;
  }

  /**
   * Even with hole punching, small blocks such as journal records leave waste that can fill a disk.
   */
  private boolean worthRolling(long live, long waste) throws IOException {
    if (!core.punching()) {
      return waste > Math.max(live, ROLL_WASTE_BYTES);
    }
    return waste > Math.max(toleratedWaste(live, true), ROLL_WASTE_BYTES)
        && !core.awaitsPunching()
        && core.full(NEARLY_FULL_BYTES) != null;
  }

  private long toleratedWaste(long live, boolean tight) {
    if (core.punching()) {
      return tight ? live / 8 : live;
    }
    return tight ? live / 16 : live / 4;
  }

  /** Closes the active segment so that it can be compacted. Returns false if that must wait. */
  private boolean roll() throws IOException {
    try {
      state.log.roll();
      core.sync();
      return true;
    } catch (AshlarException e) {
      LOG.debug("Cannot start a new segment now", e);
      return false;
    }
  }

  /** What a segment still has. */
  private long left(Segment s) {
    return state.space.live(s.id()) + state.space.records(s.id());
  }

  /** Whether there is room for a copy of that. */
  private boolean fits(Segment s) throws IOException {
    long left = left(s);
    long spare = Math.min(MOST_SPARE_BYTES, LEAST_SPARE_BYTES + left);
    return state.log.usableBytes() > left + core.spareBytes(spare);
  }

  /**
   * If all disks of a file system began at the same time, none might have room to end, and what was
   * copied until then gives nothing back: so each waits for its turn, unless there is room for all,
   * or it has most of what the file system holds, which only one can.
   */
  private boolean mayBegin(Segment s) throws IOException {
    long usable = state.log.usableBytes();
    return fits(s)
        && (usable > TURNS * left(s)
            || state.space.allocated() > (state.log.totalBytes() - usable) / 2
            || world.nanoTime() / TURN_NS % TURNS == Math.floorMod(state.log.disk(), TURNS));
  }

  private void start(Segment s, boolean sweep) throws IOException {
    sweeping = sweep;
    segment = s;
    // Behind what was synced, the file that is written may not have all of the log yet, or more.
    // What is to be swept was there at the start, which synced it.
    long end = state.log.isActive(s.id()) ? Address.position(state.log.synced()) : s.file().size();
    scan = new SegmentScanner(s.file(), state.log.disk(), s.id(), BlockLog.FILE_HEADER, end, 0);
    fenced.clear();
  }

  private void finish(Segment at, SegmentScanner records) {
    if (sweeping) {
      leave();
    } else if (!records.damage().isEmpty() || state.space.live(at.id()) > 0) {
      LOG.error(
          "Disk {}: {} has damaged records and cannot be compacted; its other blocks were moved",
          DiskName.id(state.log.disk()),
          SegmentName.of(at.id()));
      abandon(at);
    } else {
      core.retire(new Retired.File(at));
      abandon(at);
    }
  }

  private void abandon(Segment at) {
    done.add(at.id());
    leave();
  }

  private void leave() {
    segment = null;
    scan = null;
  }

  private void sweep(LogRecord r) throws IOException {
    if (r.type() == LogRecord.Type.DATA && r.payloadBytes() > 0) {
      List<Extent> unused =
          state.unused(r.key(), List.of(new Extent(r.payload(), r.payloadBytes())));
      if (!unused.isEmpty()) {
        core.retire(new Retired.Bytes(unused));
      }
    }
  }

  /** Carries on what a record of the segment still means. Answers the bytes copied. */
  private int rescue(LogRecord r, int leaving) throws IOException {
    BlockKey key = r.key();
    long epoch = r.epoch();
    int copied = 0;
    switch (r.type()) {
      case DATA -> copied = mover.move(key.chunk(), key.index(), leaving);
      case SEAL -> {
        BlockRow row = state.index.row(state.index.pending(), key);
        if (row != null && row.sealTo() == leaving) {
          // From this segment on still: its file may outlive a crash, and the seal with it.
          core.replaced(core.appendSeal(row.sealed(state.log.oldestFrom(row.sealFrom()), 0)));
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
   * A tombstone is needed as long as any other segment exists that may hold a seal it voids: seals
   * of its own segment go, or stay, together with it.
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
      core.appendSmall(LogRecord.Type.TOMBSTONE, r.key(), r.epoch(), r.group(), from, r.b());
    } else if (row.sealFrom() > from) {
      // The block exists again: its own tombstone, some day, must void the old seals too.
      core.replaced(core.appendSeal(row.sealed(from, 0)));
    }
  }

  private void fence(long chunk, long epoch) throws IOException {
    if (epoch == state.index.fence(state.index.pending(), chunk) && !fenced.contains(chunk)) {
      if (state.index.hasRow(state.index.pending(), chunk, 0)
          && !state.index.hasRow(state.index.pending(), chunk, epoch)) {
        fenced.add(chunk);
        core.appendSmall(LogRecord.Type.FENCE, new BlockKey(chunk, 0, 0), epoch, 0, 0, 0);
      }
    }
  }

  /** Bytes of the log that could not be read: says nothing about writing. */
  static final class UnreadableException extends IOException {
    private static final long serialVersionUID = 1L;

    UnreadableException(String message, @Nullable Throwable cause) {
      super(message, cause);
    }
  }
}
