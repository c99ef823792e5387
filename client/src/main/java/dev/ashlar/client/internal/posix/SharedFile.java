package dev.ashlar.client.internal.posix;

import dev.ashlar.client.internal.batch.SmallFileCommitter;
import dev.ashlar.client.internal.compact.WriterThrottle;
import dev.ashlar.client.internal.file.MutableFile;
import dev.ashlar.client.internal.read.CommittedFile;
import dev.ashlar.client.internal.read.ExtentPage;
import dev.ashlar.client.internal.read.ReadableFile;
import dev.ashlar.client.internal.session.ClientLease;
import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.client.internal.session.Lease;
import dev.ashlar.client.internal.session.Mutex;
import dev.ashlar.client.internal.session.Waits;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Attrs;
import dev.ashlar.protocol.message.CommittedRequest;
import dev.ashlar.protocol.message.MasterReply.Opened;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.PosixCommand;
import dev.ashlar.protocol.message.PosixCommand.LeaseWish;
import dev.ashlar.protocol.message.PosixReply;
import java.time.Duration;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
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
  private static final long WRITE_BACK_MS = 500;

  /** A new lease needs no confirmation for this long. */
  private static final long TRUSTED_NS = 3_000_000_000L;

  /** An operation on the file's content. */
  @FunctionalInterface
  public interface Operation<F, T> {
    T on(F file) throws AshlarException;
  }

  private record Writing(MutableFile file, Lease lease, long trustedUntilNs) {}

  private final ClientServices services;
  private final ClientLease clientLease;
  private final SmallFileCommitter smallFiles;
  private final UnreportedLosses losses;
  private final long inode;
  private final PublishedView published;
  private final FileHold hold;
  private final Mutex gate;
  private final Set<SharedHandle> handles = ConcurrentHashMap.newKeySet();
  private final AtomicBoolean writeBackScheduled = new AtomicBoolean();
  private volatile @Nullable Writing writing;
  private volatile long modifiedNs;
  private volatile boolean shutDownCleanly;

  /**
   * The modification time of writes for which an fsync has failed, so that their loss is no news.
   */
  private volatile long refusedNs;

  /** Whether a quota has refused the last commit. */
  private volatile boolean overQuota;

  /** A request that failed may have been granted later, so the age of the next lease is unknown. */
  private boolean requestUnanswered;

  SharedFile(
      ClientServices services,
      ClientLease clientLease,
      HoldRegistry holds,
      SmallFileCommitter smallFiles,
      UnreportedLosses losses,
      long inode) {
    this.losses = losses;
    this.services = services;
    this.clientLease = clientLease;
    this.smallFiles = smallFiles;
    this.inode = inode;
    this.published = new PublishedView(services, inode);
    this.gate = new Mutex(services.world());
    this.hold = new FileHold(services, clientLease, holds, inode, this::recall);
  }

  public long inode() {
    return inode;
  }

  PublishedView published() {
    return published;
  }

  private void check(SharedHandle handle) throws AshlarException {
    var _ = clientLease.current(); // fences the handle if a lock was lost
    if (handle.writable() && handle.hasFailed()) {
      losses.reported(inode);
    }
    handle.check();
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
      return addWriter();
    }
  }

  /** Opens a file that was just created. No other thread may know this object yet. */
  SharedHandle adopt(PosixCommand.Hold created, Opened opened) throws AshlarException {
    try (var _ = enter()) {
      hold.adopt(created, opened.epoch());
      install(opened, TRUSTED_NS);
      return addWriter();
    }
  }

  private SharedHandle addWriter() {
    SharedHandle handle = new SharedHandle(this, true);
    handles.add(handle);
    return handle;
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
      Lease lease = new Lease(services, opened);
      MutableFile file =
          new MutableFile(
              services,
              "file " + inode,
              lease,
              opened.attr(),
              new WriterThrottle(services),
              () -> modifiedNs,
              smallFiles);
      writing = new Writing(file, lease, services.world().nanoTime() + trustedNs);
      published.unpin();
    }
  }

  private void confirm(Writing w) throws AshlarException {
    if (!hold.isHeld()) {
      throw new AshlarException(ErrorCode.LEASE_LOST, "The client's lease has expired");
    }
    if (services.world().nanoTime() - w.trustedUntilNs >= 0) {
      w.file.checkLease();
    }
  }

  /** The writer if its lease is still valid. Needs the gate. */
  private @Nullable Writing confirmedWriter() throws AshlarException {
    Writing w = writing;
    if (w != null) {
      try {
        confirm(w);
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
    Writing w = writing;
    boolean dirty = w != null && w.file.isDirty(); // first: a commit may end meanwhile
    Attr known = Objects.requireNonNull(published.attr());
    Attr a = w == null ? known : PublishedView.newer(w.file.attr(), known);
    if (w == null || !dirty) {
      return a;
    }
    // The masters give journaled writes the same ctime.
    long changedNs =
        modifiedNs == a.modifiedNs() ? a.changedNs() : Math.max(a.changedNs() + 1, modifiedNs);
    return Attrs.content(a, w.file.size(), a.version(), modifiedNs, changedNs);
  }

  /** Whether there are unpublished changes. */
  public boolean isDirty() {
    Writing w = writing;
    return w != null && w.file.isDirty();
  }

  /** The bytes of unpublished writes. */
  long pendingBytes() {
    Writing w = writing;
    return w == null ? 0 : w.file.pendingBytes();
  }

  /** Whether {@link #attr} adds journaled changes, so that the masters need not fold them. */
  boolean hasJournal() {
    Writing w = writing;
    return w != null && w.file.hasJournal() && !w.lease.isLost();
  }

  public Attr refresh() throws AshlarException {
    MasterRequest.GetAttr query = new MasterRequest.GetAttr(inode);
    published.refresh(hasJournal() ? new CommittedRequest.CommittedGetAttr(query) : query);
    return attr();
  }

  /** Runs an operation that changes nothing, possibly more than once. */
  public <T> T read(SharedHandle handle, Operation<ReadableFile, T> operation)
      throws AshlarException {
    while (true) {
      check(handle);
      Writing w = writing;
      if (w != null) {
        try {
          confirm(w);
          return operation.on(w.file);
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
        Writing w = confirmedWriter();
        check(handle);
        if (w == null) {
          request(LeaseWish.RECALL, freeing);
          continue;
        }
        try {
          if (overQuota && !freeing) {
            var _ =
                w.file.fsync(
                    queueLimit()); // the disks accept more, so nothing else would stop the writer
            overQuota = false;
          }
          modifiedNs = services.world().wallNs();
          refusedNs = 0;
          return operation.on(w.file);
        } catch (AshlarException e) {
          if (e.code() == ErrorCode.TOO_LARGE && w.file.isDirty()) {
            var _ = w.file.fsync(queueLimit()); // the writer may have outrun the write-back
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
    Writing w = writing;
    if (w != null
        && w.file.isDirty()
        && !clientLease.isClosed()
        && !writeBackScheduled.getAndSet(true)) {
      services.world().startLight("ashlar-client-write-back", this::writeBack);
    }
  }

  private void writeBack() {
    try {
      Waits.sleep(services.world(), WRITE_BACK_MS);
      publish();
    } catch (AshlarException e) {
      LOG.debug("Write-back of file {} failed, will retry: {}", inode, e.getMessage());
    } finally {
      writeBackScheduled.set(false);
    }
    scheduleWriteBack();
  }

  public void sync(SharedHandle handle) throws AshlarException {
    check(handle);
    publish();
    check(handle);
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
    check(handle);
    Writing w = writing;
    if (w != null && w.file.hasUnsyncedChanges()) {
      long writtenNs = modifiedNs;
      try {
        w.file.force(services.config().masterDeadline());
      } catch (AshlarException e) {
        refusedNs = writtenNs;
        rethrowUnlessRetired(w, e);
        if (w.file.hasUnsyncedChanges()) {
          throw changesLost(e);
        }
      }
    }
    check(handle);
    try {
      handle.reportLoss(true);
    } catch (AshlarException e) {
      losses.reported(inode);
      throw e;
    }
    losses.report(inode);
  }

  /** Publishes the changes so far. */
  void publish() throws AshlarException {
    Writing w = writing;
    if (w != null && w.file.isDirty()) {
      try {
        var _ = w.file.fsync(services.config().masterDeadline());
      } catch (AshlarException e) {
        if (e.code() == ErrorCode.NO_SPACE && w.equals(writing)) {
          overQuota = ErrorReason.QUOTA_EXCEEDED.isCauseOf(e);
          w.file.publishHoles();
        }
        rethrowUnlessRetired(w, e);
        if (w.file.hasUnsyncedChanges()) {
          throw changesLost(e);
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
      Writing w = confirmedWriter();
      if (w == null || !w.file.isDirty() || w.file.hasJournal() || timeNs > modifiedNs) {
        return false;
      }
      long writtenNs = modifiedNs;
      modifiedNs = timeNs;
      try {
        return w.file.fsync(services.config().masterDeadline()).modifiedNs() == timeNs;
      } catch (AshlarException e) {
        modifiedNs = writtenNs;
        var _ = abandonIfUnusable(w, e);
        throw e;
      }
    }
  }

  private void rethrowUnlessRetired(Writing w, AshlarException e) throws AshlarException {
    if (!w.equals(writing)) {
      return;
    }
    // INVALID: the writer may have been closed by a transition that still holds the gate.
    if (e.code() != ErrorCode.INVALID && !isUnusable(w, e)) {
      throw e;
    }
    try (var _ = enter()) {
      if (w.equals(writing) && !abandonIfUnusable(w, e)) {
        throw e;
      }
    }
  }

  private static boolean isUnusable(Writing w, AshlarException e) {
    return e.code() == ErrorCode.LEASE_LOST || w.file.isBroken();
  }

  private boolean abandonIfUnusable(Writing w, AshlarException e) {
    boolean unusable = isUnusable(w, e);
    if (unusable) {
      abandon(w, e);
    }
    return unusable;
  }

  /** Drops the unpublished changes. Returns false if an earlier operation did not end in time. */
  boolean tryAbandon(AshlarException cause) {
    try (var _ = gate.lock(queueLimit())) {
      Writing w = writing;
      if (w != null) {
        abandon(w, cause);
      }
      return true;
    } catch (AshlarException timeout) {
      return false;
    }
  }

  private void abandon(Writing w, AshlarException cause) {
    if (w.file.hasUnsyncedChanges()) {
      AshlarException failure = noteLoss(cause);
      handles.stream().filter(SharedHandle::writable).forEach(handle -> handle.fail(failure));
    }
    retire(w);
    w.lease.closeInBackground();
  }

  private AshlarException noteLoss(AshlarException cause) {
    AshlarException loss = changesLost(cause);
    LOG.warn("{}", loss.getMessage());
    handles.forEach(handle -> handle.noteLoss(loss));
    if (refusedNs != modifiedNs) {
      losses.add(inode, loss);
    }
    return loss;
  }

  private AshlarException changesLost(AshlarException cause) {
    return new AshlarException(
        ErrorCode.LEASE_LOST,
        "Unsynced writes to file "
            + inode
            + " may be lost ("
            + cause.getMessage()
            + "): open the file again",
        cause);
  }

  /** Fails every handle that is open now. */
  void fence(AshlarException failure) {
    handles.forEach(handle -> handle.fail(failure));
  }

  private void retire(Writing w) {
    published.observe(PublishedView.newer(w.file.attr(), Objects.requireNonNull(published.attr())));
    published.invalidate();
    writing = null;
    w.file.discardChanges();
  }

  private void recall(PosixReply.Recall recall) throws AshlarException {
    long epoch = recall.epoch();
    try (var _ = gate.lock(queueLimit())) {
      Writing w = writing;
      if (w != null && w.lease.epoch() == epoch) {
        try {
          var _ = w.file.fsync(queueLimit());
        } catch (AshlarException e) {
          if (!recall.urgent() || e.code() != ErrorCode.NO_SPACE) {
            var _ = abandonIfUnusable(w, e);
            throw e;
          }
          if (w.file.hasUnsyncedChanges()) {
            var _ = noteLoss(e);
          }
        }
        retire(w);
        w.lease.releasedByCommit();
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
      check(handle);
      handle.reportLoss(true);
    }
  }

  void shutDown() throws AshlarException {
    try (var _ = gate.lock(queueLimit())) {
      Writing w = writing;
      boolean intact = handles.stream().allMatch(handle -> !handle.hasFailed());
      fence(ReadableFile.released(inode));
      if (w != null) {
        try {
          finish(w, true);
        } catch (AshlarException e) {
          abandon(w, e);
          if (w.file.hasUnsyncedChanges()) {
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
      Writing w = writing;
      if (w == null) {
        return;
      }
      boolean last = handles.stream().noneMatch(SharedHandle::writable);
      try {
        if (last) {
          finish(w, lazily);
        } else if (w.file.isDirty()) {
          var _ = w.file.fsync(queueLimit());
        }
      } catch (AshlarException e) {
        if (last || isUnusable(w, e)) {
          abandon(w, e);
        }
        if (w.file.hasUnsyncedChanges()) {
          throw e;
        }
      }
    }
  }

  private void finish(Writing w, boolean lazily) throws AshlarException {
    if (lazily) {
      var _ = w.file.fsync(queueLimit());
      retire(w);
      if (handles.isEmpty()) {
        w.lease.releasedByCommit();
        hold.drop();
      } else {
        w.lease.closeInBackground();
      }
    } else {
      w.file.release();
      retire(w);
    }
  }

  /** Frees everything once no thread uses the file any more, except to deliver a recall. */
  void dispose() {
    Writing w = writing;
    if (w != null) {
      retire(w);
      w.lease.releasedByCommit();
    }
    hold.drop();
    published.close();
  }
}
