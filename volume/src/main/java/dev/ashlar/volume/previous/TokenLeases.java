package dev.ashlar.volume.previous;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.FileHandle;
import dev.ashlar.client.OpenMode;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.internal.volume.VolumeRefusals;
import dev.ashlar.protocol.message.AttachmentCommand;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeInfo;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.lease.Holder;
import dev.ashlar.volume.lease.Lease;
import dev.ashlar.volume.lease.LeaseSource;
import java.time.Duration;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Gets the lease of a log without a row, as 0.7.0 does. Every writer stores a random token on the
 * file. If that is still there after the lease has expired, no other writer has had it.
 *
 * <p>A lease can also be broken before it expires. Its holder therefore trusts the token only for
 * {@link #TOKEN_TRUST}, and a forced detach waits that long after replacing it. A later {@link
 * Claim} counts as another token.
 */
public final class TokenLeases implements LeaseSource {
  static final Duration TOKEN_TRUST = Duration.ofSeconds(2);

  private final Holder holder;
  private final AshlarFileSystem fs;
  private final World world;
  private final VolumeRef name;
  private final LogAttributes log;
  private final @Nullable Claim claim;
  private volatile boolean displaced;

  public TokenLeases(Holder holder, VolumeRef name, long inode) {
    this(holder, name, inode, null);
  }

  TokenLeases(Holder holder, VolumeRef name, long inode, @Nullable Claim claim) {
    this.holder = holder;
    this.name = name;
    this.claim = claim;
    fs = holder.catalog().fs;
    world = holder.catalog().world;
    log = new LogAttributes(fs, inode);
  }

  /** Whether a writer other than the background cleaner has taken one of these leases. */
  boolean wasDisplaced() {
    return displaced;
  }

  @Override
  public Lease acquire(AttachmentCommand.Purpose purpose) throws AshlarException {
    boolean cleans = purpose == AttachmentCommand.Purpose.CLEAN;
    Optional<VolumeInfo.Client> client =
        purpose == AttachmentCommand.Purpose.WRITE_ALONE
            ? new ClientRegistry(fs, log.inode())
                .clients().stream().filter(each -> !each.readOnly()).findFirst()
            : Optional.empty();
    if (client.isPresent()) {
      throw inUse(name, client.get().gateway());
    }
    if (fs.leaseHolder(log.inode()).isPresent()) {
      WriterToken other = log.writerToken();
      boolean outranks =
          holder.endpoint().isDeadPredecessor(other.detail()) || (other.isCleaner() && !cleans);
      if (!outranks || !log.tryBreakLease(other)) {
        throw inUse(name, log.writer().orElse("another process"));
      }
    }
    FileHandle handle = open();
    try {
      WriterId id =
          new WriterId(
              claim == null ? WriterId.Kind.ORDINARY : WriterId.Kind.MOVABLE,
              holder.endpoint().socket(),
              LogAttributes.newToken(world));
      WriterToken token =
          cleans
              ? new WriterToken(id, log.writerToken().lastWriter().toString(), WriterToken.CLEANER)
              : new WriterToken(id, holder.endpoint().detail(), holder.process());
      log.set(LogAttributes.WRITER, token);
      fs.internal().checkLease(handle);
      return new Granted(handle, token);
    } catch (AshlarException | RuntimeException e) {
      fs.abort(handle);
      throw e;
    }
  }

  /** The masters refuse this once a writer has used the volume's row. */
  private FileHandle open() throws AshlarException {
    return Calls.recover(
        () -> fs.open(log.inode(), OpenMode.WRITE),
        () -> {
          throw Catalog.replaced(name);
        },
        ErrorCode.CONFLICT);
  }

  static AshlarException inUse(VolumeRef name, String user) {
    return new AshlarException(
        ErrorCode.LEASE_LOST,
        VolumeRefusals.inUse(name.toString(), user, VolumeFiles.isMappingGateway(user)),
        ErrorReason.VOLUME_IN_USE,
        "");
  }

  private final class Granted implements Lease {
    private final WriterToken token;
    private volatile FileHandle handle;
    private volatile long tokenSeenNs;

    Granted(FileHandle handle, WriterToken token) {
      this.handle = handle;
      this.token = token;
      // A claim may have been superseded since its last check.
      tokenSeenNs = world.nanoTime() - (claim == null ? 0 : 2 * TOKEN_TRUST.toNanos());
    }

    @Override
    public FileHandle handle() {
      return handle;
    }

    @Override
    public boolean wasTaken() throws AshlarException {
      return world.nanoTime() - tokenSeenNs > TOKEN_TRUST.toNanos() && !ownsToken();
    }

    @Override
    public boolean renew() throws AshlarException {
      if (!ownsToken()) {
        return false;
      }
      // If another writer holds the lease, the next attempt finds its token.
      FileHandle renewed =
          Calls.recover(
              TokenLeases.this::open,
              () -> {
                throw new AshlarException(
                    ErrorCode.RETRY, "Another process has the lease of volume " + name);
              },
              ErrorCode.LEASE_LOST,
              ErrorCode.CONFLICT);
      try {
        handle = ownsToken() ? renewed : handle;
        return renewed.equals(handle);
      } finally {
        if (!renewed.equals(handle)) {
          fs.abort(renewed);
        }
      }
    }

    private boolean ownsToken() throws AshlarException {
      long askedNs = world.nanoTime();
      WriterToken stored = log.writerToken();
      boolean superseded = claim != null && claim.isSuperseded();
      if (stored.equals(token) && !superseded) {
        tokenSeenNs = askedNs;
        return true;
      }
      if (superseded || !stored.lastWriter().equals(token.id())) {
        displaced = true;
      }
      return false;
    }
  }
}
