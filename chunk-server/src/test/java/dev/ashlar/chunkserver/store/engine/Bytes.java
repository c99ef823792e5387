package dev.ashlar.chunkserver.store.engine;

import dev.ashlar.chunkserver.store.BlockBytes;
import dev.ashlar.chunkserver.store.BlockStore;
import dev.ashlar.chunkserver.store.BlockWrite;
import dev.ashlar.chunkserver.store.FileExtent;
import dev.ashlar.chunkserver.store.io.DirectAppender;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.Checksums;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.ChunkReply.BlockData;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/** Helpers that generate, write and read blocks, and wait for results. */
public final class Bytes {
  static final long GROUP = 7;

  private static final int MOST_NOW = 1 << 20;

  private Bytes() {}

  public static byte[] random(long seed, int length) {
    byte[] bytes = new byte[length];
    new Random(seed).nextBytes(bytes);
    return bytes;
  }

  /** Copies into a direct buffer. Large buffers are page-aligned, like network payloads. */
  public static ByteBuffer direct(byte[] bytes) {
    int unit = bytes.length < DirectAppender.UNCOPIED_BYTES ? 1 : DirectAppender.PAGE;
    return ByteBuffer.allocateDirect(bytes.length + 2 * unit).alignedSlice(unit).put(bytes).flip();
  }

  static BlockWrite write(BlockKey key, long epoch, long base, int keep, int offset, byte[] part) {
    return new BlockWrite(
        key, GROUP, epoch, base, keep, offset, Checksums.slices(ByteBuffer.wrap(part)));
  }

  /** Writes a whole block (after {@code keep} bytes) in parts, and seals it. */
  static void put(
      BlockStore store, BlockKey key, long epoch, long base, int keep, byte[] whole, int partBytes)
      throws IOException {
    for (int at = keep; at < whole.length; at += partBytes) {
      byte[] part = Arrays.copyOfRange(whole, at, Math.min(whole.length, at + partBytes));
      BlockWrite w = write(key, epoch, base, keep, at, part);
      if (at + part.length < whole.length) {
        get(store.write(w, direct(part)));
      } else {
        get(store.writeAndSeal(w, direct(part)));
      }
    }
    if (keep == whole.length) {
      get(store.seal(key, GROUP, epoch, base, keep, keep));
    }
  }

  public static void put(BlockStore store, BlockKey key, byte[] whole) throws IOException {
    put(store, key, 1, 0, 0, whole, 1 << 20);
  }

  /** Reads a range and verifies every slice. A cached read must return the same bytes. */
  public static byte[] read(BlockStore store, BlockKey key, long offset, int length)
      throws IOException {
    byte[] known = readNow(store, key, offset, Math.min(length, MOST_NOW));
    try {
      byte[] found = readLocated(store, key, offset, length);
      if (known != null
          && (known.length > found.length
              || Arrays.mismatch(known, found)
                  != (known.length < found.length ? known.length : -1))) {
        throw new AssertionError(key + " is remembered with other bytes than it has");
      }
      return found;
    } catch (AshlarException e) {
      if (known != null && e.code() == ErrorCode.VERSION_GONE) {
        throw new AssertionError(key + " is remembered though it is gone", e);
      }
      throw e;
    }
  }

  /** Reads without blocking. Returns null if that would need disk I/O. */
  static byte @Nullable [] readNow(BlockStore store, BlockKey key, long offset, int length)
      throws IOException {
    ByteBuffer into = ByteBuffer.allocateDirect(length + 2 * BlockLayout.SLICE_BYTES);
    BlockData data = store.readNow(key, offset, length, into);
    if (data == null) {
      return null;
    }
    byte[] bytes = new byte[into.flip().remaining()];
    into.get(bytes);
    if (!Arrays.equals(Checksums.slices(ByteBuffer.wrap(bytes)), data.crcs())) {
      throw new AshlarException(ErrorCode.CORRUPT, key + " has other bytes than were written");
    }
    return bytes;
  }

  private static byte[] readLocated(BlockStore store, BlockKey key, long offset, int length)
      throws IOException {
    try (BlockBytes located = store.locate(key, offset, length)) {
      ByteBuffer out = ByteBuffer.allocate(located.length());
      for (FileExtent e : located.extents()) {
        ByteBuffer part = out.slice(out.position(), e.length());
        while (part.hasRemaining() && e.channel().read(part, e.position() + part.position()) > 0) {}
        out.position(out.position() + e.length());
      }
      int[] crcs = Checksums.slices(out.flip());
      if (!Arrays.equals(crcs, located.crcs())) {
        throw new AshlarException(ErrorCode.CORRUPT, key + " read other bytes than were written");
      }
      return out.array();
    }
  }

  public static byte[] read(BlockStore store, BlockKey key) throws IOException {
    return read(store, key, 0, Integer.MAX_VALUE >> 1);
  }

  public static <T> T get(CompletableFuture<T> future) throws IOException {
    try {
      return future.get(30, TimeUnit.SECONDS);
    } catch (ExecutionException e) {
      if (e.getCause() instanceof AshlarException a) {
        throw a;
      }
      throw new IOException(e.getCause());
    } catch (InterruptedException | TimeoutException e) {
      throw new IOException(e);
    }
  }
}
