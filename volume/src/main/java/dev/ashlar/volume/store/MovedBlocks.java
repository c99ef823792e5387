package dev.ashlar.volume.store;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.volume.map.Extent;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.ToLongFunction;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Tells the blocks that a volume's writer has only moved within its log from those that it has
 * changed, by their content. That keeps the volume's store from holding a moved block twice.
 *
 * <p>A writer moves blocks when it cleans its log. It does so while the volume has no store, or
 * while the job that maintains the store is far behind, and goes on for a moment after a snapshot,
 * until it hears of it. Not thread-safe.
 */
final class MovedBlocks {
  /** More than a writer moves in that moment. */
  private static final long SUSPECT_BLOCKS = (256 << 20) / BLOCK_BYTES;

  /** A log with a store moves nothing while less than this share of the store is unabsorbed. */
  private static final int OVERDUE_DIVISOR = 32;

  private static final int BLOCKS_PER_READ = 1024;

  private record Suspect(LogDelta.Change change, long oldPosition) {}

  private final LogLayer log;

  /** Null unless the writer may have been cleaning at the time of this version. */
  private final @Nullable LogLayer earlier;

  private final List<Suspect> suspects = new ArrayList<>();
  private int blocks;

  /**
   * @param storedBytes the live data of the store
   */
  MovedBlocks(@Nullable LogLayer earlier, LogLayer log, long storedBytes) {
    boolean applies =
        earlier != null
            && log.base().hasStore()
            && (!earlier.base().hasStore()
                || (earlier.blocks() - earlier.base().floor()) * BLOCK_BYTES
                    > storedBytes / OVERDUE_DIVISOR);
    this.earlier = applies ? earlier : null;
    this.log = log;
  }

  /** Notes a change, with the extent that the earlier version has in its place. */
  void note(LogDelta.Change change, Extent old) {
    long position = change.extent().position();
    if (earlier != null
        && old.isMapped()
        && position >= earlier.blocks()
        && position < earlier.blocks() + SUSPECT_BLOCKS) {
      suspects.add(new Suspect(change, old.position()));
      blocks += old.count();
    }
  }

  /** Whether it is time to call {@link #removeFrom}. */
  boolean isFull() {
    return blocks >= BLOCKS_PER_READ;
  }

  /** Returns the noted changes without the moved blocks. Unreadable blocks stay changes. */
  List<LogDelta.Change> removeFrom(List<LogDelta.Change> changes) throws AshlarException {
    LogLayer before = earlier;
    Map<LogDelta.Change, BitSet> differing = new HashMap<>();
    if (before != null && !suspects.isEmpty()) {
      Calls.attempt(() -> compare(before, differing), ErrorCode.DATA_LOST, ErrorCode.DATA_AWAY);
    }
    suspects.clear();
    blocks = 0;
    return changes.stream()
        .flatMap(change -> {
          BitSet kept = differing.get(change);
          return kept == null ? Stream.of(change) : parts(change, kept).stream();
        })
        .toList();
  }

  private void compare(LogLayer before, Map<LogDelta.Change, BitSet> differing)
      throws AshlarException {
    ByteBuffer[] old = read(before, Suspect::oldPosition);
    ByteBuffer[] now = read(log, suspect -> suspect.change.extent().position());
    for (int i = 0; i < old.length; i++) {
      BitSet changed = new BitSet();
      for (int at = 0; at < old[i].capacity(); at += BLOCK_BYTES) {
        changed.set(
            at / BLOCK_BYTES, !old[i].slice(at, BLOCK_BYTES).equals(now[i].slice(at, BLOCK_BYTES)));
      }
      differing.put(suspects.get(i).change, changed);
    }
  }

  private ByteBuffer[] read(LogLayer source, ToLongFunction<Suspect> position)
      throws AshlarException {
    ByteBuffer[] buffers =
        suspects.stream()
            .map(suspect -> ByteBuffer.allocate(suspect.change.extent().count() * BLOCK_BYTES))
            .toArray(ByteBuffer[]::new);
    source
        .data()
        .read(suspects.stream().mapToLong(position).map(at -> at * BLOCK_BYTES).toArray(), buffers);
    return buffers;
  }

  private static List<LogDelta.Change> parts(LogDelta.Change change, BitSet blocks) {
    List<LogDelta.Change> parts = new ArrayList<>();
    for (int from = blocks.nextSetBit(0), to; from >= 0; from = blocks.nextSetBit(to)) {
      to = blocks.nextClearBit(from);
      Extent extent = new Extent(change.extent().position() + from, to - from);
      parts.add(new LogDelta.Change(change.block() + from, extent));
    }
    return parts;
  }
}
