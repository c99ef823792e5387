package dev.ashlar.volume.files;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.volume.log.BaseImage;
import dev.ashlar.volume.log.BaseSource;
import dev.ashlar.volume.log.LogBase;
import dev.ashlar.volume.store.PageCache;
import dev.ashlar.volume.store.StoreRoot;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The base of an open log. It pins a version of the store, and moves on to later ones for as long
 * as they keep its epoch, so that it holds back no space. Thread-safe.
 */
final class StoredBase implements BaseImage {
  private static final Logger LOG = LoggerFactory.getLogger(StoredBase.class);
  private static final long BUSY_CHECK_NS = 1_000_000_000;
  private static final long IDLE_CHECK_NS = 30_000_000_000L;
  private static final long IDLE_NS = 5_000_000_000L;

  private final Calls.Call<PinnedStore, AshlarException> store;
  private final LogBase base;
  private final PageCache cache;
  private final BaseSource.Resources resources;
  private final boolean staysKept;

  /** Held while the view is replaced. */
  private final ReentrantLock lock = new ReentrantLock();

  private volatile @Nullable StoreView view;
  private volatile long checkedNs;
  private volatile long usedNs;
  private volatile long storedBytes;
  private boolean closed;

  /** Whether later versions lack the epoch. */
  private volatile boolean outlived;

  @FunctionalInterface
  private interface Query<T> {
    T run(StoreView view) throws AshlarException;
  }

  /**
   * @param staysKept whether the store keeps the epoch for as long as this is used. Then an idle
   *     image pins nothing
   */
  StoredBase(
      Calls.Call<PinnedStore, AshlarException> store,
      LogBase base,
      PageCache cache,
      BaseSource.Resources resources,
      boolean staysKept)
      throws AshlarException {
    this.store = store;
    this.base = base;
    this.cache = cache;
    this.resources = resources;
    this.staysKept = staysKept;
    usedNs = now();
    view = open();
  }

  private long now() {
    return resources.clock().getAsLong();
  }

  private StoreView open() throws AshlarException {
    checkedNs = now();
    StoreView opened = new StoreView(store.run(), base.epoch(), cache, resources);
    storedBytes = opened.store.root().storedBytes();
    return opened;
  }

  @Override
  public long storedBytes() {
    return storedBytes;
  }

  @Override
  public void read(List<Target> targets) throws AshlarException {
    var _ = query(current -> Calls.asCall(() -> current.read(targets)).run());
  }

  @Override
  public Run allocation(long block, long wanted) throws AshlarException {
    return query(current -> current.image.allocation(block, wanted));
  }

  @Override
  public Run difference(BaseImage earlier, long block, long wanted) throws AshlarException {
    if (earlier instanceof StoredBase other && other.base.store() == base.store()) {
      for (StoredBase version : List.of(this, other)) {
        Optional<Run> run = version.query(current -> difference(current, other, block, wanted));
        if (run.isPresent()) {
          return run.get();
        }
      }
    }
    return BaseImage.super.difference(earlier, block, wanted);
  }

  private Optional<Run> difference(StoreView view, StoredBase other, long block, long wanted)
      throws AshlarException {
    StoreRoot root = view.store.root();
    return root.keeps(base.epoch()) && root.keeps(other.base.epoch())
        ? Optional.of(
            view.image
                .at(base.epoch())
                .difference(view.image.at(other.base.epoch()), block, wanted))
        : Optional.empty();
  }

  private <T> T query(Query<T> query) throws AshlarException {
    usedNs = now();
    follow(BUSY_CHECK_NS);
    StoreView current = retain();
    try {
      return query.run(current);
    } catch (AshlarException e) {
      // Grants end when the store moves their blocks, and when the volume gets another log.
      boolean lapsed = e.reason() == ErrorReason.NOT_GRANTED && !outlived;
      if (e.code() != ErrorCode.CONFLICT && e.code() != ErrorCode.VERSION_GONE && !lapsed) {
        throw e;
      }
      replace(current, null); // the pin has lapsed
      throw new AshlarException(ErrorCode.RETRY, e.getMessage(), e);
    } finally {
      current.release();
    }
  }

  private StoreView retain() throws AshlarException {
    for (StoreView current = view; ; current = view) {
      if (current != null && current.tryRetain()) {
        return current;
      }
      lock.lock();
      try {
        if (closed) {
          throw new AshlarException(ErrorCode.RETRY, "The volume has a new base; try again");
        }
        if (view == null) {
          view = open();
        }
      } finally {
        lock.unlock();
      }
    }
  }

  /** Moves on to the present version, unless that was tried recently. */
  private void follow(long intervalNs) {
    if (outlived || now() - checkedNs < intervalNs || !lock.tryLock()) {
      return;
    }
    try {
      checkedNs = now();
      StoreView current = view;
      if (current != null && !current.store.isLatest()) {
        replace(current, open());
      }
    } catch (AshlarException e) {
      outlived = e.code() == ErrorCode.VERSION_GONE || e.code() == ErrorCode.NOT_FOUND;
      LOG.debug("Keeping an earlier version of a store: {}", e.getMessage());
    } finally {
      lock.unlock();
    }
  }

  private void replace(@Nullable StoreView old, @Nullable StoreView next) {
    lock.lock();
    try {
      if (old != null && view == old) {
        view = next;
        old.release();
      }
    } finally {
      lock.unlock();
    }
  }

  long readAheadBytes() {
    StoreView current = view;
    return current == null ? 0 : current.readAheadBytes();
  }

  @Override
  public void maintain() {
    cache.evict();
    StoreView current = view;
    if (current == null) {
      return;
    }
    current.releaseIdleMemory();
    if (staysKept && now() - usedNs >= IDLE_NS) {
      replace(current, null);
    } else {
      follow(staysKept ? BUSY_CHECK_NS : IDLE_CHECK_NS);
    }
  }

  /** Running reads go on. */
  void close() {
    lock.lock();
    try {
      closed = true;
      replace(view, null);
    } finally {
      lock.unlock();
    }
  }
}
