package dev.ashlar.volume.hosting;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.World;
import dev.ashlar.volume.attachment.Attacher;
import dev.ashlar.volume.catalog.VolumeInfo;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.engine.VolumeMemory;
import dev.ashlar.volume.inspection.VolumeDiff;
import dev.ashlar.volume.lease.ForcedDetach;
import dev.ashlar.volume.lease.GatewayEndpoint;
import dev.ashlar.volume.lease.VolumeIdentity;
import dev.ashlar.volume.lifecycle.VolumeService;
import java.net.SocketAddress;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * The volumes that one gateway serves. Connections to a volume in the same mode share one device,
 * from the first to the last of them, and the devices share the memory. Thread-safe.
 */
public final class VolumeHost {

  private static final long MIN_VOLUME_MEMORY_BYTES = 1 << 20;

  /** The extent caches take at most this fraction of the memory. */
  private static final int EXTENT_CACHE_DIVISOR = 6;

  private final HostedVolume.Gateway gateway;
  private final World world;
  private final long memoryBytes;
  private volatile Attacher attacher;

  /** Changed under this object's monitor. */
  private final Map<HostedVolume.Key, HostedVolume> hosted = new ConcurrentHashMap<>();

  /** By inode: when this gateway dropped its clients. Guarded by this object's monitor. */
  private final Map<Long, Revocation> revocations = new HashMap<>();

  /**
   * @param connections how many of the dropped connections have not come back
   */
  private record Revocation(HostedVolume volume, long ns, AtomicInteger connections) {}

  /**
   * @param memoryBytes includes the extent cache of the volumes' client, whose limit this sets
   * @param writeThrough whether a change returns only once it is durable
   */
  public VolumeHost(VolumeService volumes, long memoryBytes, boolean writeThrough) {
    this.memoryBytes = memoryBytes;
    attacher = volumes.attacher();
    world = attacher.catalog().world;
    AshlarFileSystem fs = attacher.catalog().fs;
    long extentBytes = memoryBytes / EXTENT_CACHE_DIVISOR;
    fs.setExtentCacheLimit(extentBytes);
    VolumeMemory memory =
        new VolumeMemory(() -> memoryBytes - Math.min(fs.extentCacheBytes(), extentBytes));
    gateway = new HostedVolume.Gateway(volumes, memory, writeThrough, new AtomicBoolean());
  }

  /**
   * Declares the address that this process has bound, so that it can take over the leases of its
   * dead predecessor there.
   */
  public void listening(SocketAddress address) {
    attacher = attacher.as(attacher.writer().listeningAt(GatewayEndpoint.of(address)));
  }

  /**
   * Connects a client. This takes no lease. A volume that needs salvaging is read-only.
   *
   * @param readOnly serve the volume as it was at the first of the read-only connections
   * @param client describes the client in {@link VolumeInfo#clients}
   */
  public VolumeConnection connect(VolumeRef name, boolean readOnly, String client)
      throws AshlarException {
    long inode = attacher.catalog().get(name).inode();
    HostedVolume.Key key = new HostedVolume.Key(inode, mode(inode, readOnly), 0, 0);
    try {
      return connect(name, key, client);
    } catch (AshlarException e) {
      if (!readOnly && e.code() == ErrorCode.DATA_LOST) {
        return connect(name, true, client); // falls back to an earlier state, and logs that
      }
      throw e;
    }
  }

  private VolumeConnection connect(VolumeRef name, HostedVolume.Key key, String client)
      throws AshlarException {
    HostedVolume volume = join(name, key);
    try {
      return volume.connect(client, () -> leave(key, volume));
    } catch (AshlarException | RuntimeException e) {
      leave(key, volume);
      throw e;
    }
  }

