package dev.ashlar.volume.hosting;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.SafeText;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.AttachmentRow;
import dev.ashlar.volume.attachment.AttachedVolume;
import dev.ashlar.volume.attachment.Attacher;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.ChangeFeed;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.engine.BlockDevice;
import dev.ashlar.volume.engine.VolumeMemory;
import dev.ashlar.volume.engine.WriteThrough;
import dev.ashlar.volume.lease.Attachment;
import dev.ashlar.volume.lease.LeaseSource;
import dev.ashlar.volume.lifecycle.VolumeService;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** One attachment that a gateway serves, shared by the connections of its client. Thread-safe. */
final class HostedVolume {
  private static final Logger LOG = LoggerFactory.getLogger(HostedVolume.class);
  private static final long POLL_NS = 1_000_000_000;

  /** A volume counts as busy for this long after a request. */
  private static final long BUSY_NS = 30_000_000_000L;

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
      AtomicBoolean flushFailed,
      PauseDetector pauses) {}

  /** Guarded by the host's monitor. */
  int users;

  private final Gateway gateway;
  private final Attacher attacher;
  private final VolumeRef name;
  private final long inode;
  private final AttachmentRow.Terms terms;
  private final Calls.Call<Attachment, AshlarException> attach;
  private final World.Signal closing;
  private final VolumeMemory.Share memory;
  private final CompletableFuture<String> revoked = new CompletableFuture<>();
  private final List<AttachmentRow.Connection> connections = new CopyOnWriteArrayList<>();
  private final AtomicBoolean watching = new AtomicBoolean();

  /** Keeps an older list of connections from overtaking a newer one. */
  private final ReentrantLock publishing = new ReentrantLock();

  private volatile @Nullable Parts parts;
  private volatile long lastChangeNs;

  /** Exactly one of {@code shared} and {@code fixed} is under the device. */
  private record Parts(
      Attachment attachment,
      BlockDevice device,
      @Nullable SharedVolume shared,
      @Nullable AttachedVolume fixed) {}

  /**
   * @param terms an attachment that only reads serves one version of the volume
   */
  HostedVolume(
      Gateway gateway,
      Attacher attacher,
      VolumeRef name,
      long inode,
      AttachmentRow.Terms terms,
      Calls.Call<Attachment, AshlarException> attach) {
    this.gateway = gateway;
    this.attacher = attacher;
    this.name = name;
    this.inode = inode;
    this.terms = terms;
    this.attach = attach;
    memory = gateway.memory.open();
    closing = attacher.catalog().world.signal();
    lastChangeNs = attacher.catalog().world.nanoTime() - BUSY_NS;
    var _ =
        revoked.thenAccept(reason -> LOG.warn("Disconnecting the clients of {}: {}", name, reason));
  }

  boolean isRevoked() {
    return revoked.isDone();
  }

  boolean serves(Client client) {
    return connections.stream().anyMatch(each -> each.client().equals(client.name()));
  }

  /**
   * @param leave runs at the end of the connection, and learns whether the client has closed it
   */
  VolumeConnection connect(Client client, Consumer<Boolean> leave) throws AshlarException {
    Parts opened = open();
    AttachmentRow.Connection listed =
        new AttachmentRow.Connection(
            terms.writes() ? client.name() : "",
            SafeText.of(client.address()),
            attacher.catalog().world.wallMs());
    connections.add(listed);
    try {
      // A read-only cluster stores no attachment, and refuses every write itself.
      Calls.attempt(() -> publish(opened), ErrorCode.PERMISSION);
      // Not earlier, because a mapping's attachment names its previous gateway until then.
      if (!watching.getAndSet(true)) {
        attacher.catalog().world.startLight("volume-watch-" + name, () -> watch(opened));
      }
      if (opened.shared != null) {
        opened.shared.refresh();
      }
      reportMemory(opened);
    } catch (AshlarException | RuntimeException e) {
      connections.remove(listed);
      throw e;
    }
    return new Connection(opened, listed, leave);
  }

  private synchronized Parts open() throws AshlarException {
    Parts opened = parts;
    if (opened != null) {
      return opened;
    }
    if (terms.writes()) {
      Attachment attachment = attach.run();
      SharedVolume shared =
          new SharedVolume(
              attacher, name, inode, memory, attachment, terms, revoked, gateway.pauses);
      opened =
          new Parts(
              attachment,
              gateway.writeThrough ? new WriteThrough(shared, attacher.catalog().world) : shared,
              shared,
              null);
    } else {
      Attachment attachment = attach.run(); // it holds nothing before it is published
      AttachedVolume fixed = gateway.volumes.attachReadOnly(name, memory);
      opened = new Parts(attachment, fixed, null, fixed);
    }
    parts = opened;
    return opened;
  }

  private void watch(Parts watched) {
    Catalog catalog = attacher.catalog();
    try (ChangeFeed.Subscription log =
            catalog.changes.subscribe(change -> change.inode() == inode);
        ChangeFeed.Subscription permit =
            new ChangeFeed(catalog.fs, catalog.world, terms::permit).subscribe(_ -> true)) {
      while (!closing.await(POLL_NS) && !isRevoked()) {
        long since = catalog.world.nanoTime() - BUSY_NS;
        memory.setBusy(
            watched.shared == null
                || lastChangeNs - since > 0
                || watched.shared.wasReadSince(since));
        try {
          reportMemory(watched);
          if (watched.shared != null) {
            watched.shared.poll(
                () -> log.takeChange() || (terms.permit() != 0 && permit.takeChange()));
          }
          if (watched.fixed != null) {
            watched.fixed.releaseMemory(); // its share shrinks when other volumes are opened
          }
          publishClients(); // only now, because it vouches for the volume after a recovery
        } catch (AshlarException e) {
          LOG.debug("Cannot check whether {} was detached: {}", name, e.getMessage());
        }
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

  /**
   * The last connection stays listed until the attachment is closed, because the masters must know
   * who leaves.
   */
  private void publish(Parts opened) throws AshlarException {
    publishing.lock();
    try {
      List<AttachmentRow.Connection> listed =
          connections.stream().limit(AttachmentRow.MAX_CONNECTIONS).toList();
      if (!listed.isEmpty()) {
        opened.attachment.publish(listed);
      }
    } catch (AshlarException e) {
      if (terms.writes() && LeaseSource.isGone(e)) {
        revoked.complete("its attachment has ended");
      }
      throw e;
    } finally {
      publishing.unlock();
    }
  }

  /** The next poll retries after a failure. */
  void publishClients() {
    Parts opened = parts;
    try {
      if (opened != null && !isRevoked()) {
        publish(opened);
      }
    } catch (AshlarException e) {
      LOG.debug("Cannot list the clients of {}: {}", name, e.getMessage());
    }
  }

  /** Call after the last connection has closed. */
  void close(boolean byClient) {
    closing.raise();
    memory.close();
    Parts opened = parts;
    if (opened == null) {
      return;
    }
    if (opened.shared != null) {
      opened.shared.close();
    }
    if (opened.fixed != null) {
      opened.fixed.abandon();
    }
    opened.attachment.close(byClient && !isRevoked());
  }

  private final class Connection implements VolumeConnection {
    private final Parts parts;
    private final AttachmentRow.Connection listed;
    private final Consumer<Boolean> leave;
    private volatile boolean writing;

    Connection(Parts parts, AttachmentRow.Connection listed, Consumer<Boolean> leave) {
      this.parts = parts;
      this.listed = listed;
      this.leave = leave;
    }

    @Override
    public BlockDevice device() {
      return parts.device;
    }

    @Override
    public void beforeChange() throws AshlarException {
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
    public long recalls() throws AshlarException {
      return parts.attachment.recalls();
    }

    @Override
    public void close(boolean byClient) {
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
        connections.remove(listed);
        leave.accept(byClient);
      }
    }
  }
}
