package dev.ashlar.client.internal.posix;

import dev.ashlar.client.internal.batch.SmallFileCommitter;
import dev.ashlar.client.internal.compact.WriterThrottle;
import dev.ashlar.client.internal.file.MutableFile;
import dev.ashlar.client.internal.read.CommittedFile;
import dev.ashlar.client.internal.read.ReadableFile;
import dev.ashlar.client.internal.session.ClientLease;
import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.client.internal.session.Lease;
import dev.ashlar.client.internal.session.Mutex;
import dev.ashlar.client.internal.session.Waits;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.CommittedRequest;
import dev.ashlar.protocol.message.MasterReply.Opened;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.PosixCommand;
import dev.ashlar.protocol.message.PosixCommand.LeaseWish;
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

  /** One user of the file. */
  public static final class Handle {
    private final SharedFile file;
    private final boolean writable;
    private volatile @Nullable AshlarException failure;

    private Handle(SharedFile file, boolean writable) {
      this.file = file;
      this.writable = writable;
    }

    public SharedFile file() {
      return file;
    }

    public boolean writable() {
      return writable;
    }

    private void check() throws AshlarException {
      var _ = file.clientLease.current(); // fences this handle if a lock was lost
      AshlarException cause = failure;
      if (cause != null) {
        throw new AshlarException(cause.code(), cause.getMessage(), cause);
      }
    }
  }

  private record Writing(MutableFile file, Lease lease, long trustedUntilNs) {}

  private final ClientServices services;
  private final ClientLease clientLease;
  private final SmallFileCommitter smallFiles;
  private final long inode;
  private final PublishedView published;
  private final FileHold hold;
  private final Mutex gate;
  private final Set<Handle> handles = ConcurrentHashMap.newKeySet();
  private final AtomicBoolean writeBackScheduled = new AtomicBoolean();
  private volatile @Nullable Writing writing;
  private volatile long modifiedNs;
  private volatile boolean shutDownCleanly;

  /** A request that failed may have been granted later, so the age of the next lease is unknown. */
  private boolean requestUnanswered;

  SharedFile(
      ClientServices services,
      ClientLease clientLease,
      HoldRegistry holds,
      SmallFileCommitter smallFiles,
      long inode) {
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

  Handle openForReading() throws AshlarException {
    var _ = clientLease.current(); // an earlier loss must not fence the new handle
    Handle handle = new Handle(this, false);
    published.invalidate();
    handles.add(handle); // first, so that a closing writer leaves its hold
    try {
      var _ = read(handle, ReadableFile::size);
    } catch (Throwable e) {
      handles.remove(handle);
      throw e;
    }
    return handle;
  }

  Handle openForWriting() throws AshlarException {
    try (var _ = enter()) {
      if (confirmedWriter() == null) {
        if (hold.isHeld()) {
          published.refresh();
        } else {
          request(LeaseWish.IF_FREE);
        }
      }
      return addWriter();
    }
  }

  /** Opens a file that was just created. No other thread may know this object yet. */
  Handle adopt(PosixCommand.Hold created, Opened opened) throws AshlarException {
    try (var _ = enter()) {
      hold.adopt(created, opened.epoch());
      install(opened, TRUSTED_NS);
      return addWriter();
    }
  }

  private Handle addWriter() {
    Handle handle = new Handle(this, true);
    handles.add(handle);
    return handle;
  }

  /** Makes the file survive the removal of its last name. */
  void retain() throws AshlarException {
    if (!hold.isHeld()) {
      try (var _ = enter()) {
        if (confirmedWriter() == null) {
          request(LeaseWish.NONE);
        }
      }
    }
  }

  private void request(LeaseWish wish) throws AshlarException {
    long trustedNs = requestUnanswered ? 0 : TRUSTED_NS;
    requestUnanswered = true;
    Opened opened = hold.request(wish);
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
    return w == null || !dirty
        ? a
        : new Attr(
            inode,
            a.type(),
            a.mode(),
            a.uid(),
            a.gid(),
            a.links(),
            w.file.size(),
            a.version(),
            a.accessedNs(),
            modifiedNs,
            Math.max(a.changedNs(), modifiedNs),
            a.policy());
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
  public <T> T read(Handle handle, Operation<ReadableFile, T> operation) throws AshlarException {
    while (true) {
      handle.check();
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

  /** Runs a change under the write lease. */
  public <T> T change(Handle handle, Operation<MutableFile, T> operation) throws AshlarException {
    if (!handle.writable) {
      throw new AshlarException(
          ErrorCode.PERMISSION, "file " + inode + " is open for reading only: open it for writing");
    }
    try (var _ = enter()) {
      while (true) {
        Writing w = confirmedWriter();
        handle.check();
        if (w == null) {
          request(LeaseWish.RECALL);
          continue;
        }
        try {
          modifiedNs = services.world().wallNs();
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

  public void sync(Handle handle) throws AshlarException {
    handle.check();
    publish();
    handle.check();
  }

  /**
   * Like {@link #sync}, through the journal if possible. The write-back publishes the changes
   * later.
   */
  public void force(Handle handle) throws AshlarException {
    handle.check();
    Writing w = writing;
    if (w != null && w.file.hasUnsyncedChanges()) {
      try {
        w.file.force(services.config().masterDeadline());
      } catch (AshlarException e) {
        rethrowUnlessRetired(w, e);
        if (w.file.hasUnsyncedChanges()) {
          throw changesLost(e);
        }
      }
    }
    handle.check();
  }

  /** Publishes the changes so far. */
  void publish() throws AshlarException {
    Writing w = writing;
    if (w != null && w.file.isDirty()) {
      try {
        var _ = w.file.fsync(services.config().masterDeadline());
      } catch (AshlarException e) {
        rethrowUnlessRetired(w, e);
        if (w.file.hasUnsyncedChanges()) {
          throw changesLost(e);
        }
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
      AshlarException failure = changesLost(cause);
      LOG.warn("{}", failure.getMessage());
      handles.stream().filter(Handle::writable).forEach(handle -> handle.failure = failure);
    }
    retire(w);
    w.lease.closeInBackground();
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
    handles.forEach(handle -> handle.failure = failure);
  }

  private void retire(Writing w) {
    published.observe(PublishedView.newer(w.file.attr(), Objects.requireNonNull(published.attr())));
    published.invalidate();
    writing = null;
    w.file.discardChanges();
  }

  private void recall(long epoch) throws AshlarException {
    try (var _ = gate.lock(queueLimit())) {
      Writing w = writing;
      if (w != null && w.lease.epoch() == epoch) {
        try {
          var _ = w.file.fsync(queueLimit());
        } catch (AshlarException e) {
          var _ = abandonIfUnusable(w, e);
          throw e;
        }
        retire(w);
        w.lease.releasedByCommit();
      }
      hold.release(epoch);
    }
  }

  void detach(Handle handle) {
    handles.remove(handle);
    handle.failure = ReadableFile.released(inode);
  }

  /** Publishes the changes. With {@code lazily}, the write lease may be returned a moment later. */
  void closeWritable(Handle handle, boolean lazily) throws AshlarException {
    leave(handle, lazily);
    if (!shutDownCleanly) {
      handle.check();
    }
  }

  void shutDown() throws AshlarException {
    try (var _ = gate.lock(queueLimit())) {
      Writing w = writing;
      boolean intact = handles.stream().allMatch(handle -> handle.failure == null);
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

  private void leave(Handle handle, boolean lazily) throws AshlarException {
    try (var _ = gate.lock(queueLimit())) {
      handles.remove(handle);
      Writing w = writing;
      if (w == null) {
        return;
      }
      boolean last = handles.stream().noneMatch(Handle::writable);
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
