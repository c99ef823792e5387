package dev.ashlar.volume.engine;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.volume.engine.VolumeReader.Fragment;
import dev.ashlar.volume.log.LogPosition;
import dev.ashlar.volume.log.LogWriter;
import dev.ashlar.volume.log.SegmentTable;
import dev.ashlar.volume.map.Extent;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * Restores the sequential layout of a volume after random writes. It finds the aligned MiBs whose
 * blocks are scattered over the volume's log, and rewrites them to the end of the log in address
 * order. The {@link Cleaner} reclaims the old copies.
 *
 * @param sharedEnd blocks in the segments before this position stay, because copies would take
 *     space
 */
record Defragmenter(VolumeState state, LongSupplier sharedEnd) {
  private static final int UNIT_BLOCKS = (1 << 20) / BLOCK_BYTES;

  /** A unit is fragmented from this many jumps in the log; one overwritten block causes two. */
  private static final int MIN_JUMPS = 16;

  /** Like a sequential writer's, so that a window of read-ahead has one request for each disk. */
  private static final int CHUNK_BYTES = 4 << 20;

  /** About one request for each disk. Concurrent requests would make it seek between them. */
  private static final int FRAGMENTS_PER_READ = 96;

  /** A segment is sorted if its pieces of one buffer go backwards this many times. */
  private static final int MIN_DESCENTS = 4;

  /** The same if the map of the scattered ranges exceeds its cache; a buffer spans 22 pages. */
  private static final int MIN_UNCACHED_DESCENTS = 24;

  private static final int MAP_BYTES_PER_EXTENT = 21;

  /** That pays only if the segment also has this many times as much for other buffers. */
  private static final int MIN_OTHER_FACTOR = 3;

  private record Piece(long block, long position, int count) {}

  /** Returns the first block of the first fragmented unit in a range, or the end of the range. */
  long find(long from, long to) throws AshlarException {
    for (long block = from; block < to; ) {
      Extent extent = state.lookup(block, to - block);
      long unit = block - block % UNIT_BLOCKS;
      if (!extent.isMapped()) {
        block += extent.count();
      } else if (jumps(pieces(unit)) >= MIN_JUMPS) {
        return unit;
      } else {
        block = unit + UNIT_BLOCKS;
      }
    }
    return to;
  }

  private List<Piece> pieces(long unit) throws AshlarException {
    List<Piece> pieces = new ArrayList<>();
    for (long block = unit; block < unit + UNIT_BLOCKS; ) {
      Extent extent = state.lookup(block, unit + UNIT_BLOCKS - block);
      if (extent.isMapped() && !isShared(extent.position())) {
        pieces.add(new Piece(block, extent.position(), extent.count()));
      }
      block += extent.count();
    }
    return pieces;
  }

  private boolean isShared(long position) {
    return state.segments.segmentOf(position) < sharedEnd.getAsLong();
  }

  private static int jumps(List<Piece> pieces) {
    int jumps = 0;
    for (int i = 1; i < pieces.size(); i++) {
      long gap = pieces.get(i).position - pieces.get(i - 1).position - pieces.get(i - 1).count;
      jumps += gap < 0 || gap > 1 ? 1 : 0; // a footer may lie between them
    }
    return jumps;
  }

