package dev.ashlar.volume.lease;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.FileHandle;
import dev.ashlar.client.Guard;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.AttachmentCommand;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.files.Bases;
import dev.ashlar.volume.files.EmptyLog;
import dev.ashlar.volume.files.StoreAccess;
import dev.ashlar.volume.files.VolumeDirectory;
import dev.ashlar.volume.log.BaseImage;
import dev.ashlar.volume.log.BaseSource;
import dev.ashlar.volume.log.Blocks;
import dev.ashlar.volume.log.LogBase;
import dev.ashlar.volume.log.PipelinedLogFile;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A log file under a write lease.
 *
 * <p>If the lease expires during a pause or a partition and no other process has had it since, it
 * is taken again and the failed call reports RETRY. Otherwise this writer is fenced permanently.
 */
public final class LeasedLog implements PipelinedLogFile, BaseSource, AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(LeasedLog.class);

  private final Catalog catalog;
  private final AshlarFileSystem fs;
  private final VolumeRef name;
  private final Lease lease;
  private final boolean cleaning;
  private final StoreAccess access;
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

  /** The handle that received the changes since the last sync; they are lost with its lease. */
  private @Nullable FileHandle changed;

  @FunctionalInterface
  private interface Call {
    void run(FileHandle handle) throws AshlarException;
  }

  private LeasedLog(
      Catalog catalog, VolumeRef name, Lease lease, boolean cleaning, StoreAccess access) {
    this.catalog = catalog;
    this.name = name;
    this.lease = lease;
    this.cleaning = cleaning;
    this.access = access;
    handle = lease.handle();
    fs = catalog.fs;
    bases = new Bases(access, true);
    committedSize = handle.size();
    writtenSize = committedSize;
    syncSize = committedSize;
  }

  /** See {@link LeaseSource#acquire}. */
  public static LeasedLog acquire(
      Catalog catalog, VolumeRef name, LeaseSource source, AttachmentCommand.Purpose purpose)
      throws AshlarException {
    VolumeDirectory directory = catalog.volumeDirectory();
    Lease lease = source.acquire(purpose);
    return new LeasedLog(
        catalog,
        name,
        lease,
        purpose == AttachmentCommand.Purpose.CLEAN,
        new StoreAccess(directory, name.volume(), lease.handle().inode()));
  }

  /** Writes what an empty log stands for. */
  public void formatIfEmpty() throws AshlarException {
    if (size() == 0) {
      EmptyLog.format(this, access);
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
    return fenced && cleaning;
  }

  /**
   * Fails unless this is still the only writer, and takes an expired lease again. Free while the
   * client's renewals succeed.
   */
  public void checkLease() throws AshlarException {
    if (!fenced && lease.wasTaken()) {
      fenced = true;
    }
    call(handle, fs.internal()::checkLease);
  }

  /** A guard that holds while this log has a name, and no other writer can have changed it. */
  public Guard guard(VolumeRef current) throws AshlarException {
    checkLease();
    return catalog.guard(current, inode()).leased(handle);
  }

  /**
   * Like {@link #checkLease}, but asks the masters unless the lease is the one that they have just
   * named.
   *
   * @param presentEpoch that of the present lease; 0 if there is none, or if it is unknown
   */
  public void confirmLease(long presentEpoch) throws AshlarException {
    checkLease();
    if (presentEpoch != fs.internal().leaseEpoch(handle)) {
      call(handle, fs.internal()::confirmLease);
    }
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
      if (cleaning || !lease.renew()) {
        fenced = true;
        return;
      }
      FileHandle renewed = lease.handle();
      if (renewed.size() < committedSize || renewed.size() > writtenSize) {
        fenced = true;
        fs.abort(renewed);
        return;
      }
      handle = renewed;
      fs.abort(expired);
      LOG.warn("The lease of volume {} expired and was taken again; no write was lost", name);
    } finally {
      renewal.unlock();
    }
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