  /**
   * Connects a writer that then checks the {@link VolumeIdentity}, and so may write even right
   * after a forced detach. Fails with DATA_LOST if the volume needs salvaging.
   *
   * @param shared hand the lease to another such writer that waits for it
   * @param attachment the inode of a file whose removal detaches this writer; 0 for none
   */
  public VolumeConnection connectMapping(
      VolumeRef name, boolean shared, long attachment, String client) throws AshlarException {
    HostedVolume.Mode mode = shared ? HostedVolume.Mode.SHARED : HostedVolume.Mode.WRITABLE;
    return connect(
        name,
        new HostedVolume.Key(attacher.catalog().get(name).inode(), mode, attachment, 0),
        client);
  }

  /**
   * Like {@link #connectMapping}, for a writer whose first change fences those with a lower claim.
   *
   * @param claim the number that {@code volume map --movable} has issued
   */
  public VolumeConnection connectMovable(VolumeRef name, long claim, long attachment, String client)
      throws AshlarException {
    long inode = attacher.catalog().get(name).inode();
    return connect(
        name, new HostedVolume.Key(inode, HostedVolume.Mode.WRITABLE, attachment, claim), client);
  }

  private HostedVolume.Mode mode(long inode, boolean readOnly) throws AshlarException {
    if (readOnly) {
      return HostedVolume.Mode.FIXED;
    }
    Revocation recent = recentRevocation(inode);
    if (recent == null) {
      return HostedVolume.Mode.WRITABLE;
    }
    // After a takeover, treat only as many connections as old clients as were dropped.
    boolean expected = recent.connections.getAndDecrement() > 0;
    return new ForcedDetach(attacher.catalog()).hasHappened(inode)
            || (expected && recent.volume.wasDetached())
        ? HostedVolume.Mode.DETACHED
        : HostedVolume.Mode.WRITABLE;
  }

  private synchronized @Nullable Revocation recentRevocation(long inode) {
    noteRevocation(
        inode, hosted.get(new HostedVolume.Key(inode, HostedVolume.Mode.WRITABLE, 0, 0)));
    return revocations.get(inode);
  }

  /** Call under the monitor, before the first of a revoked volume's connections leaves. */
  private void noteRevocation(long inode, @Nullable HostedVolume volume) {
    revocations
        .values()
        .removeIf(old -> world.nanoTime() - old.ns > HostedVolume.RECONNECT_WINDOW.toNanos());
    Revocation known = revocations.get(inode);
    if (volume != null && volume.isRevoked() && (known == null || known.volume != volume)) {
      revocations.put(
          inode, new Revocation(volume, world.nanoTime(), new AtomicInteger(volume.connections)));
    }
  }

  private synchronized HostedVolume join(VolumeRef name, HostedVolume.Key key)
      throws AshlarException {
    HostedVolume volume = hosted.get(key);
    if (volume == null && hosted.size() >= memoryBytes / MIN_VOLUME_MEMORY_BYTES) {
      throw new AshlarException(
          ErrorCode.TOO_LARGE,
          "This gateway already serves "
              + hosted.size()
              + " volumes; raise its --memory or start another gateway");
    }
    if (volume == null || volume.isRevoked()) {
      volume = new HostedVolume(gateway, attacher, name, key);
      hosted.put(key, volume);
    }
    volume.connections++;
    return volume;
  }

  private void leave(HostedVolume.Key key, HostedVolume volume) {
    boolean last;
    synchronized (this) {
      if (key.mode() == HostedVolume.Mode.WRITABLE) {
        noteRevocation(key.inode(), volume);
      }
      last = --volume.connections == 0;
      if (last) {
        hosted.remove(key, volume);
      }
    }
    if (last) {
      volume.close();
    } else {
      volume.publishClients();
    }
  }

  /** Like {@link VolumeService#diff}, within the memory of this gateway. */
  public VolumeDiff diff(VolumeRef before, VolumeRef after) throws AshlarException {
    return new VolumeDiff(
        attacher.catalog(), attacher.ioTimeout(), before, after, gateway.memory().open());
  }

  /** Whether completed writes have been dropped without a flush since the last call. */
  public boolean takeFlushFailure() {
    return gateway.flushFailed().getAndSet(false);
  }
}
