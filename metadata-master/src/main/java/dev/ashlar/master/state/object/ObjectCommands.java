package dev.ashlar.master.state.object;

import dev.ashlar.master.state.content.FileNamer;
import dev.ashlar.master.state.content.Journals;
import dev.ashlar.master.state.namespace.Attributes;
import dev.ashlar.master.state.namespace.DirectoryEntries;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.SnapshotRow;
import dev.ashlar.master.state.tree.DirectorySettings;
import dev.ashlar.master.state.tree.LinkedFiles;
import dev.ashlar.master.state.tree.ProtectionGuard;
import dev.ashlar.master.state.tree.TreeGuard;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.ObjectCommand;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/** Applies S3 gateways' commands: directory objects, object removal and access keys. */
@NullMarked
public record ObjectCommands(Changes c, DirectoryEntries entries) {
  /** Bounds the work for a directory to which users have added extended attributes. */
  private static final int MAX_XATTRS = 16;

  public MasterReply apply(ObjectCommand command) {
    c.requireLevel(FeatureLevel.OBJECTS, "Object storage");
    switch (command) {
      case ObjectCommand.PutDirectory m -> {
        return new MasterReply.AttrReply(putDirectory(m));
      }
      case ObjectCommand.Remove m -> remove(m);
      case ObjectCommand.CreateAccessKey m -> AccessKeyTable.create(c, m);
      case ObjectCommand.RemoveAccessKey m -> AccessKeyTable.remove(c, m.id());
    }
    return new MasterReply.Done();
  }

  private Attr putDirectory(ObjectCommand.PutDirectory m) {
    CommitFiles.Name name = m.name();
    if (name.weight() > CommitFiles.MAX_NAME_WEIGHT) {
      throw new Refusal(
          ErrorCode.TOO_LARGE, "The directory has too many parents or extended attributes");
    }
    String key =
        Stream.concat(name.directories().stream(), Stream.of(name.name()))
            .collect(Collectors.joining("/", "", "/"));
    KeyPath path = live(name.parent(), key);
    require(name.condition(), path.object(c), key);
    name.xattrs().forEach(xattr -> Attributes.requireInitial(c, xattr.name(), xattr.value()));
    Attr existing = path.target();
    long inode;
    if (existing == null) {
      FileNamer namer = new FileNamer(c, entries);
      var _ = namer.check(name);
      namer.checkQuota(name, () -> 0);
      if (path.isBlocked()) {
        throw new Refusal(ErrorCode.NOT_DIRECTORY, key + ": not a directory");
      }
      inode =
          namer.mkdir(
              namer.createParents(name, m.uid(), m.gid()),
              name.name(),
              name.directoryMode(),
              m.uid(),
              m.gid());
    } else {
      inode = existing.inode();
      unmark(inode);
      entries.noteAttributes(inode);
    }
    name.xattrs().forEach(xattr -> new Attributes(c).store(inode, xattr.name(), xattr.value()));
    return Inodes.existing(c, inode).attr();
  }

  private void remove(ObjectCommand.Remove m) {
    KeyPath path = live(m.bucket(), m.key());
    Attr target = path.target();
    if (target == null || path.names().isEmpty()) {
      throw missing(m.key());
    }
    require(m.condition(), path.object(c), m.key());
    ProtectionGuard.requireChangeable(
        c, path.rows().get(path.names().size() - 1).attr().inode(), path.names().getLast());
    if (!target.isDirectory()) {
      new LinkedFiles(c).requireUnlink(path.deepestDirectory(), path.names().getLast());
    } else {
      unmark(target.inode());
      if (!isRemovable(target.inode())) {
        entries.noteAttributes(target.inode());
        return;
      }
    }
    for (int depth = path.names().size() - 1; depth >= 0; depth--) {
      long parent = path.rows().get(depth).attr().inode();
      String name = path.names().get(depth);
      entries.remove(parent, name, Inodes.entry(c, parent, name));
      if (!isImplicit(parent) || !isRemovable(parent)) {
        return;
      }
    }
  }

  private KeyPath live(long bucket, String key) {
    TreeGuard.requireLive(bucket);
    KeyPath path = KeyPath.of(c, bucket, key);
    int found = path.rows().size() - 1;
    if (found < path.names().size()) {
      TreeGuard.requireLive(c, path.rows().getLast().attr().inode(), path.names().get(found));
    }
    return path;
  }

  /** Checks a condition. A file with an open journal has changes beyond its version. */
  private void require(CommitFiles.Condition condition, @Nullable Attr object, String key) {
    if (object == null) {
      if (condition.expectsFile()) {
        throw missing(key);
      }
    } else if (!condition.equals(CommitFiles.Condition.ANY)
        && (!condition.equals(new CommitFiles.Condition(object.inode(), object.version()))
            || Journals.openOf(c, object.inode()) != null)) {
      throw new Refusal(ErrorCode.EXISTS, key + ": was created or changed since it was read");
    }
  }

  private static Refusal missing(String key) {
    return Refusal.noSuchName(key + ": no such object");
  }

  private void unmark(long directory) {
    c.delete(Inodes.xattrKey(directory, ObjectCommand.DIGEST));
    c.keys(Inodes.xattrKey(directory, ObjectCommand.XATTR_PREFIX), MAX_XATTRS).forEach(c::delete);
  }

  private boolean isImplicit(long directory) {
    return c.bytes(Inodes.xattrKey(directory, ObjectCommand.IMPLICIT)) != null
        && !KeyPath.hasDigest(c, directory);
  }

  /** Whether a directory is empty and has no snapshots, quota, schedule or policy. */
  private boolean isRemovable(long directory) {
    Attr attr = Inodes.directory(c, directory).attr();
    return attr.size() == 0
        && !SnapshotRow.anyOf(c, directory)
        && !DirectorySettings.of(c, attr).any();
  }
}
