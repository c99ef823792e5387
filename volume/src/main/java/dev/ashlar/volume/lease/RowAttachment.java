package dev.ashlar.volume.lease;

import dev.ashlar.client.InternalOperations;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.message.AttachmentCommand;
import dev.ashlar.protocol.message.AttachmentRow;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.VolumeReply;
import dev.ashlar.protocol.message.VolumeRow;
import dev.ashlar.volume.catalog.Catalog;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * An attachment that is a row of the masters. It is present for as long as it renews a client
 * lease. Thread-safe.
 */
public final class RowAttachment implements Attachment {
  private static final Logger LOG = LoggerFactory.getLogger(RowAttachment.class);
  private static final Set<ErrorCode> PRESENCE_LOST =
      Set.of(ErrorCode.LEASE_LOST, ErrorCode.STALE_EPOCH, ErrorCode.SESSION_EXPIRED);

  private final Holder holder;
  private final Catalog catalog;
  private final long subject;
  private final long log;
  private final AttachmentRow.Terms terms;
  private final long token;
  private final InternalOperations.Presence presence;
  private final ReentrantLock publishing = new ReentrantLock();

  /** 0 until the masters have a row. */
  private volatile long id;

  // Guarded by publishing.
  private List<AttachmentRow.Connection> connections = List.of();
  private boolean published;
  private boolean resumes;
  private boolean closed;

  /**
   * Sends nothing yet.
   *
   * @param subject see {@link AttachmentRow#subject}
   * @param id the attachment of a mapping that this process takes over; 0 for a new one
   */
  public RowAttachment(Holder holder, long subject, long log, AttachmentRow.Terms terms, long id) {
    this.holder = holder;
    this.subject = subject;
    this.log = log;
    this.terms = terms;
    this.id = id;
    catalog = holder.catalog();
    resumes = id != 0;
    token = catalog.world.secure().nextLong();
    presence = catalog.fs.internal().newPresence();
  }

  public long id() {
    return id;
  }

  @Override
  public void publish(List<AttachmentRow.Connection> present) throws AshlarException {
    publishing.lock();
    try {
      published &= present.equals(connections);
      connections = present;
      publishIfDue();
    } finally {
      publishing.unlock();
    }
  }

  private void publishIfDue() throws AshlarException {
    if (closed || (published && presence.isHeld())) {
      return;
    }
    published = false;
    try {
      if (id != 0) {
        var _ =
            submit(
                gateway ->
                    new AttachmentCommand.UpdateAttachment(
                        subject, id, gateway, connections, resumes, false),
                MasterReply.Done.class);
      }
    } catch (AshlarException e) {
      if (e.code() != ErrorCode.NOT_FOUND || terms.writes()) {
        throw e;
      }
      id = 0; // a reader loses nothing with its row
    }
    if (id == 0) {
      id =
          submit(
                  gateway ->
                      new AttachmentCommand.Attach(subject, log, terms, gateway, connections),
                  VolumeReply.Attachments.class)
              .attachments()
              .getFirst()
              .row()
              .id();
    }
    resumes = false;
    published = true;
  }

  private <T extends MasterReply> T submit(
      Function<AttachmentRow.Gateway, Command> command, Class<T> reply) throws AshlarException {
    for (boolean first = true; ; first = false) {
      long lease = presence.acquire();
      try {
        return catalog.submit(command.apply(gateway(lease)), reply);
      } catch (AshlarException e) {
        if (!first
            || e.reason() == ErrorReason.VOLUME_IN_USE
            || !PRESENCE_LOST.contains(e.code())) {
          throw e;
        }
        presence.lost(lease);
      }
    }
  }

  private AttachmentRow.Gateway gateway(long clientLease) {
    return new AttachmentRow.Gateway(
        holder.process(), holder.endpoint().detail(), clientLease, token);
  }

  @Override
  public Lease acquire(AttachmentCommand.Purpose purpose) throws AshlarException {
    publishing.lock();
    try {
      publishIfDue();
      if (closed) {
        throw new AshlarException(ErrorCode.NOT_FOUND, "The attachment has ended");
      }
    } finally {
      publishing.unlock();
    }
    return new RowLeases(holder, subject, log, id).acquire(purpose);
  }

  @Override
  public Standing standing() throws AshlarException {
    long known = id;
    VolumeReply.Volume volume = catalog.row(subject).orElse(null);
    if (volume == null
        || volume.row().log() != log
        || volume.row().state() != VolumeRow.State.LIVE) {
      return Standing.endedBy("it was removed or replaced");
    }
    Optional<AttachmentRow> own =
        find(volume.attachments(), known).filter(row -> row.gateway().token() == token);
    return new Standing(
        known != 0 && own.isEmpty()
            ? "another client has taken it over, or it was detached by force"
            : null,
        own.filter(AttachmentRow::wanted).isPresent(),
        known != 0 && volume.use().writer().attachment() == known,
        volume.use().lease().epoch(),
        volume.row().settings().requestedBytes(),
        OptionalLong.of(volume.timeline()));
  }

  @Override
  public boolean hasLapsed() {
    return !presence.isHeld();
  }

  @Override
  public void abandon() throws AshlarException {
    publishing.lock();
    try {
      List<String> clients =
          connections.stream()
              .map(AttachmentRow.Connection::client)
              .filter(client -> !client.isEmpty())
              .distinct()
              .toList();
      catalog.run(new AttachmentCommand.AbandonAttachment(subject, log, id, clients));
    } finally {
      publishing.unlock();
    }
  }

  private static Optional<AttachmentRow> find(List<VolumeReply.Attachment> all, long id) {
    return all.stream().map(VolumeReply.Attachment::row).filter(row -> row.id() == id).findAny();
  }

  @Override
  public long recalls() throws AshlarException {
    return find(catalog.attachments(subject), id).map(AttachmentRow::recalls).orElse(0L);
  }

  @Override
  public void close(boolean leaves) {
    publishing.lock();
    try (presence) {
      if (!closed && id != 0 && !resumes) {
        catalog.run(
            new AttachmentCommand.UpdateAttachment(
                subject, id, gateway(0), List.of(), false, leaves));
      }
    } catch (AshlarException e) {
      LOG.debug("The attachment is left to expire: {}", e.getMessage());
    } finally {
      closed = true;
      publishing.unlock();
    }
  }
}
