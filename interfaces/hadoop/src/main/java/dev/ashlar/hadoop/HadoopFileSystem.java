package dev.ashlar.hadoop;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.AttrChange;
import dev.ashlar.client.BucketView;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.client.Owner;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.internal.concurrent.Turns;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.protocol.security.Credentials;
import java.io.FileNotFoundException;
import java.io.IOException;
import java.net.URI;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.CommonPathCapabilities;
import org.apache.hadoop.fs.ContentSummary;
import org.apache.hadoop.fs.CreateFlag;
import org.apache.hadoop.fs.FSDataInputStream;
import org.apache.hadoop.fs.FSDataOutputStream;
import org.apache.hadoop.fs.FileAlreadyExistsException;
import org.apache.hadoop.fs.FileChecksum;
import org.apache.hadoop.fs.FileStatus;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.FsStatus;
import org.apache.hadoop.fs.LeaseRecoverable;
import org.apache.hadoop.fs.Options;
import org.apache.hadoop.fs.ParentNotDirectoryException;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.fs.RemoteIterator;
import org.apache.hadoop.fs.XAttrSetFlag;
import org.apache.hadoop.fs.impl.PathCapabilitiesSupport;
import org.apache.hadoop.fs.permission.AclEntry;
import org.apache.hadoop.fs.permission.FsPermission;
import org.apache.hadoop.security.AccessControlException;
import org.apache.hadoop.security.UserGroupInformation;
import org.apache.hadoop.util.Progressable;
import org.apache.hadoop.util.functional.RemoteIterators;
import org.jspecify.annotations.Nullable;

/** The file system behind {@code ashlar://HOST:PORT/PATH}. Thread-safe. */
public final class HadoopFileSystem extends FileSystem implements LeaseRecoverable {
  public static final String SCHEME = "ashlar";

  /** Followed by the host of a URI. The value lists the masters to use instead of that host. */
  public static final String MASTERS_PREFIX = "fs.ashlar.masters.";

  /** A directory with credentials. The default is that of the variable ASHLAR_CREDENTIALS. */
  public static final String CREDENTIALS = "fs.ashlar.credentials";

  /** The setting with which HDFS chooses its checksum. */
  private static final String CHECKSUM_MODE = "dfs.checksum.combine.mode";

  private static final Set<String> CAPABILITIES =
      Set.of(
          CommonPathCapabilities.FS_APPEND,
          CommonPathCapabilities.FS_CHECKSUMS,
          CommonPathCapabilities.FS_CONCAT,
          CommonPathCapabilities.FS_PERMISSIONS,
          CommonPathCapabilities.FS_SNAPSHOTS,
          CommonPathCapabilities.FS_TRUNCATE,
          CommonPathCapabilities.FS_XATTRS,
          CommonPathCapabilities.LEASE_RECOVERABLE);

  private static final Map<Settings, Client> SHARED = new HashMap<>();

  private record Settings(URI uri, ClientConfig config, String credentials, String user) {
    Client connect() throws AshlarException {
      AshlarFileSystem fs =
          credentials.isEmpty()
              ? AshlarFileSystem.connect(config)
              : AshlarFileSystem.connect(
                  config, Credentials.load(java.nio.file.Path.of(credentials)));
      int uid = config.withOwnerOf(fs.credentials()).uid();
      // Jobs check that their user owns their files, even if credentials decide the uid.
      Names names = new Names(fs, Accounts.USERS.has(user) ? Map.of() : Map.of(uid, user));
      return new Client(
          uri,
          fs,
          names,
          new Content(fs, names),
          new Turns(Turns.MAX_RUNNING, () -> fs.outage(config.masterDeadline())));
    }

    Client share() throws AshlarException {
      synchronized (SHARED) {
        Client known = SHARED.get(this);
        Client client = known == null ? connect() : known;
        SHARED.put(this, client);
        return client;
      }
    }
  }

  private record Client(URI uri, AshlarFileSystem fs, Names names, Content content, Turns turns) {
    long inode(Path path) throws IOException {
      return names.attr(path).inode();
    }
  }

  /** An operation on a qualified path. */
  @FunctionalInterface
  private interface Operation<T> {
    T run(Client client, Path path) throws IOException;
  }

  @FunctionalInterface
  private interface Change {
    void run(Client client, Path path) throws IOException;
  }

  private final boolean forFileContext;
  private @Nullable Client client;
  private volatile Path workingDirectory = new Path("/");

  /** Hadoop calls {@link #initialize} next. */
  public HadoopFileSystem() {
    this(false);
  }

  private HadoopFileSystem(boolean forFileContext) {
    this.forFileContext = forFileContext;
  }

  /** Returns an instance with a shared client, because a FileContext cannot be closed. */
  static HadoopFileSystem forFileContext() {
    return new HadoopFileSystem(true);
  }

