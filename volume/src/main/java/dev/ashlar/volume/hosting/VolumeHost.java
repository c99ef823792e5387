package dev.ashlar.volume.hosting;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.AttachmentRow;
import dev.ashlar.protocol.message.VolumeReply;
import dev.ashlar.volume.attachment.Attacher;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.engine.VolumeMemory;
import dev.ashlar.volume.inspection.VolumeDiff;
import dev.ashlar.volume.lease.Attachment;
import dev.ashlar.volume.lease.GatewayEndpoint;
import dev.ashlar.volume.lease.RowAttachment;
import dev.ashlar.volume.lease.Ticket;
import dev.ashlar.volume.lifecycle.VolumeService;
import dev.ashlar.volume.previous.TokenAttachments;
import java.net.SocketAddress;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;

/**
 * The volumes that one gateway serves. Each client that may write has a device of its own, unless
 * the volume is set to shared writing. All read-only connections to a volume share one. The devices
 * share the memory. Thread-safe.
 */
public final class VolumeHost {
  private static final long MIN_VOLUME_MEMORY_BYTES = 1 << 20;

  /** The extent caches take at most this fraction of the memory. */
  private static final int EXTENT_CACHE_DIVISOR = 6;

  private final HostedVolume.Gateway gateway;
  private final Catalog catalog;
  private final long memoryBytes;
  private final TokenAttachments withoutRows = new TokenAttachments();
  private volatile Attacher attacher;

  // Guarded by this object's monitor.
  private final Map<Key, HostedVolume> hosted = new HashMap<>();
  private boolean ticking;

  /** Connections with equal keys share a device. */
  private sealed interface Key {
    record Readers(long log) implements Key {}

    record Writer(long log, String client) implements Key {}

    record SharingWriters(long log) implements Key {}

    /** The clients of a log without a row write together, as they do at a gateway of 0.7.0. */
    record Unconverted(long log) implements Key {}

    record Mapped(Ticket ticket) implements Key {}
  }

  /**
   * @param memoryBytes includes the extent cache of the volumes' client, whose limit this sets
   * @param writeThrough whether a change returns only once it is durable
   */
  public VolumeHost(VolumeService volumes, long memoryBytes, boolean writeThrough) {
    this.memoryBytes = memoryBytes;
    attacher = volumes.attacher();
    catalog = attacher.catalog();
    AshlarFileSystem fs = catalog.fs;
    long extentBytes = memoryBytes / EXTENT_CACHE_DIVISOR;
    fs.setExtentCacheLimit(extentBytes);
    VolumeMemory memory =
        new VolumeMemory(() -> memoryBytes - Math.min(fs.extentCacheBytes(), extentBytes));
    gateway =
        new HostedVolume.Gateway(
            volumes, memory, writeThrough, new AtomicBoolean(), new PauseDetector(catalog.world));
  }

  /**
   * Declares the address that this process has bound, so that it can take over the leases of its
   * dead predecessor there.
   */
  public void listening(SocketAddress address) {
    attacher = attacher.listeningAt(GatewayEndpoint.of(address));
  }

  /**
   * Connects a client. This takes no lease. A volume that needs salvaging is read-only.
   *
   * @param readOnly serve the volume as it was at the first of the read-only connections
   */
  public VolumeConnection connect(VolumeRef name, boolean readOnly, Client client)
      throws AshlarException {
    long log = catalog.get(name).inode();
    if (readOnly) {
      AttachmentRow.Terms terms = termsOf(AttachmentRow.Mode.READ);
      return connect(
          name,
          log,
          new Key.Readers(log),
          terms,
          client,
          () ->
              catalog.hasRows()
                  ? new RowAttachment(attacher.holder(), catalog.subjectOf(log), log, terms, 0)
                  : withoutRows.open(attacher.holder(), name, log, terms));
    }
    // It then falls back to an earlier state, and logs that.
    return Calls.recover(
        () -> connectWriter(name, log, client),
        () -> connect(name, true, client),
        ErrorCode.DATA_LOST);
  }

