package dev.ashlar.volume.nbd;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.volume.AttachedVolume;
import dev.ashlar.volume.VolumeName;
import dev.ashlar.volume.Volumes;
import dev.ashlar.volume.engine.WriteThrough;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Exports every volume and snapshot of a cluster. The first connection attaches a volume and the
 * last one detaches it, so a standby gateway holds nothing. Attached volumes share memory equally.
 */
public final class VolumeExports implements Exports {
  private static final Logger LOG = LoggerFactory.getLogger(VolumeExports.class);
  private static final long MIN_VOLUME_MEMORY_BYTES = 2 << 20;

  private final Volumes volumes;
  private final boolean readOnly;
  private final long memoryBytes;
  private final CacheMode cache;

  /** Changed under this object's monitor. */
  private final Map<Key, Attachment> attachments = new ConcurrentHashMap<>();

  private final AtomicBoolean flushFailed = new AtomicBoolean();

  /** A {@link Volumes#identity} and the mode of its attachment. */
  private record Key(long volume, boolean readOnly) {}

  private static final class Attachment {
    final CompletableFuture<AttachedVolume> volume = new CompletableFuture<>();
    final AtomicBoolean started = new AtomicBoolean();
    int connections;

    boolean isUnusable() {
      return volume.isDone()
          && (volume.isCompletedExceptionally() || volume.resultNow().isFenced());
    }
  }

  public VolumeExports(Volumes volumes, boolean readOnly, long memoryBytes) {
    this(volumes, readOnly, memoryBytes, CacheMode.WRITETHROUGH);
  }

  public VolumeExports(Volumes volumes, boolean readOnly, long memoryBytes, CacheMode cache) {
    this.cache = cache;
    this.volumes = volumes;
    this.readOnly = readOnly;
    this.memoryBytes = memoryBytes;
  }

  @Override
  public List<String> names() throws AshlarException {
    return volumes.names().stream().map(VolumeName::toString).toList();
  }

  @Override
  public Description describe(String export) throws AshlarException {
    VolumeName name = parse(export);
    return new Description(volumes.info(name).sizeBytes(), isReadOnly(name));
  }

  @Override
  public Use open(String export, boolean readOnlyClient) throws AshlarException {
    VolumeName name = parse(export);
    Key identity = new Key(volumes.identity(name), readOnlyClient || isReadOnly(name));
    Attachment attachment = join(identity);
    if (attachment.started.compareAndSet(false, true)) {
      attach(name, identity.readOnly(), attachment);
    }
    try {
      AttachedVolume volume = attachment.volume.join(); // attaching has its own timeouts
      return new Use(
          cache == CacheMode.WRITEBACK ? volume : new WriteThrough(volume),
          () -> {
            if (leave(identity, attachment)) {
              detach(name, volume);
            }
          });
    } catch (CompletionException e) {
      var _ = leave(identity, attachment);
      if (e.getCause() instanceof AshlarException cause) {
        throw cause;
      }
      throw e;
    }
  }

  /** Whether a volume has been detached without its final flush since the last call. */
  public boolean takeFlushFailure() {
    return flushFailed.getAndSet(false);
  }

  private static VolumeName parse(String export) throws AshlarException {
    if (export.isEmpty()) {
      throw new AshlarException(
          ErrorCode.NOT_FOUND, "There is no default export; name a volume, as in nbd://HOST/NAME");
    }
    return VolumeName.parse(export);
  }

  private boolean isReadOnly(VolumeName name) {
    return readOnly || name.isSnapshot();
  }

  private synchronized Attachment join(Key identity) throws AshlarException {
    Attachment attachment = attachments.get(identity);
    if (attachment == null && attachments.size() >= memoryBytes / MIN_VOLUME_MEMORY_BYTES) {
      throw new AshlarException(
          ErrorCode.TOO_LARGE,
          "This gateway already serves "
              + attachments.size()
              + " volumes; raise its --memory or start another gateway");
    }
    if (attachment == null || attachment.isUnusable()) {
      attachment = new Attachment();
      attachments.put(identity, attachment);
    }
    attachment.connections++;
    return attachment;
  }

  /** Returns whether this was the last connection. */
  private synchronized boolean leave(Key identity, Attachment attachment) {
    if (--attachment.connections > 0) {
      return false;
    }
    attachments.remove(identity, attachment);
    return true;
  }

  private void attach(VolumeName name, boolean pinned, Attachment attachment) {
    LongSupplier share = () -> memoryBytes / Math.max(1, attachments.size());
    try {
      attachment.volume.complete(
          pinned ? volumes.attachReadOnly(name, share) : volumes.attach(name, share));
      LOG.info("Attached {}{}", name, pinned ? " read-only" : "");
    } catch (AshlarException | RuntimeException e) {
      LOG.warn("Cannot attach {}: {}", name, e.getMessage());
      attachment.volume.completeExceptionally(e);
    }
  }

  private void detach(VolumeName name, AttachedVolume volume) {
    try {
      volume.close();
      LOG.info("Detached {}", name);
    } catch (AshlarException e) {
      flushFailed.set(true);
      LOG.error(
          "Detached {} and dropped any writes that were not flushed: {}", name, e.getMessage());
    }
  }
}