  @Override
  public void initialize(URI name, Configuration conf) throws IOException {
    super.initialize(name, conf);
    setConf(conf);
    if (name.getHost() == null) {
      throw new IOException(
          name
              + " does not name one master: write ashlar://HOST:PORT/PATH, and list further masters in "
              + MASTERS_PREFIX
              + "HOST");
    }
    String address =
        name.getHost() + ":" + (name.getPort() < 0 ? getDefaultPort() : name.getPort());

    String user = UserGroupInformation.getCurrentUser().getShortUserName();
    Owner owner = Accounts.owner(user);
    Settings settings =
        new Settings(
            URI.create(SCHEME + "://" + name.getRawAuthority()),
            ClientConfig.of(conf.get(MASTERS_PREFIX + name.getHost(), address))
                .withOwner(owner.uid(), owner.gid()),
            conf.getTrimmed(CREDENTIALS, ""),
            user);
    client = forFileContext ? settings.share() : settings.connect();
    workingDirectory = getHomeDirectory();
  }

  private Client client() {
    return Objects.requireNonNull(client, "The file system is not initialized");
  }

  private <T> T read(Path path, Operation<T> operation) throws IOException {
    statistics.incrementReadOps(1);
    return run(path, operation);
  }

  private <T> T write(Path path, Operation<T> operation) throws IOException {
    statistics.incrementWriteOps(1);
    return run(path, operation);
  }

  private <T> T run(Path path, Operation<T> operation) throws IOException {
    Path qualified = makeQualified(path);
    return Errors.get(
        qualified,
        () -> client().turns.inTurn(Calls.Call::run, () -> operation.run(client(), qualified)));
  }

  private void change(Path path, Change change) throws IOException {
    var _ = write(path, (c, p) -> Calls.asCall(() -> change.run(c, p)).run());
  }

  @Override
  public String getScheme() {
    return SCHEME;
  }

  @Override
  public URI getUri() {
    return client().uri;
  }

  @Override
  protected int getDefaultPort() {
    return ClientConfig.DEFAULT_PORT;
  }

  /** There are no delegation tokens. */
  @Override
  public @Nullable String getCanonicalServiceName() {
    return null;
  }

  @Override
  @SuppressWarnings("deprecation") // the form with a path and the server defaults call this one
  public long getDefaultBlockSize() {
    return Names.BLOCK_BYTES;
  }

  @Override
  public boolean hasPathCapability(Path path, String capability) throws IOException {
    return CAPABILITIES.contains(
            PathCapabilitiesSupport.validatePathCapabilityArgs(makeQualified(path), capability))
        || super.hasPathCapability(path, capability);
  }

  @Override
  public Path getWorkingDirectory() {
    return workingDirectory;
  }

  @Override
  public void setWorkingDirectory(Path directory) {
    workingDirectory = makeQualified(directory);
  }

  @Override
  public FSDataInputStream open(Path path, int bufferSize) throws IOException {
    return read(
        path,
        (c, p) -> {
          try {
            return new FSDataInputStream(
                new ClusterInputStream(p, c.fs.reader(Names.text(p)), statistics));
          } catch (AshlarException e) {
            throw e.code() == ErrorCode.NOT_DIRECTORY
                ? new FileNotFoundException(e.getMessage())
                : e;
          }
        });
  }

  @Override
  public FSDataOutputStream create(
      Path path,
      @Nullable FsPermission permission,
      boolean overwrite,
      int bufferSize,
      short replication,
      long blockSize,
      @Nullable Progressable progress)
      throws IOException {
    return create(path, permission, overwrite, true);
  }

  @Override
  public FSDataOutputStream createNonRecursive(
      Path path,
      @Nullable FsPermission permission,
      EnumSet<CreateFlag> flags,
      int bufferSize,
      short replication,
      long blockSize,
      @Nullable Progressable progress)
      throws IOException {
    return flags.contains(CreateFlag.APPEND) && exists(path)
        ? append(path)
        : create(path, permission, flags.contains(CreateFlag.OVERWRITE), false);
  }

  private FSDataOutputStream create(
      Path path, @Nullable FsPermission permission, boolean overwrite, boolean withParents)
      throws IOException {
    int mode = mode(permission == null ? FsPermission.getFileDefault() : permission);
    return write(
        path,
        (c, p) -> {
          if (p.isRoot()) {
            throw new FileAlreadyExistsException(p + " is a directory");
          }
          long parent =
              withParents
                  ? c.fs
                      .mkdirs(Names.text(p.getParent()), masked(FsPermission.getDirDefault()))
                      .inode()
                  : c.names.parent(p);
          return new FSDataOutputStream(c.content.create(p, parent, mode, overwrite), statistics);
        });
  }

