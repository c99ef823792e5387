package dev.ashlar.volume.files;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.volume.log.BaseImage;
import dev.ashlar.volume.log.BaseSource;
import dev.ashlar.volume.log.LogBase;
import dev.ashlar.volume.store.PageCache;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Opens the <em>base</em> of a volume's log: the state in the volume's store that supplies all
 * blocks which the log lacks. When the log gets a newer base, that base replaces the old one and
 * inherits its cache. Thread-safe.
 */
public final class Bases implements BaseSource {
  private final StoreAccess access;
  private final boolean ofWriter;
  private final AtomicReference<@Nullable StoredBase> current = new AtomicReference<>();
  private @Nullable PageCache cache;
  private long cachedStore;
  private volatile LongSupplier memoryBytes = () -> 0;

  /**
   * @param ofWriter whether the caller holds the lease of the log, and so decides about its base
   */
  public Bases(StoreAccess access, boolean ofWriter) {
    this.access = access;
    this.ofWriter = ofWriter;
  }

  /** Pins the log of a volume or a snapshot for a reader. */
  public static PinnedLog pinLog(StoreAccess access) throws AshlarException {
    return PinnedLog.open(access, new Bases(access, false));
  }

  @Override
  public BaseImage open(LogBase base, Resources resources) throws AshlarException {
    StoreAccess.Listing files = access.filesOf(base);
    memoryBytes = resources.memoryBytes();
    StoredBase opened =
        new StoredBase(
            () -> PinnedStore.open(access, base, files),
            base,
            cacheOf(base.store()),
            resources,
            ofWriter);
    replace(opened);
    return opened;
  }

  private synchronized PageCache cacheOf(long store) {
    if (cache == null || cachedStore != store) {
      cache = new PageCache(this::cacheBytes);
      cachedStore = store;
    }
    return cache;
  }

  private long cacheBytes() {
    StoredBase base = current.get();
    return Math.max(0, memoryBytes.getAsLong() - (base == null ? 0 : base.readAheadBytes()));
  }

  private void replace(@Nullable StoredBase next) {
    StoredBase old = current.getAndSet(next);
    if (old != null) {
      old.close();
    }
  }

  @Override
  public void release() {
    replace(null);
    synchronized (this) {
      cache = null;
    }
  }
}
