package dev.ashlar.volume.hosting;

import dev.ashlar.client.recall.RecallRequests;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.concurrent.Deadline;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.AttachmentCommand;
import dev.ashlar.protocol.message.AttachmentRow;
import dev.ashlar.protocol.message.ExtentCommand.Allocation;
import dev.ashlar.volume.attachment.AttachedVolume;
import dev.ashlar.volume.attachment.Attacher;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.engine.BlockDevice;
import dev.ashlar.volume.engine.WriteThrough;
import dev.ashlar.volume.hosting.FollowingVolume.Query;
import dev.ashlar.volume.lease.Attachment;
import dev.ashlar.volume.lease.LeaseSource;
import dev.ashlar.volume.lease.LeasedLog;
import java.nio.ByteBuffer;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One attachment's view of a volume that several may have, because each holds the write lease only
 * while its client writes. Otherwise it reads through a {@link FollowingVolume}. Thread-safe.
 *
 * <pre>
 * following --first write--> writing --the last connection that wrote closes--> following
 * writing --it has lost the lease but not the attachment, and nothing is unflushed--> following
 * writing --it takes turns, and another attachment waits--> following
 * any --the attachment has ended--> revoked, which is final
 * </pre>
 */
final class SharedVolume implements BlockDevice {
  private static final Logger LOG = LoggerFactory.getLogger(SharedVolume.class);

  private final Attacher attacher;
  private final VolumeRef name;
  private final long inode;
  private final LongSupplier memoryBytes;
  private final Attachment attachment;
  private final AttachmentRow.Terms terms;
  private final PauseDetector pauses;
  private final SeenLog seen;
  private final FollowingVolume follower;
  private final CompletableFuture<String> revoked;

  /** Held while the lease is acquired or released. Taken before this object's monitor. */
  private final ReentrantLock transition = new ReentrantLock();

  private volatile @Nullable AttachedVolume writer;
  private volatile long size;
  private volatile @Nullable Long lastReadNs;
  private volatile boolean handingOver;

  /** Whether the next {@link #poll} must ask the masters, even without a change. */
  private volatile boolean pollsAgain;

  /** The latest lease of the log, as of the last check that no pause had preceded. */
  private volatile long seenLeaseEpoch;

  /** The masters' timeline in which the log was last known to have lost nothing. */
  private volatile OptionalLong timeline = OptionalLong.empty();

  /** Guarded by {@code transition}. */
  private int writingClients;

  // Guarded by this object's monitor, so that a writer is never dropped with unflushed changes.
  private long changes;
  private long flushedChanges;

  /**
   * @param revoked completed with a reason, by this object or its owner, to end all I/O
   */
  SharedVolume(
      Attacher attacher,
      VolumeRef name,
      long inode,
      LongSupplier memoryBytes,
      Attachment attachment,
      AttachmentRow.Terms terms,
      CompletableFuture<String> revoked,
      PauseDetector pauses)
      throws AshlarException {
    this.attacher = attacher;
    this.name = name;
    this.inode = inode;
    this.memoryBytes = memoryBytes;
    this.attachment = attachment;
    this.terms = terms;
    this.revoked = revoked;
    this.pauses = pauses;
    seen = new SeenLog(attachment, revoked);
    follower =
        new FollowingVolume(
            attacher.catalog(), attacher.catalog().access(name, inode), memoryBytes, seen);
  }

  private boolean takesTurns() {
    return terms.mode() == AttachmentRow.Mode.SHARED;
  }

  /** Learns the current size, and checks that the volume is attached and readable. */
  void refresh() throws AshlarException {
    seenLeaseEpoch = requireAttached().leaseEpoch();
    size = queryOnce(BlockDevice::size);
  }

  @Override
  public long size() {
    AttachedVolume current = writer;
    return current == null ? size : current.size();
  }

  @Override
  public long latestSize() throws AshlarException {
    size = query(BlockDevice::size);
    return size;
  }

  @Override
  public boolean isReadOnly() {
    return false;
  }

  @Override
  public void read(long offset, ByteBuffer target) throws AshlarException {
    lastReadNs = attacher.catalog().world.nanoTime();
    var _ = query(device -> Calls.asCall(() -> device.read(offset, target)).run());
  }

  @Override
  public Allocation allocation(long offset, long length) throws AshlarException {
    return query(device -> device.allocation(offset, length));
  }

  private <T> T query(Query<T> query) throws AshlarException {
    return attacher.retry().call(() -> queryOnce(query));
  }

  private <T> T queryOnce(Query<T> query) throws AshlarException {
    while (true) {
      requireNotRevoked();
      AttachedVolume current = writer;
      try {
        return current == null ? follower.query(query) : query.run(current);
      } catch (AshlarException e) {
        if (current == null || !wasReplaced(current)) {
          throw revokeIfGone(e);
        }
      }
    }
  }