  /** A FileContext has already applied its own umask. */
  private int mode(FsPermission permission) {
    return forFileContext ? permission.toShort() : masked(permission);
  }

  private int masked(FsPermission permission) {
    return permission.applyUMask(FsPermission.getUMask(getConf())).toShort()
        | (permission.getStickyBit() ? 01000 : 0);
  }

  @Override
  public FSDataOutputStream append(Path path, int bufferSize, @Nullable Progressable progress)
      throws IOException {
    return write(path, (c, p) -> c.content.append(p, statistics));
  }

  @Override
  public boolean truncate(Path path, long size) throws IOException {
    change(path, (c, p) -> c.content.truncate(p, size));
    return true;
  }

  @Override
  public void concat(Path target, Path[] sources) throws IOException {
    change(
        target,
        (c, p) -> c.content.concat(p, Stream.of(sources).map(this::makeQualified).toList()));
  }

  @Override
  public boolean recoverLease(Path path) throws IOException {
    change(path, (c, p) -> c.content.recoverLease(p));
    return true;
  }

  @Override
  public boolean isFileClosed(Path path) throws IOException {
    return read(path, (c, p) -> c.fs.leaseHolder(c.names.changeableFile(p).inode()).isEmpty());
  }

  @Override
  public boolean mkdirs(Path path, @Nullable FsPermission permission) throws IOException {
    int mode = mode(permission == null ? FsPermission.getDirDefault() : permission);
    return write(
        path,
        (c, p) -> {
          try {
            return c.fs.mkdirs(Names.text(p), mode).isDirectory();
          } catch (AshlarException e) {
            throw e.code() == ErrorCode.NOT_DIRECTORY && exists(p)
                ? new FileAlreadyExistsException(p + " is a file")
                : e;
          }
        });
  }

  @Override
  public boolean rename(Path source, Path target) throws IOException {
    return write(source, (c, p) -> c.names.rename(p, makeQualified(target)));
  }

  @Override
  @SuppressWarnings("deprecation") // FileContext and Spark's checkpoints need it to be atomic
  protected void rename(Path source, Path target, Options.Rename... options) throws IOException {
    renameExactly(source, target, Arrays.asList(options).contains(Options.Rename.OVERWRITE));
  }

  void renameExactly(Path source, Path target, boolean overwrite) throws IOException {
    change(source, (c, p) -> c.names.renameExactly(p, makeQualified(target), overwrite));
  }

  @Override
  public boolean delete(Path path, boolean recursive) throws IOException {
    return write(path, (c, p) -> c.names.delete(p, recursive));
  }

  @Override
  public FileStatus getFileStatus(Path path) throws IOException {
    return read(path, (c, p) -> c.names.status(p, c.names.attr(p)));
  }

  @Override
  public RemoteIterator<FileStatus> listStatusIterator(Path path) throws IOException {
    return read(path, (c, p) -> c.names.list(p));
  }

  @Override
  public FileStatus[] listStatus(Path path) throws IOException {
    return RemoteIterators.toList(listStatusIterator(path)).toArray(FileStatus[]::new);
  }

  /** Reads the file. Without a checksum, distcp would compare only lengths and times. */
  @Override
  public FileChecksum getFileChecksum(Path path, long length) throws IOException {
    boolean composite = getConf().getTrimmed(CHECKSUM_MODE, "").equalsIgnoreCase("COMPOSITE_CRC");
    try (FSDataInputStream in = open(path)) {
      return Checksums.of(in, length, Names.BLOCK_BYTES, composite);
    }
  }

  /** Takes a single request if the masters keep the totals of the tree. */
  @Override
  public ContentSummary getContentSummary(Path path) throws IOException {
    return read(
        path,
        (c, p) -> {
          long inode = c.inode(p);
          TreeReply.TreeUsage usage = c.fs.quotas().usage(inode, true);
          TreeReply.Totals totals = usage.totals();
          if (totals == null) {
            return super.getContentSummary(p);
          }
          ContentSummary.Builder summary =
              new ContentSummary.Builder()
                  .length(totals.bytes())
                  .fileCount(totals.files())
                  .directoryCount(totals.inodes() - totals.files() + 1)
                  .spaceConsumed(totals.allocatedBytes());
          for (TreeReply.Quota quota : usage.quotas()) {
            if (quota.directory() == inode) {
              summary
                  .quota(quota.maxFiles() == 0 ? -1 : quota.maxFiles())
                  .spaceQuota(quota.maxBytes() == 0 ? -1 : quota.maxBytes());
            }
          }
          return summary.build();
        });
  }

