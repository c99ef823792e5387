package dev.ashlar.volume.previous;

import dev.ashlar.client.LockOwner;
import dev.ashlar.client.PosixFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.SafeText;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.internal.concurrent.Deadline;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.AttachmentCommand;
import dev.ashlar.protocol.message.AttachmentRow;
import dev.ashlar.protocol.message.VolumeReply;
import dev.ashlar.protocol.message.VolumeUse;
import dev.ashlar.protocol.security.Credentials;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.lease.Attachment;
import dev.ashlar.volume.lease.Holder;
import dev.ashlar.volume.lease.Lease;
import dev.ashlar.volume.lease.LeaseSource;
import dev.ashlar.volume.migration.OldAttributes;
import java.time.Instant;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.locks.ReentrantLock;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * An attachment to a log without a row: an entry in its {@link ClientRegistry}. It stays one if the
 * volume is converted meanwhile. Thread-safe.
 */
public final class TokenAttachment implements Attachment {
  private static final Logger LOG = LoggerFactory.getLogger(TokenAttachment.class);

  private final Holder holder;
  private final Catalog catalog;
  private final LogAttributes log;
  private final AttachmentRow.Terms terms;
  private final @Nullable Claim claim;
  private final TokenLeases leases;
  private final String token;
  private final long lockedByte;
  private final LockOwner owner;
  private final PosixFileSystem posix;
  private final Optional<String> lastDetach;
  private final ReentrantLock publishing = new ReentrantLock();
  private final Runnable onDetach;
  private volatile @Nullable AshlarException refusal;

  private volatile List<String> clients = List.of();
  private volatile boolean written;

  /** When earlier movable mappings have seen the claim. */
  private volatile @Nullable Deadline claimSeen;

  // Guarded by publishing.
  private String published = "";
  private boolean closed;

  /**
   * @param onDetach runs when the attachment finds that it was detached by force
   */
  TokenAttachment(
      Holder holder,
      VolumeRef name,
      long inode,
      AttachmentRow.Terms terms,
      @Nullable Claim claim,
      Runnable onDetach)
      throws AshlarException {
    this.holder = holder;
    this.terms = terms;
    this.claim = claim;
    this.onDetach = onDetach;
    catalog = holder.catalog();
    log = new LogAttributes(catalog.fs, inode);
    leases = new TokenLeases(holder, name, inode, claim);
    token =
        new WriterToken(
                new WriterId(WriterId.Kind.ORDINARY, "", LogAttributes.newToken(catalog.world)),
                holder.endpoint().detail(),
                SafeText.of(holder.process()))
            .toString();
    Credentials credentials = catalog.fs.credentials();
    long range =
        (credentials != null && credentials.identity().readOnly()) || SnapshotIds.isFrozen(inode)
            ? ClientRegistry.ANONYMOUS
            : terms.writes() ? ClientRegistry.WRITABLE : ClientRegistry.READ_ONLY;
    lockedByte = range + catalog.world.secure().nextLong(ClientRegistry.ANONYMOUS);
    owner = new LockOwner(inode, LockOwner.Kind.RANGE, 0, (int) ProcessHandle.current().pid());
    lastDetach = log.get(LogAttributes.DETACHED);
    posix = new PosixFileSystem(catalog.fs);
  }

  /** Makes all writes fail. */
  void refuse(AshlarException reason) {
    refusal = reason;
  }

  @Override
  public void publish(List<AttachmentRow.Connection> connections) throws AshlarException {
    publishing.lock();
    try {
      clients =
          connections.stream()
              .map(AttachmentRow.Connection::client)
              .filter(client -> !client.isEmpty())
              .distinct()
              .toList();
      boolean named = lockedByte >= ClientRegistry.READ_ONLY;
      if (!closed && !posix.locks().holds(owner)) {
        published = "";
        var _ = posix.locks().tryLock(owner, lockedByte, lockedByte + 1, false);
        if (named) {
          requireNoRow(
              () -> new ClientRegistry(catalog.fs, log.inode()).removeDead(holder.endpoint()));
        }
      }
      String entry =
          connections.stream()
              .map(each ->
                  Instant.ofEpochSecond(each.sinceMs() / 1000)
                      + " "
                      + each.address()
                      + terms.suffix())
              .collect(Collectors.joining("\n", token + "\n", ""));
      if (!closed && named && !entry.equals(published)) {
        requireNoRow(() -> log.set(ClientRegistry.attribute(lockedByte), entry));
        published = entry;
      }
    } finally {
      publishing.unlock();
    }
  }

