package dev.ashlar.chunkserver.store.engine;

import dev.ashlar.chunkserver.store.engine.Compactor.UnreadableException;
import dev.ashlar.chunkserver.store.log.BlockLog.Segment;
import dev.ashlar.chunkserver.store.log.BlockRow;
import dev.ashlar.chunkserver.store.log.Extent;
import dev.ashlar.chunkserver.store.log.ExtentLists;
import dev.ashlar.chunkserver.store.log.LogAddress;
import dev.ashlar.chunkserver.store.log.SegmentName;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.Checksums;
import dev.ashlar.protocol.internal.errors.Invariant;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Moves one block out of a segment that is being compacted: copies the bytes of all its versions to
 * the end of the log and updates their extents. Versions share prefixes, so overlapping extents
 * start at the same address, and only the longest is copied. Disk's thread only.
 */
final class BlockMover {
  private static final int BUFFER = 1 << 20;

  private final StoreState state;
  private final StoreWriter writer;
  private final ByteBuffer buffer = ByteBuffer.allocateDirect(BUFFER);

  /**
   * @param offset the position of the bytes in the block
   */
  private record Piece(BlockRow row, int offset, int length) {}

  BlockMover(StoreState state, StoreWriter writer) {
    this.state = state;
    this.writer = writer;
  }

  /**
   * Returns the number of bytes copied, 0 if the block has none in that segment.
   *
   * @throws UnreadableException if they cannot be read; the block is then unchanged
   */
  int move(long chunk, int index, int leaving) throws IOException {
    BlockKey any = new BlockKey(chunk, 0, index);
    List<BlockRow> rows = state.index.versions(state.index.pending(), chunk, index);
    List<StagedBlock> staged = List.copyOf(state.stagedVersions(any));
    Map<Long, Piece> pieces = new HashMap<>();
    rows.forEach(row -> collect(pieces, leaving, row));
    staged.forEach(s -> collect(pieces, leaving, s.row()));
    if (pieces.isEmpty()) {
      return 0;
    }
    List<Extent> touched = new ArrayList<>();
    int copied = 0;
    try {
      Map<Long, List<Extent>> moved = new HashMap<>();
      for (Map.Entry<Long, Piece> e : pieces.entrySet()) {
        List<Extent> copies = new ArrayList<>();
        touched.add(new Extent(e.getKey(), e.getValue().length()));
        copy(e.getKey(), e.getValue(), copies, touched);
        int length = e.getValue().length();
        Invariant.check(
            ExtentLists.bytes(copies) == length
                && LogAddress.segment(copies.getFirst().address()) > leaving,
            () ->
                "%d bytes of %s are to leave %s, but their copies are %s"
                    .formatted(length, e.getValue().row().key(), SegmentName.of(leaving), copies));
        moved.put(e.getKey(), copies);
        copied += length;
      }
      for (BlockRow row : rows) {
        if (row.extents().stream().anyMatch(e -> moved.containsKey(e.address()))) {
          int from = state.log.oldestFrom(row.sealFrom());
          writer.transaction.replace(
              writer.appender.appendSeal(row.at(replace(row.extents(), moved)).sealed(from, 0)));
        }
      }
      for (StagedBlock s : staged) {
        s.place(replace(s.extents(), moved));
      }
    } finally {
      // On success and on failure: free those of the old and new extents that no version uses.
      writer.transaction.free(state.unused(any, touched));
    }
    return copied;
  }

  private static void collect(Map<Long, Piece> pieces, int leaving, BlockRow row) {
    int offset = 0;
    for (Extent e : row.extents()) {
      if (LogAddress.segment(e.address()) == leaving) {
        pieces.merge(
            e.address(),
            new Piece(row, offset, e.length()),
            (known, piece) -> known.length < piece.length ? piece : known);
      }
      offset += e.length();
    }
  }

  private void copy(long address, Piece piece, List<Extent> copies, List<Extent> touched)
      throws IOException {
    BlockRow row = piece.row();
    for (int done = 0; done < piece.length(); done += BUFFER) {
      int bytes = Math.min(BUFFER, piece.length() - done);
      int offset = piece.offset() + done;
      read(address + done, bytes, row.key());
      int first = offset / BlockLayout.SLICE_BYTES;
      int[] crcs = Arrays.copyOfRange(row.crcs(), first, first + BlockLayout.slices(bytes));
      if (!Arrays.equals(Checksums.slices(buffer), crcs)) {
        // Copy the bytes with the writer's checksums anyway, so that readers still detect the
        // damage.
        state.bad(row.key(), "bytes at " + offset + " do not match their checksums");
      }
      long to =
          writer.appender.appendData(
              row.key(), row.epoch(), row.group(), offset, crcs, bytes, buffer);
      copies.add(new Extent(to, bytes));
      touched.add(copies.getLast());
    }
  }

  private void read(long address, int bytes, BlockKey key) throws IOException {
    Segment segment = state.log.segment(LogAddress.segment(address));
    try {
      if (segment != null
          && segment.file().read(buffer.clear().limit(bytes), LogAddress.position(address))
              == bytes) {
        buffer.flip();
        return;
      }
    } catch (AshlarException e) {
      throw e; // out of descriptors: not a sign of damage
    } catch (IOException e) {
      state.log.meter().failed(key);
      state.bad(key, "its bytes cannot be read: " + e.getMessage());
      throw new UnreadableException(
          "Bytes of "
              + key
              + " at "
              + LogAddress.text(address)
              + " cannot be read: "
              + e.getMessage(),
          e);
    }
    state.bad(key, "its bytes at " + LogAddress.text(address) + " are missing");
    throw new UnreadableException(
        "Bytes of " + key + " at " + LogAddress.text(address) + " are missing", null);
  }

  /** Replaces each moved extent with the prefix of its copies that has the same length. */
  private static List<Extent> replace(List<Extent> extents, Map<Long, List<Extent>> moved) {
    List<Extent> out = new ArrayList<>();
    for (Extent e : extents) {
      List<Extent> copies = moved.get(e.address());
      if (copies == null) {
        out.add(e);
      } else {
        out.addAll(ExtentLists.prefix(copies, e.length()));
      }
    }
    return out;
  }
}
