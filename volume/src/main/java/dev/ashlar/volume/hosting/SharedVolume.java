package dev.ashlar.volume.hosting;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.concurrent.Deadline;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.ExtentCommand.Allocation;
import dev.ashlar.volume.attachment.AttachedVolume;
import dev.ashlar.volume.attachment.Attacher;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.engine.BlockDevice;
import dev.ashlar.volume.engine.WriteThrough;
import dev.ashlar.volume.hosting.FollowingVolume.Query;
import dev.ashlar.volume.lease.Claim;
import dev.ashlar.volume.lease.ClientRegistration;
import dev.ashlar.volume.lease.LeaseAcquirer;
import dev.ashlar.volume.lease.LeasedLog;
import dev.ashlar.volume.lease.Recall;
import java.nio.ByteBuffer;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A volume that several gateways can serve, because each holds the write lease only while its
 * clients write. Otherwise it reads through a {@link FollowingVolume}. Thread-safe.
 *
 * <pre>
 * following --first write--> writing --the last client that wrote leaves--> following
 * writing   --only the background cleaner took over, and nothing is unflushed--> following
 * writing   --it takes turns, and another gateway waits--> following
 * any       --fenced, superseded, detached by force, or removed--> revoked, which is final
 * </pre>
 */
final class SharedVolume implements BlockDevice {
  private static final Logger LOG = LoggerFactory.getLogger(SharedVolume.class);

  private final Attacher attacher;
  private final VolumeRef name;
  private final long inode;
  private final LongSupplier memoryBytes;
  private final ClientRegistration registration;
  private final FollowingVolume follower;
  private final CompletableFuture<String> revoked;
  private final boolean takesTurns;

  /** Held while the lease is acquired or released. Taken before this object's monitor. */
  private final ReentrantLock transition = new ReentrantLock();

  private volatile @Nullable AttachedVolume writer;
  private volatile long size;
  private volatile @Nullable Long lastReadNs;
  private volatile boolean handingOver;

  /** Whether there were requests since the last {@link #poll}. */
  private volatile boolean used;

  /** When the last check began that found this gateway neither detached nor superseded. */
  private volatile long confirmedNs;

  /** Guarded by {@code transition}. */
  private int writingClients;

  /** For the polling thread. */
  private boolean pollsAgain;

  /** When earlier movable mappings have seen the claim. Guarded by {@code transition}. */
  private @Nullable Deadline claimSeen;

  // Guarded by this object's monitor, so that a writer is never dropped with unflushed changes.
  private long changes;
  private long flushedChanges;

  /**
   * @param revoked completed with a reason, by this object or its owner, to end all I/O
   * @param takesTurns whether to ask for the lease, and to hand it over when asked
   */
  SharedVolume(
      Attacher attacher,
      VolumeRef name,
      long inode,
      LongSupplier memoryBytes,
      ClientRegistration registration,
      CompletableFuture<String> revoked,
      boolean takesTurns) {
    this.takesTurns = takesTurns;
    this.attacher = attacher;
    this.name = name;
    this.inode = inode;
    this.memoryBytes = memoryBytes;
    this.registration = registration;
    this.revoked = revoked;
    confirmedNs = attacher.catalog().world.nanoTime();
    follower = new FollowingVolume(attacher.catalog(), name, inode, memoryBytes);
  }

  /** Learns the current size, and checks that the volume is readable. */
  void refresh() throws AshlarException {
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
    beginRequest();
    return attacher.retry().call(() -> queryOnce(query));
  }

  /** An idle volume is not polled, so the first request after a pause makes that check itself. */
  private void beginRequest() throws AshlarException {
    if (!used) {
      used = true;
    }
    if (attacher.catalog().world.nanoTime() - confirmedNs > LeasedLog.TOKEN_TRUST.toNanos()) {
      requireNotRevoked();
      try {
        var _ = attacher.retry().call(Calls.asCall(this::requireAttached));
      } catch (AshlarException e) {
        throw revokeIfRemoved(e);
      }
    }
  }

