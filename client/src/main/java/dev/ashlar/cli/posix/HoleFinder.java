package dev.ashlar.cli.posix;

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
    return new HoleFinder(Libc.open(file));
  }

  /** The offset of the first data byte in {@code [from, end)}, or {@code end}. */
  public long nextData(long from, long end) {
    long found = fd < 0 ? from : Libc.lseek(fd, from, Libc.SEEK_DATA);
    return found == -Libc.ENXIO ? end : Math.clamp(found, from, end);
  }

  /** The offset of the first hole in {@code [from, end)}, or {@code end}. */
  public long nextHole(long from, long end) {
    long found = fd < 0 ? end : Libc.lseek(fd, from, Libc.SEEK_HOLE);
    return found < from ? end : Math.min(found, end);
  }

  @Override
  public void close() {
    if (fd >= 0) {
      Libc.close(fd);
    }
  }
}