  @Override
  public void write(long offset, ByteBuffer source) throws AshlarException {
    change(device -> device.write(offset, source));
  }

  @Override
  public void trim(long offset, long length) throws AshlarException {
    change(device -> device.trim(offset, length));
  }

  private void change(WriteThrough.Change<AshlarException> change) throws AshlarException {
    while (true) {
      AttachedVolume current = requireWriter();
      try {
        change.applyTo(current);
        synchronized (this) {
          if (current.equals(writer)) {
            changes++;
            return;
          }
        }
      } catch (AshlarException e) {
        if (!wasReplaced(current)) {
          throw e;
        }
      }
    }
  }

  @Override
  public void flush() throws AshlarException {
    AttachedVolume current;
    long target;
    synchronized (this) {
      current = writer;
      target = changes;
      if (current == null || flushedChanges == target) {
        return;
      }
    }
    try {
      current.flush();
    } catch (AshlarException e) {
      if (!wasReplaced(current)) {
        throw e;
      }
    }
    synchronized (this) {
      flushedChanges = Math.max(flushedChanges, target);
    }
  }

  /** Waits for the lease, unless this attachment has it. */
  AttachedVolume requireWriter() throws AshlarException {
    requireNotRevoked();
    AttachedVolume current = writer;
    if (current != null && !handingOver) {
      return current;
    }
    Catalog catalog = attacher.catalog();
    Deadline deadline =
        new Deadline(
            catalog.world, takesTurns() ? attacher.retry().timeout() : LeaseSource.TAKEOVER_WAIT);
    RecallRequests recall = new RecallRequests(catalog.fs, catalog.world);
    while (true) {
      try {
        return attacher.retry().call(this::attach);
      } catch (AshlarException e) {
        if (revoked.isDone() || !LeaseSource.isBusy(e)) {
          throw revokeIfGone(e);
        }
        if (!terms.mapping()) { // mappings settle the lease among themselves
          attacher.leases().recallMappings(recall, inode);
        }
        if (!deadline.pause()) {
          throw e;
        }
      }
    }
  }

  private AttachedVolume attach() throws AshlarException {
    transition.lock();
    try {
      requireNotRevoked();
      AttachedVolume current = writer;
      if (current != null) {
        return current;
      }
      attacher.catalog().roles(name).requireNoCopy(); // a lease would hold up its job
      // The client may have given up on this gateway, and have overwritten the waiting request
      // through another.
      if (terms.mode() == AttachmentRow.Mode.EXCLUSIVE
          && !terms.mapping()
          && pauses.tick()
          && mayHaveBeenOverwritten(requireAttached())) {
        revoked.complete("it was written while this gateway stood still");
        requireNotRevoked();
      }
      long seenBytes = seen.bytes();
      LeasedLog log =
          LeasedLog.acquire(attacher.catalog(), name, attachment, AttachmentCommand.Purpose.WRITE);
      try {
        seen.advance(seenBytes, log.size());
      } catch (AshlarException e) {
        log.close();
        throw e;
      }
      follower.release();
      AttachedVolume attached = attacher.attach(name, log, memoryBytes);
      writer = attached;
      pollsAgain = true; // another attachment may have asked for the lease meanwhile
      LOG.info("Attached {} for writing", name);
      return attached;
    } finally {
      transition.unlock();
    }
  }

  private boolean mayHaveBeenOverwritten(Attachment.Standing standing) {
    return !standing.wroteLast() && standing.leaseEpoch() != seenLeaseEpoch;
  }

  private Attachment.Standing requireAttached() throws AshlarException {
    Attachment.Standing standing = attachment.standing();
    if (standing.timeline().isPresent()) {
      boolean recovered = timeline.isPresent() && !standing.timeline().equals(timeline);
      // Older metadata may lack the attachment, also before it is accepted as a new timeline.
      if (recovered || standing.ended() != null) {
        requireNothingLost(recovered);
      }
      timeline = standing.timeline();
    }
    if (standing.ended() != null) {
      revoked.complete(standing.ended());
    }
    requireNotRevoked();
    return standing;
  }

  /** The length of the log proves nothing if another writer has had it since a recovery. */
  private void requireNothingLost(boolean recovered) throws AshlarException {
    requireNotRevoked();
    AttachedVolume current = writer;
    if (current != null) {
      if (recovered && !current.keepsLease() && current.equals(writer)) {
        throw seen.abandon();
      }
      seen.note(current.durableLogBytes());
    }
    long seenBytes = seen.bytes();
    seen.advance(seenBytes, attacher.catalog().fs.getattr(inode).size());
  }

