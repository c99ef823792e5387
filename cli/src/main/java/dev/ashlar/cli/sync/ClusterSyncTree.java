package dev.ashlar.cli.sync;

import dev.ashlar.cli.LocalPaths;
import dev.ashlar.cli.remote.ClusterFiles;
import dev.ashlar.cli.remote.FileAttributes;
import dev.ashlar.cli.remote.Place;
import dev.ashlar.cli.transfer.PartFile;
import dev.ashlar.cli.transfer.Put;
import dev.ashlar.cli.transfer.RemoteTree;
import dev.ashlar.cli.transfer.SourceChangedException;
import dev.ashlar.cli.transfer.SourceFile;
import dev.ashlar.cli.transfer.Targets;
import dev.ashlar.cli.transfer.TemporaryFiles;
import dev.ashlar.cli.transfer.VolumeLogs;
import dev.ashlar.cli.walk.Tasks;
import dev.ashlar.cli.walk.TreeWalk.Node;
import dev.ashlar.client.AttrChange;
import dev.ashlar.client.FileLocks;
import dev.ashlar.client.FileReader;
import dev.ashlar.client.LockOwner;
import dev.ashlar.client.Paths;
import dev.ashlar.client.PosixFileSystem;
import dev.ashlar.client.tree.Subtrees;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FileNames;
import dev.ashlar.protocol.NodeType;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.names.ClusterDirectories;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.WritableByteChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** The side of {@code ashlar sync} that is in the cluster. */
sealed class ClusterSyncTree implements SyncTree permits UserRestore.Tree {
  private final ClusterFiles files;
  private final VolumeLogs volumes;
  private final Put put;
  private final RemoteTree tree;

  ClusterSyncTree(ClusterFiles files, Put put, Tasks tasks) {
    this.files = files;
    volumes = new VolumeLogs(files);
    this.put = put;
    tree = new RemoteTree(files, tasks, new Targets(List.of()));
  }

  @Override
  public @Nullable Node find(String path) throws IOException {
    String normal = Paths.normalize(path);
    MasterReply.Resolved found =
        Calls.orNull(() -> files.resolve(normal, true), ErrorCode.NOT_FOUND);
    return found == null ? null : new Node(found.parent(), found.name(), normal, found.attr());
  }

  @Override
  public @Nullable Node lookup(Node directory, String name) throws IOException {
    return refresh(directory.child(name, directory.attr()));
  }

  @Override
  public @Nullable Node refresh(Node listed) throws IOException {
    Attr now =
        Calls.orNull(() -> files.lookup(listed.parent(), listed.name()), ErrorCode.NOT_FOUND);
    return now == null ? null : new Node(listed.parent(), listed.name(), listed.path(), now);
  }

  @Override
  public List<MasterReply.Entry> list(Node directory) throws IOException {
    List<MasterReply.Entry> entries = new ArrayList<>();
    try {
      files.listCurrent(directory.attr().inode()).forEachRemaining(entries::add);
    } catch (UncheckedIOException e) {
      throw Objects.requireNonNull(e.getCause());
    }
    return entries;
  }

  @Override
  public boolean isTemporary(String name) {
    return TemporaryFiles.isTemporary(name);
  }

  @Override
  public void requireNoVolumes(Node source) throws IOException {
    volumes.requireOutside(source.parent(), source.path());
    var _ = volumes.skips(source.attr().inode(), source.path());
  }

  @Override
  public boolean isReserved(Node directory, String name) {
    return ClusterDirectories.isReserved(directory.attr().inode(), name);
  }

  @Override
  public Object identity(Node file) {
    return file.attr().inode();
  }

  @Override
  public Map<String, byte[]> xattrs(Node item) throws IOException {
    return files.xattrs(item.attr().inode());
  }

  @Override
  public void read(Node item, WritableByteChannel sink) throws IOException {
    if (item.type() == NodeType.SYMLINK) {
      sink.write(ByteBuffer.wrap(FileNames.toBytes(files.readlink(item.attr().inode()))));
      return;
    }
    try (FileReader reader = files.reader(item.attr().inode())) {
      var _ = reader.transferTo(0, reader.size(), sink);
    }
  }

