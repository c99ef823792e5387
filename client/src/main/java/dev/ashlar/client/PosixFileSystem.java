package dev.ashlar.client;

import dev.ashlar.client.internal.delegation.MemoryHandle;
import dev.ashlar.client.internal.delegation.WriteBack;
import dev.ashlar.client.internal.posix.HoldRegistry;
import dev.ashlar.client.internal.posix.LockManager;
import dev.ashlar.client.internal.posix.NodeQueries;
import dev.ashlar.client.internal.posix.OpenFileTable;
import dev.ashlar.client.internal.posix.SharedFile;
import dev.ashlar.client.internal.posix.SharedHandle;
import dev.ashlar.client.internal.session.ClientLease;
import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.NodeType;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Attrs;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.FileType;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.NodeReply;
import dev.ashlar.protocol.message.NodeRequest;
import dev.ashlar.protocol.message.PosixCommand;
import dev.ashlar.protocol.security.Credentials;
import java.io.Closeable;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * POSIX semantics on top of an {@link AshlarFileSystem}: owners, special files, files with many
 * writers, locks and change notification. Use the underlying file system for everything else. The
 * masters enforce permissions only for credentials with a uid. Thread-safe.
 *
 * <p>An interrupted call throws {@link AshlarException} and leaves the interrupt status set. An
 * expired session is replaced automatically.
 */
public final class PosixFileSystem implements Closeable {
  /** How often a name may vanish between a failed creation and the attempt to open it. */
  private static final int CREATE_ATTEMPTS = 100;

  private final AshlarFileSystem fs;
  private final ClientServices services;
  private final ClientLease lease;
  private final OpenFileTable files;
  private final FileLocks locks;
  private final NodeQueries queries;
  private final WriteBack writeBack;
  private final PosixXattrs xattrs;

  /** Sends nothing. The caller closes {@code fs} after this object. */
  public PosixFileSystem(AshlarFileSystem fs) {
    this(fs, PosixOptions.DEFAULT);
  }

  /**
   * Like {@link #PosixFileSystem(AshlarFileSystem)}. With write-back, queries through {@code fs} do
   * not show the queued operations, so ask this object instead.
   */
  public PosixFileSystem(AshlarFileSystem fs, PosixOptions options) {
    Credentials credentials = fs.credentials();
    Caller caller = credentials == null ? null : Caller.of(credentials.identity());
    this.fs = fs;
    this.services = fs.services();
    this.lease = new ClientLease(services, options.grace());
    HoldRegistry holds = new HoldRegistry(services, lease);
    this.files =
        new OpenFileTable(
            services,
            lease,
            holds,
            fs.smallFiles(),
            fs.throttle(),
            caller != null && caller.isRestricted());
    this.queries = new NodeQueries(services);
    // The permission checks for a uid cannot be predicted.
    this.writeBack =
        new WriteBack(
            services,
            lease,
            holds,
            files,
            options.writeBack() && (caller == null || caller.uid() == 0));
    this.locks = new FileLocks(new LockManager(services, lease, files), writeBack);
    this.xattrs = new PosixXattrs(fs, files, queries, writeBack);
  }

  /** Creates a directory with the given owner. */
  public Attr mkdir(long parent, String name, int mode, Owner owner) throws AshlarException {
    return created(parent, new Command.Mkdir(parent, name, mode, owner.uid(), owner.gid()));
  }

  /** Creates a symbolic link with the given owner. */
  public Attr symlink(long parent, String name, String target, Owner owner) throws AshlarException {
    return created(parent, new Command.Symlink(parent, name, target, owner.uid(), owner.gid()));
  }

  /** Creates an empty or special file. {@code rdev} is the 32-bit number of a device. */
  public Attr mknod(long parent, String name, NodeType type, int mode, long rdev, Owner owner)
      throws AshlarException {
    Command.Mknod node = node(parent, name, type.modeBits() | (mode & ~NodeType.MASK), owner);
    return created(parent, type == NodeType.FILE ? node : new PosixCommand.MakeSpecial(node, rdev));
  }

