package dev.ashlar.client.internal.posix;

import dev.ashlar.client.internal.batch.SmallFileCommitter;
import dev.ashlar.client.internal.compact.WriterThrottle;
import dev.ashlar.client.internal.file.MutableFile;
import dev.ashlar.client.internal.read.CommittedFile;
import dev.ashlar.client.internal.read.ExtentPage;
import dev.ashlar.client.internal.read.ReadableFile;
import dev.ashlar.client.internal.session.ClientLease;
import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.client.internal.session.Mutex;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.CommittedRequest;
import dev.ashlar.protocol.message.MasterReply.Opened;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.PosixCommand;
import dev.ashlar.protocol.message.PosixCommand.LeaseWish;
import dev.ashlar.protocol.message.PosixReply;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One open inode, shared by all its handles in this client. Thread-safe.
 *
 * <pre>
 * reading the published file --change: take or recall the lease--> writing through one buffer
 * writing --recall, or last writable handle closed: publish, release--> reading
 * writing --lease lost--> reading; if changes were lost, the writable handles fail for good
 * </pre>
 *
 * <p>Changes and transitions hold {@code gate}, so a client gets at least one change done per
 * lease. Reads and syncs do not; they start over if a transition interferes.
 */
public final class SharedFile {
  private static final Logger LOG = LoggerFactory.getLogger(SharedFile.class);

  /** A new lease needs no confirmation for this long. */
  private static final long TRUSTED_NS = 3_000_000_000L;

  /** An operation on the file's content. */
  @FunctionalInterface
  public interface Operation<F, T> {
    T on(F file) throws AshlarException;
  }

  private final ClientServices services;
  private final ClientLease clientLease;
  private final SmallFileCommitter smallFiles;
  private final WriterThrottle throttle;
  private final WriteBackTimer timer;

  private final long inode;
  private final PublishedView published;
  private final FileHold hold;
  private final Mutex gate;
  private final OpenHandles handles;
  private final AtomicBoolean writeBackScheduled = new AtomicBoolean();
  private volatile @Nullable LeasedWriter writing;
  private volatile long modifiedNs;

  /** Writers with lower epochs know a state that a recovery has given up. */
  private volatile long firstValidEpoch;

  private volatile boolean shutDownCleanly;

  /** The modification time of writes whose fsync failed, so that their loss counts as reported. */
  private volatile long refusedNs;

  /** Whether a quota has refused the last commit. */
  private volatile boolean overQuota;

  /** A request that failed may have been granted later, so the age of the next lease is unknown. */
  private boolean requestUnanswered;

  /** The write lease whose recall was attempted last. */
  private volatile long recalledEpoch;

  SharedFile(
      ClientServices services,
      ClientLease clientLease,
      HoldRegistry holds,
      SmallFileCommitter smallFiles,
      WriterThrottle throttle,
      WriteBackTimer timer,
      UnreportedLosses losses,
      long inode) {
    this.handles = new OpenHandles(inode, clientLease, losses);
    this.services = services;
    this.clientLease = clientLease;
    this.smallFiles = smallFiles;
    this.throttle = throttle;
    this.timer = timer;
    this.inode = inode;
    this.published = new PublishedView(services, inode);
    this.gate = new Mutex(services.world(), services::writeProgress);
    this.hold = new FileHold(services, clientLease, holds, inode, this::recall);
  }

  public long inode() {
    return inode;
  }

  PublishedView published() {
    return published;
  }

  private Mutex.Held enter() throws AshlarException {
    return gate.lock(services.config().masterDeadline());
  }

  /**
   * How long a transition waits for earlier operations. Giving up can drop buffered writes, so this
   * outlasts a slow commit that retries its upload.
   */
  private Duration queueLimit() {
    return services
        .config()
        .masterDeadline()
        .plus(services.config().blockTimeout())
        .multipliedBy(4);
  }

  /**
   * @param sender if not null, sends the first request, and is called in any case
   */
  SharedHandle openForReading(ExtentPage.@Nullable Sender sender) throws AshlarException {
    var _ = clientLease.current(); // an earlier loss must not fence the new handle
    SharedHandle handle = new SharedHandle(this, false);
    published.invalidate();
    handles.add(handle); // first, so that a closing writer leaves its hold
    try {
      if (sender != null) {
        published.load(sender);
        if (writing != null) {
          published.unpin();
        }
      }
      var _ = read(handle, ReadableFile::size);
    } catch (Throwable e) {
      handles.remove(handle);
      throw e;
    }
    return handle;
  }

