package dev.ashlar.chunkserver.store.engine;

import dev.ashlar.chunkserver.store.engine.StoreState.Retired;
import dev.ashlar.chunkserver.store.io.NoSpaceException;
import dev.ashlar.chunkserver.store.log.BlockLog;
import dev.ashlar.chunkserver.store.log.Extent;
import dev.ashlar.chunkserver.store.log.ExtentLists;
import dev.ashlar.chunkserver.store.log.LogAddress;
import dev.ashlar.chunkserver.store.log.SegmentName;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.internal.errors.Invariant;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BooleanSupplier;
import java.util.function.LongConsumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Deletes retired segments and punches holes for retired extents. Disk's thread only. */
final class SpaceReclaimer {
  private static final Logger LOG = LoggerFactory.getLogger(SpaceReclaimer.class);

  private final StoreState state;
  private final int punchBytes;
  private final ArrayDeque<Extent> unpunched = new ArrayDeque<>();

  /** Holes in a {@linkplain #isPrefilled prefilled} segment, which wait until it ends. */
  private final ArrayDeque<Extent> postponed = new ArrayDeque<>();

  /** By segment id; no entry is 0. */
  private final Map<Integer, Long> unpunchedBySegment = new HashMap<>();

  private long unpunchedBytes;
  private boolean punching;

  SpaceReclaimer(StoreState state, int punchBytes, boolean punching) {
    this.state = state;
    this.punchBytes = punchBytes;
    this.punching = punching;
  }

  /** Whether the file system frees space when holes are punched. */
  boolean punching() {
    return punching;
  }

  boolean hasWork() {
    return unpunchedBytes > 0 || state.epochs.hasRetired();
  }

  boolean hasPostponed() {
    return !postponed.isEmpty();
  }

  /** Whether holes are still to be punched into a segment. */
  boolean hasUnpunched(int segment) {
    return unpunchedBySegment.containsKey(segment);
  }

  private void count(Extent hole, int sign) {
    long bytes = (long) sign * hole.length();
    unpunchedBytes += bytes;
    unpunchedBySegment.merge(
        LogAddress.segment(hole.address()), bytes, (a, b) -> a + b == 0 ? null : a + b);
  }

  long unpunchedBytes() {
    return unpunchedBytes;
  }

  /**
   * Frees some space that no reader uses any more. Returns false if there was nothing to do.
   *
   * @param maxBytes punching stops after the hole that reaches this size; without a limit, no hole
   *     is postponed
   * @param hasTime asked after each hole, because requests wait meanwhile, and a hole may cost a
   *     seek
   */
  boolean step(long maxBytes, LongConsumer punched, BooleanSupplier hasTime) throws IOException {
    List<Retired> retired = state.epochs.takeReclaimable();
    List<Extent> extents = new ArrayList<>();
    for (Retired item : retired) {
      switch (item) {
        case Retired.Bytes b -> extents.addAll(b.extents());
        case Retired.File f -> delete(f.segment());
      }
    }
    for (Extent e : ExtentLists.merge(extents)) {
      if (e.length() >= punchBytes) {
        (isPrefilled(e) ? postponed : unpunched).add(e);
        count(e, 1);
      }
    }
    while (!postponed.isEmpty()
        && (maxBytes == Long.MAX_VALUE || !isPrefilled(postponed.getFirst()))) {
      unpunched.add(postponed.remove());
    }
    return punch(maxBytes, punched, hasTime) || !retired.isEmpty();
  }

  private void delete(BlockLog.Segment segment) throws IOException {
    int id = segment.id();
    Invariant.check(
        state.space.isUnused(id),
        () ->
            "%s is to be deleted, but counts %d live bytes and %d bytes of needed records"
                .formatted(SegmentName.of(id), state.space.live(id), state.space.records(id)));
    state.checkpointer.beforeDeleting(id);
    state.log.drop(segment);
    state.space.drop(id);
  }

  /** A hole lies in records that are complete, and so never where the log still grows. */
  private void requireWritten(Extent hole) {
    boolean active = state.log.isActive(LogAddress.segment(hole.address()));
    Invariant.check(
        LogAddress.position(hole.address()) >= BlockLog.FILE_HEADER
            && (!active || hole.end() <= state.log.synced()),
        () ->
            "A hole of %d bytes at %s is outside the synced records, which end at %s"
                .formatted(
                    hole.length(),
                    LogAddress.text(hole.address()),
                    LogAddress.text(state.log.synced())));
  }

  private boolean isPrefilled(Extent hole) {
    BlockLog.Segment segment = state.log.segment(LogAddress.segment(hole.address()));
    return segment != null && segment.file().isPrefilled();
  }

  /** Takes the next hole. A large one is split at a page boundary. */
  private Extent nextHole() {
    Extent whole = unpunched.remove();
    int length =
        PunchRate.BURST_BYTES
            - (int) (LogAddress.position(whole.address()) % PunchRate.BURST_BYTES);
    if (whole.length() <= PunchRate.BURST_BYTES) {
      return whole;
    }
    unpunched.addFirst(new Extent(whole.address() + length, whole.length() - length));
    return new Extent(whole.address(), length);
  }

  private boolean punch(long maxBytes, LongConsumer punched, BooleanSupplier hasTime)
      throws IOException {
    boolean any = false;
    long bytes = 0;
    for (int left = unpunched.size(); left > 0 && bytes < maxBytes; left--) {
      Extent e = nextHole();
      count(e, -1);
      BlockLog.Segment segment = state.log.segment(LogAddress.segment(e.address()));
      if (segment != null && punching) {
        requireWritten(e);
        try {
          punching = segment.file().punch(LogAddress.position(e.address()), e.length());
          state.space.allocated(segment.id(), segment.file().allocated());
          bytes += e.length();
          punched.accept(e.length());
          any = true;
        } catch (AshlarException | NoSpaceException ex) {
          // No file descriptor, or no space to split the file's extent. A later step retries.
          LOG.debug("Disk {}: deallocation of {} postponed", DiskName.id(state.log.disk()), e, ex);
          unpunched.add(e);
          count(e, 1);
        }
      }
      if (!hasTime.getAsBoolean()) {
        break;
      }
    }
    return any;
  }
}
