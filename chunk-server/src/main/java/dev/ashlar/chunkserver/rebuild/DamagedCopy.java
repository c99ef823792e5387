package dev.ashlar.chunkserver.rebuild;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.Checksums;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.ChunkReply.BlockInfo;
import dev.ashlar.protocol.message.LossReply;
import io.netty.buffer.ByteBuf;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.BitSet;
import org.jspecify.annotations.Nullable;

/**
 * Reads a copy of a block that may be damaged, slice by slice. It fails if the copy's server does
 * not say what it has, so that nothing counts as lost by mistake. Not thread-safe.
 */
final class DamagedCopy {
  private static final int SLICE = BlockLayout.SLICE_BYTES;
  private static final int SLICES_PER_READ = 16;

  final LossReply.Copy where;

  /** The checksum of each slice. Together they have the committed root. */
  final int[] crcs;

  private final RebuildPlan plan;
  private final Peers peers;
  private final BoundedWait wait;
  private final byte[] @Nullable [] window = new byte[SLICES_PER_READ][];
  private int windowStart = -1;
  private final BitSet unreadable = new BitSet();
  private boolean madeUp;

  private DamagedCopy(
      LossReply.Copy where, int[] crcs, RebuildPlan plan, Peers peers, BoundedWait wait) {
    this.where = where;
    this.crcs = crcs;
    this.plan = plan;
    this.peers = peers;
    this.wait = wait;
  }

  /** Returns null if the disk does not have the committed block. */
  static @Nullable DamagedCopy open(
      LossReply.Copy where, RebuildPlan plan, Peers peers, BoundedWait wait)
      throws AshlarException {
    int index = where.index();
    BlockInfo info =
        Calls.orNull(
            () -> wait.await(peers.stat(where.place(), plan.source(index), plan.task().token())),
            ErrorCode.VERSION_GONE);
    boolean committed =
        info != null
            && info.sealed()
            && info.length() == plan.lengths()[index]
            && Checksums.root(info.crcs(), info.crcs().length, info.length())
                == plan.task().roots()[index];
    return info != null && committed
        ? new DamagedCopy(where, info.crcs(), plan, peers, wait)
        : null;
  }

  /** Returns null unless the slice matches its checksum. */
  byte @Nullable [] intact(int slice) throws AshlarException {
    byte[] bytes = raw(slice);
    if (bytes == null) {
      return null;
    }
    int crc = Checksums.crc(ByteBuffer.wrap(bytes));
    madeUp |= madeUp(crc) == crcs[slice];
    return crc == crcs[slice] ? bytes : null;
  }

  /** Returns null if the disk cannot read the slice. */
  byte @Nullable [] raw(int slice) throws AshlarException {
    int start = slice / SLICES_PER_READ * SLICES_PER_READ;
    if (start != windowStart) {
      int end = Math.min(crcs.length, start + SLICES_PER_READ);
      Arrays.fill(window, null);
      windowStart = start;
      if (!read(start, end)) {
        for (int i = start; i < end; i++) {
          unreadable.set(i, !read(i, i + 1)); // one bad sector fails a whole read
        }
      }
    }
    return window[slice - start];
  }

  /** Whether the disk has failed to read one of these slices. */
  boolean failedToRead(BitSet slices) {
    return unreadable.intersects(slices);
  }

  /** The checksum for a lost slice with this CRC, if no disk has the true one. */
  static int madeUp(int crc) {
    return ~crc;
  }

  /** Whether one of the slices that were read so far has such a checksum. */
  boolean hasMadeUpChecksums() {
    return madeUp;
  }

  private boolean read(int from, int to) throws AshlarException {
    long offset = (long) from * SLICE;
    int length = plan.sourceBytes(where.index(), offset, (to - from) * SLICE);
    BlockKey key = plan.source(where.index());
    ByteBuf bytes =
        Calls.orNull(
            () -> wait.await(peers.read(where.place(), key, plan.task().token(), offset, length)),
            ErrorCode.CORRUPT);
    if (bytes == null) {
      return false;
    }
    try {
      if (bytes.readableBytes() != length) {
        throw new AshlarException(ErrorCode.INTERNAL, "A server sent another range of " + key);
      }
      for (int slice = from; slice < to; slice++) {
        byte[] part = new byte[Math.min(SLICE, bytes.readableBytes())];
        bytes.readBytes(part);
        window[slice - windowStart] = part;
      }
      return true;
    } finally {
      bytes.release();
    }
  }
}