  /**
   * @param checked whether the masters must check the permission even if the file is held
   */
  SharedHandle openForWriting(boolean checked) throws AshlarException {
    try (var _ = enter()) {
      if (confirmedWriter() == null) {
        if (hold.isHeld() && !checked) {
          published.refresh();
        } else {
          request(LeaseWish.IF_FREE, false);
        }
      }
      return handles.add(new SharedHandle(this, true));
    }
  }

  /** Opens a file that was just created. No other thread may know this object yet. */
  SharedHandle adopt(PosixCommand.Hold created, Opened opened) throws AshlarException {
    try (var _ = enter()) {
      hold.adopt(created, opened.epoch());
      install(opened, TRUSTED_NS);
      return handles.add(new SharedHandle(this, true));
    }
  }

  boolean isHeld() {
    return hold.isHeld();
  }

  /** Makes the file survive the removal of its last name. */
  void retain() throws AshlarException {
    if (!hold.isHeld()) {
      try (var _ = enter()) {
        if (confirmedWriter() == null) {
          request(LeaseWish.NONE, false);
        }
      }
    }
  }

  private void request(LeaseWish wish, boolean freeing) throws AshlarException {
    long trustedNs = requestUnanswered ? 0 : TRUSTED_NS;
    requestUnanswered = true;
    Opened opened = hold.request(wish, freeing);
    requestUnanswered = trustedNs == 0 && opened.epoch() == 0;
    install(opened, trustedNs);
  }

  private void install(Opened opened, long trustedNs) {
    published.observe(opened.attr());
    if (opened.epoch() != 0) {
      writing =
          LeasedWriter.open(services, opened, () -> modifiedNs, smallFiles, throttle, trustedNs);
      published.unpin();
    }
  }

  /** The writer if its lease is still valid. Needs the gate. */
  private @Nullable LeasedWriter confirmedWriter() throws AshlarException {
    LeasedWriter w = writing;
    if (w != null) {
      try {
        w.confirm(hold, services.world());
      } catch (AshlarException e) {
        if (!abandonIfUnusable(w, e)) {
          throw e;
        }
      }
    }
    return writing;
  }

  /** The attributes, including unpublished changes. Sends nothing. */
  public Attr attr() {
    LeasedWriter w = writing;
    if (w != null && w.lease().epoch() < firstValidEpoch) {
      w = null;
    }
    boolean dirty = w != null && w.file().isDirty(); // first: a commit may end meanwhile
    Attr known = Objects.requireNonNull(published.attr());
    Attr a = w == null ? known : PublishedView.newer(w.file().attr(), known);
    return w == null || !dirty ? a : w.withChanges(a, modifiedNs);
  }

  /** Whether there are unpublished changes. */
  public boolean isDirty() {
    LeasedWriter w = writing;
    return w != null && w.file().isDirty();
  }

  /** The bytes of unpublished writes. */
  long pendingBytes() {
    LeasedWriter w = writing;
    return w == null ? 0 : w.file().pendingBytes();
  }

  /** Whether {@link #attr} adds journaled changes, so that the masters need not fold them. */
  boolean hasJournal() {
    LeasedWriter w = writing;
    return w != null && w.file().hasJournal() && !w.lease().isLost();
  }

  public Attr refresh() throws AshlarException {
    MasterRequest.GetAttr query = new MasterRequest.GetAttr(inode);
    if (published.refresh(hasJournal() ? new CommittedRequest.CommittedGetAttr(query) : query)) {
      clientLease.detectRecovery();
      if (published.isForgotten()) {
        published.refresh();
      }
    }

    return attr();
  }

  /** Runs an operation that changes nothing, possibly more than once. */
  public <T> T read(SharedHandle handle, Operation<ReadableFile, T> operation)
      throws AshlarException {
    while (true) {
      handles.check(handle);
      LeasedWriter w = writing;
      if (w != null) {
        try {
          w.confirm(hold, services.world());
          return operation.on(w.file());
        } catch (AshlarException e) {
          rethrowUnlessRetired(w, e);
        }
      } else {
        CommittedFile reader = published.reader();
        try {
          return operation.on(reader);
        } catch (AshlarException e) {
          if (published.isCurrent(reader)) {
            throw e;
          }
        } finally {
          if (writing != null) {
            published.unpin();
          }
        }
      }
    }
  }

