package dev.ashlar.cli.remote;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.AttrChange;
import dev.ashlar.client.BucketView;
import dev.ashlar.client.CommitOptions;
import dev.ashlar.client.FileReader;
import dev.ashlar.client.FileWriter;
import dev.ashlar.client.Guard;
import dev.ashlar.client.Owner;
import dev.ashlar.client.ProgressListener;
import dev.ashlar.client.StageOptions;
import dev.ashlar.client.VolumeGuard;
import dev.ashlar.client.policy.DefaultPolicyChanges;
import dev.ashlar.client.transfer.SideRoles;
import dev.ashlar.client.tree.ObjectLocks;
import dev.ashlar.client.tree.QuotaLimits;
import dev.ashlar.client.tree.TreeLock;
import dev.ashlar.protocol.Acl;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.access.Modes;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.text.ShellWords;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Attrs;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.protocol.message.VolumeReply;
import dev.ashlar.protocol.message.VolumeRow;
import dev.ashlar.protocol.security.Credentials;
import dev.ashlar.replication.Trees;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeInfo;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.inspection.FamilySpace;
import dev.ashlar.volume.lifecycle.VolumeService;
import java.io.Closeable;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** {@link RemoteFiles} of a real cluster. */
public record ClusterFiles(AshlarFileSystem fs, VolumeGuard volumes) implements RemoteFiles {
  /** Half of what a commit can have. Each attribute counts with some overhead. */
  private static final int MAX_COMMITTED_XATTR_BYTES = 512 << 10;

  private static final int XATTR_OVERHEAD = 512;

  public ClusterFiles(AshlarFileSystem fs) {
    this(fs, new VolumeGuard(fs));
  }

  @Override
  public long volumeDirectory() throws AshlarException {
    return volumes.directory();
  }

  @Override
  public void protectVolumes(long parent, String name) throws AshlarException {
    volumes.check(parent, name);
  }

  @Override
  public void protectUsedVolumes(long parent, String name) throws AshlarException {
    volumes.checkUnused(parent, name);
  }

  @Override
  public MasterReply.Resolved resolve(String path, boolean followLast) throws AshlarException {
    return fs.resolve(path, followLast);
  }

  @Override
  public Attr lookup(long parent, String name) throws AshlarException {
    return fs.lookup(parent, name);
  }

  @Override
  public Iterator<MasterReply.Entry> list(long directory) {
    return fs.list(directory);
  }

  @Override
  public Iterator<MasterReply.Entry> listCurrent(long directory) {
    return new BucketView(fs).list(directory);
  }

  @Override
  public void copyXattrs(long source, Attr target) throws AshlarException {
    copyXattrs(source, target, copiedNames(source));
  }

  private List<String> copiedNames(long source) throws AshlarException {
    List<String> names = new ArrayList<>(new BucketView(fs).xattrs(source));
    names.removeIf(
        name -> name.startsWith("ashlar.") || name.equals(Attrs.CAPABILITY)); // it has a new owner
    return names;
  }

  private void copyXattrs(long source, Attr target, List<String> names) throws AshlarException {
    long copy = target.inode();
    int mode = target.mode();
    boolean isReadOnly = !names.isEmpty() && (mode & 0200) == 0;
    if (isReadOnly) {
      fs.setattr(copy, AttrChange.NONE.mode(mode | 0200));
    }
    for (String name : names.reversed()) { // an ACL sets the mode, so it comes after user.*
      var _ =
          Calls.attempt(
              () -> fs.setxattr(copy, name, fs.getxattr(source, name), false, false),
              name.startsWith("user.") ? ErrorCode.NO_ATTRIBUTE : ErrorCode.PERMISSION);
    }
    if (isReadOnly) {
      fs.setattr(copy, AttrChange.NONE.mode(mode));
    }
  }

  @Override
  public Map<String, byte[]> xattrs(long inode) throws AshlarException {
    Map<String, byte[]> xattrs = new TreeMap<>();
    for (String name : fs.listxattrs(inode)) {
      // A file can be replaced without the permission to read it, which user.* needs.
      byte[] value =
          FileAttributes.isCopied(name)
              ? Calls.orNull(
                  () -> fs.getxattr(inode, name), ErrorCode.NO_ATTRIBUTE, ErrorCode.PERMISSION)
              : null;
      if (value != null) {
        xattrs.put(name, value);
      }
    }
    return xattrs;
  }

