package dev.ashlar.client.internal.posix;

import dev.ashlar.client.internal.batch.SmallFileCommitter;
import dev.ashlar.client.internal.compact.WriterThrottle;
import dev.ashlar.client.internal.read.ExtentPage;
import dev.ashlar.client.internal.session.ClientLease;
import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.client.internal.session.Detached;
import dev.ashlar.client.internal.session.Waits;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.bounded.BoundedMap;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Attrs;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommittedRequest;
import dev.ashlar.protocol.message.MasterReply.Opened;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.PosixCommand;
import dev.ashlar.protocol.message.SecurityRequest;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** The files that this client has open, by inode. Thread-safe. */
public final class OpenFileTable {
  private static final int REMEMBERED_FILES = 4_096;

  /** Linux also gives the same ctime to changes within one timer tick. */
  private static final long CTIME_TICK_NS = 10_000_000;

  private record Used(SharedFile file, int users) {}

  private final ClientServices services;
  private final ClientLease lease;
  private final HoldRegistry holds;
  private final SmallFileCommitter smallFiles;
  private final WriterThrottle throttle;
  private final WriteBackTimer timer;
  private final boolean restricted;
  private final UnreportedLosses losses = new UnreportedLosses();
  private final Map<Long, Used> files = new LinkedHashMap<>();

  /** The final attributes of closed files, for answers that their last commit overtook. */
  private final SequencedMap<Long, Attr> recentlyClosed = new BoundedMap<>(REMEMBERED_FILES);

  /** The files that may have a journal. */
  private final Set<SharedFile> journaling = new LinkedHashSet<>();

  /**
   * @param restricted whether the masters check this client's permissions
   */
  public OpenFileTable(
      ClientServices services,
      ClientLease lease,
      HoldRegistry holds,
      SmallFileCommitter smallFiles,
      WriterThrottle throttle,
      boolean restricted) {
    this.restricted = restricted;
    this.services = services;
    this.lease = lease;
    this.holds = holds;
    this.smallFiles = smallFiles;
    this.throttle = throttle;
    this.timer = new WriteBackTimer(services.world());
    lease.onRecovery(this::recovered);
  }

  private void recovered(long firstEpoch) {
    all().forEach(file -> file.recovered(firstEpoch));
    synchronized (this) {
      recentlyClosed.clear();
    }
  }

  private synchronized SharedFile use(long inode) {
    Used used = files.get(inode);
    SharedFile file =
        used == null
            ? new SharedFile(services, lease, holds, smallFiles, throttle, timer, losses, inode)
            : used.file;
    files.put(inode, new Used(file, used == null ? 1 : used.users + 1));
    return file;
  }

  private void release(SharedFile file) {
    synchronized (this) {
      int users = Objects.requireNonNull(files.get(file.inode())).users - 1;
      if (users > 0) {
        files.put(file.inode(), new Used(file, users));
        return;
      }
      files.remove(file.inode());
      journaling.remove(file);
      Attr last = file.published().attr();
      if (last != null && !file.published().isForgotten()) {
        recentlyClosed.putLast(file.inode(), last);
      }
    }
    file.dispose();
  }

  public synchronized Optional<SharedFile> find(long inode) {
    return Optional.ofNullable(files.get(inode)).map(Used::file);
  }

  /** Sorted. A file is listed before its open reads anything. */
  public synchronized long[] inodes() {
    return files.keySet().stream().mapToLong(inode -> inode).sorted().toArray();
  }

  public synchronized boolean isEmpty() {
    return files.isEmpty();
  }

  public SharedHandle open(long inode, boolean writable) throws AshlarException {
    return open(inode, writable, null);
  }

  /**
   * @param sender if not null, sends the request for the extents of a file to read
   */
  public SharedHandle open(long inode, boolean writable, ExtentPage.@Nullable Sender sender)
      throws AshlarException {
    lease.checkOpen();
    SharedFile file = use(inode);
    try {
      if (restricted) {
        recordRights(file, writable);
      }
      return writable ? file.openForWriting(restricted) : file.openForReading(sender);
    } catch (Throwable e) {
      release(file);
      throw e;
    }
  }

  /** Checks the permission for a new handle, because an existing hold outlasts a chmod. */
  private void recordRights(SharedFile file, boolean writable) throws AshlarException {
    if (file.isHeld()) {
      int rights = writable ? SecurityRequest.CheckAccess.WRITE : SecurityRequest.CheckAccess.READ;
      services.masters().confirm(new SecurityRequest.CheckAccess(file.inode(), rights));
    } else if (!writable) {
      // A read-only cluster grants no holds. The read checks the permission itself.
      Calls.attempt(file::retain, ErrorCode.PERMISSION);
    }
  }

  /**
   * Creates a file, which must not exist, and opens it for writing.
   *
   * @param named false to ignore the name in {@code node}
   */
  public SharedHandle create(Command.Mknod node, boolean named) throws AshlarException {
    return lease.call(clientLease -> create(node, named, holds.create(clientLease)));
  }

  private SharedHandle create(Command.Mknod node, boolean named, PosixCommand.Hold hold)
      throws AshlarException {
    Opened opened;
    try {
      opened =
          holds.submit(
              hold.clientLease(),
              dropped ->
                  named
                      ? new PosixCommand.CreateHeld(hold, node, dropped)
                      : new PosixCommand.CreateUnnamed(hold, node, dropped),
              Opened.class);
    } catch (Throwable e) {
      holds.drop(hold);
      throw e;
    }
    long inode = opened.attr().inode();
    synchronized (this) {
      if (!files.containsKey(inode)) {
        return use(inode).adopt(hold, opened);
      }
    }
    holds.drop(hold); // another thread opened the new file first, and may be waiting for this lease
    return open(inode, true);
  }

