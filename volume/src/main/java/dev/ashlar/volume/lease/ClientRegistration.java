package dev.ashlar.volume.lease;

import dev.ashlar.client.LockOwner;
import dev.ashlar.client.PosixFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.SafeText;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.security.Credentials;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.WriterId;
import dev.ashlar.volume.catalog.WriterToken;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.locks.ReentrantLock;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** One gateway's entry in the {@link ClientRegistry} of a volume. Thread-safe. */
public final class ClientRegistration implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(ClientRegistration.class);

  /** Keeps the entry within the size of an extended attribute. */
  private static final int MAX_LISTED = 256;

  private final Catalog catalog;
  private final long inode;
  private final long attachment;
  private final boolean writable;
  private final GatewayEndpoint endpoint;
  private final String token;
  private final long lockedByte;
  private final LockOwner owner;
  private final PosixFileSystem posix;
  private final Optional<String> lastDetach;
  private final List<String> clients = new CopyOnWriteArrayList<>();
  private final ReentrantLock publishing = new ReentrantLock();
  private String published = "";
  private boolean closed;

  /**
   * @param attachment the inode of a file whose removal detaches the writer; 0 for none
   */
  public ClientRegistration(
      Catalog catalog, WriterRole writer, long inode, boolean writable, long attachment)
      throws AshlarException {
    this.attachment = attachment;
    this.writable = writable;
    this.catalog = catalog;
    this.inode = inode;
    endpoint = writer.endpoint();
    String process = SafeText.of(writer.process());
    WriterId id = new WriterId(WriterId.Kind.ORDINARY, "", catalog.newToken());
    token = new WriterToken(id, endpoint.detail(), process).toString();
    Credentials credentials = catalog.fs.credentials();
    long range =
        (credentials != null && credentials.identity().readOnly()) || SnapshotIds.isFrozen(inode)
            ? ClientRegistry.ANONYMOUS
            : writable ? ClientRegistry.WRITABLE : ClientRegistry.READ_ONLY;
    lockedByte = range + catalog.world.secure().nextLong(ClientRegistry.ANONYMOUS);
    owner = new LockOwner(inode, LockOwner.Kind.RANGE, 0, (int) ProcessHandle.current().pid());
    lastDetach = catalog.attribute(inode, ClientRegistry.DETACHED);
    posix = new PosixFileSystem(catalog.fs);
  }

  /** Adds a client for the next {@link #publish}, and returns the action that removes it. */
  public Runnable add(String address) {
    Instant now = Instant.ofEpochMilli(catalog.world.wallMs()).truncatedTo(ChronoUnit.SECONDS);
    String line = now + " " + SafeText.of(address);
    clients.add(line);
    return () -> clients.remove(line);
  }

  /** Whether this entry has lost the right to write. Sends nothing if it never had that. */
  public boolean wasRevoked() throws AshlarException {
    return writable && wasDetached();
  }

  /** Whether the volume was detached by force since this entry was created. */
  public boolean wasDetached() throws AshlarException {
    return !catalog.attribute(inode, ClientRegistry.DETACHED).equals(lastDetach)
        || (attachment != 0
            && !Calls.attempt(() -> catalog.fs.getattr(attachment), ErrorCode.NOT_FOUND));
  }

  /** Stores changes, and restores an entry that has expired. Sends nothing if there are none. */
  public void publish() throws AshlarException {
    publishing.lock();
    try {
      if (closed) {
        return;
      }
      boolean named = lockedByte >= ClientRegistry.READ_ONLY;
      if (!posix.locks().holds(owner)) {
        published = "";
        if (named) {
          new ClientRegistry(catalog).removeDead(inode, endpoint);
        }
        var _ = posix.locks().tryLock(owner, lockedByte, lockedByte + 1, false);
      }
      String entry =
          clients.stream().limit(MAX_LISTED).collect(Collectors.joining("\n", token + "\n", ""));
      if (named && !entry.equals(published)) {
        catalog.setAttribute(inode, ClientRegistry.attribute(lockedByte), entry);
        published = entry;
      }
    } finally {
      publishing.unlock();
    }
  }

  @Override
  public void close() {
    publishing.lock();
    try (posix) {
      closed = true;
      if (!published.isEmpty()) {
        published = "";
        catalog.removeAttribute(inode, ClientRegistry.attribute(lockedByte));
      }
    } catch (AshlarException e) {
      LOG.debug("The list of clients is left to expire: {}", e.getMessage());
    } finally {
      publishing.unlock();
    }
  }
}
