package dev.ashlar.chunkserver.store.log;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.Checksums;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedChannelException;
import java.util.BitSet;
import org.jspecify.annotations.Nullable;

/**
 * Rereads a block and verifies its checksums. Not thread-safe; the caller must keep the bytes from
 * being reclaimed.
 */
public final class BlockVerifier {
  private static final int BUFFER = 1 << 20;

  private final BlockLog log;
  private final ByteBuffer buffer = ByteBuffer.allocateDirect(BUFFER);

  /**
   * @param wrongSlices how many slices fail their checksums; 0 unless all could be read
   */
  public record Damage(String reason, int wrongSlices) {}

  public BlockVerifier(BlockLog log) {
    this.log = log;
  }

  /**
   * Describes the block's damage, or returns null if it is intact. Bypasses the page cache where
   * possible.
   *
   * @throws IOException if the check cannot be made now
   */
  public @Nullable String fault(BlockRow row) throws IOException {
    return fault(row, 0);
  }

  /** As {@link #fault(BlockRow)}, but skips the extents that end at or before a log address. */
  public @Nullable String fault(BlockRow row, long from) throws IOException {
    Damage damage = damage(row, from);
    return damage == null ? null : damage.reason;
  }

  /** As {@link #fault(BlockRow, long)}, with the extent of the damage. */
  public @Nullable Damage damage(BlockRow row, long from) throws IOException {
    if (Checksums.root(row.crcs(), row.crcs().length, row.length()) != row.root()) {
      return new Damage("its slice checksums do not match its root", 0);
    }
    BitSet wrong = new BitSet();
    int offset = 0;
    for (Extent e : row.extents()) {
      if (e.end() > from) {
        String failure = read(row, e, offset, wrong);
        if (failure != null) {
          return new Damage(failure, 0);
        }
      }
      offset += e.length();
    }
    return wrong.isEmpty()
        ? null
        : new Damage(
            "slice " + wrong.nextSetBit(0) + " does not match its checksum", wrong.cardinality());
  }

  /** Notes the wrong slices of an extent. Returns why it cannot be read, or null. */
  private @Nullable String read(BlockRow row, Extent e, int offset, BitSet wrong)
      throws IOException {
    BlockLog.Segment segment = log.segment(LogAddress.segment(e.address()));
    if (segment == null) {
      return "segment "
          + SegmentName.of(LogAddress.segment(e.address()))
          + ", which holds bytes of it, is missing";
    }
    try {
      for (int done = 0; done < e.length(); done += BUFFER) {
        int bytes = Math.min(BUFFER, e.length() - done);
        int read =
            log.readFromDevice(
                segment,
                buffer.clear().limit(bytes),
                LogAddress.position(e.address()) + done,
                row.key());
        if (read < bytes) {
          return "segment " + SegmentName.of(segment.id()) + " ends before its bytes";
        }
        int[] crcs = Checksums.slices(buffer.flip());
        int first = (offset + done) / BlockLayout.SLICE_BYTES;
        for (int i = 0; i < crcs.length; i++) {
          wrong.set(first + i, first + i >= row.crcs().length || crcs[i] != row.crcs()[first + i]);
        }
      }
      return null;
    } catch (ClosedChannelException | AshlarException ex) {
      // A closing store, an interrupt or a lack of descriptors is not a sign of damage.
      throw ex;
    } catch (IOException ex) {
      return "its bytes cannot be read: " + ex.getMessage();
    }
  }
}