  @Override
  public FsStatus getStatus(@Nullable Path path) throws IOException {
    MasterReply.Space space;
    try {
      space =
          read(
              path == null ? new Path("/") : path,
              (c, p) -> c.fs.admin().space(c.names.attr(p).inode()));
    } catch (FileNotFoundException | ParentNotDirectoryException | AccessControlException e) {
      // Callers ask before they create a path, so this is no error.
      space = read(new Path("/"), (c, _) -> c.fs.statfs());
    }
    return new FsStatus(
        space.usableBytes(),
        space.usableBytes() - space.usableFreeBytes(),
        space.usableFreeBytes());
  }

  @Override
  public Path createSnapshot(Path path, @Nullable String name) throws IOException {
    String chosen = name == null ? "s" + System.currentTimeMillis() : name;
    change(path, (c, p) -> c.fs.snapshots().create(c.inode(p), chosen));
    return new Path(makeQualified(path), SnapshotIds.DIRECTORY + "/" + chosen);
  }

  @Override
  public void deleteSnapshot(Path path, String name) throws IOException {
    change(path, (c, p) -> c.fs.snapshots().delete(c.inode(p), name));
  }

  @Override
  public void renameSnapshot(Path path, String name, String newName) throws IOException {
    throw new IOException(path + ": Ashlar cannot rename snapshots; create a new one");
  }

  @Override
  public void setPermission(Path path, FsPermission permission) throws IOException {
    change(path, (c, p) -> c.fs.setattr(c.inode(p), AttrChange.NONE.mode(permission.toShort())));
  }

  @Override
  public void setOwner(Path path, @Nullable String user, @Nullable String group)
      throws IOException {
    AttrChange owner =
        user == null ? AttrChange.NONE : AttrChange.NONE.uid(Accounts.USERS.id(user));
    AttrChange both = group == null ? owner : owner.gid(Accounts.GROUPS.id(group));
    change(path, (c, p) -> c.fs.setattr(c.inode(p), both));
  }

  @Override
  public void modifyAclEntries(Path path, List<AclEntry> entries) throws IOException {
    throw noAcls(path);
  }

  @Override
  public void removeAclEntries(Path path, List<AclEntry> entries) throws IOException {
    throw noAcls(path);
  }

  @Override
  public void removeDefaultAcl(Path path) throws IOException {
    throw noAcls(path);
  }

  @Override
  public void removeAcl(Path path) throws IOException {
    throw noAcls(path);
  }

  @Override
  public void setAcl(Path path, List<AclEntry> entries) throws IOException {
    throw noAcls(path);
  }

  /** Hadoop's shell would report an UnsupportedOperationException as an internal error. */
  private static IOException noAcls(Path path) {
    return new IOException(
        path + ": Ashlar does not support Hadoop's ACLs; run setfacl on a mount");
  }

  @Override
  public void setTimes(Path path, long modifiedMs, long accessedMs) throws IOException {
    AttrChange modified =
        modifiedMs == -1
            ? AttrChange.NONE
            : AttrChange.NONE.modifiedNs(TimeUnit.MILLISECONDS.toNanos(modifiedMs));
    AttrChange both =
        accessedMs == -1
            ? modified
            : modified.accessedNs(TimeUnit.MILLISECONDS.toNanos(accessedMs));
    change(path, (c, p) -> c.fs.setattr(c.inode(p), both));
  }

  @Override
  public void setXAttr(Path path, String name, byte @Nullable [] value, EnumSet<XAttrSetFlag> flags)
      throws IOException {
    change(
        path,
        (c, p) ->
            c.fs.setxattr(
                c.inode(p),
                name,
                value == null ? new byte[0] : value,
                !flags.contains(XAttrSetFlag.REPLACE),
                !flags.contains(XAttrSetFlag.CREATE)));
  }

  @Override
  public byte[] getXAttr(Path path, String name) throws IOException {
    return read(path, (c, p) -> c.fs.getxattr(c.inode(p), name));
  }

  @Override
  public List<String> listXAttrs(Path path) throws IOException {
    return read(path, (c, p) -> new BucketView(c.fs).xattrs(c.inode(p)));
  }

  @Override
  public Map<String, byte[]> getXAttrs(Path path) throws IOException {
    return getXAttrs(path, listXAttrs(path));
  }

  @Override
  public Map<String, byte[]> getXAttrs(Path path, List<String> names) throws IOException {
    Map<String, byte[]> values = new TreeMap<>();
    for (String name : names) {
      values.put(name, getXAttr(path, name));
    }
    return values;
  }

  @Override
  public void removeXAttr(Path path, String name) throws IOException {
    change(path, (c, p) -> c.fs.removexattr(c.inode(p), name));
  }

  @Override
  public void close() throws IOException {
    Client open = client;
    try (AshlarFileSystem _ = open == null ? null : open.fs;
        Content _ = open == null ? null : open.content) {
      super.close();
    }
  }
}
