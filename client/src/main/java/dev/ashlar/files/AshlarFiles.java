package dev.ashlar.files;

import static java.nio.file.StandardCopyOption.ATOMIC_MOVE;
import static java.nio.file.StandardCopyOption.COPY_ATTRIBUTES;
import static java.nio.file.StandardCopyOption.REPLACE_EXISTING;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.AttrChange;
import dev.ashlar.client.ChangeWatcher;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.client.LockGrant;
import dev.ashlar.client.Owner;
import dev.ashlar.client.nio.AshlarFileSystemProvider;
import dev.ashlar.client.nio.access.ProviderAccess;
import dev.ashlar.client.tree.QuotaLimits;
import dev.ashlar.client.tree.TreeDeleter;
import dev.ashlar.files.FileOption.Kind;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FileNames;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.access.Modes;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.URI;
import java.nio.file.CopyOption;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A connection to a cluster, with the operations of a file system by path. It is thread-safe, so a
 * program needs only one. The <a href="{@docRoot}/index.html">overview</a> has an example.
 *
 * <h2>Paths</h2>
 *
 * A path is absolute, such as {@code /projects/plan.txt}; any other throws {@link
 * java.nio.file.InvalidPathException}. Symbolic links are followed, except that {@link
 * #create(String, byte[], FileOption...) create}, {@link #rename} and {@link #delete} act on a link
 * itself if it is the last name. A snapshot can be read under {@code DIRECTORY/.snapshots/NAME},
 * which no listing shows. Paths stay the same for credentials that are limited to one directory.
 *
 * <p>Nothing is replaced without {@link FileOption#REPLACE}, and nothing below a directory is
 * deleted or cloned without {@link FileOption#RECURSIVE}. For writing within a file, and for
 * creating and reading links, pass a {@link #path} to {@code java.nio.file}. A channel's writes are
 * durable once it is forced or closed. The target of a link may be relative:
 *
 * {@snippet :
 * Path link = files.path("/projects/current");
 * Files.createSymbolicLink(link, link.getFileSystem().getPath("2027"));
 * try (FileChannel channel = FileChannel.open(files.path("/projects/data"), WRITE)) {
 *   channel.write(bytes, 4096);
 * }
 * }
 *
 * <h2>Errors</h2>
 *
 * A change by a method of this class is durable when the call returns. Calls wait through a
 * failover of the masters, and fail after a minute without them. They throw the exceptions of
 * {@code java.nio.file}, such as {@link NoSuchFileException}, {@link FileAlreadyExistsException}
 * and {@link java.nio.file.AccessDeniedException}. {@link Failure#of} tells all causes apart, such
 * as an exceeded quota and a full cluster.
 *
 * <p>An interrupt ends waits, uploads and operations on whole trees with an {@link
 * java.io.InterruptedIOException}. Other calls finish first. The thread stays interrupted.
 */
public final class AshlarFiles implements Closeable {
  private static final Duration FOREVER = Duration.ofNanos(Long.MAX_VALUE);

  private final Session session;
  private final ProviderAccess provider;

  private AshlarFiles(ClientConfig config, Map<String, ?> settings) throws IOException {
    // The JDK would find the provider only on the system class path.
    URI uri = URI.create("ashlar://" + config.masters().getFirst());
    session = new Session(new AshlarFileSystemProvider().newFileSystem(uri, settings));
    provider = session.provider();
  }

  /**
   * Connects to a cluster. It sends nothing yet, so a wrong address fails the first operation. For
   * a secure cluster, the environment variable {@code ASHLAR_CREDENTIALS} names the credentials.
   *
   * @param masters one or more addresses as {@code host:port}, separated by commas
   */
  public static AshlarFiles connect(String masters) throws IOException {
    return connect(ClientConfig.of(masters));
  }

  /**
   * Like {@link #connect(String)}, with other deadlines, memory limits or owners of new files than
   * the defaults. New files belong to 0:0 by default.
   */
  public static AshlarFiles connect(ClientConfig config) throws IOException {
    return new AshlarFiles(config, Map.of("config", config));
  }

  /**
   * Connects to a secure cluster. If the credentials have a uid, it owns the new files, and the
   * cluster enforces permissions.
   *
   * @param credentials a local directory that {@code ashlar security issue} has written
   */
  public static AshlarFiles connect(ClientConfig config, Path credentials) throws IOException {
    return new AshlarFiles(config, Map.of("config", config, "credentials", credentials));
  }

  /**
   * Returns a path for {@link Files}, {@link java.nio.channels.FileChannel} and any library that
   * takes one. It uses this connection, and works under any class loader.
   */
  public Path path(String path) {
    return session.path(path);
  }

  // Content.

  /**
   * Opens a file for reading. The stream is buffered. It goes on reading the same file if that is
   * replaced, renamed or deleted.
   *
   * @param options {@link FileOption#NOFOLLOW_LINKS}, which refuses a symbolic link
   */
  public InputStream open(String path, FileOption... options) throws IOException {
    boolean follow = GivenOptions.of("open", options, Kind.NOFOLLOW_LINKS).followsLinks();
    Path file = path(path);
    if (provider.attr(file, follow).isDirectory()) { // java.nio would fail only on the first read
      throw session.failure(file, ErrorCode.IS_DIRECTORY, "Is a directory");
    }
    return follow
        ? Files.newInputStream(file)
        : Files.newInputStream(file, LinkOption.NOFOLLOW_LINKS);
  }

  /**
   * Stores a file atomically: it appears with all its content and attributes, or not at all. Its
   * directory must exist. It keeps no attribute of a file that it replaces.
   *
   * @param options {@link FileOption#REPLACE} or {@link FileOption#ifUnchanged}; {@link
   *     FileOption#mode} (by default 0644, less the umask and less the rights that a replaced file
   *     does not give), {@link FileOption#owner}, {@link FileOption#modified}, {@link
   *     FileOption#policy} (the directory's by default) and {@link FileOption#xattr}
   * @return the new file
   * @throws FileAlreadyExistsException if the name is taken and may not be replaced
   */
  public FileStatus create(String path, byte[] content, FileOption... options) throws IOException {
    return AtomicWrite.create(
        session, path(path), content.length, out -> out.write(content), options);
  }

  /**
   * Like {@link #create(String, byte[], FileOption...)}, for content of any size. The file appears
   * only if {@code content} returns normally. To store a local file, pass {@code out ->
   * Files.copy(local, out)}.
   *
   * @param content writes the bytes to a stream, which it need not close. It must flush or close
   *     any buffer that it puts in front of that stream
   */
  public FileStatus create(String path, IoConsumer<OutputStream> content, FileOption... options)
      throws IOException {
    return AtomicWrite.create(session, path(path), -1, content, options);
  }

  // Names.

  /**
   * Reads the attributes of a path.
   *
   * @param options {@link FileOption#NOFOLLOW_LINKS}
   * @throws NoSuchFileException if it does not exist
   */
  public FileStatus stat(String path, FileOption... options) throws IOException {
    return status(path(path), GivenOptions.of("stat", options, Kind.NOFOLLOW_LINKS).followsLinks());
  }

  private FileStatus status(Path path, boolean follow) throws IOException {
    return new FileStatus(path.toString(), provider.attr(path, follow));
  }

  /**
   * Whether a path exists. Unlike {@link Files#exists}, it throws an exception if it cannot tell.
   *
   * @param options {@link FileOption#NOFOLLOW_LINKS}
   */
  public boolean exists(String path, FileOption... options) throws IOException {
    boolean follow = GivenOptions.of("exists", options, Kind.NOFOLLOW_LINKS).followsLinks();
    return find(path(path), follow) != null;
  }

  private @Nullable Attr find(Path path, boolean follow) throws IOException {
    try {
      return provider.attr(path, follow);
    } catch (IOException e) {
      return switch (Failure.of(e)) {
        case NOT_FOUND, NOT_DIRECTORY -> null;
        default -> throw e;
      };
    }
  }

  /**
   * Lists the entries of a directory, in the byte order of their names. A symbolic link among them
   * appears as a link.
   *
   * <p>The stream fetches 1,000 entries at a time while it is consumed, and need not be closed. It
   * may or may not show a concurrent change, and reports errors as {@link
   * java.io.UncheckedIOException}.
   *
   * @throws NotDirectoryException if the path is not a directory
   */
  public Stream<FileStatus> list(String directory) throws IOException {
    FileStatus top = status(path(directory), true);
    if (!top.isDirectory()) {
      throw new NotDirectoryException(top.path());
    }
    return Listing.below(session, top, 1);
  }

  /**
   * Lists a path and everything below it, depth first, each directory before its entries. It
   * follows no symbolic link below the start, and skips directories that are deleted meanwhile. The
   * stream is like that of {@link #list}, so its memory grows only with the depth of the tree.
   *
   * @param options {@link FileOption#maxDepth}, and {@link FileOption#NOFOLLOW_LINKS} for the start
   */
  public Stream<FileStatus> walk(String path, FileOption... options) throws IOException {
    GivenOptions given = GivenOptions.of("walk", options, Kind.MAX_DEPTH, Kind.NOFOLLOW_LINKS);
    FileStatus top = status(path(path), given.followsLinks());
    int depth = given.get(Kind.MAX_DEPTH, Integer.class).orElse(Integer.MAX_VALUE);
    return Stream.concat(Stream.of(top), Listing.below(session, top, depth));
  }

  /**
   * Creates a directory and its missing parents. An existing directory is no error, and stays as it
   * is.
   *
   * @param options {@link FileOption#mode} for all that are created (by default 0755, less the
   *     umask)
   * @return the directory
   */
  public FileStatus mkdirs(String path, FileOption... options) throws IOException {
    int mode =
        GivenOptions.of("mkdirs", options, Kind.MODE)
            .get(Kind.MODE, Integer.class)
            .orElse(Modes.masked(0755));
    Path directory = path(path);
    return new FileStatus(
        directory.toString(), session.call(directory, () -> session.client().mkdirs(path, mode)));
  }

  /**
   * Renames a file or a whole directory atomically. The target is the new path itself, never a
   * directory to move into. If both paths are names of one file, nothing happens.
   *
   * @param options {@link FileOption#REPLACE}, with which a file can replace a file, and a
   *     directory an empty directory
   * @throws FileAlreadyExistsException if the target exists and may not be replaced
   */
  public void rename(String source, String target, FileOption... options) throws IOException {
    if (GivenOptions.of("rename", options, Kind.REPLACE).has(Kind.REPLACE)) {
      Files.move(path(source), path(target), ATOMIC_MOVE);
    } else {
      Files.move(path(source), path(target));
    }
  }

  /**
   * Deletes a file, a symbolic link or an empty directory. The space returns in the background.
   *
   * <p>With {@link FileOption#RECURSIVE} it deletes a whole tree, which is not atomic. It follows
   * no symbolic link. If a directory of the tree must stay, for example for its snapshots, the call
   * fails with {@link Failure#NOT_EMPTY} before it deletes anything. The root cannot be deleted.
   *
   * @param options {@link FileOption#RECURSIVE}
   * @return false if the path did not exist
   * @throws java.nio.file.DirectoryNotEmptyException if the directory has entries, and the option
   *     is not given
   */
  public boolean delete(String path, FileOption... options) throws IOException {
    boolean recursive = GivenOptions.of("delete", options, Kind.RECURSIVE).has(Kind.RECURSIVE);
    Path target = path(path);
    Attr attr = find(target, false);
    if (attr == null) {
      return false;
    }
    if (attr.inode() == Attr.ROOT) {
      throw session.failure(target, ErrorCode.INVALID, "The root directory cannot be deleted");
    }
    if (!recursive || !attr.isDirectory()) {
      return Files.deleteIfExists(target);
    }
    ProviderAccess.Entry entry = provider.changeableEntry(target);
    AshlarFileSystem client = session.client();
    session.runInterruptibly(
        target,
        () -> {
          FileNames.check(entry.name()); // "." and ".." would be emptied, and then stay

          new TreeDeleter(client, RealWorld.INSTANCE).delete(entry.parent(), entry.name());
        });
    return true;
  }

  /**
   * Copies a file without moving data: the clone shares it until either file is changed. The
   * content appears atomically. The clone then gets the mode, the times, the ACL and the {@code
   * user.} attributes, and the owner if the credentials allow that. It keeps the policy, and counts
   * in full against quotas.
   *
   * <p>With {@link FileOption#RECURSIVE} it clones a directory to a path that does not exist yet,
   * file by file. Symbolic links in it stay links, hard links become separate files, and a device,
   * socket or pipe is an error. A failure leaves a part of the copy behind. To get a tree as it was
   * at one moment, clone the {@link Snapshot#path path of a snapshot}.
   *
   * @param options {@link FileOption#REPLACE} for a file; {@link FileOption#RECURSIVE}; {@link
   *     FileOption#NOFOLLOW_LINKS} for the source
   * @throws FileAlreadyExistsException if the target exists and may not be replaced
   */
  public void clone(String source, String target, FileOption... options) throws IOException {
    GivenOptions given =
        GivenOptions.of("clone", options, Kind.REPLACE, Kind.RECURSIVE, Kind.NOFOLLOW_LINKS);
    Path from = path(source);
    Path to = path(target);
    Attr attr = provider.attr(from, given.followsLinks());
    if (attr.isDirectory()) {
      if (!given.has(Kind.RECURSIVE)) {
        throw session.failure(from, ErrorCode.IS_DIRECTORY, "Is a directory: add RECURSIVE");
      }
      session.runInterruptibly(from, () -> TreeClone.run(session, from, attr, to));
      return;
    }
    List<CopyOption> copy = new ArrayList<>(List.of(COPY_ATTRIBUTES));
    if (given.has(Kind.REPLACE)) {
      Attr old = find(to, false);
      if (old != null && old.isDirectory()) { // java.nio would replace an empty one
        throw session.failure(to, ErrorCode.IS_DIRECTORY, "Is a directory");
      }
      copy.add(REPLACE_EXISTING);
    }
    if (!given.followsLinks()) {
      copy.add(LinkOption.NOFOLLOW_LINKS);
    }
    Files.copy(from, to, copy.toArray(CopyOption[]::new));
  }

  // Attributes.

  /**
   * Sets the given attributes in one atomic step, and keeps the others.
   *
   * @param options {@link FileOption#mode}, {@link FileOption#owner}, {@link FileOption#modified}
   *     and {@link FileOption#NOFOLLOW_LINKS}
   * @return the attributes after the change
   */
  public FileStatus setAttributes(String path, FileOption... options) throws IOException {
    GivenOptions given =
        GivenOptions.of(
            "setAttributes", options, Kind.MODE, Kind.OWNER, Kind.MODIFIED, Kind.NOFOLLOW_LINKS);
    Path file = path(path);
    long inode = provider.attr(file, given.followsLinks()).inode();
    return new FileStatus(
        file.toString(), session.call(file, () -> session.posix().setattr(inode, change(given))));
  }

  private static AttrChange change(GivenOptions given) {
    AttrChange change = AttrChange.NONE;
    for (int mode : given.all(Kind.MODE, Integer.class)) {
      change = change.mode(mode);
    }
    for (Owner owner : given.all(Kind.OWNER, Owner.class)) {
      change = change.uid(owner.uid()).gid(owner.gid());
    }
    for (long ns : given.all(Kind.MODIFIED, Long.class)) {
      change = change.modifiedNs(ns);
    }
    return change;
  }

  /** Lists the names of the extended attributes, with their prefixes such as {@code user.}. */
  public List<String> listXattrs(String path) throws IOException {
    long inode = stat(path).inode();
    return session.call(path(path), () -> session.posix().xattrs().list(inode));
  }

  /** Reads an extended attribute. The result is empty if the path has none of that name. */
  public Optional<byte[]> xattr(String path, String name) throws IOException {
    long inode = stat(path).inode();
    return session.call(
        path(path),
        () ->
            Optional.ofNullable(
                Calls.orNull(
                    () -> session.client().getxattr(inode, name), ErrorCode.NO_ATTRIBUTE)));
  }

  /**
   * Creates or replaces an extended attribute.
   *
   * @param name up to 255 bytes. A mount shows it only if it starts with a prefix of Linux, such as
   *     {@code user.}
   * @param value up to 64 KiB
   */
  public void setXattr(String path, String name, byte[] value) throws IOException {
    long inode = stat(path).inode();
    session.run(path(path), () -> session.posix().xattrs().set(inode, name, value, false, false));
  }

  /** Removes an extended attribute. Returns false if the path had none of that name. */
  public boolean removeXattr(String path, String name) throws IOException {
    long inode = stat(path).inode();
    return session.call(
        path(path),
        () ->
            Calls.attempt(
                () -> session.posix().xattrs().remove(inode, name), ErrorCode.NO_ATTRIBUTE));
  }

  // Policies and quotas.

  /**
   * Returns the redundancy policy of a file, or the one that new files in a directory get. That is
   * the policy of the nearest directory that has one, or else the cluster's default.
   */
  public String policy(String path) throws IOException {
    return PathPolicies.effective(session, path(path));
  }

  /**
   * Sets the redundancy policy of a file, or of the files that are created below a directory from
   * now on. The cluster re-encodes a file in the background, while it stays in use. Fails with
   * {@link Failure#INVALID} if the cluster has too few disks for the policy.
   *
   * @param policy {@code rs-K-M} for K data and M parity blocks, {@code xor-K-1} or {@code
   *     mirror-N}, such as {@code rs-4-2}. The suffix {@code @ssd} stores the data on SSDs
   * @throws IllegalArgumentException if the text is not a policy
   */
  public void setPolicy(String path, String policy) throws IOException {
    PathPolicies.set(session, path(path), Policy.parse(policy));
  }

  /** Lets a directory inherit its policy again. Returns false if it had none of its own. */
  public boolean removePolicy(String directory) throws IOException {
    return PathPolicies.remove(session, path(directory));
  }

  /**
   * Returns the quotas that limit a directory, with their usage: its own, and then those above it,
   * the nearest first.
   */
  public List<Quota> quotas(String directory) throws IOException {
    Path path = path(directory);
    long inode = provider.directory(path);
    return session.call(path, () -> session.client().quotas().usage(inode, true)).quotas().stream()
        .map(Quota::new)
        .toList();
  }

  /**
   * Replaces the quota of a directory. A change that would exceed it then fails with {@link
   * Failure#QUOTA_EXCEEDED}. In a secure cluster, quotas are changed with an admin's credentials.
   *
   * @param limits {@link FileOption#maxBytes}, {@link FileOption#maxFiles} or both. A limit that is
   *     not given is lifted
   */
  public void setQuota(String directory, FileOption... limits) throws IOException {
    GivenOptions given = GivenOptions.of("setQuota", limits, Kind.MAX_BYTES, Kind.MAX_FILES);
    if (limits.length == 0) {
      throw new IllegalArgumentException("Give maxBytes, maxFiles or both, or use removeQuota");
    }
    long bytes = given.get(Kind.MAX_BYTES, Long.class).orElse(0L);
    long files = given.get(Kind.MAX_FILES, Long.class).orElse(0L);
    Path path = path(directory);
    long inode = provider.directory(path);
    session.run(path, () -> session.client().quotas().set(inode, bytes, files));
  }

  /** Removes the quota of a directory. Returns false if it had none of its own. */
  public boolean removeQuota(String directory) throws IOException {
    Path path = path(directory);
    long inode = provider.directory(path);
    if (session.call(path, () -> QuotaLimits.own(session.client(), inode)).isEmpty()) {
      return false;
    }
    session.run(path, () -> session.client().quotas().set(inode, 0, 0));
    return true;
  }

  // Snapshots, locks and watches.

  /** Returns the operations on the snapshots of a directory: create, list, compare and restore. */
  public DirectorySnapshots snapshots(String directory) {
    return new DirectorySnapshots(session, path(directory));
  }

  /**
   * Waits for an advisory lock on a file or a directory, and creates an empty file if the path is
   * missing. The lock excludes other threads and other hosts alike, and is not reentrant. Waiters
   * are not served in order, and deadlocks are not detected.
   *
   * <p>It is the lock of {@code ashlar lock}, and of flock(2) on a mount. The range locks of {@link
   * java.nio.channels.FileChannel#lock()} are independent of it.
   *
   * @param options {@link FileOption#SHARED}
   */
  public PathLock lock(String path, FileOption... options) throws IOException {
    return tryLock(path, FOREVER, options).orElseThrow();
  }

  /**
   * Like {@link #lock}, but gives up after a timeout, which may be zero.
   *
   * @return empty if another holder is still in the way
   */
  public Optional<PathLock> tryLock(String path, Duration timeout, FileOption... options)
      throws IOException {
    boolean exclusive = !GivenOptions.of("lock", options, Kind.SHARED).has(Kind.SHARED);
    Path file = path(path);
    return session
        .callInterruptibly(
            file,
            () ->
                Optional.ofNullable(
                    LockGrant.acquire(
                        session.client(),
                        session.posix().locks(),
                        file.toString(),
                        exclusive,
                        timeout)))
        .map(grant -> new PathLock(session, file, grant));
  }

  /**
   * Starts to record the changes of a file, or of a directory and its entries. The watch stays with
   * that file or directory when it is renamed or replaced, so watch the directory to notice new
   * versions of a file.
   *
   * @param options {@link FileOption#RECURSIVE}
   */
  public Watch watch(String path, FileOption... options) throws IOException {
    boolean tree = GivenOptions.of("watch", options, Kind.RECURSIVE).has(Kind.RECURSIVE);
    ChangeWatcher.Scope scope = tree ? ChangeWatcher.Scope.TREE : ChangeWatcher.Scope.DIRECTORY;
    FileStatus watched = stat(path);
    return new Watch(
        session,
        watched,
        session.call(path(path), () -> session.posix().watch(watched.inode(), scope, true)));
  }

  /**
   * Syncs and closes the open streams and channels, and ends all locks and watches. Later
   * operations throw {@link java.nio.file.ClosedFileSystemException}.
   */
  @Override
  public void close() throws IOException {
    session.fileSystem().close();
  }
}
