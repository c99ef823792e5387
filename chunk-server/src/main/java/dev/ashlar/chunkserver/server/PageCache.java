package dev.ashlar.chunkserver.server;

import dev.ashlar.chunkserver.store.FileExtent;
import io.netty.buffer.ByteBuf;
import java.io.EOFException;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;

/**
 * Brings bytes of files into the system's page cache before an event loop sends them from there:
 * the loop would wait for the disk, and with it everybody whose connection it serves.
 *
 * <p>Java cannot ask what is in the cache, and no guess by some bytes of a range holds: its first
 * and last page may have been read with their neighbours. For what is there this takes
 * microseconds.
 */
final class PageCache {
  /** Takes pages without copying them. */
  private static final Path NOWHERE = Path.of("/dev/null");

  private PageCache() {}

  /**
   * Returns when the bytes are there. Blocks.
   *
   * @throws IOException if they cannot be read
   */
  static void fill(FileExtent bytes) throws IOException {
    FileChannel nowhere;
    try {
      // Not kept open: a transfer from a file that somebody closes closes its target, too.
      nowhere = FileChannel.open(NOWHERE, StandardOpenOption.WRITE);
    } catch (IOException e) {
      return; // no descriptor is left: better a loop that may wait than a read that fails
    }
    try (nowhere) {
      long at = bytes.position();
      long end = at + bytes.length();
      long read = 1;
      while (at < end && read > 0) {
        read = bytes.channel().transferTo(at, end - at, nowhere);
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
