package dev.ashlar.chunkserver.requests;

import dev.ashlar.chunkserver.store.FileExtent;
import io.netty.buffer.ByteBuf;
import java.io.EOFException;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;

/**
 * Loads file ranges into the page cache before an event loop sends them. Otherwise the loop would
 * block on the disk and stall all of its connections.
 *
 * <p>Java cannot query the page cache, and probing a few bytes is unreliable: the first and last
 * page of a range may have been read along with their neighbours. Loading a cached range takes
 * microseconds.
 */
final class PageCache {
  /** A transfer to this file reads the pages without copying them. */
  private static final Path DEV_NULL = Path.of("/dev/null");

  private PageCache() {}

  /**
   * Blocks until the bytes are in the page cache.
   *
   * @throws IOException if they cannot be read
   */
  static void fill(FileExtent bytes) throws IOException {
    FileChannel devNull;
    try {
      // Opened per call, because closing the source during a transfer also closes the target.
      devNull = FileChannel.open(DEV_NULL, StandardOpenOption.WRITE);
    } catch (IOException e) {
      return; // out of descriptors: better to risk blocking the loop than to fail the read
    }
    try (devNull) {
      long at = bytes.position();
      long end = at + bytes.length();
      long read = 1;
      while (at < end && read > 0) {
        read = bytes.channel().transferTo(at, end - at, devNull);
        at += read;
      }
    }
  }

  /** Appends the bytes to a buffer. Blocks. */
  static void copy(FileExtent bytes, ByteBuf into) throws IOException {
    int left = bytes.length();
    while (left > 0) {
      int read = into.writeBytes(bytes.channel(), bytes.position() + bytes.length() - left, left);
      if (read < 0) {
        throw new EOFException("the file was truncated");
      }
      left -= read;
    }
  }
}