  @Override
  public Attr commit(FileWriter writer, @Nullable FileAttributes wanted, String chosenPolicy)
      throws AshlarException {
    CommitOptions options =
        new DefaultPolicyChanges(fs).withChoice(CommitOptions.DEFAULT, chosenPolicy);
    if (wanted == null) {
      return writer.commit(options);
    }
    return withGroup(writer.commit(withAttributes(options, wanted)), wanted);
  }

  /** A default retention locks the copy when it gets its name, so its attributes come with that. */
  @Override
  public Attr copyFile(
      long source, long parent, String name, StageOptions options, @Nullable FileAttributes access)
      throws AshlarException {
    List<String> names = copiedNames(source);
    names.remove(Acl.ACCESS); // it is part of the access
    List<String> later = new ArrayList<>();
    CommitOptions details = CommitOptions.DEFAULT;
    int room = MAX_COMMITTED_XATTR_BYTES;
    Caller user = user();
    for (String xattr : names) {
      byte[] value =
          room > 0 && (user == null || xattr.startsWith("user."))
              ? Calls.orNull(
                  () -> fs.getxattr(source, xattr), ErrorCode.NO_ATTRIBUTE, ErrorCode.PERMISSION)
              : null;
      if (value == null) {
        later.add(xattr);
      } else {
        details = details.withXattr(xattr, value);
        room -= value.length + XATTR_OVERHEAD;
      }
    }
    Attr copy =
        access == null
            ? fs.cloneFile(source, parent, name, options, details)
            : withGroup(
                fs.cloneFile(source, parent, name, options, withAttributes(details, access)),
                access);
    copyXattrs(source, copy, later);
    return copy;
  }

  /** Clones a file, which appears with these attributes. */
  public Attr cloneFile(
      long source, long parent, String name, StageOptions options, FileAttributes wanted)
      throws AshlarException {
    CommitOptions details = withAttributes(CommitOptions.DEFAULT, wanted);
    return withGroup(fs.cloneFile(source, parent, name, options, details), wanted);
  }

  /** Null unless the credentials have a uid other than 0. */
  private @Nullable Caller user() {
    Credentials credentials = fs.credentials();
    Caller caller = credentials == null ? null : Caller.of(credentials.identity());
    return caller == null || caller.uid() == 0 ? null : caller;
  }

  /** Another group than the wanted one must not get its permissions, even for a moment. */
  private int initialMode(FileAttributes wanted) {
    Caller user = user();
    return user == null || wanted.gid() == FileAttributes.ANY || user.isMember(wanted.gid())
        ? wanted.mode()
        : Modes.withoutGroup(wanted.mode());
  }

  private CommitOptions withAttributes(CommitOptions base, FileAttributes wanted)
      throws AshlarException {
    CommitOptions options = base;
    Map<String, byte[]> xattrs = new TreeMap<>(wanted.xattrs());
    Acl acl = Acl.parse(xattrs.get(Acl.ACCESS));
    int mode = initialMode(wanted);
    // It also replaces an inherited one.
    xattrs.put(Acl.ACCESS, (acl == null ? Acl.of(mode) : acl.withMode(mode)).toBytes());
    for (Map.Entry<String, byte[]> xattr : xattrs.entrySet()) {
      options = options.withXattr(xattr.getKey(), xattr.getValue());
    }
    return wanted.gid() == FileAttributes.ANY
        ? options
        : options.withOwner(new Owner(wanted.uid(), wanted.gid()));
  }