  private static Command.Mknod node(long parent, String name, int mode, Owner owner) {
    return new Command.Mknod(parent, name, mode, owner.uid(), owner.gid(), "");
  }

  private Attr created(long parent, Command command) throws AshlarException {
    Attr attr = submit(command);
    queries.created(parent, attr);
    return attr;
  }

  private Attr submit(Command command) throws AshlarException {
    Attr queued = writeBack.tryApply(command);
    return queued != null ? queued : current(services.masters().change(command));
  }

  /** Creates a hard link. It also names a file from {@link #createUnnamed}. */
  public Attr link(long inode, long parent, String name) throws AshlarException {
    return submit(new Command.HardLink(inode, parent, name));
  }

  /** Finds a name in a directory. The attributes include this client's buffered changes. */
  public Attr lookup(long parent, String name) throws AshlarException {
    Attr cached = writeBack.lookup(parent, name);
    return cached != null ? cached : query(files.lookupQuery(parent, name));
  }

  /** Looks a name up, and checks links as {@link #staleLinks} does, usually in one request. */
  public CheckedLookup lookup(long parent, String name, List<NodeRequest.Link> links)
      throws AshlarException {
    if (canCheckInQuery(parent, links)) {
      NodeReply.Answer answer = queries.ask(files.lookupQuery(parent, name), links);
      return new CheckedLookup(
          answer.reply() instanceof MasterReply.AttrReply found ? current(found.attr()) : null,
          stale(links, answer));
    }
    List<NodeRequest.Link> stale = staleLinks(links);
    return new CheckedLookup(Calls.orNull(() -> lookup(parent, name), ErrorCode.NOT_FOUND), stale);
  }

  private boolean canCheckInQuery(long inode, List<NodeRequest.Link> links) {
    return links.size() <= NodeRequest.MAX_LINKS
        && !writeBack.covers(inode)
        && links.stream().noneMatch(this::isDelegated);
  }

  /** Returns the cached links that another client has changed. */
  public List<NodeRequest.Link> staleLinks(List<NodeRequest.Link> links) throws AshlarException {
    List<NodeRequest.Link> unsure = links.stream().filter(link -> !isDelegated(link)).toList();
    List<NodeRequest.Link> stale = new ArrayList<>();
    for (int from = 0; from < unsure.size(); from += NodeRequest.MAX_LINKS) {
      List<NodeRequest.Link> page =
          unsure.subList(from, Math.min(unsure.size(), from + NodeRequest.MAX_LINKS));
      stale.addAll(stale(page, queries.ask(null, page)));
    }
    return stale;
  }

  private static List<NodeRequest.Link> stale(
      List<NodeRequest.Link> links, NodeReply.Answer answer) {
    return Arrays.stream(answer.staleLinks()).mapToObj(links::get).toList();
  }

  private boolean isDelegated(NodeRequest.Link link) {
    return isDelegated(link.inode());
  }

  /**
   * Whether no other client can change an inode, or the path to it, without this one noticing.
   * Sends nothing.
   */
  public boolean isDelegated(long inode) {
    return writeBack.covers(inode);
  }

  /**
   * Like {@link AshlarFileSystem#readdir}, with this client's buffered changes, and without the old
   * versions of a bucket.
   */
  public MasterReply.Entries readdir(long inode, String after, int limit) throws AshlarException {
    MasterReply.Entries page = writeBack.readdir(inode, after, limit);
    if (page != null) {
      return page;
    }
    page =
        new BucketView(fs)
            .page(
                inode,
                after,
                from ->
                    queries.query(
                        files.listingQuery(new MasterRequest.ReadDir(inode, from, limit)),
                        MasterReply.Entries.class));
    return new MasterReply.Entries(
        page.entries().stream()
            .map(entry -> new MasterReply.Entry(entry.name(), current(entry.attr())))
            .toList(),
        page.more());
  }

  /** Reads the target of a symbolic link. */
  public String readlink(long inode) throws AshlarException {
    String cached = writeBack.readlink(inode);
    return cached != null ? cached : fs.readlink(inode);
  }

