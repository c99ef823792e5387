package dev.ashlar.client;

import dev.ashlar.client.internal.batch.PackWriter;
import dev.ashlar.client.internal.batch.SmallFileCommitter;
import dev.ashlar.client.internal.compact.Reencoder;
import dev.ashlar.client.internal.compact.WriterThrottle;
import dev.ashlar.client.internal.file.MutableFile;
import dev.ashlar.client.internal.file.SetIdBits;
import dev.ashlar.client.internal.read.CommittedFile;
import dev.ashlar.client.internal.read.Ranges;
import dev.ashlar.client.internal.read.StripedReader;
import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.client.internal.session.ClientSettings;
import dev.ashlar.client.internal.session.DirectoryCursor;
import dev.ashlar.client.internal.session.MasterClient;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.SecurityRequest;
import dev.ashlar.protocol.rpc.RpcSender;
import dev.ashlar.protocol.security.Credentials;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Iterator;
import java.util.List;
import java.util.Optional;
import java.util.Spliterator;
import java.util.Spliterators;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;
import org.jspecify.annotations.Nullable;

/**
 * A client of one cluster, with the operations of a file system. Files and directories are
 * identified by inode; {@link #resolve} finds the inode of a path, and the root directory is {@link
 * Attr#ROOT}. {@code AshlarFiles} is simpler for a program that works with paths.
 *
 * <p>The methods form these groups, in this order:
 *
 * <ul>
 *   <li><b>Names:</b> {@link #lookup}, {@link #mkdir}, {@link #rename}, {@link #unlink}, {@link
 *       #list} and their relatives. Each change is atomic and durable when the call returns.
 *   <li><b>Whole files:</b> {@link #stage} writes a file that appears only at its commit, and
 *       {@link #reader} reads one version of a file, even if the file changes meanwhile.
 *   <li><b>Files that change in place:</b> {@link #create} and {@link #open} return a handle for
 *       {@link #write}, {@link #fsync} and {@link #release}. A file has one writer at a time.
 *   <li><b>Clones and policies:</b> {@link #cloneFile} shares data instead of copying it, and
 *       {@link #setPolicy} changes the erasure code of a file.
 *   <li><b>Attributes:</b> {@link #getattr}, {@link #setattr} and the extended attributes.
 *   <li><b>The cluster:</b> {@link #snapshots}, {@link #quotas} and {@link #admin} each return an
 *       object for their subject.
 * </ul>
 *
 * <p>Thread-safe. Every call blocks the calling thread, which may be virtual, and has a deadline.
 */
public final class AshlarFileSystem implements AutoCloseable {
  private final ClientConnection connection;
  private final ClientServices services;
  private final ClientSettings config;
  private final MasterClient masters;
  private final WriterThrottle throttle;
  private final SmallFileCommitter smallFiles;
  private final NewFiles newFiles;
  private final ClusterAdmin admin;
  private final @Nullable Credentials credentials;

  private AshlarFileSystem(ClientConnection connection, @Nullable Credentials credentials) {
    this.connection = connection;
    this.credentials = credentials;
    this.services = connection.services();
    this.config = services.config();
    this.masters = services.masters();
    this.admin = new ClusterAdmin(services, connection.masterFeed(), credentials);
    this.throttle = new WriterThrottle(services);
    this.smallFiles = new SmallFileCommitter(services, () -> new PackWriter(services));
    this.newFiles = new NewFiles(services, smallFiles, credentials);
  }

  /**
   * Creates a client. It sends nothing yet, so a wrong address fails the first operation. Uses the
   * credentials that the environment variable ASHLAR_CREDENTIALS names, if it is set.
   */
  public static AshlarFileSystem connect(ClientConfig config) throws AshlarException {
    return connect(config, Credentials.fromEnvironment().orElse(null));
  }

  /**
   * A client with explicit credentials. Their uid and gid, if any, replace those of the
   * configuration.
   *
   * @param credentials null for a cluster without TLS
   */
  public static AshlarFileSystem connect(ClientConfig config, @Nullable Credentials credentials)
      throws AshlarException {
    return new AshlarFileSystem(ClientConnection.open(config, credentials), credentials);
  }