  private <T> T queryOnce(Query<T> query) throws AshlarException {
    while (true) {
      requireNotRevoked();
      AttachedVolume current = writer;
      try {
        return current == null ? follower.query(query) : query.run(current);
      } catch (AshlarException e) {
        if (current == null || !wasReplaced(current)) {
          throw revokeIfRemoved(e);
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

  /** Waits for the lease, unless this gateway has it. */
  AttachedVolume requireWriter() throws AshlarException {
    beginRequest();
    requireNotRevoked();
    AttachedVolume current = writer;
    if (current != null && !handingOver) {
      return current;
    }
    Deadline deadline =
        new Deadline(
            attacher.catalog().world,
            takesTurns ? attacher.retry().timeout() : LeaseAcquirer.TAKEOVER_WAIT);
    Recall recall = new Recall(attacher.catalog().fs, attacher.catalog().world);
    try {
      do {
        if (attacher.retry().call(() -> tryAttach(recall)) && (current = writer) != null) {
          return current;
        }
      } while (deadline.pause());
      throw attacher.leases().inUseError(name);
    } catch (AshlarException e) {
      throw revokeIfRemoved(e);
    }
  }

  private boolean tryAttach(Recall recall) throws AshlarException {
    transition.lock();
    try {
      requireNotRevoked();
      if (writer != null) {
        return true;
      }
      requireAttached();
      attacher.catalog().roles(name).requireNoCopy(); // a lease would hold up its job
      Claim claim = attacher.writer().claim();
      if (claim != null && claimSeen == null) {
        claim.publish();
        claimSeen = new Deadline(attacher.catalog().world, LeasedLog.TOKEN_TRUST);
      } else if (claim != null && claimSeen != null && claimSeen.expired()) {
        attacher.leases().breakEarlierMapping(claim);
      }
      LeasedLog log = attacher.leases().tryAcquire(name, inode).orElse(null);
      if (log == null) {
        if (takesTurns && !isWanted()) {
          attacher.catalog().setAttribute(inode, Catalog.WANTED, "");
        }
        attacher.leases().recallMappings(recall, inode);
        return false;
      }
      try {
        requireAttached(); // this process may have paused since the check
      } catch (AshlarException | RuntimeException e) {
        log.close();
        throw e;
      }
      follower.release();
      writer = attacher.attach(name, log, memoryBytes);
      used = true; // another gateway may have asked for the lease meanwhile
      LOG.info("Attached {} for writing", name);
      return true;
    } finally {
      transition.unlock();
    }
  }

  private void requireAttached() throws AshlarException {
    long askedNs = attacher.catalog().world.nanoTime();
    if (registration.wasRevoked()) {
      revoked.complete("it was detached with 'volume detach --force'");
    }
    revokeIfSuperseded();
    requireNotRevoked();
    confirmedNs = askedNs;
  }

  private void revokeIfSuperseded() throws AshlarException {
    Claim claim = attacher.writer().claim();
    if (claim != null && claim.isSuperseded()) {
      revoked.complete("it has moved to a later mapping");
    }
  }

  /**
   * Handles a writer's failure. Returns true if the writer was dropped without losing a completed
   * change.
   */
  private boolean wasReplaced(AttachedVolume failed) {
    if (!failed.isFenced()) {
      return false;
    }
    synchronized (this) {
      if (!failed.equals(writer)) {
        return true;
      }
      if (!failed.wasOnlyCleaned() || flushedChanges < changes) {
        revoked.complete("another process has taken it over or detached it");
        return false;
      }
      stopWriting(failed);
    }
    failed.abandon();
    return true;
  }

  private synchronized void stopWriting(AttachedVolume current) {
    size = current.size();
    writer = null;
    used = true; // the next poll takes over a pending resize
  }

  private AshlarException revokeIfRemoved(AshlarException failure) {
    if (failure.code() == ErrorCode.NOT_FOUND) {
      revoked.complete("it was removed or replaced");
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
   * Notices a detach, a takeover, growth, and another gateway's request for the lease. It asks the
   * leader only while the volume is in use, or after a change.
   */
  void poll(BooleanSupplier changed) throws AshlarException, InterruptedException {
    follower.releaseIfIdle();
    AttachedVolume current = writer;
    boolean replaced = current != null && wasReplaced(current);
    if (!used && !replaced && !pollsAgain && !changed.getAsBoolean()) {
      return;
    }
    used = false;
    pollsAgain = true; // after a failure
    requireAttached();
    if (current != null && !replaced && takesTurns && isWanted()) {
      handOver();
    }
    // The writer's growth causes no event, so a reader asks until it sees the requested size.
    boolean grows = writer == null && attacher.catalog().requestedSize(inode) > size;
    if (grows) {
      refresh();
    }
    pollsAgain = grows;
  }

  private boolean isWanted() throws AshlarException {
    return attacher.catalog().attribute(inode, Catalog.WANTED).isPresent();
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
      attacher.catalog().removeAttribute(inode, Catalog.WANTED);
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