  /**
   * Handles a writer's failure. Returns true if the writer was dropped without losing a completed
   * change, and the attachment goes on.
   */
  private boolean wasReplaced(AttachedVolume failed) throws AshlarException {
    if (!failed.isFenced()) {
      return false;
    }
    // Only then is the client's cache still valid: the cleaner has had the lease, or a client that
    // shares the volume.
    var _ = attacher.retry().call(this::requireAttached);
    synchronized (this) {
      if (!failed.equals(writer)) {
        return true;
      }
      if (flushedChanges < changes) {
        revoked.complete("it has lost its lease, with writes that were not flushed");
        return false;
      }
      stopWriting(failed);
    }
    failed.abandon();
    return true;
  }

  private synchronized void stopWriting(AttachedVolume current) {
    size = current.size();
    seen.note(current.durableLogBytes());
    writer = null;
    pollsAgain = true; // to take over a pending resize
  }

  private AshlarException revokeIfGone(AshlarException failure) {
    if (LeaseSource.isGone(failure)) {
      revoked.complete("it was removed, replaced or taken over");
    }
    return failure;
  }

  private void requireNotRevoked() throws AshlarException {
    if (revoked.isDone()) {
      throw new AshlarException(
          ErrorCode.LEASE_LOST, name.title() + " is no longer served here: " + revoked.join());
    }
  }

  long fixedMemoryBytes() throws AshlarException {
    AttachedVolume current = writer;
    return follower.fixedMemoryBytes() + (current == null ? 0 : current.fixedMemoryBytes());
  }

  boolean wasReadSince(long ns) {
    Long last = lastReadNs;
    return last != null && last - ns > 0;
  }

  /**
   * Notices a detach, a takeover, growth, and another attachment's request for the lease. It asks
   * the leader only after a change.
   */
  void poll(BooleanSupplier changed) throws AshlarException, InterruptedException {
    follower.releaseIfIdle();
    AttachedVolume current = writer;
    boolean replaced = current != null && wasReplaced(current);
    if (!pollsAgain && !attachment.hasLapsed() && !changed.getAsBoolean()) {
      return;
    }
    pollsAgain = false;
    try {
      Attachment.Standing standing = requireAttached();
      seenLeaseEpoch = pauses.tick() ? seenLeaseEpoch : standing.leaseEpoch();
      if (current != null && !replaced && standing.wanted()) {
        handOver();
      }
      // The writer's growth causes no event, so a reader asks until it sees the requested size.
      if (writer == null && standing.requestedBytes() > size) {
        size = queryOnce(BlockDevice::size);
        pollsAgain = true;
      }
      if (seenLeaseEpoch != standing.leaseEpoch()) {
        pollsAgain = true;
      }
    } catch (AshlarException e) {
      pollsAgain = true;
      throw e;
    }
  }

  /** Holds new changes back, releases the lease, and leaves the other gateway time to take it. */
  private void handOver() throws AshlarException, InterruptedException {
    transition.lock();
    try {
      handingOver = true;
      for (AttachedVolume current = writer; current != null; current = writer) {
        flush();
        if (tryStopWriting(current)) {
          detach(current);
        }
      }

      attacher.catalog().world.sleep(TimeUnit.MILLISECONDS.toNanos(2 * Deadline.MAX_PAUSE_MS));
    } finally {
      handingOver = false;
      transition.unlock();
    }
  }

  private synchronized boolean tryStopWriting(AttachedVolume current) {
    if (flushedChanges < changes) {
      return false;
    }
    stopWriting(current);
    return true;
  }

  /** A client must call this before its first change. */
  void addWritingClient() {
    transition.lock();
    try {
      writingClients++;
    } finally {
      transition.unlock();
    }
  }

  /**
   * Releases the lease after the last client that wrote.
   *
   * @throws AshlarException if completed changes were dropped
   */
  void removeWritingClient() throws AshlarException {
    transition.lock();
    try {
      AttachedVolume current = writer;
      if (--writingClients > 0 || current == null) {
        return;
      }
      try {
        flush();
      } catch (AshlarException e) {
        revoked.complete("its last writes could not be stored");
        current.abandon();
        throw e;
      }
      stopWriting(current);
      detach(current);
    } finally {
      transition.unlock();
    }
  }

  private void detach(AttachedVolume flushed) {
    try {
      flushed.close();
    } catch (AshlarException e) {
      LOG.debug("{} was detached without a checkpoint: {}", name.title(), e.getMessage());
    }
    LOG.info("Detached {}", name);
  }

  /** Frees the memory once all clients have left. */
  void close() {
    follower.release();
  }
}