  /**
   * The bytes of a file that are not holes, counting buffered writes in full. It seldom needs a
   * request for attributes that this object has just returned.
   */
  public long allocatedBytes(Attr attr) throws AshlarException {
    if (attr.type() != FileType.FILE || attr.size() == 0 || writeBack.peek(attr.inode()) != null) {
      return attr.size();
    }
    long pending = files.pendingBytes(attr.inode()); // first, because a commit may end meanwhile
    return pending >= attr.size()
        ? attr.size()
        : Math.min(attr.size(), queries.allocatedBytes(attr) + pending);
  }

  /** Also works for a file that is unlinked, but open here. */
  public Attr getattr(long inode) throws AshlarException {
    Attr cached = writeBack.getattr(inode);
    if (cached != null) {
      return cached;
    }
    Optional<SharedFile> open = files.find(inode);
    return open.isPresent() ? open.get().refresh() : query(new MasterRequest.GetAttr(inode));
  }

  private Attr query(MasterRequest request) throws AshlarException {
    return current(queries.query(request, MasterReply.AttrReply.class).attr());
  }

  /** The directory above this one. The root is its own parent. */
  public Attr parent(long directory) throws AshlarException {
    return lookup(directory, "..");
  }

  /** Adds the size and times of this client's buffered writes to attributes. Sends nothing. */
  public Attr current(Attr fromMasters) {
    Attr cached = writeBack.peek(fromMasters.inode());
    return cached != null ? cached : files.current(fromMasters);
  }

  /**
   * Sets attributes. Earlier buffered writes override neither a new modification time nor new
   * set-ID bits.
   */
  public Attr setattr(long inode, AttrChange change) throws AshlarException {
    Command.SetAttr command = change.toCommand(inode);
    boolean setId =
        (change.mask() & Command.SetAttr.MODE) != 0
            && (change.mode() & (Attrs.SET_UID | Attrs.SET_GID)) != 0;
    if (setId || (change.mask() & Command.SetAttr.MODIFIED) != 0) {
      Attr done = publishBeforeSetattr(command);
      if (done != null) {
        return done;
      }
    }
    try {
      Attr unchanged = confirmRedundant(command);
      return unchanged != null ? unchanged : submit(command);
    } catch (AshlarException e) {
      if (!e.isMissing(command.inode())) {
        throw e;
      }
      return files.setIfDeleted(command).orElseThrow(() -> e);
    }
  }

  /**
   * tar and dpkg give each new file the owner that it already has. A query confirms that faster
   * than a command would repeat it. Returns null if the command is needed.
   */
  private @Nullable Attr confirmRedundant(Command.SetAttr change) throws AshlarException {
    long inode = change.inode();
    if (!files.isRedundantChown(change) || writeBack.covers(inode)) {
      return null;
    }
    Attr attr = query(new MasterRequest.GetAttr(inode));
    return files.isRedundantChown(change) && queries.lacksXattrs(inode) ? attr : null;
  }

  /**
   * Commits buffered writes before a setattr. Returns the attributes if that commit also set the
   * time, and null if the command is still needed. Caches the allocated size if it is known.
   */
  private @Nullable Attr publishBeforeSetattr(Command.SetAttr change) throws AshlarException {
    long inode = change.inode();
    long pending = files.pendingBytes(inode);
    boolean done =
        change.mask() == Command.SetAttr.MODIFIED
            && files.publishModifiedAt(inode, change.modifiedNs());
    files.publish(inode);
    Attr attr = files.find(inode).map(SharedFile::attr).orElse(null);
    if (attr != null && pending > 0 && pending == attr.size()) {
      queries.rememberAllocated(attr, pending);
    }
    return done ? attr : null;
  }

  /** Sets the size of a file, even if other clients are writing it. */
  public Attr truncate(long inode, long size) throws AshlarException {
    writeBack.handOver(inode);
    if (files.find(inode).isEmpty()) {
      try {
        writeBack.order(true);
        return current(fs.truncate(inode, size));
      } catch (AshlarException e) {
        if (e.code() != ErrorCode.LEASE_LOST) {
          throw e;
        }
      }
    }
    try (OpenFile file = open(inode, OpenMode.WRITE)) {
      return file.truncate(size);
    }
  }