  /**
   * Creates a client with the given clock, threads and network, as the simulation does. The caller
   * closes the senders.
   */
  public static AshlarFileSystem connect(
      ClientConfig config, World world, RpcSender toMasters, RpcSender toServers)
      throws AshlarException {
    return new AshlarFileSystem(ClientConnection.open(config, world, toMasters, toServers), null);
  }

  /** The credentials of this client; null without TLS. */
  public @Nullable Credentials credentials() {
    return credentials;
  }

  // Names.

  /** Resolves an absolute path, following all symbolic links. */
  public MasterReply.Resolved resolve(String path) throws AshlarException {
    return resolve(path, true);
  }

  /** Resolves an absolute path. Without {@code followLast}, a final symbolic link is the result. */
  public MasterReply.Resolved resolve(String path, boolean followLast) throws AshlarException {
    return masters.query(new MasterRequest.Resolve(path, followLast), MasterReply.Resolved.class);
  }

  /** Finds a name in a directory, including "." and "..". It follows no symbolic link. */
  public Attr lookup(long parent, String name) throws AshlarException {
    return masters.lookup(parent, name);
  }

  /** Creates a directory. Fails with EXISTS if the name is taken. */
  public Attr mkdir(long parent, String name, int mode) throws AshlarException {
    return masters.change(new Command.Mkdir(parent, name, mode, config.uid(), config.gid()));
  }

  /** Creates a directory and its missing parents. Existing directories are not an error. */
  public Attr mkdirs(String path, int mode) throws AshlarException {
    return new MissingDirectories(services).create(path, mode);
  }

  /** Removes a name that is not a directory. The file is deleted with its last name. */
  public void unlink(long parent, String name) throws AshlarException {
    masters.run(new Command.Unlink(parent, name));
  }

  /** Removes a directory. Fails with NOT_EMPTY if it has entries or snapshots. */
  public void rmdir(long parent, String name) throws AshlarException {
    masters.run(new Command.Rmdir(parent, name));
  }

  /**
   * Renames an entry atomically.
   *
   * @param noReplace fail with EXISTS instead of replacing
   * @param exchange swap the two entries
   */
  public void rename(
      long parent, String name, long newParent, String newName, boolean noReplace, boolean exchange)
      throws AshlarException {
    masters.run(new Command.Rename(parent, name, newParent, newName, noReplace, exchange));
  }

  /** Creates a symbolic link. Its target need not exist. */
  public Attr symlink(long parent, String name, String target) throws AshlarException {
    return masters.change(new Command.Symlink(parent, name, target, config.uid(), config.gid()));
  }

  /** Reads the target of a symbolic link. */
  public String readlink(long inode) throws AshlarException {
    return masters.query(new MasterRequest.ReadLink(inode), MasterReply.Text.class).text();
  }

  /** Creates a hard link. */
  public Attr link(long inode, long parent, String name) throws AshlarException {
    return masters.change(new Command.HardLink(inode, parent, name));
  }

  /**
   * One page of a directory in byte order of the names, after {@code after} (empty for the start),
   * at most {@code limit} entries (up to 10,000).
   */
  public MasterReply.Entries readdir(long inode, String after, int limit) throws AshlarException {
    return masters.query(new MasterRequest.ReadDir(inode, after, limit), MasterReply.Entries.class);
  }

  /**
   * All entries of a directory, fetched page by page; {@code hasNext} throws UncheckedIOException.
   */
  public Iterator<MasterReply.Entry> list(long inode) {
    return new DirectoryCursor(after -> readdir(inode, after, DirectoryCursor.PAGE)).unchecked();
  }

  /** {@link #list} as a stream. */
  public Stream<MasterReply.Entry> stream(long inode) {
    return StreamSupport.stream(
        Spliterators.spliteratorUnknownSize(list(inode), Spliterator.ORDERED | Spliterator.NONNULL),
        false);
  }

  /** A guard without conditions. Conditions added to it tie changes to the objects seen before. */
  public Guard guard() {
    return new Guard(services, List.of());
  }

  // Whole files.

  /**
   * Starts a new file at an absolute path. A bad name, a missing directory and a target that cannot
   * be replaced are refused before any data is sent.
   */
  public FileWriter stage(String path, StageOptions options) throws AshlarException {
    return newFiles.stage(path, options);
  }

  /** Starts a new file, which is invisible until it is committed. */
  public FileWriter stage(long parent, String name, StageOptions options) throws AshlarException {
    return newFiles.stage(parent, name, options);
  }

