package dev.ashlar.volume.hosting;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.World;
import dev.ashlar.volume.attachment.AttachedVolume;
import dev.ashlar.volume.attachment.Attacher;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.ChangeFeed;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.engine.BlockDevice;
import dev.ashlar.volume.engine.VolumeMemory;
import dev.ashlar.volume.engine.WriteThrough;
import dev.ashlar.volume.lease.Claim;
import dev.ashlar.volume.lease.ClientRegistration;
import dev.ashlar.volume.lifecycle.VolumeService;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** One volume that a gateway has open, shared by its client connections. Thread-safe. */
final class HostedVolume {
  private static final Logger LOG = LoggerFactory.getLogger(HostedVolume.class);
  private static final long POLL_NS = 1_000_000_000;

  /** A volume counts as busy for this long after a request. */
  private static final long BUSY_NS = 30_000_000_000L;

  /** Connections that arrive this soon after a forced detach are taken for its old clients. */
  static final Duration RECONNECT_WINDOW = Duration.ofSeconds(30);

  /**
   * What the volumes of one gateway share.
   *
   * @param writeThrough whether a change returns only once it is durable
   * @param flushFailed is set when completed writes are dropped
   */
  record Gateway(
      VolumeService volumes,
      VolumeMemory memory,
      boolean writeThrough,
      AtomicBoolean flushFailed) {}

  /**
   * Connections with equal keys share a device.
   *
   * @param attachment the inode of a file whose removal detaches the writer; 0 for none
   * @param claim the number of a movable mapping's claim; 0 for none
   */
  record Key(long inode, Mode mode, long attachment, long claim) {}

  enum Mode {
    WRITABLE,
    /** Writable in turns with the clients of other gateways. */
    SHARED,
    /** One version, read-only. */
    FIXED,

    /** For clients that reconnect after a forced detach: they can read, but never write. */
    DETACHED;

    boolean writes() {
      return this == WRITABLE || this == SHARED;
    }
  }

  /** Guarded by the host's monitor. */
  int connections;

  private final Gateway gateway;
  private final Attacher attacher;
  private final VolumeRef name;
  private final long inode;
  private final Mode mode;
  private final long attachment;
  private final World.Signal closing;
  private final VolumeMemory.Share memory;
  private final CompletableFuture<String> revoked = new CompletableFuture<>();
  private volatile @Nullable Parts parts;
  private volatile long lastChangeNs;

  /** Exactly one of {@code shared} and {@code fixed} is under the device. */
  private record Parts(
      ClientRegistration registration,
      BlockDevice device,
      @Nullable SharedVolume shared,
      @Nullable AttachedVolume fixed) {}

  HostedVolume(Gateway gateway, Attacher plain, VolumeRef name, Key key) {
    this.gateway = gateway;
    this.name = name;
    inode = key.inode();
    mode = key.mode();
    attachment = key.attachment();
    attacher =
        key.claim() == 0
            ? plain
            : plain.as(plain.writer().claiming(new Claim(plain.catalog().fs, inode, key.claim())));
    memory = gateway.memory.open();
    closing = attacher.catalog().world.signal();
    lastChangeNs = attacher.catalog().world.nanoTime() - BUSY_NS;
    var _ =
        revoked.thenAccept(reason -> LOG.warn("Disconnecting the clients of {}: {}", name, reason));
  }

  boolean isRevoked() {
    return revoked.isDone();
  }

  /** Whether the volume was detached by force since its first client connected here. */
  boolean wasDetached() throws AshlarException {
    Parts opened = parts;
    return opened != null && opened.registration.wasDetached();
  }

  VolumeConnection connect(String client, Runnable leave) throws AshlarException {
    Parts opened = open();
    Runnable unregister = opened.registration.add(client);
    try {
      opened.registration.publish();
      if (opened.shared != null) {
        opened.shared.refresh();
      }
      reportMemory(opened);
    } catch (AshlarException | RuntimeException e) {
      unregister.run();
      throw e;
    }
    return new Connection(opened, unregister, leave);
  }

