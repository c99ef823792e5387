package dev.ashlar.volume.lease;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.FileHandle;
import dev.ashlar.client.Guard;
import dev.ashlar.client.OpenMode;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.catalog.WriterToken;
import dev.ashlar.volume.files.Bases;
import dev.ashlar.volume.log.BaseImage;
import dev.ashlar.volume.log.BaseSource;
import dev.ashlar.volume.log.Blocks;
import dev.ashlar.volume.log.LogBase;
import dev.ashlar.volume.log.PipelinedLogFile;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A log file under a write lease.
 *
 * <p>Every writer stores a random token on the file. If the lease expires during a pause or a
 * partition and the token is still there, no other writer has attached: the lease is taken again
 * and the failed call reports RETRY. Otherwise this writer is fenced permanently.
 *
 * <p>A lease can also be broken before it expires. {@link #checkLease} therefore trusts the token
 * only for {@link #TOKEN_TRUST}, and a forced detach waits that long after replacing it. A later
 * {@link Claim} counts as another token.
 */
public final class LeasedLog implements PipelinedLogFile, BaseSource, AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(LeasedLog.class);

  public static final Duration TOKEN_TRUST = Duration.ofSeconds(2);

  private final Catalog catalog;
  private final AshlarFileSystem fs;
  private final VolumeRef name;
  private final WriterToken token;
  private final @Nullable Claim claim;
  private final Bases bases;

  private final ReentrantLock renewal = new ReentrantLock();

  /** Makes testing the size of a handle and appending to it one step. */
  private final ReentrantLock appendLock = new ReentrantLock();

  private volatile FileHandle handle;
  private volatile long committedSize;
  private volatile long writtenSize;

  /** The end of the last {@link #write}; the handle may hold more from {@link #writeAhead}. */
  private long syncSize;

  private volatile boolean reserveAllowed;
  private boolean reserveWasUsed;
  private volatile boolean fenced;
  private volatile boolean onlyCleaned;
  private volatile long tokenSeenNs;

  /** The handle that received the changes since the last sync; they are lost with its lease. */
  private @Nullable FileHandle changed;

  @FunctionalInterface
  private interface Call {
    void run(FileHandle handle) throws AshlarException;
  }

  private LeasedLog(
      Catalog catalog,
      VolumeRef name,
      FileHandle handle,
      WriterToken token,
      @Nullable Claim claim) {
    this.claim = claim;
    this.catalog = catalog;
    this.name = name;
    this.handle = handle;
    fs = catalog.fs;
    bases = new Bases(catalog::volumeDirectory, name.volume(), true);
    this.token = token;
    // A claim may have been superseded since its last check.
    tokenSeenNs = catalog.world.nanoTime() - (claim == null ? 0 : 2 * TOKEN_TRUST.toNanos());
    committedSize = handle.size();
    writtenSize = committedSize;
    syncSize = committedSize;
  }

  /** Takes the lease of a log. Fails with LEASE_LOST if another client holds it. */
  static LeasedLog acquire(Catalog catalog, VolumeRef name, long inode, WriterRole writer)
      throws AshlarException {
    FileHandle handle = catalog.fs.open(inode, OpenMode.WRITE);
    try {
      WriterToken token = writer.newToken(catalog, inode);
      LeasedLog log = new LeasedLog(catalog, name, handle, token, writer.claim());
      catalog.setAttribute(inode, Catalog.WRITER, token.toString());
      catalog.fs.internal().checkLease(handle);
      return log;
    } catch (AshlarException | RuntimeException e) {
      catalog.fs.abort(handle);
      throw e;
    }
  }

  public long inode() {
    return handle.inode();
  }

  @Override
  public BaseImage open(LogBase base, Resources resources) throws AshlarException {
    return bases.open(base, resources);
  }

  public boolean isFenced() {
    return fenced;
  }

  /** Whether this is the background cleaner, and a writer has taken over, as it may. */
  public boolean wasPreempted() {
    return fenced && token.isCleaner();
  }

  /** Whether only the background cleaner has taken the lease since this writer held it. */
  public boolean wasOnlyCleaned() {
    return onlyCleaned;
  }

  /** Fails unless this is still the only writer. Free if that was confirmed recently. */
  public void checkLease() throws AshlarException {
    if (catalog.world.nanoTime() - tokenSeenNs > TOKEN_TRUST.toNanos()) {
      checkToken();
    }
    keepLease();
  }

  /** A guard that holds while this log has a name, and no other writer can have changed it. */
  public Guard guard(VolumeRef current) throws AshlarException {
    checkLease();
    return catalog.guard(current, inode()).leased(handle);
  }

  /** Asks the leader whether this is still the only writer, and fails if it is not. */
  public void checkToken() throws AshlarException {
    if (!fenced && !ownsToken()) {
      fenced = true;
    }
    requireNotFenced();
  }

  /** Takes an expired lease again. Free while the client's renewals succeed; trusts no token. */
  public void keepLease() throws AshlarException {
    call(handle, fs.internal()::checkLease);
  }

  @Override
  public long size() {
    return committedSize;
  }

  @Override
  public void read(long offset, ByteBuffer target) throws AshlarException {
    call(handle, current -> fs.read(current, offset, target));
    if (target.hasRemaining()) {
      throw Blocks.corrupt("data", offset / BLOCK_BYTES);
    }
  }

  @Override
  public void read(long[] offsets, ByteBuffer[] targets) throws AshlarException {
    call(handle, current -> fs.read(current, offsets, targets));
    for (int i = 0; i < offsets.length; i++) {
      if (targets[i].hasRemaining()) {
        throw Blocks.corrupt("data", offsets[i] / BLOCK_BYTES);
      }
    }
  }

  @Override
  public void write(long offset, ByteBuffer source) throws AshlarException {
    syncSize = offset + source.remaining();
    change(current -> append(current, offset, source));
  }

  private void append(FileHandle target, long offset, ByteBuffer source) throws AshlarException {
    appendLock.lock();
    try {
      // A handle keeps its data after a failure. Writing it again would take twice the space.
      if (offset >= target.size()) {
        writtenSize = Math.max(writtenSize, offset + source.remaining());
        fs.write(target, offset, source);
      }
    } finally {
      appendLock.unlock();
    }
  }

  @Override
  public int alignedLength(long offset, int maxLength) throws AshlarException {
    return handle.alignedLength(offset, maxLength);
  }

  @Override
  public long receivedBytes() {
    return handle.size();
  }

  @Override
  public void writeAhead(long offset, List<ByteBuffer> batches) {
    writeAhead(offset, offset, batches);
  }

  @Override
  public void writeAhead(long receivedBytes, long offset, List<ByteBuffer> batches) {
    if (!appendLock.tryLock()) {
      return;
    }
    try {
      // The lock also keeps these batches from being committed, and their buffers from being
      // reused.
      FileHandle current = handle;
      if (current.size() == receivedBytes) {
        current.startUpload(); // ends the chunk of the earlier data
        for (ByteBuffer batch : batches) {
          append(current, Math.max(offset, current.size()), batch);
        }
        current.startUpload();
      }
    } catch (AshlarException e) {
      LOG.debug("Uploading ahead of the commit failed: {}", e.getMessage());
    } finally {
      appendLock.unlock();
    }
  }

  @Override
  public void punch(long offset, long length) throws AshlarException {
    change(current -> fs.punchHole(current, offset, length));
  }

  @Override
  public void sync() throws AshlarException {
    change(current -> {
      if (reserveWasUsed) {
        fs.flush(current); // only a commit proves that there is space again
      } else {
        fs.force(current);
      }
      committedSize = Math.max(committedSize, syncSize);
    });
    reserveWasUsed = reserveAllowed;
    changed = null;
  }

  /** Commits the journal. */
  @Override
  public void endChunk() throws AshlarException {
    change(fs::flush);
  }

  @Override
  public void useReserve(boolean allowed) {
    reserveAllowed = allowed;
  }

  private void change(Call action) throws AshlarException {
    FileHandle target = changed != null ? changed : handle;
    changed = null; // after a failure the caller starts over
    call(
        target,
        current -> {
          fs.internal().useReserve(current, reserveAllowed);
          action.run(current);
        });
    changed = target;
  }

  private void call(FileHandle used, Call action) throws AshlarException {
    requireNotFenced();
    try {
      action.run(used);
    } catch (AshlarException e) {
      boolean leaseGone =
          switch (e.code()) {
            case LEASE_LOST, STALE_EPOCH, SESSION_EXPIRED, NOT_FOUND -> true;
            default -> fenced || !used.equals(handle);
          };
      if (!leaseGone) {
        throw e;
      }
      renew(used);
      requireNotFenced();
      throw new AshlarException(
          ErrorCode.RETRY, "The lease of volume " + name + " expired; try again", e);
    }
  }

  private void renew(FileHandle expired) throws AshlarException {
    renewal.lock();
    try {
      if (fenced || !expired.equals(handle)) {
        return;
      }
      if (token.isCleaner() || !ownsToken()) {
        fenced = true;
        return;
      }
      FileHandle renewed = fs.open(inode(), OpenMode.WRITE);
      FileHandle unused = renewed;
      try {
        fenced = !ownsToken() || renewed.size() < committedSize || renewed.size() > writtenSize;
        if (!fenced) {
          handle = renewed;
          unused = expired;
          LOG.warn("The lease of volume {} expired and was taken again; no write was lost", name);
        }
      } finally {
        fs.abort(unused);
      }
    } catch (AshlarException e) {
      // If another writer holds the lease, the next attempt finds its token.
      if (e.code() != ErrorCode.LEASE_LOST) {
        throw e;
      }
    } finally {
      renewal.unlock();
    }
  }

  private boolean ownsToken() throws AshlarException {
    long askedNs = catalog.world.nanoTime();
    WriterToken stored = catalog.writerToken(inode());
    if (claim != null && claim.isSuperseded()) {
      return false;
    }
    if (stored.equals(token)) {
      tokenSeenNs = askedNs;
      return true;
    }
    onlyCleaned = stored.lastWriter().equals(token.id());
    return false;
  }

  private void requireNotFenced() throws AshlarException {
    if (fenced) {
      throw new AshlarException(
          ErrorCode.LEASE_LOST,
          "Volume "
              + name
              + " was taken over or removed by another process, or has lost writes in a recovery of the masters, so this process is fenced; reconnect to attach it again");
    }
  }

  /** Releases the lease and drops changes that were not synced. */
  @Override
  public void close() {
    renewal.lock();
    try {
      fenced = true;
      fs.abort(handle);
      bases.release();
    } finally {
      renewal.unlock();
    }
  }
}
