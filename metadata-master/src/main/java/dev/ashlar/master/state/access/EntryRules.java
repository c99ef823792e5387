package dev.ashlar.master.state.access;

import dev.ashlar.master.state.protection.StoreNames;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.OldLevel;
import dev.ashlar.master.state.table.Rows.EntryRow;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.NodeType;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.internal.names.ClusterDirectories;
import dev.ashlar.protocol.internal.volume.ReservedNames;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.ObjectVersion;
import java.util.Iterator;
import org.jspecify.annotations.Nullable;

/** The permissions for adding, removing and renaming directory entries. */
public record EntryRules(Tables t, Caller caller, Permissions permissions) {
  private static final int MODIFY = Mode.WRITE | Mode.SEARCH;
  private static final String STORE_NAMES =
      "only the file of a store can have a name VOLUME@.SUFFIX, and it must keep its suffix";

  /** Returns the inode of a visible name, or null if the name is free. */
  @Nullable InodeRow lookup(long parent, String name) {
    permissions.requireLookup(permissions.directory(parent), name);
    EntryRow entry = t.entry(parent, name);
    return entry == null ? null : Inodes.existing(t, entry.inode());
  }

  /** Passes if the name is taken, so that the command fails with EXISTS as POSIX requires. */
  void create(long parent, String name, NodeType type) {
    if (lookup(parent, name) == null) {
      modify(parent, name, type);
      requireOutsideStores(parent, name);
    }
  }

  void createSpecial(Command.Mknod node, long rdev) {
    NodeType type = NodeType.ofMode(node.mode());
    create(node.parent(), node.name(), type);
    boolean whiteout =
        type == NodeType.CHARACTER_DEVICE && rdev == 0 && t.level() >= OldLevel.WHITEOUTS;
    if (type.isDevice() && !whiteout && caller.uid() != 0) {
      throw permissions.denied(node.name(), "only the superuser can create a device");
    }
  }

  /** Refuses to give a reserved name to anything new. */
  void requireOutsideStores(long parent, String name) {
    if (new StoreNames(t).isReserved(parent, name)) {
      throw permissions.denied(name, STORE_NAMES);
    }
  }

  /** A file of a store keeps its suffix under every name, and no other file gets a reserved one. */
  private void requireSameStore(long inode, long parent, String name) {
    StoreNames names = new StoreNames(t);
    if (names.isReserved(parent, name)
        ? !names.hasSuffix(inode, ReservedNames.suffixOf(name))
        : names.mayBeStoreFile(inode)) {
      throw permissions.denied(name, STORE_NAMES);
    }
  }

  /** A caller can create its own subtree, but not remove it or put a link in its place. */
  void mkdir(long parent, String name) {
    InodeRow directory = permissions.directory(parent);
    String path = permissions.requireLookup(directory, name).path();
    requireOutsideStores(parent, name);
    boolean ownRoot =
        path.equals(caller.path()) && Mode.of(t, directory.attr()).allows(caller, MODIFY);
    if (!ownRoot && !permissions.scope().isVolumeDirectory(path)) {
      create(parent, name, NodeType.DIRECTORY);
    }
  }

  /** Refuses an upload before its data is sent. The commit checks the name. */
  public void stage(long parent) {
    if (parent != 0
        && !permissions
            .scope()
            .isVolumeDirectory(permissions.locate(permissions.directory(parent)).path())) {
      permissions.require(parent, MODIFY);
    }
  }

  void link(Command.Link link) {
    create(link.parent(), link.name(), NodeType.FILE);
    if (link.replace()) {
      requireOutsideStores(link.parent(), link.name());
      remove(link.parent(), link.name());
    }
  }

