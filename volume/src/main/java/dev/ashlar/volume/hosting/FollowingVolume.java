package dev.ashlar.volume.hosting;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.engine.BlockDevice;
import dev.ashlar.volume.engine.Volume;
import dev.ashlar.volume.engine.VolumeConfig;
import dev.ashlar.volume.files.Bases;
import dev.ashlar.volume.files.PinnedLog;
import dev.ashlar.volume.files.StoreAccess;
import dev.ashlar.volume.log.BaseImage;
import dev.ashlar.volume.log.BaseSource;
import dev.ashlar.volume.log.LogBase;
import dev.ashlar.volume.log.LogSource;
import java.nio.ByteBuffer;
import java.util.OptionalLong;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.concurrent.locks.ReentrantLock;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Reads a volume that another process may be writing, without taking its lease. It reads a pinned
 * version of the log, whose data the writer's cleaner cannot free. A result is returned only after
 * a check of the log's version that began after the query, so it includes every write durable by
 * then. While the log is unchanged, the query runs first, to share a concurrent check. While it has
 * no writer, a lease on its version replaces the check for a moment. Thread-safe.
 */
final class FollowingVolume {
  /** A pin keeps garbage from being freed, so an idle reader releases it. */
  private static final long IDLE_NS = 5_000_000_000L;

  /** How long a reader does without a lease after one was refused. */
  private static final long LEASE_RETRY_NS = 1_000_000_000;

  private final Catalog catalog;
  private final AshlarFileSystem fs;
  private final World world;
  private final long inode;
  private final VolumeConfig config;
  private final StoreAccess access;
  private final Bases bases;
  private final SeenLog seen;

  /** Held while asking the leader. Taken before {@code viewLock}. */
  private final ReentrantLock refreshLock = new ReentrantLock();

  private final ReadWriteLock viewLock = new ReentrantReadWriteLock();
  private final AtomicLong refreshesStarted = new AtomicLong();
  private volatile long lastRefresh;

  /** Counts the replacements of the pinned version. Changed under the write lock. */
  private final AtomicLong generation = new AtomicLong();

  /** Whether the last refresh found the log unchanged. */
  private volatile boolean logUnchanged;

  /** Until then, the pinned version is the latest. */
  private volatile long leaseEndNs;

  /** Guarded by {@code refreshLock}. */
  private long nextLeaseNs;

  /** When the last refresh ended. Guarded by {@code refreshLock}. */
  private long refreshedNs;

  private volatile long lastUsedNs;
  private volatile @Nullable View view;

  @FunctionalInterface
  interface Query<T> {
    T run(BlockDevice device) throws AshlarException;
  }

  /** The result or failure of a query, which counts only if its generation is still current. */
  private record Answer<T>(Calls.Call<T, AshlarException> outcome, long generation) {}

  private record View(Volume volume, MovingLog log) {}

  /** A pinned version that is replaced by newer ones, under the write lock. */
  private final class MovingLog implements LogSource, BaseSource {
    volatile PinnedLog pinned;

    @Override
    public BaseImage open(LogBase base, Resources resources) throws AshlarException {
      return bases.open(base, resources);
    }

    MovingLog(PinnedLog pinned) {
      this.pinned = pinned;
    }

    @Override
    public long size() {
      return pinned.size();
    }

