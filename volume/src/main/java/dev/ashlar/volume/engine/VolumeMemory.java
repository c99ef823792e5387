package dev.ashlar.volume.engine;

import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The memory of the open volumes of one process. Their fixed needs, such as segment tables, come
 * first. Half of the rest is divided among all volumes, and the other half among the busy ones, so
 * that many idle volumes cost little. Thread-safe.
 */
public final class VolumeMemory {
  private static final Logger LOG = LoggerFactory.getLogger(VolumeMemory.class);

  /** Holds several paths from the root of a map to a leaf. */
  private static final long MIN_SHARE_BYTES = 128 << 10;

  private final LongSupplier totalBytes;
  private final AtomicInteger volumes = new AtomicInteger();
  private final AtomicInteger busyVolumes = new AtomicInteger();
  private final AtomicLong allFixedBytes = new AtomicLong();
  private final AtomicBoolean warned = new AtomicBoolean();

  public VolumeMemory(LongSupplier totalBytes) {
    this.totalBytes = totalBytes;
  }

  public Share open() {
    volumes.incrementAndGet();
    return new Share();
  }

  /** Supplies one volume's limit for buffered writes, map pages and read-ahead. */
  public final class Share implements LongSupplier, AutoCloseable {
    private volatile boolean busy;
    private long fixedBytes;
    private boolean closed;

    private Share() {}

    @Override
    public long getAsLong() {
      long divided = totalBytes.getAsLong() - allFixedBytes.get();
      long even = divided / Math.max(1, volumes.get());
      int sharers = busyVolumes.get();
      long share = sharers == 0 ? even : even / 2 + (busy ? divided / 2 / sharers : 0);
      return Math.max(MIN_SHARE_BYTES, share);
    }

    public synchronized void setBusy(boolean now) {
      if (!closed) {
        busyVolumes.addAndGet(Boolean.compare(now, busy));
        busy = now;
      }
    }

    /** Declares the memory that the volume cannot release. */
    public synchronized void setFixedBytes(long bytes) {
      if (closed) {
        return;
      }
      long all = allFixedBytes.addAndGet(bytes - fixedBytes);
      fixedBytes = bytes;
      if (all > totalBytes.getAsLong() && !warned.getAndSet(true)) {
        LOG.warn(
            "The open volumes need {} MiB before any cache, so they will be slow; raise --memory",
            all >> 20);
      }
    }

    @Override
    public synchronized void close() {
      if (!closed) {
        setBusy(false);
        setFixedBytes(0);
        volumes.decrementAndGet();
        closed = true;
      }
    }
  }
}
