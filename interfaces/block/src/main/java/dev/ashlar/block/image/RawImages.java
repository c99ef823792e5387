package dev.ashlar.block.image;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.protocol.internal.concurrent.WorkerThread;
import dev.ashlar.volume.engine.BlockDevice;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.ReadableByteChannel;
import java.nio.channels.WritableByteChannel;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.function.LongConsumer;

/** Copies raw disk images into and out of a device, leaving out blocks of zeros. */
public final class RawImages {
  private static final int PIECE_BYTES = 1 << 20;
  private static final int READ_AHEAD_PIECES = 16;
  private static final ByteBuffer ZEROS = ByteBuffer.allocate(PIECE_BYTES).asReadOnlyBuffer();

  /** Receives the data of an image in ascending order. The gaps are zeros. */
  @FunctionalInterface
  private interface Sink {
    void write(long offset, ByteBuffer data) throws IOException;
  }

  private record Piece(long offset, ByteBuffer data) {}

  private RawImages() {}

  /**
   * Copies at most {@code limit} bytes of a stream to an empty range of a device.
   *
   * @return the number of bytes read
   */
  public static long importRange(
      ReadableByteChannel source,
      BlockDevice device,
      long offset,
      long limit,
      LongConsumer progress)
      throws IOException {
    ByteBuffer buffer = ByteBuffer.allocate((int) Math.min(PIECE_BYTES, limit));
    long done = 0;
    for (boolean more = true; more && done < limit; done += buffer.limit()) {
      buffer.clear().limit((int) Math.min(PIECE_BYTES, limit - done));
      while (more && buffer.hasRemaining()) {
        more = source.read(buffer) >= 0;
      }
      writeNonZero(offset + done, buffer.flip(), device::write);
      progress.accept(buffer.limit());
    }
    return done;
  }

  /** Writes a sparse image to an empty regular file. */
  public static void exportSparse(BlockDevice device, FileChannel file, LongConsumer progress)
      throws IOException {
    Sink toFile = (offset, data) -> writeFully(file.position(offset), data);
    toFile.write(device.size() - 1, ZEROS.slice(0, 1));
    readAllocated(device, (offset, data) -> writeNonZero(offset, data, toFile), progress);
  }

  /** Writes every byte of the image to a stream. */
  public static void exportStream(
      BlockDevice device, WritableByteChannel stream, LongConsumer progress) throws IOException {
    Sink filling =
        new Sink() {
          private long written;

          @Override
          public void write(long offset, ByteBuffer data) throws IOException {
            for (; written < offset; written += PIECE_BYTES) {
              writeFully(stream, ZEROS.slice(0, (int) Math.min(PIECE_BYTES, offset - written)));
            }
            written = offset + data.remaining();
            writeFully(stream, data);
          }
        };
    readAllocated(device, filling, progress);
    filling.write(device.size(), ZEROS.slice(0, 0));
  }

  private static void readAllocated(BlockDevice device, Sink sink, LongConsumer progress)
      throws IOException {
    Deque<Future<Piece>> pending = new ArrayDeque<>();
    try (ExecutorService readers = WorkerThread.virtualExecutor("image-read")) {
      for (long at = 0; at < device.size(); ) {
        long offset = at;
        long remaining = device.size() - offset;
        if (device.allocation(offset, 1).allocated()) {
          ByteBuffer buffer =
              pending.size() < READ_AHEAD_PIECES
                  ? ByteBuffer.allocateDirect(PIECE_BYTES)
                  : deliver(pending.remove(), sink);
          at += buffer.clear().limit((int) Math.min(PIECE_BYTES, remaining)).remaining();
          pending.add(
              readers.submit(() -> {
                device.read(offset, buffer);
                return new Piece(offset, buffer);
              }));
        } else {
          at += device.allocation(offset, remaining).length();
        }
        progress.accept(at - offset);
      }
      for (Future<Piece> read : pending) {
        var _ = deliver(read, sink);
      }
    }
  }

  /** Returns the buffer of the piece for reuse. */
  private static ByteBuffer deliver(Future<Piece> read, Sink sink) throws IOException {
    try {
      Piece piece = read.get(); // the device enforces the timeout
      sink.write(piece.offset, piece.data);
      return piece.data;
    } catch (ExecutionException e) {
      throw e.getCause() instanceof IOException cause ? cause : new IOException(e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IOException("The export was interrupted", e);
    }
  }

  private static void writeNonZero(long offset, ByteBuffer data, Sink sink) throws IOException {
    int runStart = 0;
    for (int at = 0; runStart < data.limit(); ) {
      int length = Math.min(BLOCK_BYTES, data.limit() - at);
      if (data.slice(at, length).equals(ZEROS.slice(0, length))) { // also true at the end
        if (at > runStart) {
          sink.write(offset + runStart, data.slice(runStart, at - runStart));
        }
        runStart = at + length;
      }
      at += length;
    }
  }

  private static void writeFully(WritableByteChannel target, ByteBuffer data) throws IOException {
    while (data.hasRemaining()) {
      target.write(data);
    }
  }
}