  /**
   * The masters refuse these attributes once a writer has used the volume's row. A reader can do
   * without them.
   */
  private void requireNoRow(Calls.Action<AshlarException> change) throws AshlarException {
    if (!Calls.attempt(change, ErrorCode.CONFLICT) && terms.writes()) {
      throw new AshlarException(
          ErrorCode.NOT_FOUND, "The volume has been converted; connect again");
    }
  }

  @Override
  public Lease acquire(AttachmentCommand.Purpose purpose) throws AshlarException {
    AshlarException refused = refusal;
    if (refused != null) {
      throw refused;
    }
    requireStanding();
    Deadline seen = claimSeen;
    if (claim != null && seen == null) {
      claim.publish();
      claimSeen = new Deadline(catalog.world, TokenLeases.TOKEN_TRUST);
    } else if (claim != null && seen != null && seen.expired()) {
      WriterToken other = log.writerToken();
      var _ =
          other.id().kind() == WriterId.Kind.MOVABLE
              && catalog.fs.leaseHolder(log.inode()).isPresent()
              && !claim.isSuperseded()
              && log.tryBreakLease(other);
    }
    Lease lease = null;
    try {
      lease = leases.acquire(purpose);
      requireStanding(); // this process may have paused since the check
      if (terms.mode() == AttachmentRow.Mode.SHARED) {
        log.remove(LogAttributes.WANTED);
      }
      written = true;
      return lease;
    } catch (AshlarException e) {
      if (lease != null) {
        catalog.fs.abort(lease.handle());
      } else if (LeaseSource.isBusy(e)
          && terms.mode() == AttachmentRow.Mode.SHARED
          && log.get(LogAttributes.WANTED).isEmpty()) {
        log.set(LogAttributes.WANTED, "");
      }
      throw e;
    }
  }

  private void requireStanding() throws AshlarException {
    String cause = standing().ended();
    if (cause != null) {
      throw new AshlarException(ErrorCode.NOT_FOUND, "The attachment has ended: " + cause);
    }
  }

  @Override
  public Standing standing() throws AshlarException {
    if (!log.get(LogAttributes.DETACHED).equals(lastDetach)
        || (terms.permit() != 0
            && !Calls.attempt(() -> catalog.fs.getattr(terms.permit()), ErrorCode.NOT_FOUND))) {
      onDetach.run();
      return Standing.endedBy("it was detached by force");
    }
    VolumeReply.Volume retired =
        catalog.row(log.inode()).filter(row -> !row.use().previousRelease()).orElse(null);
    if (retired != null) {
      fenceClients(retired);
    }
    if (retired != null || leases.wasDisplaced() || (claim != null && claim.isSuperseded())) {
      return Standing.endedBy("another process has taken it over");
    }
    boolean wanted =
        terms.mode() == AttachmentRow.Mode.SHARED && log.get(LogAttributes.WANTED).isPresent();
    return new Standing(
        null,
        wanted,
        false,
        0,
        new OldAttributes(catalog.fs, log.inode()).settings().requestedBytes(),
        OptionalLong.empty());
  }

  /** The masters do not know the clients of this attachment, so they have not fenced them. */
  private void fenceClients(VolumeReply.Volume volume) throws AshlarException {
    VolumeUse.Writer writer = volume.use().writer();
    List<String> own = clients;
    boolean displaced =
        writer.attachment() == 0 || (written && terms.mode() != AttachmentRow.Mode.SHARED);
    if (terms.writes()
        && displaced
        && !own.isEmpty()
        && Collections.disjoint(own, writer.clients())) {
      catalog.run(new AttachmentCommand.AbandonAttachment(volume.row().id(), log.inode(), 0, own));
    }
    clients = List.of();
  }

  @Override
  public long recalls() {
    return 0;
  }

  @Override
  public void close(boolean leaves) {
    publishing.lock();
    try (posix) {
      closed = true;
      if (!published.isEmpty()) {
        published = "";
        log.remove(ClientRegistry.attribute(lockedByte));
      }
    } catch (AshlarException e) {
      LOG.debug("The list of clients is left to expire: {}", e.getMessage());
    } finally {
      publishing.unlock();
    }
  }
}