  /**
   * Runs a change under the write lease.
   *
   * @param freeing whether it frees space, and so must get the lease even on a full cluster
   */
  public <T> T change(SharedHandle handle, boolean freeing, Operation<MutableFile, T> operation)
      throws AshlarException {
    if (!handle.writable()) {
      throw new AshlarException(
          ErrorCode.PERMISSION, "file " + inode + " is open for reading only: open it for writing");
    }
    try (var _ = enter()) {
      while (true) {
        LeasedWriter w = confirmedWriter();
        handles.check(handle);
        if (w == null) {
          request(LeaseWish.RECALL, freeing);
          continue;
        }
        try {
          if (overQuota && !freeing) {
            // Only a commit checks the quota, so retry it before accepting more writes.
            var _ = w.file().fsync(queueLimit());
            overQuota = false;
          }
          modifiedNs = services.world().wallNs();
          refusedNs = 0;
          return operation.on(w.file());
        } catch (AshlarException e) {
          if (e.code() == ErrorCode.TOO_LARGE && w.file().isDirty()) {
            var _ = w.file().fsync(queueLimit()); // the writer may have outrun the write-back
          } else if (!abandonIfUnusable(w, e) || e.code() != ErrorCode.LEASE_LOST) {
            throw e;
          }
        } finally {
          scheduleWriteBack();
        }
      }
    }
  }

  private void scheduleWriteBack() {
    LeasedWriter w = writing;
    if (w != null
        && w.file().isDirty()
        && !clientLease.isClosed()
        && !writeBackScheduled.getAndSet(true)) {
      timer.schedule(this::startWriteBack);
    }
  }

  private void startWriteBack() {
    if (isDirty()) {
      services.world().startLight("ashlar-client-write-back", this::writeBack);
    } else {
      writeBackScheduled.set(false);
      scheduleWriteBack(); // a write may have come in between
    }
  }

  private void writeBack() {
    try {
      publish();
    } catch (AshlarException e) {
      LOG.debug("Write-back of file {} failed, will retry: {}", inode, e.getMessage());
    } finally {
      writeBackScheduled.set(false);
    }
    scheduleWriteBack();
  }

  public void sync(SharedHandle handle) throws AshlarException {
    handles.check(handle);
    publish();
    handles.check(handle);
    if (handle.writable()) {
      handle.reportLoss(true);
    }
  }

  /**
   * Like {@link #sync}, for close(2). Programs often ignore its error, so the next fsync repeats
   * it.
   */
  public void flush(SharedHandle handle) throws AshlarException {
    handle.check();
    publish();
    handle.check();
    handle.reportLoss(false);
  }

  /**
   * Like {@link #sync}, through the journal if possible. The write-back publishes the changes
   * later.
   */
  public void force(SharedHandle handle) throws AshlarException {
    handles.check(handle);
    LeasedWriter w = writing;
    if (w != null && w.file().hasUnsyncedChanges()) {
      long writtenNs = modifiedNs;
      try {
        w.file().force(services.config().masterDeadline());
      } catch (AshlarException e) {
        refusedNs = writtenNs;
        rethrowUnlessRetired(w, e);
        if (w.file().hasUnsyncedChanges()) {
          throw handles.changesLost(e);
        }
      }
    }
    handles.reportAnyLoss(handle);
  }

  /** Publishes the changes so far. */
  void publish() throws AshlarException {
    LeasedWriter w = writing;
    if (w != null && w.file().isDirty()) {
      try {
        var _ = w.file().fsync(services.config().masterDeadline());
      } catch (AshlarException e) {
        if (e.code() == ErrorCode.NO_SPACE && w.equals(writing)) {
          overQuota = AshlarException.hasReason(e, ErrorReason.QUOTA_EXCEEDED);
          w.file().publishHoles();
        }
        rethrowUnlessRetired(w, e);
        if (w.file().hasUnsyncedChanges()) {
          throw handles.changesLost(e);
        }
      }
    }
  }

  /**
   * Publishes the changes with this modification time, which saves the command that would set it.
   * Returns whether the file now has that time.
   */
  boolean publishModifiedAt(long timeNs) throws AshlarException {
    try (var _ = enter()) {
      LeasedWriter w = confirmedWriter();
      if (w == null || !w.file().isDirty() || w.file().hasJournal() || timeNs > modifiedNs) {
        return false;
      }
      long writtenNs = modifiedNs;
      modifiedNs = timeNs;
      try {
        return w.file().fsync(services.config().masterDeadline()).modifiedNs() == timeNs;
      } catch (AshlarException e) {
        modifiedNs = writtenNs;
        var _ = abandonIfUnusable(w, e);
        throw e;
      }
    }
  }

  private void rethrowUnlessRetired(LeasedWriter w, AshlarException e) throws AshlarException {
    if (!w.equals(writing)) {
      return;
    }
    // INVALID: the writer may have been closed by a transition that still holds the gate.
    if (e.code() != ErrorCode.INVALID && !w.isUnusableAfter(e)) {
      throw e;
    }
    try (var _ = enter()) {
      if (w.equals(writing) && !abandonIfUnusable(w, e)) {
        throw e;
      }
    }
  }

  private boolean abandonIfUnusable(LeasedWriter w, AshlarException e) {
    boolean unusable = w.isUnusableAfter(e);
    if (unusable) {
      abandon(w, e);
    }
    return unusable;
  }

