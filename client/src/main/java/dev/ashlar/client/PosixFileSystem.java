package dev.ashlar.client;

import dev.ashlar.client.internal.posix.LockManager;
import dev.ashlar.client.internal.posix.OpenFileTable;
import dev.ashlar.client.internal.posix.SharedFile;
import dev.ashlar.client.internal.session.ClientLease;
import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.NodeType;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.PosixCommand;
import java.io.Closeable;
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

  /** Sends nothing. The caller closes {@code fs} after this object. */
  public PosixFileSystem(AshlarFileSystem fs) {
    this.fs = fs;
    this.services = fs.services();
    this.lease = new ClientLease(services);
    this.files = new OpenFileTable(services, lease, fs.smallFiles());
    this.locks = new FileLocks(new LockManager(services, lease, files));
  }

  public Attr mkdir(long parent, String name, int mode, Owner owner) throws AshlarException {
    return submit(new Command.Mkdir(parent, name, mode, owner.uid(), owner.gid()));
  }

  public Attr symlink(long parent, String name, String target, Owner owner) throws AshlarException {
    return submit(new Command.Symlink(parent, name, target, owner.uid(), owner.gid()));
  }

  /** Creates an empty or special file. {@code rdev} is the 32-bit number of a device. */
  public Attr mknod(long parent, String name, NodeType type, int mode, long rdev, Owner owner)
      throws AshlarException {
    Command.Mknod node = node(parent, name, type.modeBits() | (mode & ~NodeType.MASK), owner);
    return submit(type == NodeType.FILE ? node : new PosixCommand.MakeSpecial(node, rdev));
  }

  private static Command.Mknod node(long parent, String name, int mode, Owner owner) {
    return new Command.Mknod(parent, name, mode, owner.uid(), owner.gid(), "");
  }

  private Attr submit(Command command) throws AshlarException {
    return services.masters().submit(command, MasterReply.AttrReply.class).attr();
  }

  public Attr lookup(long parent, String name) throws AshlarException {
    return current(files.lookup(parent, name));
  }

  /** Also works for a file that is unlinked, but open here. */
  public Attr getattr(long inode) throws AshlarException {
    Optional<SharedFile> open = files.find(inode);
    return open.isPresent() ? open.get().refresh() : current(fs.getattr(inode));
  }

  /** The directory above this one. The root is its own parent. */
  public Attr parent(long directory) throws AshlarException {
    return fs.lookup(directory, "..");
  }

  /** Adds the size and times of this client's buffered writes to attributes. Sends nothing. */
  public Attr current(Attr fromMasters) {
    return files.current(fromMasters);
  }

  /** Sets attributes. Earlier buffered writes do not override a new modification time. */
  public Attr setattr(long inode, AttrChange change) throws AshlarException {
    if ((change.mask() & Command.SetAttr.MODIFIED) != 0) {
      files.publish(inode);
    }
    return current(fs.setattr(inode, change));
  }

  /** Sets the size of a file, even if other clients are writing it. */
  public Attr truncate(long inode, long size) throws AshlarException {
    if (files.find(inode).isEmpty()) {
      try {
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
    retainIfOpen(parent, name);
    fs.unlink(parent, name);
  }

  /** See {@link AshlarFileSystem#rename}. A replaced file stays usable until it is closed. */
  public void rename(
      long parent, String name, long newParent, String newName, boolean noReplace, boolean exchange)
      throws AshlarException {
    if (!noReplace && !exchange) {
      retainIfOpen(newParent, newName);
    }
    fs.rename(parent, name, newParent, newName, noReplace, exchange);
  }

  /** Opening for reading takes no hold, to save a log entry. */
  private void retainIfOpen(long parent, String name) throws AshlarException {
    if (files.isEmpty()) {
      return;
    }
    try {
      Attr attr = fs.lookup(parent, name);
      if (NodeType.of(attr) == NodeType.FILE) {
        files.retain(attr.inode());
      }
    } catch (AshlarException e) {
      if (e.code() != ErrorCode.NOT_FOUND) {
        throw e;
      }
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
        return new OpenFile(files, files.create(node(parent, name, mode, owner)));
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

  private @Nullable OpenFile openExisting(long parent, String name, AshlarException exists)
      throws AshlarException {
    try {
      Attr attr = fs.lookup(parent, name);
      if (attr.isDirectory() || NodeType.of(attr) == NodeType.FILE) {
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
    return new OpenFile(files, files.open(inode, mode != OpenMode.READ));
  }

  public FileLocks locks() {
    return locks;
  }

  /**
   * Reports all changes from now on; those made through the same {@link AshlarFileSystem} only with
   * {@code includeOwn}.
   */
  public ChangeWatcher watch(long inode, ChangeWatcher.Scope scope, boolean includeOwn)
      throws AshlarException {
    var _ = fs.getattr(inode);
    return new ChangeWatcher(services, lease, files, inode, scope, includeOwn, false);
  }

  /**
   * Reports the changes that other clients make to this client's open files below a directory, and
   * possibly others. Unlike a watcher of the tree, it costs nothing for changes of other files.
   */
  public ChangeWatcher watchOpenFiles(long directory) throws AshlarException {
    var _ = fs.getattr(directory);
    return new ChangeWatcher(
        services, lease, files, directory, ChangeWatcher.Scope.TREE, false, true);
  }

  /** Publishes all buffered writes, then ends all handles, locks and watchers. */
  @Override
  public void close() throws AshlarException {
    try (lease) {
      files.shutDown();
    }
  }
}