  private synchronized Parts open() throws AshlarException {
    Parts opened = parts;
    if (opened != null) {
      return opened;
    }
    ClientRegistration registration =
        new ClientRegistration(
            attacher.catalog(), attacher.writer(), inode, mode.writes(), attachment);
    if (mode == Mode.FIXED) {
      AttachedVolume fixed = gateway.volumes.attachReadOnly(name, memory);
      opened = new Parts(registration, fixed, null, fixed);
    } else {
      SharedVolume shared =
          new SharedVolume(
              attacher, name, inode, memory, registration, revoked, mode == Mode.SHARED);
      BlockDevice device =
          gateway.writeThrough ? new WriteThrough(shared, attacher.catalog().world) : shared;
      opened = new Parts(registration, device, shared, null);
    }
    parts = opened;
    Parts watched = opened;
    attacher.catalog().world.startLight("volume-watch-" + name, () -> watch(watched));
    return opened;
  }

  private void watch(Parts watched) {
    Catalog catalog = attacher.catalog();
    try (ChangeFeed.Subscription log =
            catalog.changes.subscribe(change -> change.inode() == inode);
        ChangeFeed.Subscription link =
            new ChangeFeed(catalog.fs, catalog.world, () -> attachment).subscribe(_ -> true)) {
      while (!closing.await(POLL_NS) && !isRevoked()) {
        long since = attacher.catalog().world.nanoTime() - BUSY_NS;
        memory.setBusy(
            watched.shared == null
                || lastChangeNs - since > 0
                || watched.shared.wasReadSince(since));
        try {
          reportMemory(watched);
          if (watched.shared != null) {
            watched.shared.poll(() -> log.takeChange() || (attachment != 0 && link.takeChange()));
          }
          if (watched.fixed != null) {
            watched.fixed.releaseMemory(); // its share shrinks when other volumes are opened
          }
        } catch (AshlarException e) {
          LOG.debug("Cannot check whether {} was detached: {}", name, e.getMessage());
        }
        publishClients();
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      memory.setBusy(false);
    }
  }

  private void reportMemory(Parts opened) throws AshlarException {
    memory.setFixedBytes(
        (opened.shared == null ? 0 : opened.shared.fixedMemoryBytes())
            + (opened.fixed == null ? 0 : opened.fixed.fixedMemoryBytes()));
  }

  /** The next poll retries after a failure. */
  void publishClients() {
    Parts opened = parts;
    try {
      if (opened != null && !isRevoked()) {
        opened.registration.publish();
      }
    } catch (AshlarException e) {
      LOG.debug("Cannot list the clients of {}: {}", name, e.getMessage());
    }
  }

  /** Call after the last connection has closed. */
  void close() {
    closing.raise();
    memory.close();
    Parts opened = parts;
    if (opened == null) {
      return;
    }
    opened.registration.close();
    if (opened.shared != null) {
      opened.shared.close();
    }
    if (opened.fixed != null) {
      opened.fixed.abandon();
    }
  }

  private final class Connection implements VolumeConnection {
    private final Parts parts;
    private final Runnable unregister;
    private final Runnable leave;
    private volatile boolean writing;

    Connection(Parts parts, Runnable unregister, Runnable leave) {
      this.parts = parts;
      this.unregister = unregister;
      this.leave = leave;
    }

    @Override
    public BlockDevice device() {
      return parts.device;
    }

    @Override
    public void beforeChange() throws AshlarException {
      if (mode == Mode.DETACHED) {
        throw new AshlarException(
            ErrorCode.LEASE_LOST,
            name.title()
                + " was detached from this gateway by force. To write it again, use another gateway or connect"
                + " again "
                + RECONNECT_WINDOW.toSeconds()
                + " seconds after the detach");
      }
      lastChangeNs = attacher.catalog().world.nanoTime();
      if (!writing) {
        startWriting();
      }
      if (parts.shared != null) {
        var _ = parts.shared.requireWriter();
      }
    }

    private synchronized void startWriting() {
      if (!writing && parts.shared != null) {
        parts.shared.addWritingClient();
        writing = true;
      }
    }

    @Override
    public CompletableFuture<?> revoked() {
      return revoked;
    }

    @Override
    public void close() {
      try {
        if (writing && parts.shared != null) {
          parts.shared.removeWritingClient();
        }
      } catch (AshlarException e) {
        if (!gateway.writeThrough) { // otherwise none of the dropped writes was acknowledged
          gateway.flushFailed.set(true);
          LOG.error(
              "Detached {} and dropped the writes that were not flushed: {}", name, e.getMessage());
        }
      } finally {
        unregister.run();
        leave.run();
      }
    }
  }
}