  /** The directory may have imposed its group, and a user may choose only the group. */
  private Attr withGroup(Attr file, FileAttributes wanted) throws AshlarException {
    if (file.gid() == wanted.gid() && initialMode(wanted) != wanted.mode()) {
      return Calls.orElse(
          () -> fs.setattr(file.inode(), AttrChange.NONE.mode(wanted.mode())),
          file,
          ErrorCode.PERMISSION);
    }
    int closed = Modes.withoutGroup(file.mode());
    return file.gid() == wanted.gid() || wanted.gid() == FileAttributes.ANY
        ? file
        : Calls.recover(
            () -> fs.setattr(file.inode(), AttrChange.NONE.gid(wanted.gid())),
            () ->
                closed == file.mode()
                    ? file
                    : fs.setattr(file.inode(), AttrChange.NONE.mode(closed)),
            ErrorCode.PERMISSION);
  }

  @Override
  public void requireUnlocked(String path, long file) throws AshlarException {
    new ObjectLocks(fs).requireUnlocked(path, file);
  }

  @Override
  public boolean isVersionedBucket(long directory) throws AshlarException {
    return new BucketView(fs).isVersioned(directory);
  }

  @Override
  public Closeable lockTree(long directory) throws AshlarException {
    SideRoles.of(fs, directory).requireNoCopy();
    return new TreeLock(fs, directory);
  }

  @Override
  public Attr mkdir(long parent, String name, int mode) throws AshlarException {
    return fs.mkdir(parent, name, mode);
  }

  @Override
  public void whileNamed(long parent, String name, long inode, Guard.Action<AshlarException> steps)
      throws AshlarException {
    fs.guard().named(parent, name, inode).run(steps);
  }

  /** The masters remove a volume only by its own command. */
  @Override
  public void unlink(long parent, String name) throws AshlarException {
    VolumeRef volume =
        volumes.isVolumeDirectory(parent) ? VolumeRef.tryParse(name).orElse(null) : null;
    long log = volume == null || volume.isSnapshot() ? 0 : fs.lookup(parent, name).inode();
    if (volume != null && log != 0 && new Catalog(fs, RealWorld.INSTANCE).row(log).isPresent()) {
      volumeService("ashlar rm").remove(volume, log);
    } else {
      fs.unlink(parent, name);
    }
  }

  private VolumeService volumeService(String process) {
    return new VolumeService(fs, RealWorld.INSTANCE, process, Duration.ofSeconds(30));
  }

  @Override
  public OptionalLong volumeBytes(String name) throws AshlarException {
    VolumeRef volume = VolumeRef.tryParse(name).orElse(null);
    if (volume == null) {
      return OptionalLong.empty();
    }
    VolumeService service = volumeService("ashlar du");
    if (!volume.isSnapshot()) {
      FamilySpace.Share share = service.shares().map(all -> all.get(name)).orElse(null);
      return OptionalLong.of(
          share != null ? share.aloneBytes() : service.info(volume).storedBytes());
    }
    VolumeInfo owner =
        Calls.orNull(() -> service.infoWithSavings(volume.withoutSnapshot()), ErrorCode.NOT_FOUND);
    Optional<Long> frees =
        Optional.ofNullable(owner).map(VolumeInfo::snapshots).orElse(List.of()).stream()
            .filter(snapshot -> snapshot.name().equals(volume.snapshot()))
            .flatMap(snapshot -> Stream.ofNullable(snapshot.freesBytes()))
            .findFirst();
    return OptionalLong.of(
        frees.isPresent() ? frees.get() : fs.allocatedBytes(service.identity(volume)));
  }

  @Override
  public OptionalLong visibleVolumeBytes() throws AshlarException {
    Catalog catalog = new Catalog(fs, RealWorld.INSTANCE);
    List<VolumeReply.Volume> rows = catalog.hasRows() ? catalog.rows().volumes() : List.of();
    Set<Long> countedStores = new HashSet<>(Set.of(0L));
    long bytes = 0;
    for (VolumeReply.Volume volume : rows) {
      bytes +=
          volume.row().state() == VolumeRow.State.LIVE
                  && countedStores.add(volume.row().content().newest().store())
              ? volumeService("ashlar du").info(VolumeRef.of(volume.row())).storedBytes()
              : volume.logBytes();
    }
    return rows.isEmpty() ? OptionalLong.empty() : OptionalLong.of(bytes);
  }

  @Override
  public void rmdir(long parent, String name) throws AshlarException {
    fs.rmdir(parent, name);
  }

