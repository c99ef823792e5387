package dev.ashlar.volume;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.World;
import dev.ashlar.volume.engine.FragmentedRanges;
import dev.ashlar.volume.engine.Volume;
import dev.ashlar.volume.engine.VolumeConfig;
import dev.ashlar.volume.log.LogSource;
import java.nio.ByteBuffer;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.concurrent.locks.ReentrantLock;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import java.util.function.LongSupplier;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/**
 * Reads a volume without its lease. Each query sees every write that was durable when it began: it
 * asks the leader for the log's version, and then reads from a pinned version, which the writer's
 * cleaner cannot punch. Concurrent queries share one request to the leader. Thread-safe.
 */
@NullMarked
final class FollowingVolume {
  /** A pin keeps garbage from being freed, so an idle reader releases it. */
  private static final long IDLE_NS = 5_000_000_000L;

  private final Catalog catalog;
  private final AshlarFileSystem fs;
  private final World world;
  private final long inode;
  private final VolumeConfig config;
  private final FragmentedRanges fragmented;

  /** Held while asking the leader. Taken before {@code viewLock}. */
  private final ReentrantLock refreshLock = new ReentrantLock();

  private final ReadWriteLock viewLock = new ReentrantReadWriteLock();
  private final AtomicLong refreshesStarted = new AtomicLong();
  private long lastRefresh;
  private volatile long lastUsedNs;
  private volatile @Nullable View view;

  @FunctionalInterface
  interface Query<T> {
    T run(Volume volume) throws AshlarException;
  }

  private record View(Volume volume, MovingLog log) {}

  /** A pinned version that is replaced by newer ones, under the write lock. */
  private static final class MovingLog implements LogSource {
    volatile PinnedLog pinned;

    MovingLog(PinnedLog pinned) {
      this.pinned = pinned;
    }

    @Override
    public long size() {
      return pinned.size();
    }

    @Override
    public void read(long offset, ByteBuffer target) throws AshlarException {
      pinned.read(offset, target);
    }

    @Override
    public void read(long[] offsets, ByteBuffer[] targets) throws AshlarException {
      pinned.read(offsets, targets);
    }
  }

  FollowingVolume(
      Catalog catalog, long inode, LongSupplier memoryBytes, FragmentedRanges fragmented) {
    this.fragmented = fragmented;
    this.inode = inode;
    this.catalog = catalog;
    fs = catalog.fs;
    world = catalog.world;
    config = VolumeConfig.standard(world, 0, memoryBytes, () -> {});
  }

  /** Fails with NOT_FOUND if the log was removed, and with RETRY if the pin has lapsed. */
  <T> T query(Query<T> query) throws AshlarException {
    lastUsedNs = world.nanoTime();
    try {
      View current = refreshAndLock();
      try {
        return query.run(current.volume);
      } finally {
        viewLock.readLock().unlock();
      }
    } catch (AshlarException e) {
      if (e.code() != ErrorCode.CONFLICT && e.code() != ErrorCode.VERSION_GONE) {
        throw e;
      }
      release();
      throw new AshlarException(ErrorCode.RETRY, e.getMessage(), e);
    }
  }

  /** Returns an up-to-date view with the read lock held. */
  private View refreshAndLock() throws AshlarException {
    long tooEarly = refreshesStarted.get();
    refreshLock.lock();
    try {
      View current = view;
      if (current == null || lastRefresh <= tooEarly) {
        long refresh = refreshesStarted.incrementAndGet();
        if (current == null
            || fs.getattr(inode).version() != current.log.pinned.reader().attr().version()) {
          current = advance();
        }
        lastRefresh = refresh;
      }
      viewLock.readLock().lock();
      return current;
    } finally {
      refreshLock.unlock();
    }
  }

  private View advance() throws AshlarException {
    PinnedLog newest = new PinnedLog(catalog, inode);
    Lock lock = viewLock.writeLock();
    lock.lock();
    View old = view;
    view = null;
    try {
      if (old != null) {
        long oldBytes = old.log.size();
        old.log.pinned.close();
        old.log.pinned = newest;
        if (newest.size() == oldBytes || old.volume.catchUp()) {
          view = old;
          return old;
        }
      }
      View opened = open(new MovingLog(newest));
      view = opened;
      return opened;
    } finally {
      if (view == null) {
        newest.close();
      }
      lock.unlock();
    }
  }

  private View open(MovingLog log) throws AshlarException {
    Volume volume = Volume.openReadOnly(log, config);
    volume.track(fragmented);
    return new View(volume, log);
  }

  void releaseIfIdle() {
    if (view != null && world.nanoTime() - lastUsedNs > IDLE_NS) {
      release();
    }
  }

  /** Frees the pin and the map, after the running queries. The next query opens the log again. */
  void release() {
    refreshLock.lock();
    viewLock.writeLock().lock();
    try {
      View old = view;
      view = null;
      if (old != null) {
        old.log.pinned.close();
      }
    } finally {
      viewLock.writeLock().unlock();
      refreshLock.unlock();
    }
  }
}
