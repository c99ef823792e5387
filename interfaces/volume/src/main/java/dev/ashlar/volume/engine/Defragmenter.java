package dev.ashlar.volume.engine;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.volume.log.LogWriter;
import dev.ashlar.volume.map.Extent;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalLong;

/**
 * Rewrites one unit of {@link FragmentedRanges} at a time to the end of the log, in address order.
 * The {@link Cleaner} reclaims the old copies, so blocks in shared segments stay where they are.
 * For one thread at a time.
 */
final class Defragmenter {
  private final VolumeState state;
  private final LogWriter writer;
  private final Cleaner cleaner;
  private ByteBuffer buffer = ByteBuffer.allocate(0);

  private record Piece(long block, long position, int count) {}

  Defragmenter(VolumeState state, LogWriter writer, Cleaner cleaner) {
    this.state = state;
    this.writer = writer;
    this.cleaner = cleaner;
  }

  /** Handles one unit. Returns false if there is none. While space is short, it drops them all. */
  boolean step(FragmentedRanges ranges) throws AshlarException {
    if (!ranges.isEmpty() && !cleaner.hasAmpleSpace()) {
      ranges.clear();
    }
    OptionalLong next = ranges.take();
    if (next.isEmpty()) {
      buffer = ByteBuffer.allocate(0);
      return false;
    }
    List<Piece> pieces = unsharedPieces(next.getAsLong() / BLOCK_BYTES);
    if (isWorthRewriting(pieces)) {
      rewrite(pieces);
    }
    return true;
  }

  private List<Piece> unsharedPieces(long first) throws AshlarException {
    List<Piece> pieces = new ArrayList<>();
    long end = first + FragmentedRanges.UNIT_BYTES / BLOCK_BYTES;
    for (long block = first; block < end; ) {
      Extent extent = state.lookup(block, end - block);
      if (extent.isMapped() && !cleaner.isShared(state.segments.segmentOf(extent.position()))) {
        pieces.add(new Piece(block, extent.position(), extent.count()));
      }
      block += extent.count();
    }
    return pieces;
  }

  private boolean isWorthRewriting(List<Piece> pieces) {
    int jumps = 0;
    for (int i = 1; i < pieces.size(); i++) {
      Piece before = pieces.get(i - 1);
      jumps +=
          VolumeReader.isJump(
                  (before.position + before.count) * BLOCK_BYTES,
                  pieces.get(i).position * BLOCK_BYTES)
              ? 1
              : 0;
    }
    return jumps >= FragmentedRanges.MIN_JUMPS;
  }

  /** Copies the pieces to the end of the log, except for blocks that changed during the read. */
  private void rewrite(List<Piece> pieces) throws AshlarException {
    if (buffer.capacity() == 0) {
      buffer = ByteBuffer.allocate(FragmentedRanges.UNIT_BYTES);
    }
    long first = pieces.getFirst().block;
    long blocks = pieces.getLast().block + pieces.getLast().count - first;
    var _ =
        new VolumeReader(state)
            .read(first * BLOCK_BYTES, buffer.slice(0, (int) blocks * BLOCK_BYTES));
    writer.makeRoom();
    state.change(() -> {
      for (Piece piece : pieces) {
        var _ =
            state.relocate(
                piece.block,
                piece.position,
                buffer.slice((int) (piece.block - first) * BLOCK_BYTES, piece.count * BLOCK_BYTES));
      }
    });
  }
}
