package dev.ashlar.volume.engine;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.internal.Calls;
import dev.ashlar.volume.engine.VolumeReader.Fragment;
import dev.ashlar.volume.log.LogWriter;
import dev.ashlar.volume.map.Extent;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.function.LongSupplier;

/**
 * Finds the aligned MiBs whose blocks are scattered over the log, and rewrites them to its end in
 * address order. The {@link Cleaner} reclaims the old copies.
 *
 * @param sharedEnd blocks in the segments before this position stay, because copies would take
 *     space
 */
record Defragmenter(VolumeState state, LongSupplier sharedEnd) {
  private static final int UNIT_BLOCKS = (1 << 20) / BLOCK_BYTES;

  /** A unit is fragmented from this many jumps in the log; one overwritten block causes two. */
  private static final int MIN_JUMPS = 16;

  /** About one request for each disk. Concurrent requests would make it seek between them. */
  private static final int FRAGMENTS_PER_READ = 96;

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
   * @param proceed is asked after each few reads; false abandons all of them
   * @return the block at which to go on
   */
  long rewrite(
      long from,
      long to,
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
    for (Fragment part : fragments) {
      writer.makeRoom();
      var _ =
          state.locked(() ->
              state.relocate(
                  part.volumeOffset() / BLOCK_BYTES,
                  part.logOffset() / BLOCK_BYTES,
                  part.target().clear()));
    }
    return next;
  }
}