  /** Drops the unpublished changes. Returns false if an earlier operation did not end in time. */
  boolean tryAbandon(AshlarException cause) {
    try (var _ = gate.lock(queueLimit())) {
      LeasedWriter w = writing;
      if (w != null) {
        abandon(w, cause);
      }
      return true;
    } catch (AshlarException timeout) {
      return false;
    }
  }

  private void abandon(LeasedWriter w, AshlarException cause) {
    if (w.file().hasUnsyncedChanges()) {
      handles.failWritable(handles.noteLoss(cause, refusedNs == modifiedNs));
    }
    retire(w);
    w.lease().closeInBackground();
  }

  /** Fails the writable handles, because their programs may build on changes that are lost. */
  void recovered(long firstEpoch) {
    firstValidEpoch = firstEpoch;
    handles.failWritable(
        new AshlarException(
            ErrorCode.LEASE_LOST,
            "The cluster's metadata was recovered while file "
                + inode
                + " was open, so its last changes may be lost: open it again"));
    published.forget();
  }

  /** Fails every handle that is open now. */
  void fence(AshlarException failure) {
    handles.failAll(failure);
  }

  private void retire(LeasedWriter w) {
    if (w.lease().epoch() >= firstValidEpoch) {
      published.observe(
          PublishedView.newer(w.file().attr(), Objects.requireNonNull(published.attr())));
    }
    published.invalidate();
    writing = null;
    w.file().discardChanges();
  }

  private void recall(PosixReply.Recall recall) throws AshlarException {
    long epoch = recall.epoch();
    // After a failed attempt, the progress of other files must not keep the next writer waiting.
    boolean first = epoch != recalledEpoch;
    recalledEpoch = epoch;
    try (var _ = first ? new RecallProgress(services, inode) : null;
        var _ = gate.lock(queueLimit())) {
      LeasedWriter w = writing;
      if (w != null && w.lease().epoch() == epoch) {
        try {
          var _ = w.file().fsync(queueLimit());
        } catch (AshlarException e) {
          if (!recall.urgent() || e.code() != ErrorCode.NO_SPACE) {
            var _ = abandonIfUnusable(w, e);
            throw e;
          }
          if (w.file().hasUnsyncedChanges()) {
            var _ = handles.noteLoss(e, refusedNs == modifiedNs);
          }
        }
        retire(w);
        w.lease().releasedByCommit();
      }
      hold.release(epoch);
    }
  }

  void detach(SharedHandle handle) {
    handles.remove(handle);
    handle.fail(ReadableFile.released(inode));
  }

  /** Publishes the changes. With {@code lazily}, the write lease may be returned a moment later. */
  void closeWritable(SharedHandle handle, boolean lazily) throws AshlarException {
    leave(handle, lazily);
    if (!shutDownCleanly && !lazily) {
      handles.check(handle);
      handle.reportLoss(true);
    }
  }

  void shutDown() throws AshlarException {
    try (var _ = gate.lock(queueLimit())) {
      LeasedWriter w = writing;
      boolean intact = !handles.anyFailed();
      fence(ReadableFile.released(inode));
      if (w != null) {
        try {
          finish(w, true);
        } catch (AshlarException e) {
          abandon(w, e);
          if (w.file().hasUnsyncedChanges()) {
            throw e;
          }
        }
      }
      shutDownCleanly = intact;
    } finally {
      published.close();
    }
  }

  private void leave(SharedHandle handle, boolean lazily) throws AshlarException {
    try (var _ = gate.lock(queueLimit())) {
      handles.remove(handle);
      LeasedWriter w = writing;
      if (w == null) {
        return;
      }
      boolean last = !handles.anyWritable();
      try {
        if (last) {
          finish(w, lazily);
        } else if (w.file().isDirty()) {
          var _ = w.file().fsync(queueLimit());
        }
      } catch (AshlarException e) {
        if (last || w.isUnusableAfter(e)) {
          abandon(w, e);
        }
        if (w.file().hasUnsyncedChanges()) {
          throw e;
        }
      }
    }
  }

  private void finish(LeasedWriter w, boolean lazily) throws AshlarException {
    if (lazily) {
      var _ = w.file().fsync(queueLimit());
      retire(w);
      if (handles.isEmpty()) {
        w.lease().releasedByCommit();
        hold.drop();
      } else {
        w.lease().closeInBackground();
      }
    } else {
      w.file().release();
      retire(w);
    }
  }

  /** Frees everything once no thread uses the file any more, except to deliver a recall. */
  void dispose() {
    LeasedWriter w = writing;
    if (w != null) {
      retire(w);
      w.lease().releasedByCommit();
    }
    hold.drop();
    published.close();
  }
}