  /**
   * Starts a new file at a relative path, such as {@code 2026/12/report}. The commit creates the
   * directories that are missing then. It follows no symbolic link, and refuses "." and "..", so
   * the file cannot end up outside {@code directory}.
   */
  public FileWriter stageBelow(long directory, String path, StageOptions options)
      throws AshlarException {
    return newFiles.stage(options.below(directory, path), options);
  }

  /** Opens the current version of a file for reading. */
  public FileReader reader(long inode) throws AshlarException {
    return new PinnedFileReader(StripedReader.open(services, inode));
  }

  /** Opens the current version of the file at {@code path} for reading. */
  public FileReader reader(String path) throws AshlarException {
    return reader(path, true);
  }

  /**
   * Like {@link #reader(String)}; without {@code followLast} it refuses a final symbolic link.
   * Replacing a file is atomic, so NOT_FOUND means that the name did not exist.
   */
  public FileReader reader(String path, boolean followLast) throws AshlarException {
    return new PinnedFileReader(StripedReader.open(services, path, followLast));
  }

  // Files that change in place.

  /**
   * Creates an empty file without opening it. This takes one Raft entry, where {@link #create} and
   * {@link #release} take two. Fails with EXISTS if the name is taken.
   *
   * @param policy the policy as text, or empty for that of the directory
   */
  public Attr mknod(long parent, String name, int mode, String policy) throws AshlarException {
    return masters.change(
        new Command.Mknod(parent, name, mode, config.uid(), config.gid(), policy));
  }

  /**
   * Creates an empty file, which is visible at once, and opens it for writing.
   *
   * @param exclusive fail with EXISTS if the file exists
   * @param policy the policy as text, or empty for that of the directory
   */
  public FileHandle create(long parent, String name, int mode, boolean exclusive, String policy)
      throws AshlarException {
    Command.Create command =
        new Command.Create(parent, name, mode, config.uid(), config.gid(), exclusive, policy);
    return new FileHandle(OpenMode.WRITE, MutableFile.open(services, throttle, command));
  }

  /**
   * Opens a file. Opening for writing takes the file's lease, and fails with LEASE_LOST if another
   * client holds it. Release the handle when done.
   */
  public FileHandle open(long inode, OpenMode mode) throws AshlarException {
    if (mode == OpenMode.READ) {
      return new FileHandle(mode, CommittedFile.open(services, inode));
    }
    return new FileHandle(
        mode, MutableFile.open(services, throttle, new Command.AcquireLease(inode)));
  }

  /**
   * Reads the version that was committed when the handle was opened, or a later one. A writable
   * handle also sees its own unpublished writes.
   *
   * @return bytes read, -1 at the end
   */
  public int read(FileHandle handle, long offset, ByteBuffer target) throws AshlarException {
    return handle.file().read(offset, target);
  }

  /** Like {@link FileReader#read(long[], ByteBuffer[])}, for a handle. */
  public void read(FileHandle handle, long[] offsets, ByteBuffer[] targets) throws AshlarException {
    Ranges.requirePairs(offsets, targets);
    handle.file().read(offsets, targets);
  }

  /**
   * Appends all remaining bytes and returns their number. Other clients see them after {@link
   * #fsync} or {@link #release}.
   */
  public int append(FileHandle handle, ByteBuffer source) throws AshlarException {
    return handle.writable().append(source);
  }

  /**
   * Buffers all remaining bytes for {@code offset}; writing past the end leaves a hole. Blocks
   * while the buffer is full. After a failure the position of {@code source} shows how much was
   * taken: nothing, for up to 4 MiB.
   */
  public int write(FileHandle handle, long offset, ByteBuffer source) throws AshlarException {
    return handle.writable().write(offset, source);
  }

  /** Sends buffered writes to the chunk servers. At present this is the same as {@link #fsync}. */
  public void flush(FileHandle handle) throws AshlarException {
    var _ = handle.file().fsync();
  }

  /**
   * Makes all changes so far durable and visible, atomically. A failure keeps them buffered and the
   * call can be repeated; LEASE_LOST is final.
   */
  public Attr fsync(FileHandle handle) throws AshlarException {
    return handle.file().fsync();
  }