  /** Removes a name. An open file stays usable until it is closed. */
  public void unlink(long parent, String name) throws AshlarException {
    remove(new Command.Unlink(parent, name), parent, name);
  }

  /** Removes an empty directory. */
  public void rmdir(long parent, String name) throws AshlarException {
    if (writeBack.tryApply(new Command.Rmdir(parent, name)) == null) {
      fs.rmdir(parent, name);
    }
  }

  /** See {@link AshlarFileSystem#rename}. A replaced file stays usable until it is closed. */
  public void rename(
      long parent, String name, long newParent, String newName, boolean noReplace, boolean exchange)
      throws AshlarException {
    Command rename = new Command.Rename(parent, name, newParent, newName, noReplace, exchange);
    remove(rename, newParent, noReplace || exchange ? null : newName);
  }

  /** Renames, and leaves the character device 0:0 under the old name, as overlayfs needs. */
  public void renameWithWhiteout(
      long parent, String name, long newParent, String newName, boolean noReplace, Owner owner)
      throws AshlarException {
    Command.Rename rename = new Command.Rename(parent, name, newParent, newName, noReplace, false);
    remove(
        new PosixCommand.RenameWithWhiteout(rename, owner.uid(), owner.gid()),
        newParent,
        noReplace ? null : newName);
  }

  /** Runs an unlink or rename that removes this name, and keeps an open file usable. */
  private void remove(Command command, long parent, @Nullable String name) throws AshlarException {
    if (writeBack.tryApply(command) == null) {
      if (name != null) {
        retainIfOpen(parent, name);
      }
      services.masters().run(command);
    }
  }

  /** Takes a hold on an open file before it is unlinked. Read-only opens have none yet. */
  private void retainIfOpen(long parent, String name) throws AshlarException {
    if (files.isEmpty()) {
      return;
    }
    Attr attr = Calls.orNull(() -> lookup(parent, name), ErrorCode.NOT_FOUND);
    if (attr != null && attr.nodeType() == NodeType.FILE) {
      Calls.attempt(() -> files.retain(attr.inode()), ErrorCode.NOT_FOUND);
    }
  }

  /**
   * Creates a file and opens it for writing. Unless {@code exclusive}, opens an existing regular
   * file instead.
   */
  public OpenFile create(long parent, String name, int mode, Owner owner, boolean exclusive)
      throws AshlarException {
    for (int attempt = 1; ; attempt++) {
      try {
        return create(node(parent, name, mode, owner));
      } catch (AshlarException e) {
        if (exclusive || e.code() != ErrorCode.EXISTS || attempt == CREATE_ATTEMPTS) {
          throw e;
        }
        OpenFile existing = openExisting(parent, name, e);
        if (existing != null) {
          return existing;
        }
      }
    }
  }

  private OpenFile create(Command.Mknod node) throws AshlarException {
    WriteBack.Created queued = writeBack.tryCreate(node);
    if (queued == null) {
      return createHeld(node, true);
    }
    MemoryHandle handle = queued.handle();
    return handle == null
        ? open(queued.attr().inode(), OpenMode.WRITE)
        : new OpenFile(files, writeBack, handle);
  }

  private OpenFile createHeld(Command.Mknod node, boolean named) throws AshlarException {
    OpenFile file = new OpenFile(files, writeBack, files.create(node, named));
    queries.created(node.parent(), file.attr());
    return file;
  }

  /**
   * Creates a file without a name, as O_TMPFILE does, and opens it for writing. It is deleted when
   * it is closed, unless {@link #link} has named it.
   */
  public OpenFile createUnnamed(long directory, int mode, Owner owner) throws AshlarException {
    writeBack.order(false);
    return createHeld(node(directory, "", mode, owner), false);
  }

