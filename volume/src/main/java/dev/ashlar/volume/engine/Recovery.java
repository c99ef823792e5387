package dev.ashlar.volume.engine;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.volume.log.Blocks;
import dev.ashlar.volume.log.Footer;
import dev.ashlar.volume.log.LogBase;
import dev.ashlar.volume.log.LogEntry;
import dev.ashlar.volume.log.LogSource;
import dev.ashlar.volume.log.NumberList;
import dev.ashlar.volume.log.ReadAheadLog;
import dev.ashlar.volume.map.Extent;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;

/**
 * Rebuilds the in-memory state of a volume from its log, when the volume is opened.
 *
 * <p>The log is a series of <i>batches</i>, and its positions count 4 KiB blocks. A batch ends with
 * a {@link Footer}, which lists its writes and trims, and points to the previous footer and to the
 * latest checkpoint. A <i>checkpoint</i> saves the pages of the block map, and then a
 * <i>manifest</i> with the map's root and the segment table. Recovery follows the footers back to
 * that manifest, loads it, and replays the later batches.
 *
 * <p>A volume with snapshots keeps its older content in a store. The log then holds only the
 * changes to one state of that store, its <i>base</i>. The base includes everything that was logged
 * before a position, the <i>floor</i>.
 */
final class Recovery {
  /**
   * Blocks that were written or trimmed.
   *
   * @param extent their data in the log, or their trim as encoded by {@link Extent#zeroedAt}
   */
  record Change(long block, Extent extent) {}

  private Recovery() {}

  static VolumeState recover(LogSource source, VolumeConfig config) throws AshlarException {
    return recover(source, config, Long.MAX_VALUE);
  }

  /**
   * Fails with TOO_LARGE if the map outgrows {@code maxMapBytes}. The pages that a replay changes
   * cannot be evicted, and their writer may have had more memory. The error advises attaching the
   * volume, because a writer opens the log without this limit, and its next checkpoint shortens the
   * replay.
   */
  static VolumeState recover(LogSource source, VolumeConfig config, long maxMapBytes)
      throws AshlarException {
    ReadAheadLog log = new ReadAheadLog(source);
    Footer last = Footer.readLast(log);
    Deque<Footer> footers = new ArrayDeque<>(List.of(last));
    while (footers.getFirst().start() > last.checkpoint()) {
      footers.addFirst(Footer.read(log, footers.getFirst().previous()));
    }
    // The manifest ends in the first batch whose footer points at it.
    List<Footer> manifestBatches = new ArrayList<>();
    do {
      manifestBatches.add(footers.removeFirst());
    } while (manifestBatches.getLast().checkpoint() != last.checkpoint());
    NumberList manifest = readManifest(log, manifestBatches);

    VolumeState state = new VolumeState(log, config, last.segmentBlocks());
    LogBase base = Footer.readBase(log, last.position());
    state.change(() -> {
      state.tail.setBase(base);
      state.map.restore(manifest);
      manifestBatches.forEach(footer -> state.segments.extendThrough(footer.position()));
      loadPages(footers, state);
      for (Footer footer : footers) {
        replay(footer, state);
        if (state.map.memoryBytes() > maxMapBytes) {
          throw new AshlarException(
              ErrorCode.TOO_LARGE,
              "Replaying its log takes more than "
                  + maxMapBytes
                  + " bytes of memory; attach it once");
        }
      }
      // A writer drops the extents before the floor from its map without logging that. So the
      // counts are comparable only in a log without a floor.
      if (base.floor() == 0 && state.map.mappedBlocks() != last.mappedBlocks()) {
        throw Blocks.corrupt("block count", last.position());
      }
      state.tail.resumeAfter(last, footers.size());
    });
    log.stop();
    return state;
  }

  /** Caches the map pages that a replay changes, in the order in which checkpoints store them. */
  private static void loadPages(Deque<Footer> footers, VolumeState state) throws AshlarException {
    long[] blocks =
        footers.stream()
            .flatMap(footer -> footer.entries().stream())
            .filter(entry -> entry.kind() == LogEntry.Kind.DATA)
            .mapToLong(LogEntry::block)
            .sorted()
            .toArray();
    for (long block : blocks) {
      var _ = state.map.seek(block);
    }
  }

  /**
   * Replays the batches that another process has appended. Returns false, and changes nothing, if
   * they include a checkpoint, which may have freed segments that this state refers to. The caller
   * must then open the volume again.
   */
  static boolean catchUp(VolumeState state) throws AshlarException {
    Footer last = Footer.readLast(state.source);
    if (last.checkpoint() != state.locked(state.tail::checkpoint)) {
      return false;
    }
    long end = state.locked(state.tail::end);
    Deque<Footer> footers = new ArrayDeque<>(List.of(last));
    while (footers.getFirst().previous() >= end) {
      footers.addFirst(Footer.read(state.source, footers.getFirst().previous()));
    }
    state.change(() -> {
      for (Footer footer : footers) {
        replay(footer, state);
      }
      state.tail.resumeAfter(last, state.tail.batchesSinceCheckpoint() + footers.size());
    });
    return true;
  }

  static NumberList readManifest(LogSource log, List<Footer> batches) throws AshlarException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    for (Footer footer : batches) {
      List<LogEntry> entries = footer.entries();
      if (entries.isEmpty() || entries.getLast().kind() != LogEntry.Kind.MANIFEST) {
        throw Blocks.corrupt("manifest", footer.position());
      }
      byte[] part = new byte[entries.getLast().count() * BLOCK_BYTES];
      log.read(footer.position() * BLOCK_BYTES - part.length, ByteBuffer.wrap(part));
      bytes.writeBytes(part);
    }
    return NumberList.decode(bytes.toByteArray(), "manifest", batches.getFirst().start());
  }

  /** Applies the writes and trims of a batch. Pages of an unfinished checkpoint are garbage. */
  private static void replay(Footer footer, VolumeState state) throws AshlarException {
    state.segments.extendThrough(footer.position());
    apply(changes(footer), state);
  }

  static List<Change> changes(Footer footer) {
    List<Change> changes = new ArrayList<>();
    long position = footer.start();
    for (LogEntry entry : footer.entries()) {
      switch (entry.kind()) {
        case DATA -> changes.add(new Change(entry.block(), new Extent(position, entry.count())));
        case TRIM ->
            changes.add(
                new Change(entry.block(), new Extent(Extent.zeroedAt(position), entry.count())));
        case MAP_PAGE, MANIFEST -> {}
      }
      position += entry.payloadBlocks();
    }
    return changes;
  }

  static void apply(Iterable<Change> changes, VolumeState state) throws AshlarException {
    for (Change change : changes) {
      // With a store, an unmapped block shows the base's content, so a trim must stay in the map.
      boolean unmaps = !change.extent.isMapped() && !state.tail.base().hasStore();
      state.map.assign(
          change.block,
          unmaps ? new Extent(Extent.UNMAPPED, change.extent.count()) : change.extent);
    }
  }
}
