package dev.ashlar.master.state.posix;

import dev.ashlar.master.state.attribute.Attributes;
import dev.ashlar.master.state.bucket.BucketTable;
import dev.ashlar.master.state.bucket.VersionChain;
import dev.ashlar.master.state.bucket.VersionPlace;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Rows.EntryRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.master.state.version.ObjectWrite;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.internal.names.BucketXattrs;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.FileType;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * The inodes that a command reads or changes, collected to find the delegations to recall first.
 *
 * @param directories those whose entries change, and those that are moved or removed
 * @param inodes those whose attributes or content matter
 * @param subtrees directories for which the path or policy of everything below them changes
 */
public record CommandTargets(
    Tables t, List<Long> directories, List<Long> inodes, List<Long> subtrees) {
  static CommandTargets of(Tables t, Consumer<CommandTargets> declared) {
    CommandTargets targets =
        new CommandTargets(t, new ArrayList<>(), new ArrayList<>(), new ArrayList<>());
    declared.accept(targets);
    return targets;
  }

  List<Long> all() {
    return Stream.concat(directories.stream(), inodes.stream()).toList();
  }

  public CommandTargets directory(long directory) {
    directories.add(directory);
    return this;
  }

  public void inode(long inode) {
    inodes.add(inode);
  }

  public void attribute(long inode, String xattr) {
    inodes.add(inode);
    if (xattr.equals(BucketXattrs.VERSIONING)
        && t.level() >= FeatureLevel.VERSIONED_FILE_COMMANDS) {
      tree(inode);
    } else if (xattr.equals(Attributes.POLICY)) {
      subtrees.add(inode);
    }
  }

  public void tree(long directory) {
    directories.add(directory);
    subtrees.add(directory);
  }

  /** Adds the parent, and the directory that has the name. Returns the latter, if there is one. */
  public List<Long> entry(long parent, String name) {
    EntryRow entry = Inodes.entryIfValid(t, parent, name);
    List<Long> found =
        entry != null && entry.type() == FileType.DIRECTORY ? List.of(entry.inode()) : List.of();
    directories.add(parent);
    directories.addAll(found);
    return found;
  }

  public CommandTargets movedEntry(long parent, String name) {
    subtrees.addAll(entry(parent, name));
    return this;
  }

  /** Adds the directories of a name, as far as they exist. */
  public void name(CommitFiles.Name name) {
    if (ObjectWrite.isMarked(t, name) && BucketTable.of(t, name.parent()).isVersioned()) {
      ObjectWrite.chain(t, name)
          .archive()
          .rows()
          .forEach(row -> directories.add(row.attr().inode()));
    }
    directories.add(name.parent());
    for (String child : name.directories()) {
      if (directories.size() > CommitFiles.MAX_NAME_WEIGHT) {
        return; // the command is refused
      }
      EntryRow entry = Inodes.entryIfValid(t, directories.getLast(), child);
      if (entry == null) {
        return;
      }
      directories.add(entry.inode());
    }
  }

  public void directoryName(CommitFiles.Name name) {
    name(name);
    var _ = entry(directories.getLast(), name.name());
  }

  /** Adds the directories along the key of an object, and those of its old versions. */
  public void key(long bucket, String key) {
    VersionChain.inodes(t, bucket, key)
        .filter(Attr::isDirectory)
        .forEach(attr -> directories.add(attr.inode()));
  }

  /** Adds the directories of the key that a file is a version of. */
  public void version(long inode) {
    inodes.add(inode);
    VersionPlace.find(t, inode).ifPresent(at -> key(at.bucket(), String.join("/", at.key())));
  }
}