  private @Nullable OpenFile openExisting(long parent, String name, AshlarException exists)
      throws AshlarException {
    try {
      Attr attr = lookup(parent, name);
      if (attr.isDirectory() || attr.nodeType() == NodeType.FILE) {
        return open(attr.inode(), OpenMode.WRITE);
      }
    } catch (AshlarException e) {
      if (e.code() == ErrorCode.NOT_FOUND) {
        return null;
      }
      throw e;
    }
    throw exists;
  }

  /**
   * Opens a file with every change that was published so far. Writing fails with CONFLICT while a
   * {@link FileHandle} or a volume has the file's lease, which cannot be recalled.
   */
  public OpenFile open(long inode, OpenMode mode) throws AshlarException {
    boolean writable = mode != OpenMode.READ;
    MemoryHandle inMemory = writeBack.open(inode, writable);
    return inMemory != null
        ? new OpenFile(files, writeBack, inMemory)
        : new OpenFile(files, writeBack, files.open(inode, writable));
  }

  /**
   * Opens a file for reading, and checks links as {@link #staleLinks} does, usually in one request.
   */
  public CheckedOpen openForReading(long inode, List<NodeRequest.Link> links)
      throws AshlarException {
    if (!canCheckInQuery(inode, links) || files.find(inode).isPresent()) {
      List<NodeRequest.Link> stale = staleLinks(links);
      return new CheckedOpen(open(inode, OpenMode.READ), stale);
    }
    List<NodeRequest.Link> stale = new ArrayList<>();
    SharedHandle handle =
        files.open(
            inode,
            false,
            query -> {
              NodeReply.Answer answer = queries.ask(query, links);
              stale.addAll(stale(links, answer));
              return answer.get();
            });
    return new CheckedOpen(new OpenFile(files, writeBack, handle), stale);
  }

  /**
   * Makes the queued operations of {@link PosixOptions#withWriteBack} durable, or reports their
   * loss.
   */
  public void sync() throws AshlarException {
    writeBack.syncAll();
  }

  /**
   * Like {@link #sync()}, but reports only a loss that affects one file or directory, as fsync
   * does.
   */
  public void sync(long inode) throws AshlarException {
    writeBack.sync(inode);
  }

  /** Commits the queued operations. The next {@link #sync()} reports a loss or a full cluster. */
  public void flush() throws AshlarException {
    writeBack.order(true);
  }

  /** The extended attributes and access control lists. */
  public PosixXattrs xattrs() {
    return xattrs;
  }

  /** The advisory locks of this object's owners. */
  public FileLocks locks() {
    return locks;
  }

  /**
   * Reports all changes from now on; those made through the same {@link AshlarFileSystem} only with
   * {@code includeOwn}.
   */
  public ChangeWatcher watch(long inode, ChangeWatcher.Scope scope, boolean includeOwn)
      throws AshlarException {
    writeBack.order(false);
    var _ = fs.getattr(inode);
    return new ChangeWatcher(
        services, lease, files, inode, scope, includeOwn, ChangeWatcher.Filter.NONE);
  }

  /**
   * Reports the changes of names and attributes from now on, including this client's own. While
   * there are none, it costs one request in 15 s.
   */
  public ChangeWatcher watchMetadata(long inode, ChangeWatcher.Scope scope) throws AshlarException {
    writeBack.order(false);
    var _ = fs.getattr(inode);
    return new ChangeWatcher(
        services, lease, files, inode, scope, true, ChangeWatcher.Filter.METADATA);
  }

  /**
   * Reports the changes that other clients make to this client's open files below a directory, and
   * possibly others, such as moves of directories. Unlike a watcher of the tree, it costs nothing
   * for changes of other files.
   */
  public ChangeWatcher watchOpenFiles(long directory) throws AshlarException {
    var _ = fs.getattr(directory);
    return new ChangeWatcher(
        services,
        lease,
        files,
        directory,
        ChangeWatcher.Scope.TREE,
        false,
        ChangeWatcher.Filter.OPEN_FILES);
  }

  /** Publishes all buffered writes, then ends all handles, locks and watchers. */
  @Override
  public void close() throws AshlarException {
    try (lease) {
      try {
        writeBack.syncAll();
      } finally {
        files.shutDown();
      }
    }
  }
}