  private static AttachmentRow.Terms termsOf(AttachmentRow.Mode mode) {
    return new AttachmentRow.Terms(mode, false, 0);
  }

  private VolumeConnection connectWriter(VolumeRef name, long log, Client client)
      throws AshlarException {
    Key unconverted = new Key.Unconverted(log);
    VolumeReply.Volume volume =
        serves(unconverted, client) ? null : catalog.awaitRow(log).orElse(null);
    if (volume == null) {
      AttachmentRow.Terms terms = termsOf(AttachmentRow.Mode.EXCLUSIVE);
      return connect(
          name,
          log,
          unconverted,
          terms,
          client,
          () -> withoutRows.open(attacher.holder(), name, log, terms));
    }
    boolean shares =
        volume.row().settings().sharedWriting()
            && volume.fences().stream().noneMatch(fence -> fence.client().equals(client.name()));
    AttachmentRow.Terms terms =
        termsOf(shares ? AttachmentRow.Mode.SHARED : AttachmentRow.Mode.EXCLUSIVE);
    return connect(
        name,
        log,
        shares ? new Key.SharingWriters(log) : new Key.Writer(log, client.name()),
        terms,
        client,
        () -> new RowAttachment(attacher.holder(), volume.row().id(), log, terms, 0));
  }

  private synchronized boolean serves(Key key, Client client) {
    HostedVolume volume = hosted.get(key);
    return volume != null && !volume.isRevoked() && volume.serves(client);
  }

  /** Connects a mapping. One that may write fails with DATA_LOST if the volume needs salvaging. */
  public VolumeConnection connectMapping(VolumeRef name, Ticket ticket, String address)
      throws AshlarException {
    return connect(
        name,
        ticket.log(),
        new Key.Mapped(ticket),
        ticket.terms(),
        new Client("", address),
        () -> ticket.resume(attacher.holder(), name));
  }

  private VolumeConnection connect(
      VolumeRef name,
      long log,
      Key key,
      AttachmentRow.Terms terms,
      Client client,
      Calls.Call<Attachment, AshlarException> attach)
      throws AshlarException {
    for (boolean first = true; ; first = false) {
      HostedVolume volume =
          join(key, () -> new HostedVolume(gateway, attacher, name, log, terms, attach));
      try {
        return volume.connect(client, byClient -> leave(key, volume, byClient));
      } catch (AshlarException | RuntimeException e) {
        leave(key, volume, false);
        // The attachment of the client's earlier connections may have ended unnoticed.
        if (!first || !volume.isRevoked() || terms.mapping()) {
          throw e;
        }
      }
    }
  }

  private synchronized HostedVolume join(Key key, Supplier<HostedVolume> factory)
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
      volume = factory.get();
      hosted.put(key, volume);
    }
    volume.users++;
    if (!ticking) {
      ticking = true;
      gateway.pauses().start();
      catalog.world.startLight("volume-pauses", this::tick);
    }
    return volume;
  }

  private void tick() {
    try {
      while (keepsTicking()) {
        var _ = gateway.pauses().tick();
        catalog.world.sleep(PauseDetector.TICK_NS);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private synchronized boolean keepsTicking() {
    ticking = !hosted.isEmpty();
    return ticking;
  }

  private void leave(Key key, HostedVolume volume, boolean byClient) {
    boolean last;
    synchronized (this) {
      last = --volume.users == 0;
      if (last) {
        hosted.remove(key, volume);
      }
    }
    if (last) {
      volume.close(byClient);
    } else {
      volume.publishClients();
    }
  }

  /** Like {@link VolumeService#diff}, within the memory of this gateway. */
  public VolumeDiff diff(VolumeRef before, VolumeRef after) throws AshlarException {
    return new VolumeDiff(catalog, attacher.ioTimeout(), before, after, gateway.memory().open());
  }

  /** Whether completed writes have been dropped without a flush since the last call. */
  public boolean takeFlushFailure() {
    return gateway.flushFailed().getAndSet(false);
  }
}