  @Override
  public void rename(long parent, String name, long newParent, String newName, boolean noReplace)
      throws AshlarException {
    fs.rename(parent, name, newParent, newName, noReplace, false);
  }

  @Override
  public Attr symlink(long parent, String name, String target) throws AshlarException {
    return fs.symlink(parent, name, target);
  }

  @Override
  public String readlink(long inode) throws AshlarException {
    return fs.readlink(inode);
  }

  @Override
  public Attr setattr(long inode, AttrChange change) throws AshlarException {
    return fs.setattr(inode, change);
  }

  @Override
  public FileWriter stage(long parent, String name, StageOptions options) throws AshlarException {
    return fs.stage(parent, name, options);
  }

  @Override
  public FileWriter stageResumable(
      long parent, String name, StageOptions options, String source, boolean fences)
      throws AshlarException {
    return fs.internal().stageResumable(parent, name, options, source, fences);
  }

  @Override
  public void discardPart(long parent, String name) throws AshlarException {
    fs.internal().discardPart(parent, name);
  }

  @Override
  public Attr cloneFile(long source, long parent, String name, StageOptions options)
      throws AshlarException {
    return fs.cloneFile(source, parent, name, options);
  }

  @Override
  public Attr setPolicy(long file, String policy) throws AshlarException {
    return fs.setPolicy(file, policy);
  }

  @Override
  public void reencode(List<Long> inodes, String policy, ProgressListener progress)
      throws AshlarException {
    fs.reencode(inodes, policy, progress);
  }

  @Override
  public void setDirectoryPolicy(long directory, String policy) throws AshlarException {
    fs.setxattr(directory, "ashlar.policy", policy.getBytes(UTF_8), false, false);
  }

  @Override
  public FileReader reader(long inode) throws AshlarException {
    return fs.reader(inode);
  }

  @Override
  public FileReader reader(String path, boolean followLast) throws AshlarException {
    return fs.reader(path, followLast);
  }

  @Override
  public void requireRemovable(List<Long> directories) throws AshlarException {
    new Trees(fs, RealWorld.INSTANCE).requireRemovable(directories);
  }

  @Override
  public List<TreeReply.Quota> quotas() throws AshlarException {
    return fs.quotas().list();
  }

  @Override
  public long unnamedBytes(TreeReply.Quota quota) throws AshlarException {
    return fs.quotas().pending(List.of(quota)).getFirst().unnamedBytes();
  }

  @Override
  public TreeReply.Totals charge(Attr object) throws AshlarException {
    return QuotaLimits.charge(fs, object);
  }

  @Override
  public TreeReply.TreeUsage usage(long directory) throws AshlarException {
    // A forecast must not recall mounts' delegations. An unreadable directory may be writable.
    return Calls.orElse(
        () -> fs.quotas().usage(directory, false),
        new TreeReply.TreeUsage(null, List.of()),
        ErrorCode.PERMISSION);
  }

  @Override
  public void cloneVolume(String sourcePath, long source, String name) throws AshlarException {
    List<String> parts = List.of(sourcePath.split("/", -1));
    int snapshots = parts.indexOf(SnapshotIds.DIRECTORY);
    VolumeRef snapshot =
        snapshots < 0
            ? VolumeRef.parse(parts.getLast())
            : new VolumeRef(parts.getLast(), parts.get(snapshots + 1));
    if (!snapshot.isSnapshot()) {
      throw new AshlarException(
          ErrorCode.INVALID,
          sourcePath
              + " is a volume; take a snapshot with "
              + ShellWords.command("ashlar volume snapshot %s", snapshot + "@SNAP")
              + ", and copy that with 'ashlar volume clone'");
    }
    if (name.contains("@")) {
      throw new AshlarException(
          ErrorCode.INVALID,
          "A copy cannot become the snapshot "
              + name
              + "; make it a volume with "
              + ShellWords.command("ashlar cp %s /.volumes/NEW", sourcePath));
    }
    volumeService("ashlar cp").cloneSnapshot(snapshot, source, VolumeRef.parse(name));
  }
}