  /**
   * Gives the guarantees of {@link #fsync}, but not a version of its own. Frequent small changes go
   * to a journal, which takes one round trip to chunk servers.
   */
  public void force(FileHandle handle) throws AshlarException {
    if (handle.file() instanceof MutableFile file) {
      file.force(Duration.ofNanos(Long.MAX_VALUE));
    } else {
      flush(handle);
    }
  }

  /** Does an {@link #fsync}, then releases the lease. The handle is closed even if this fails. */
  public void release(FileHandle handle) throws AshlarException {
    handle.release();
  }

  /** Truncates a file, or extends it with zeros. The file must not be open for writing. */
  public Attr truncate(long inode, long size) throws AshlarException {
    return SetIdBits.clear(
        services, masters.change(new Command.Truncate(inode, 0, size, services.world().wallNs())));
  }

  /** Truncates or extends the file, then does an {@link #fsync}. */
  public Attr truncate(FileHandle handle, long size) throws AshlarException {
    return handle.writable().truncate(size);
  }

  /** Makes a range read as zeros and frees its space. Buffered like a write; keeps the size. */
  public void punchHole(FileHandle handle, long offset, long length) throws AshlarException {
    handle.writable().punchHole(offset, length);
  }

  /** Closes the handle and drops its unpublished changes. Does not fail. */
  public void abort(FileHandle handle) {
    handle.abort();
  }

  /** Like {@link FileReader#dataRanges}, including the handle's unpublished changes. */
  public List<DataRange> dataRanges(FileHandle handle, long offset, long length, int limit)
      throws AshlarException {
    return DataRange.copyOf(handle.file().dataRanges(offset, length, limit));
  }

  // Clones and policies.

  /**
   * Syncs the target, then atomically makes a range of it share the committed data and holes of the
   * source, which may be the same file. After TIMEOUT the target must be opened again.
   */
  public Attr cloneRange(
      long sourceInode, long sourceOffset, FileHandle target, long targetOffset, long length)
      throws AshlarException {
    return target
        .writable()
        .cloneRange(sourceInode, sourceOffset, targetOffset, length, true)
        .attr();
  }

  /**
   * Atomically creates a file that shares all data with the current version of another, which may
   * be open for writing. An empty policy in the options means the source's.
   */
  public Attr cloneFile(long sourceInode, long parent, String name, StageOptions options)
      throws AshlarException {
    return cloneFile(sourceInode, parent, name, options, CommitOptions.DEFAULT);
  }

  /** Like {@link #cloneFile(long, long, String, StageOptions)}, with attributes and a condition. */
  public Attr cloneFile(
      long sourceInode, long parent, String name, StageOptions options, CommitOptions details)
      throws AshlarException {
    return newFiles.cloneFile(sourceInode, parent, name, options, details);
  }

  /**
   * Atomically creates a file that consists of ranges of others, and shares their data. The path is
   * as for {@link #stageBelow}. Data of another policy is re-encoded in the background.
   */
  public Attr compose(
      List<FileRange> ranges,
      long directory,
      String path,
      StageOptions options,
      CommitOptions commit)
      throws AshlarException {
    return newFiles.compose(ranges, directory, path, options, commit);
  }

  /** Sets a file's policy. Its data follows in the background, or with {@link #reencode}. */
  public Attr setPolicy(long inode, String policy) throws AshlarException {
    return Reencoder.setPolicy(services, inode, policy);
  }

  /** Sets a file's policy and moves its data to it, while it is in use. Call it again to resume. */
  public Attr reencode(long inode, String policy, ProgressListener progress)
      throws AshlarException {
    reencode(List.of(inode), policy, progress);
    return getattr(inode);
  }

  /** Re-encodes files together, so that small ones share chunks. Skips deleted files. */
  public void reencode(List<Long> inodes, String policy, ProgressListener progress)
      throws AshlarException {
    Reencoder.run(services, inodes, policy, progress::update);
  }

  /** The committed bytes of a file that are not holes, without parity. */
  public long allocatedBytes(long inode) throws AshlarException {
    return masters.usage(inode).usage().allocatedBytes();
  }

  /** The host of the client that has a file open for writing, if any. */
  public Optional<String> leaseHolder(long inode) throws AshlarException {
    return Optional.ofNullable(masters.usage(inode).writer());
  }

  // Attributes.