  /** Checks a commit's name. The caller will own the missing directories, so only names matter. */
  void link(CommitFiles.Name name) {
    long parent = name.parent();
    for (Iterator<String> directories = name.directories().iterator(); directories.hasNext(); ) {
      String directory = directories.next();
      InodeRow existing = lookup(parent, directory);
      if (existing == null) {
        permissions.require(parent, MODIFY);
        if (NewInodes.isVolumeDirectory(parent, directory)) {
          throw permissions.denied(VolumeFiles.DIRECTORY, "a commit cannot create this directory");
        }
        requireUnreserved(parent, directory);
        requireOutsideStores(parent, directory);
        directories.forEachRemaining(missing -> requireUnreserved(0, missing));
        requireUnreserved(0, name.name());
        return;
      }
      parent = existing.attr().inode();
    }
    link(
        new Command.Link(
            parent, name.name(), !name.condition().equals(CommitFiles.Condition.ABSENT)));
  }

  /** Follows Linux with fs.protected_hardlinks, so nobody can keep another user's file alive. */
  public void hardLink(Command.HardLink m) {
    InodeRow source = permissions.visible(m.inode());
    NodeType type = source.attr().nodeType();
    if (type != NodeType.FILE
        || permissions.losesSetId(source.attr())
        || !permissions.allows(m.inode(), Mode.READ | Mode.WRITE)) {
      permissions.requireOwner(source, "link to it");
    }
    if (lookup(m.parent(), m.name()) == null) {
      modify(m.parent(), m.name(), type);
      requireSameStore(m.inode(), m.parent(), m.name());
    }
    requireOwnerForVolume(source, m.parent(), m.name());
  }

  public void remove(long parent, String name) {
    InodeRow victim = lookup(parent, name);
    if (victim == null) {
      return;
    }
    modify(parent, name, victim.attr().nodeType());
    InodeRow directory = Inodes.directory(t, parent);
    if ((directory.attr().mode() & Mode.STICKY) != 0 && !permissions.owns(directory)) {
      permissions.requireOwner(victim, "remove it from a sticky directory");
    }
  }

  public void rename(Command.Rename m) {
    InodeRow source = lookup(m.parent(), m.name());
    InodeRow target = lookup(m.newParent(), m.newName());
    if (source == null || (target != null && m.noReplace())) {
      return;
    }
    remove(m.parent(), m.name());
    remove(m.newParent(), m.newName());
    move(source, m.newParent(), m.newName());
    if (target != null && m.exchange()) {
      move(target, m.parent(), m.name());
    }
  }

  private void move(InodeRow moved, long parent, String name) {
    modify(parent, name, moved.attr().nodeType());
    requireOwnerForVolume(moved, parent, name);
    requireSameStore(moved.attr().inode(), parent, name);
    if (moved.attr().isDirectory() && moved.parent() != parent) {
      permissions.require(moved.attr().inode(), Mode.WRITE); // its ".." changes
    }
  }

  /** Under a volume's name, a file is no longer protected by its mode. */
  private void requireOwnerForVolume(InodeRow file, long parent, String name) {
    if (isVolumeFile(parent, name)) {
      permissions.requireOwner(file, "turn it into a volume");
    }
  }

  /** A symbolic link under a volume's name would lead a gateway to another volume. */
  private void modify(long parent, String name, NodeType type) {
    if (type != NodeType.FILE || !isVolumeFile(parent, name)) {
      permissions.require(parent, MODIFY);
    }
    requireUnreserved(parent, name);
  }

  /**
   * @param parent 0 for a directory that does not exist yet
   */
  private void requireUnreserved(long parent, String name) {
    if (permissions.scope().guarded() && ClusterDirectories.isReserved(parent, name)) {
      throw permissions.denied(name, Permissions.CLOSED);
    }
    if (parent != 0
        && t.level() >= OldLevel.OBJECT_VERSIONS
        && name.equals(ObjectVersion.DIRECTORY)) {
      permissions.requireOwner(Inodes.directory(t, parent), "change its " + name);
    }
  }

  private boolean isVolumeFile(long parent, String name) {
    return permissions
        .scope()
        .isVolumeFile(permissions.locate(Inodes.directory(t, parent), name).path());
  }
}