  /**
   * Rewrites as many units of a range as fit into the buffer, except for blocks that change
   * meanwhile. It reads them in the order of the log, which is one sweep over the disks.
   *
   * <p>If the same segment would be swept for many buffers, this call only sorts it by address, as
   * the first phase of a merge sort does. Each buffer then finds its part of that segment in one
   * run.
   *
   * @param sortedFrom the position in the log from which nothing is sorted
   * @param proceed is asked after each few reads; false abandons all of them
   * @return the block at which to go on
   */
  long rewrite(
      long from,
      long to,
      LogPosition sortedFrom,
      ByteBuffer buffer,
      LogWriter writer,
      Calls.Call<Boolean, AshlarException> proceed)
      throws AshlarException {
    List<Fragment> fragments = new ArrayList<>();
    long next = find(from, to);
    for (int used = 0;
        next < to && used + UNIT_BLOCKS * BLOCK_BYTES <= buffer.capacity();
        next = find(next + UNIT_BLOCKS, to)) {
      for (Piece piece : pieces(next)) {
        ByteBuffer target = buffer.slice(used, piece.count * BLOCK_BYTES);
        fragments.add(
            new Fragment(piece.block * BLOCK_BYTES, piece.position * BLOCK_BYTES, target));
        used += target.capacity();
      }
    }
    long unsorted = state.locked(() -> unsortedSegment(fragments, sortedFrom.blocks()));
    if (unsorted >= 0) {
      return trySort(unsorted, buffer.duplicate(), writer, proceed)
          ? from
          : rewrite(from, to, new LogPosition(0), buffer, writer, proceed);
    }
    List<Fragment> sweep =
        fragments.stream().sorted(Comparator.comparingLong(Fragment::logOffset)).toList();
    for (int i = 0; i < sweep.size(); i += FRAGMENTS_PER_READ) {
      new VolumeReader(state)
          .fetchAll(sweep.subList(i, Math.min(sweep.size(), i + FRAGMENTS_PER_READ)));
      if (!proceed.run()) {
        return from;
      }
    }
    fragments.removeIf(part -> isShared(part.logOffset() / BLOCK_BYTES)); // by a new snapshot
    long unflushed = 0;
    for (Fragment part : fragments) {
      if (unflushed >= CHUNK_BYTES) {
        writer.flush();
        unflushed = 0;
      }
      unflushed += part.target().capacity();
      writer.makeRoom();
      var _ =
          state.locked(() ->
              state.defragmentedBlocks +=
                  state.relocate(
                      part.volumeOffset() / BLOCK_BYTES,
                      LogPosition.atByte(part.logOffset()),
                      part.target().clear()));
    }
    return next;
  }

  /** Returns false if some of the segment is unreadable, which may be only its garbage. */
  private boolean trySort(
      long segment,
      ByteBuffer buffer,
      LogWriter writer,
      Calls.Call<Boolean, AshlarException> proceed)
      throws AshlarException {
    long end =
        state.locked(
            () -> state.segments.hasLiveBlocks(segment) ? state.segments.end(segment) : segment);
    SegmentCopy copy = new SegmentCopy(state, writer, segment, end, buffer);
    Calls.Call<Boolean, AshlarException> wanted = () -> proceed.run() && !isShared(segment);
    return Calls.attempt(
        () -> {
          while (!copy.isDone() && wanted.run()) {
            var _ = copy.step(wanted);
          }
        },
        ErrorCode.DATA_LOST,
        ErrorCode.CORRUPT);
  }

  /** The first segment that is worth sorting, or -1. The fragments are in address order. */
  private long unsortedSegment(List<Fragment> fragments, long sortedFrom) {
    SegmentTable segments = state.segments;
    Map<Long, List<Fragment>> bySegment =
        fragments.stream()
            .collect(
                Collectors.groupingBy(
                    part -> segments.segmentOf(part.logOffset() / BLOCK_BYTES),
                    TreeMap::new,
                    Collectors.toList()));
    for (Map.Entry<Long, List<Fragment>> segment : bySegment.entrySet()) {
      List<Fragment> parts = segment.getValue();
      long descents =
          IntStream.range(1, parts.size())
              .filter(i -> parts.get(i).logOffset() < parts.get(i - 1).logOffset())
              .count();
      long buffers = segments.liveBlocks(segment.getKey()) / blocks(parts);
      boolean mapFits =
          buffers * blocks(fragments) * MAP_BYTES_PER_EXTENT <= state.config.mapBytes();
      if (segment.getKey() < segments.segmentOf(sortedFrom)
          && descents >= (mapFits ? MIN_DESCENTS : MIN_UNCACHED_DESCENTS)
          && buffers > MIN_OTHER_FACTOR) {
        return segment.getKey();
      }
    }
    return -1;
  }

  private static long blocks(List<Fragment> parts) {
    return parts.stream().mapToLong(part -> part.target().capacity() / BLOCK_BYTES).sum();
  }
}