  /** Reads the attributes of an inode, without the writes that handles still buffer. */
  public Attr getattr(long inode) throws AshlarException {
    return masters.getattr(inode);
  }

  /**
   * Fails with PERMISSION unless the credentials have the rights of {@link
   * SecurityRequest.CheckAccess}.
   */
  public void checkAccess(long inode, int rights) throws AshlarException {
    if (credentials != null && rights != 0) {
      masters.confirm(new SecurityRequest.CheckAccess(inode, rights));
    }
  }

  /** Sets the mode, the owner or the times in one atomic step, and returns the new attributes. */
  public Attr setattr(long inode, AttrChange change) throws AshlarException {
    return masters.change(change.toCommand(inode));
  }

  /** Reads an extended attribute. Fails with NO_ATTRIBUTE if there is none of that name. */
  public byte[] getxattr(long inode, String name) throws AshlarException {
    return masters.query(new MasterRequest.GetXattr(inode, name), MasterReply.Bytes.class).bytes();
  }

  /**
   * Sets an extended attribute.
   *
   * @param create fail with EXISTS if it exists
   * @param replace fail with NO_ATTRIBUTE if it does not exist
   */
  public void setxattr(long inode, String name, byte[] value, boolean create, boolean replace)
      throws AshlarException {
    masters.run(new Command.SetXattr(inode, name, value, create, replace));
  }

  /** Lists the names of the extended attributes. */
  public List<String> listxattrs(long inode) throws AshlarException {
    return masters.query(new MasterRequest.ListXattrs(inode), MasterReply.Names.class).names();
  }

  /** Removes an extended attribute. Fails with NO_ATTRIBUTE if there is none of that name. */
  public void removexattr(long inode, String name) throws AshlarException {
    masters.run(new Command.RemoveXattr(inode, name));
  }

  // The cluster.

  /** The cluster's {@link FeatureLevel}, or the highest that this client knows if that is lower. */
  public int featureLevel() throws AshlarException {
    return services.level().current();
  }

  /** Monitors and administers the cluster, through this client's connection. */
  public ClusterAdmin admin() {
    return admin;
  }

  /** The operations for Ashlar's own gateways and jobs. They may change in any release. */
  public InternalOperations internal() {
    return new InternalOperations(services, newFiles, throttle);
  }

  /** Takes, lists, compares and removes the snapshots of directories. */
  public Snapshots snapshots() {
    return new Snapshots(services);
  }

  /**
   * The operations of an S3 gateway on its buckets.
   *
   * @param root the absolute path of the directory that has the buckets
   */
  public ObjectStore objects(String root) {
    return new ObjectStore(services, root);
  }

  /** Manages the access keys of S3. */
  public AccessKeys accessKeys() {
    return new AccessKeys(services);
  }

  /** Reads and sets the quotas of directory trees. */
  public DirectoryQuotas quotas() {
    return new DirectoryQuotas(services);
  }

  /** Why no master has served this client's requests for at least this long; empty if one has. */
  public Optional<String> outage(Duration atLeast) {
    return masters.outage(atLeast);
  }

  /** The cluster's raw capacity, and its usable capacity under the default policy. */
  public MasterReply.Space statfs() throws AshlarException {
    return masters.query(new MasterRequest.StatFs(), MasterReply.Space.class);
  }

  WriterThrottle throttle() {
    return throttle;
  }

  SmallFileCommitter smallFiles() {
    return smallFiles;
  }

  ClientServices services() {
    return services;
  }

  /** The counters of this client. */
  public ClientStats stats() {
    return new ClientStats(services.stats());
  }

  /**
   * Limits the heap in which all open files together cache the locations of their data. The default
   * is 24 MiB, and an extent takes about 420 bytes at rs-4-2. A miss costs a request to the leader.
   */
  public void setExtentCacheLimit(long bytes) {
    if (bytes < 0) {
      throw new IllegalArgumentException("The limit of the extent cache is negative: " + bytes);
    }
    services.extentMemory().setLimit(bytes);
  }

  /** The part of {@link #setExtentCacheLimit that limit} that is in use. */
  public long extentCacheBytes() {
    return services.extentMemory().usedBytes();
  }

  /** Closes the session. Leases are released, and uncommitted changes are dropped. */
  @Override
  public void close() {
    connection.close();
  }
}
