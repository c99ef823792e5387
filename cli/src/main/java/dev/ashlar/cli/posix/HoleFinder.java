package dev.ashlar.cli.posix;

import dev.ashlar.cli.LocalPaths;
import dev.ashlar.linux.Errno;
import dev.ashlar.linux.Libc;
import dev.ashlar.protocol.FileNames;
import java.nio.file.Path;

/**
 * Finds the holes of a local file without reading them. If the file system cannot report holes, the
 * whole file counts as data.
 */
public final class HoleFinder implements AutoCloseable {
  /** Reports no holes. */
  public static final HoleFinder NONE = new HoleFinder(-1);

  private final int fd;

  private HoleFinder(int fd) {
    this.fd = fd;
  }

  public static HoleFinder open(Path file) {
    try {
      return new HoleFinder(Libc.open(FileNames.toBytes(LocalPaths.text(file)), Libc.O_NONBLOCK));
    } catch (Errno e) {
      return NONE;
    }
  }

  /** The offset of the first data byte in {@code [from, end)}, or {@code end}. */
  public long nextData(long from, long end) {
    try {
      return fd < 0 ? from : Math.clamp(Libc.lseek(fd, from, Libc.SEEK_DATA), from, end);
    } catch (Errno e) {
      return e.number() == Errno.ENXIO ? end : from;
    }
  }

  /** The offset of the first hole in {@code [from, end)}, or {@code end}. */
  public long nextHole(long from, long end) {
    try {
      long found = fd < 0 ? end : Libc.lseek(fd, from, Libc.SEEK_HOLE);
      return found < from ? end : Math.min(found, end);
    } catch (Errno e) {
      return end;
    }
  }

  @Override
  public void close() {
    try {
      if (fd >= 0) {
        Libc.close(fd);
      }
    } catch (Errno e) {
      // Nothing was written through the descriptor.
    }
  }
}