  /** Closes a handle, on another thread if it is writable, so that an interrupt loses no data. */
  public void close(SharedHandle handle) throws AshlarException {
    Waits.await(services.world(), startClose(handle, false));
  }

  public void closeInBackground(SharedHandle handle) {
    var _ = startClose(handle, true);
  }

  private CompletableFuture<Boolean> startClose(SharedHandle handle, boolean lazily) {
    SharedFile file = handle.file();
    if (!handle.writable()) {
      file.detach(handle);
      release(file);
      return CompletableFuture.completedFuture(true);
    }
    return Detached.start(
        services.world(),
        "ashlar-client-close",
        () -> {
          try {
            file.closeWritable(handle, lazily);
          } finally {
            file.detach(handle);
            release(file);
          }
        });
  }

  /** Notes attributes from the masters, and returns them with this client's later changes. */
  public Attr current(Attr seen) {
    SharedFile file;
    Attr newest;
    synchronized (this) {
      file = find(seen.inode()).orElse(null);
      Attr closed = recentlyClosed.get(seen.inode());
      newest = closed != null && closed.version() > seen.version() ? closed : seen;
    }
    if (file == null) {
      return newest;
    }
    file.published().observe(newest);
    return file.attr();
  }

  /** Makes a file survive the removal of its last name, if it is open. */
  public void retain(long inode) throws AshlarException {
    if (find(inode).isPresent()) {
      SharedFile file = use(inode);
      try {
        file.retain();
      } finally {
        release(file);
      }
    }
  }

  /** Publishes the buffered changes of a file, if it is open. */
  public void publish(long inode) throws AshlarException {
    Optional<SharedFile> file = find(inode);
    if (file.isPresent()) {
      file.get().publish();
    }
  }

  /** See {@link SharedFile#publishModifiedAt}. The masters must check a restricted caller. */
  public boolean publishModifiedAt(long inode, long timeNs) throws AshlarException {
    Optional<SharedFile> file = find(inode);
    return !restricted && file.isPresent() && file.get().publishModifiedAt(timeNs);
  }

  /**
   * Whether a command would change nothing of an open file, as far as this client knows it. The
   * masters must check a restricted caller.
   */
  public boolean isRedundantChown(Command.SetAttr change) {
    SharedFile file = find(change.inode()).orElse(null);
    if (restricted
        || file == null
        || !file.isHeld()
        || file.isDirty()
        || change.mask() != (Command.SetAttr.UID | Command.SetAttr.GID)) {
      return false;
    }
    Attr attr = file.attr();
    return attr.uid() == change.uid()
        && attr.gid() == change.gid()
        && (attr.mode() & (Attrs.SET_UID | Attrs.SET_GID)) == 0
        && Math.abs(services.world().wallNs() - attr.changedNs()) < CTIME_TICK_NS;
  }

  public void force(SharedHandle handle) throws AshlarException {
    SharedFile file = handle.file();
    file.force(handle);
    if (file.hasJournal()) {
      synchronized (this) {
        journaling.add(file);
      }
    }
  }

  /**
   * A lookup that does not interrupt this client's journals. Pass its result to {@link #current}.
   */
  public MasterRequest lookupQuery(long parent, String name) {
    MasterRequest.Lookup query = new MasterRequest.Lookup(parent, name);
    long[] own = journaledInodes();
    return own.length == 0 ? query : new CommittedRequest.LookupExceptOwn(query, own);
  }

  /** Like {@link #lookupQuery}, for a listing. */
  public MasterRequest listingQuery(MasterRequest.ReadDir query) throws AshlarException {
    long[] own = journaledInodes();
    return own.length == 0 ? query : new CommittedRequest.ReadDirExceptOwn(query, own);
  }

  private synchronized long[] journaledInodes() {
    journaling.removeIf(file -> !file.hasJournal());
    return journaling.stream().mapToLong(SharedFile::inode).toArray();
  }

  /** The bytes of a file's unpublished writes. */
  public long pendingBytes(long inode) {
    return find(inode).map(SharedFile::pendingBytes).orElse(0L);
  }

  /** Changes the attributes of a file that is open here and that another client has deleted. */
  public Optional<Attr> setIfDeleted(Command.SetAttr change) throws AshlarException {
    SharedFile file = find(change.inode()).orElse(null);
    if (file == null) {
      return Optional.empty();
    }
    var _ = file.refresh();
    return file.published().setIfDeleted(change) ? Optional.of(file.attr()) : Optional.empty();
  }

  public void invalidate(long inode) {
    find(inode).ifPresent(file -> file.published().invalidate());
  }

  public void invalidateAll() {
    all().forEach(file -> file.published().invalidate());
  }

  private synchronized List<SharedFile> all() {
    return files.values().stream().map(Used::file).toList();
  }

  /** Fails all handles from now on, and publishes their changes. */
  public void shutDown() throws AshlarException {
    List<CompletableFuture<Boolean>> all = new ArrayList<>();
    for (SharedFile file : all()) {
      all.add(Detached.start(services.world(), "ashlar-client-close", file::shutDown));
    }
    var _ =
        Detached.await(
            services.world(),
            CompletableFuture.allOf(all.toArray(CompletableFuture<?>[]::new)),
            services.config().masterDeadline(),
            services::writeProgress,
            "Writing the open files");
  }
}