  @Override
  public Node mkdir(Node parent, String name) throws IOException {
    return parent.child(name, files.mkdir(parent.attr().inode(), name, 0700));
  }

  @Override
  public void makeWritable(Node directory, int mode) throws IOException {
    files.setattr(directory.attr().inode(), AttrChange.NONE.mode(mode | 0700));
  }

  final Place claim(Node parent, String name, @Nullable Attr old) throws IOException {
    Place place = new Place(parent.attr().inode(), name, Subtrees.child(parent.path(), name), old);
    files.protectVolumes(place.parent(), name);
    return place;
  }

  @Override
  public void copy(
      Node source, Node parent, String name, @Nullable Node old, FileAttributes attributes)
      throws IOException {
    Place place = claim(parent, name, old == null ? null : old.attr());
    Path file = LocalPaths.of(source.path());
    if (source.type() != NodeType.SYMLINK) {
      SourceFile.Stat stat = SourceFile.Stat.of(file);
      if (!stat.regular() || stat.inode() != source.attr().inode()) {
        throw SourceChangedException.replaced(source.path());
      }
      put.file(file, stat, place, true, attributes);
      return;
    }
    symlink(source, parent, place, LocalPaths.text(Files.readSymbolicLink(file)), attributes);
  }

  final void symlink(
      Node source, Node parent, Place place, String target, FileAttributes attributes)
      throws IOException {
    long modifiedNs = source.attr().modifiedNs();
    Attr link = tree.symlink(place, target, modifiedNs);
    if (!attributes.matches(link)) {
      update(parent.child(place.name(), link), attributes, modifiedNs);
    }
  }

  @Override
  public void link(Node existingParent, String existingName, Node parent, String name)
      throws IOException {
    long file = files.lookup(existingParent.attr().inode(), existingName).inode();
    Place place = claim(parent, name, null);
    var _ = tree.replace(place, temporary -> files.fs().link(file, place.parent(), temporary));
  }

  @Override
  public void update(Node item, FileAttributes wanted, long modifiedNs) throws IOException {
    long inode = item.attr().inode();
    AttrChange change = AttrChange.NONE.modifiedNs(modifiedNs);
    if (item.type() != NodeType.SYMLINK) {
      Map<String, byte[]> present = files.xattrs(inode);
      if (!wanted.hasXattrs(present)) {
        if ((item.attr().mode() & 0200) == 0) {
          files.setattr(inode, AttrChange.NONE.mode(item.attr().mode() | 0200));
        }
        for (String name : present.keySet()) {
          if (!wanted.xattrs().containsKey(name)) {
            files.fs().removexattr(inode, name);
          }
        }
        // An ACL sets the mode, so it comes after user.*.
        for (var xattr : new TreeMap<>(wanted.xattrs()).reversed().entrySet()) {
          files.fs().setxattr(inode, xattr.getKey(), xattr.getValue(), false, false);
        }
      }
      change = change.mode(wanted.mode());
    }
    change = wanted.uid() == FileAttributes.ANY ? change : change.uid(wanted.uid());
    files.setattr(inode, wanted.gid() == FileAttributes.ANY ? change : change.gid(wanted.gid()));
  }

  @Override
  public void remove(Node item) throws IOException {
    if (isTemporary(item.name()) && item.type() == NodeType.FILE && mayBeLocked(item.attr())) {
      return;
    }
    files.protectVolumes(item.parent(), item.name());
    var _ = files.remove(item.parent(), item.name(), item.attr());
  }

  /** A download through a mount locks its {@link PartFile} for as long as it lives. */
  private boolean mayBeLocked(Attr file) throws IOException {
    try (PosixFileSystem posix = new PosixFileSystem(files.fs())) {
      LockOwner owner = new LockOwner(file.inode(), LockOwner.Kind.RANGE, 1, 0);
      return Calls.orElse(
          () -> posix.locks().test(owner, 0, FileLocks.END, false).isPresent(),
          true,
          ErrorCode.PERMISSION,
          ErrorCode.NOT_FOUND);
    }
  }
}