    @Override
    public int alignedLength(long offset, int maxLength) throws AshlarException {
      return pinned.alignedLength(offset, maxLength);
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

  FollowingVolume(Catalog catalog, StoreAccess access, LongSupplier memoryBytes, SeenLog seen) {
    this.seen = seen;
    this.access = access;
    bases = new Bases(access, false);
    inode = access.log();
    this.catalog = catalog;
    fs = catalog.fs;
    world = catalog.world;
    leaseEndNs = world.nanoTime();
    nextLeaseNs = leaseEndNs;
    config = VolumeConfig.standard(world, 0, memoryBytes, () -> {});
  }

  /** Fails with NOT_FOUND if the log was removed, and with RETRY if the pin has lapsed. */
  <T> T query(Query<T> query) throws AshlarException {
    long startNs = world.nanoTime();
    lastUsedNs = startNs;
    boolean leased = leaseEndNs - startNs > 0;
    long refreshesBeforeQuery = refreshesStarted.get();
    try {
      Answer<T> early = logUnchanged ? tryUnconfirmed(query) : null;
      if (early != null
          && (leased || lastRefresh > refreshesBeforeQuery)
          && generation.get() == early.generation) {
        return early.outcome.run();
      }
      View current = refreshAndLock(refreshesBeforeQuery);
      try {
        return early != null && generation.get() == early.generation
            ? early.outcome.run()
            : query.run(current.volume);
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

  /** Runs a query on the pinned version. Returns null if there is none. */
  private <T> @Nullable Answer<T> tryUnconfirmed(Query<T> query) {
    viewLock.readLock().lock();
    try {
      View current = view;
      if (current == null) {
        return null;
      }
      T value = query.run(current.volume);
      return new Answer<>(() -> value, generation.get());
    } catch (AshlarException e) { // a newer version may not need the bytes that failed
      return new Answer<>(
          () -> {
            throw e;
          },
          generation.get());
    } finally {
      viewLock.readLock().unlock();
    }
  }

  /**
   * Returns, with the read lock held, a view that a refresh after {@code refreshesBeforeQuery} has
   * checked.
   */
  private View refreshAndLock(long refreshesBeforeQuery) throws AshlarException {
    refreshLock.lock();
    try {
      View current = view;
      if (current == null || lastRefresh <= refreshesBeforeQuery) {
        long refresh = refreshesStarted.incrementAndGet();
        logUnchanged = current != null && isLatest(current.log.pinned.reader().attr().version());
        if (current == null || !logUnchanged || isTooOld()) {
          current = advance();
        }
        refreshedNs = world.nanoTime();
        lastRefresh = refresh;
      }
      viewLock.readLock().lock();
      return current;
    } finally {
      refreshLock.unlock();
    }
  }

  private boolean isLatest(long version) throws AshlarException {
    long askedNs = world.nanoTime();
    if (askedNs - nextLeaseNs >= 0) {
      OptionalLong leased = fs.internal().leaseVersion(inode);
      if (leased.isEmpty()) {
        nextLeaseNs = askedNs + LEASE_RETRY_NS;
      } else if (leased.getAsLong() == version) {
        leaseEndNs = askedNs + ExtentRequest.LeaseVersion.TERM.toNanos();
        return true;
      }
    }
    return fs.getattr(inode).version() == version;
  }

  /**
   * After a recovery of the masters, a log can have other data at the same offsets and versions.
   */
  private boolean isTooOld() {
    return world.nanoTime() - refreshedNs > IDLE_NS;
  }

  private View advance() throws AshlarException {
    long seenBytes = seen.bytes();
    PinnedLog newest = Bases.pinLog(access);
    try {
      seen.advance(seenBytes, newest.reader().size());
    } catch (AshlarException e) {
      newest.close();
      throw e;
    }
    Lock lock = viewLock.writeLock();
    lock.lock();
    View old = view;
    view = null;
    generation.incrementAndGet();
    try {
      if (old != null) {
        long oldBytes = old.log.pinned.reader().size();
        old.log.pinned.close();
        old.log.pinned = newest;
        // An empty file only stands for a log, which its first writer need not continue.
        if (oldBytes > 0 && !isTooOld() && (newest.size() == oldBytes || old.volume.catchUp())) {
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
    try {
      return new View(Volume.openReadOnly(log, config), log);
    } catch (AshlarException e) {
      if (e.code() == ErrorCode.VERSION_GONE && !catalog.isOutdated(log.pinned, e)) {
        throw new AshlarException(ErrorCode.DATA_LOST, e.getMessage(), e); // a retry cannot help
      }
      throw e;
    }
  }

  long fixedMemoryBytes() throws AshlarException {
    View current = view;
    return current == null ? 0 : current.volume.fixedMemoryBytes();
  }

  /** Never waits, because a query that waits for a disk would make all later ones wait too. */
  void releaseIfIdle() {
    if (view == null || world.nanoTime() - lastUsedNs <= IDLE_NS || !refreshLock.tryLock()) {
      return;
    }
    try {
      if (viewLock.writeLock().tryLock()) {
        try {
          release();
        } finally {
          viewLock.writeLock().unlock();
        }
      }
    } finally {
      refreshLock.unlock();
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
      bases.release();
    } finally {
      viewLock.writeLock().unlock();
      refreshLock.unlock();
    }
  }
}
