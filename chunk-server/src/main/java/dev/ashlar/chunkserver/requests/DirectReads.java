package dev.ashlar.chunkserver.requests;

import dev.ashlar.chunkserver.store.BlockStore;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.message.ChunkReply.BlockData;
import dev.ashlar.protocol.message.ChunkRequest.ReadBlock;
import dev.ashlar.protocol.rpc.PayloadPool;
import dev.ashlar.protocol.rpc.RpcRequest;
import io.netty.buffer.ByteBuf;
import java.nio.ByteBuffer;
import java.util.BitSet;

/**
 * Answers large reads with direct I/O, unless they repeat a recent one. Most are needed only once:
 * in the page cache they would evict data that is in use, and fresh pages cost more CPU than a
 * copy. Thread-safe.
 */
final class DirectReads {
  /** The size of the hash, so that the set of recent reads takes at most 1 MiB. */
  private static final int HASH_BITS = 23;

  /** The set is cleared after this many reads (at least 128 GiB), at 3 % false positives. */
  private static final int MAX_REMEMBERED = 1 << 18;

  private static final long MIX = 0x9E3779B97F4A7C15L;

  /** The hashes of recent reads. */
  private final BitSet recent = new BitSet();

  private int remembered;

  /** Notes a client's read, and returns whether it is large and was not seen recently. */
  boolean isFirstLargeRead(ReadBlock read) {
    if (read.length() < PayloadPool.MIN_ALIGNED_BYTES) {
      return false;
    }
    BlockKey block = read.block();
    long hash = ((block.chunk() * MIX + block.version()) * MIX + block.index()) * MIX;
    hash = (hash + read.offset() / PayloadPool.MIN_ALIGNED_BYTES) * MIX;
    return remember((int) (hash >>> (Long.SIZE - HASH_BITS)));
  }

  private synchronized boolean remember(int hash) {
    if (recent.get(hash)) {
      return false;
    }
    if (++remembered > MAX_REMEMBERED) {
      recent.clear();
      remembered = 1;
    }
    recent.set(hash);
    return true;
  }

  /** Returns false if the read still has to be answered through the page cache. */
  static boolean reply(RpcRequest request, ReadBlock read, BlockStore store)
      throws AshlarException {
    ByteBuf buffer = PayloadPool.alignedBuffer(read.length());
    if (buffer == null) {
      return false;
    }
    try {
      ByteBuffer into = buffer.nioBuffer(0, read.length());
      BlockData data = store.readUncached(read.block(), read.offset(), read.length(), into);
      if (data != null) {
        store.unreadable().read(read.block(), data.offset(), data.offset() + into.position());
        request.reply(data, buffer.writerIndex(into.position()).retain());
      }
      return data != null;
    } finally {
      buffer.release();
    }
  }
}
