package dev.ashlar.bench;

import dev.ashlar.mount.block.LoopDriver;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.NullMarked;

/**
 * A hard disk with one head and a write cache, over an image file: a seek takes 8 ms, and data
 * moves at 180 MB/s. A read costs a seek if it is more than 1 MiB from the head. Writes within 1
 * MiB of each other form a region in the cache, and each region costs a seek when the cache is
 * flushed or full. Requests are served in order of arrival, so the model understates the gain from
 * a deep queue. Thread-safe.
 */
@NullMarked
final class DiskModel implements LoopDriver.Disk {
  private static final long SEEK_NS = 8_000_000;
  private static final long BYTES_PER_MICROSECOND = 180;
  private static final long NEAR_BYTES = 1 << 20;
  private static final int CACHED_REGIONS = 32;
  private static final int ZEROS_PER_WRITE = 1 << 20;

  /** A shorter pause is the cost of FUSE and of waking up, and does not count as idle time. */
  private static final long OVERHEAD_NS = 300_000;

  /** A shorter delay is added to that of the next request. */
  private static final long MIN_DELAY_NS = 100_000;

  /** The work of one or more disks. */
  record Counters(long seeks, long readBytes, long writtenBytes, long busyNs) {
    static final Counters ZERO = new Counters(0, 0, 0, 0);

    Counters plus(Counters other) {
      return new Counters(
          seeks + other.seeks,
          readBytes + other.readBytes,
          writtenBytes + other.writtenBytes,
          busyNs + other.busyNs);
    }
  }

  /** Frees a range of the image, which then reads as zeros. */
  @FunctionalInterface
  interface HolePuncher {
    void punch(long offset, long length);
  }

  private final FileChannel image;
  private final HolePuncher holes;

  /** The end of the last write to each cached region. */
  private final List<Long> regions = new ArrayList<>();

  private volatile Counters counters = Counters.ZERO;
  private volatile int slowdown = 1;
  private volatile boolean trimming;
  private long head;
  private long idleAtNs = System.nanoTime();

  DiskModel(FileChannel image, HolePuncher holes) {
    this.image = image;
    this.holes = holes;
  }

  /** Makes every later request take this many times as long. */
  void setSlowdown(int factor) {
    slowdown = factor;
  }

  /** While this is set, a discard frees its range of the image and takes no time. */
  void setTrimming(boolean trimming) {
    this.trimming = trimming;
  }

  Counters counters() {
    return counters;
  }

  @Override
  public synchronized void read(long offset, ByteBuffer target) throws IOException {
    int length = target.remaining();
    while (target.hasRemaining()) {
      if (image.read(target, offset + length - target.remaining()) < 0) {
        throw new IOException("Read beyond the end of the disk");
      }
    }
    boolean near = Math.abs(offset - head) <= NEAR_BYTES;
    long skipped = near ? Math.max(0, offset - head) : 0;
    head = offset + length;
    spend(near ? 0 : 1, length, 0, skipped);
  }

  @Override
  public synchronized void write(long offset, ByteBuffer source) throws IOException {
    int length = source.remaining();
    while (source.hasRemaining()) {
      image.write(source, offset + length - source.remaining());
    }
    regions.stream()
        .filter(end -> Math.abs(offset - end) <= NEAR_BYTES)
        .findFirst()
        .ifPresent(regions::remove);
    if (regions.size() == CACHED_REGIONS) {
      flush();
    }
    regions.add(offset + length);
    spend(0, 0, length, 0);
  }

  /** A hard disk cannot discard, so the zeros that the kernel asks for cost a write. */
  @Override
  public synchronized void discard(long offset, long length) throws IOException {
    if (trimming) {
      holes.punch(offset, length);
      return;
    }
    for (long done = 0; done < length; done += ZEROS_PER_WRITE) {
      write(offset + done, ByteBuffer.allocate((int) Math.min(ZEROS_PER_WRITE, length - done)));
    }
  }

  @Override
  public synchronized void flush() {
    if (!regions.isEmpty()) {
      head = regions.getLast();
      spend(regions.size(), 0, 0, 0);
      regions.clear();
    }
  }

  /**
   * @param skipped bytes that pass under the head without being transferred
   */
  private void spend(int seeks, long read, long written, long skipped) {
    long ns = seeks * SEEK_NS + (read + written + skipped) * 1000 / BYTES_PER_MICROSECOND;
    counters = counters.plus(new Counters(seeks, read, written, ns));
    long now = System.nanoTime();
    idleAtNs = (now - idleAtNs > OVERHEAD_NS ? now : idleAtNs) + ns * slowdown;
    while (idleAtNs - now > MIN_DELAY_NS) {
      LockSupport.parkNanos(idleAtNs - now);
      now = System.nanoTime();
    }
  }
}
