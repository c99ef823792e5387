package dev.ashlar.master.state.access;

import dev.ashlar.master.state.lease.Holds;
import dev.ashlar.master.state.protection.StoreNames;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.OldLevel;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.EntryRow;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.Rows.LeaseRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.internal.volume.ReservedNames;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Attrs;
import dev.ashlar.protocol.message.Command;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.LongPredicate;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The access of one caller to inodes and names in one state of the tree. An inode is accessible if
 * one of its names is in the caller's scope, every directory above that name is searchable, and its
 * mode allows the access. The files of the caller's volume are accessible whatever their mode.
 * Directories that lead to the scope show only their attributes.
 */
public final class Permissions {
  /** Access to the attributes only. */
  static final int STAT = 0;

  static final String CLOSED = "the cluster's own directories are closed to limited credentials";

  /** Bounds the work for a file with many hard links. */
  private static final int MAX_LINKS = 4_096;

  private final Tables t;
  private final Caller caller;
  private final Scope scope;
  private final Map<Long, Location> directories = new HashMap<>();

  public Permissions(Tables t, Caller caller) {
    this.t = t;
    this.caller = caller;
    scope = new Scope(caller, t.level() >= OldLevel.GUARDS, t.level() >= OldLevel.VOLUME_PREFIXES);
  }

  Scope scope() {
    return scope;
  }

  VolumeScope volumes() {
    return new VolumeScope(t, caller, this::allowsByPath);
  }

  /** The files whose bytes the sender of the current command may replace with a copy. */
  public static LongPredicate relocatable(Changes c) {
    Caller caller = c.caller();
    if (caller == null || !caller.isRestricted()) {
      return _ -> true;
    }
    Permissions permissions = new Permissions(c, caller);
    Map<Long, Boolean> known = new HashMap<>();
    return inode -> known.computeIfAbsent(inode, permissions::mayRelocate);
  }

  private boolean mayRelocate(long inode) {
    InodeRow file = t.inode(inode);
    try {
      return allows(inode, Mode.READ | Mode.WRITE) && (file == null || !losesSetId(file.attr()));
    } catch (Refusal tooDeep) {
      return false; // the relocation has been accepted, and must not be refused any more
    }
  }

  /** Whether a write by this caller must clear the file's set-user-ID or set-group-ID bit. */
  boolean losesSetId(Attr file) {
    // Below level 4, an owner in the file's group kept the set-ID bits.
    return caller.uid() != 0
        && withoutSetId(file.mode(), file.gid()) != (file.mode() & 07777)
        && (file.uid() != caller.uid()
            || file.gid() != caller.gid()
            || (t.level() >= OldLevel.POSIX_PERMISSIONS && file.links() > 0));
  }

  /** The bits that remain after this caller writes a file of a group, or changes its owner. */
  int withoutSetId(int mode, int gid) {
    return Attrs.withoutSetId(mode, caller.isMember(gid) || t.level() < OldLevel.POSIX_PERMISSIONS);
  }

  public boolean mayRead(long inode) {
    return mayUse(inode, Mode.READ);
  }

  public void requireRead(long inode) {
    requireUse(inode, Mode.READ);
  }

  /** Whether the caller has these rights now, or has the file open with them. */
  boolean mayUse(long inode, int wanted) {
    return allows(inode, wanted) || Grants.any(t, caller, inode, wanted);
  }

  void requireUse(long inode, int wanted) {
    if (!mayUse(inode, wanted)) {
      require(inode, wanted);
    }
  }

  boolean allows(long inode, int wanted) {
    return allowsByPath(inode, wanted) || volumes().opens(inode, wanted);
  }

  /** Like {@link #allows}, without what the rows of volumes add. */
  private boolean allowsByPath(long inode, int wanted) {
    InodeRow row = t.inode(inode);
    if (row == null) {
      Tombstones.Tombstone deleted = Tombstones.find(t, inode);
      return deleted != null
          && grants(deleted.location(), wanted, deleted.mode().allows(caller, wanted));
    }
    // A file that was created read-only is still writable through the handle that created it.
    boolean byMode =
        Mode.of(t, row.attr()).allows(caller, wanted)
            || (row.attr().uid() == caller.uid() && isOpen(inode));
    return wanted != STAT && isSharedLaneOfEarlierRelease(row)
        ? byMode && anyName(row, this::isInside, byMode)
        : anyName(row, name -> grants(name, wanted, byMode), byMode);
  }

  /** In the snapshot of a directory, a clone still has links to the lanes of its origin. */
  private boolean isSharedLaneOfEarlierRelease(InodeRow file) {
    return SnapshotIds.isFrozen(file.attr().inode())
        && file.attr().links() > 1
        && ReservedNames.isLane(file.name())
        && t.level() >= FeatureLevel.VOLUME_ROWS;
  }

  private boolean grants(Location name, int wanted, boolean byMode) {
    return wanted == STAT
        ? isVisible(name)
        : scope.isVolumeFile(name.path()) || (byMode && isInside(name));
  }

  private boolean isInside(Location name) {
    return scope.contains(name.path()) && name.isReachableBy(caller);
  }

  boolean isVisible(Location name) {
    String path = name.path();
    return scope.isVolumeFile(path)
        || scope.leadsToVolume(path)
        || ((scope.shows(path) || scope.leadsToSubtree(path)) && name.isReachableBy(caller));
  }

  boolean isInScope(InodeRow row) {
    return anyName(row, name -> grants(name, Mode.READ, true), true)
        || volumes().opens(row.attr().inode(), Mode.READ);
  }

  /** Whether the caller has the rights of the inode's owner. */
  boolean owns(InodeRow row) {
    boolean owner = caller.uid() == 0 || caller.uid() == row.attr().uid();
    return anyName(row, name -> grants(name, Mode.WRITE, owner), owner);
  }

  /**
   * Tests the names of an inode. One without a known name counts as {@code ifOpen}, if it is open.
   */
  private boolean anyName(InodeRow row, Predicate<Location> test, boolean ifOpen) {
    long inode = row.attr().inode();
    if (row.attr().isDirectory()) {
      return test.test(locate(row));
    }
    if (row.parent() == 0) {
      Tombstones.Tombstone unlinked = Tombstones.find(t, inode);
      return unlinked == null ? ifOpen && isOpen(inode) : test.test(unlinked.location());
    }
    return test.test(locate(Inodes.existing(t, row.parent()), row.name()))
        || anyLink(linkOfVolume(row), test)
        || anyLink(t.keys(Table.LINKS.key(inode), MAX_LINKS), test);
  }

  private boolean anyLink(List<byte[]> links, Predicate<Location> test) {
    return links.stream()
        .map(key -> locate(Inodes.existing(t, Keys.number(key, 1)), Keys.name(key, 2)))
        .anyMatch(test);
  }

  /** Finds the caller's own name among the thousands that the file of a store can have. */
  private List<byte[]> linkOfVolume(InodeRow row) {
    String limit = caller.volume();
    if (limit.isEmpty() || row.attr().links() < 2 || t.level() < OldLevel.VOLUME_STORES) {
      return List.of();
    }
    String prefix = limit.endsWith("*") ? VolumeFiles.prefixOf(limit) : limit + "@";
    return t.keys(
        Table.LINKS.key(row.attr().inode(), new StoreNames(t).volumeDirectory(), prefix), 1);
  }

  private boolean isOpen(long inode) {
    LeaseRow lease = t.lease(inode);
    return (lease != null && caller.equals(SessionOwners.of(t, lease.client())))
        || t.all(Holds.HoldRow.class, Table.HOLDS.key(inode)).stream()
            .anyMatch(hold -> caller.equals(SessionOwners.of(t, hold.row().client())));
  }

  Location locate(InodeRow directory) {
    t.reads().requireWithinLimit();
    Location parent = directories.get(directory.parent());
    return directories.computeIfAbsent(
        directory.attr().inode(),
        _ ->
            parent == null
                ? Location.of(t, directory)
                : parent.child(t, Inodes.existing(t, directory.parent()).attr(), directory.name()));
  }

  Location locate(InodeRow directory, String name) {
    return locate(directory).child(t, directory.attr(), name);
  }

  /** Refuses with PERMISSION, or NOT_FOUND. The message never names a hidden path. */
  void require(long inode, int wanted) {
    if (allows(inode, wanted)) {
      return;
    }
    InodeRow row = Inodes.existing(t, inode);
    throw denied(row, (wanted & Mode.WRITE) != 0 ? "no write permission" : "no read permission");
  }

  /** Whether the caller may read everything below a directory, whatever its modes. */
  public boolean mayReadWholeTree(long directory) {
    return caller.uid() == 0 && allows(directory, Mode.READ);
  }

  public void requireWholeTree(long directory) {
    if (!mayReadWholeTree(directory)) {
      throw denied(visible(directory), "this needs credentials without a uid");
    }
  }

  public InodeRow visible(long inode) {
    requireUse(inode, STAT);
    return Inodes.existing(t, inode);
  }

  InodeRow directory(long inode) {
    require(inode, STAT);
    return Inodes.directory(t, inode);
  }

  /** Refuses a hidden name whether it exists or not. */
  Location requireLookup(InodeRow directory, String name) {
    Inodes.validName(t, name);
    Location entry = locate(directory, name);
    if (!isVisible(entry) && !isOpenedByRow(t.entry(directory.attr().inode(), name))) {
      throw denied(
          entry.path(),
          scope.contains(entry.path()) || scope.leadsToSubtree(entry.path())
              ? "no search permission on its directory"
              : scope.isClosed(entry.path()) ? CLOSED : limits());
    }
    return entry;
  }

  private boolean isOpenedByRow(@Nullable EntryRow entry) {
    return entry != null && volumes().opens(entry.inode(), STAT);
  }

  /** Requires ownership. As with fchmod, an open file need not be reachable by its path. */
  void requireOwnerToChange(InodeRow row, String action) {
    boolean owner = caller.uid() == 0 || caller.uid() == row.attr().uid();
    if (!owner || !Grants.any(t, caller, row.attr().inode(), STAT)) {
      requireOwner(row, action);
    }
  }

  void requireOwner(InodeRow row, String action) {
    if (!owns(row)) {
      throw denied(row, "only the owner can " + action);
    }
  }

  Refusal denied(InodeRow row, String reason) {
    long inode = row.attr().inode();
    boolean shown = inode == Attr.ROOT || (row.parent() != 0 && isVisible(Location.of(t, row)));
    return denied(
        shown ? Inodes.path(t, inode) : "inode " + inode,
        isInScope(row)
            ? reason
            : shown && scope.isClosed(Inodes.path(t, inode))
                ? CLOSED
                : caller.path().equals("/") ? "no accessible path leads to it" : limits());
  }

  Refusal denied(String subject, String reason) {
    String user = caller.uid() == 0 ? "" : " (uid " + Integer.toUnsignedString(caller.uid()) + ")";
    return new Refusal(
        ErrorCode.PERMISSION,
        subject + ": permission denied for '" + caller.name() + "'" + user + ": " + reason);
  }

  private String limits() {
    return "these credentials are limited to " + scope.describe();
  }

  /** The permissions with which a command reads an inode, which may be in a snapshot. */
  Permissions toRead(Changes c, long inode) {
    return SnapshotIds.isFrozen(inode) ? new Permissions(c.stored(), caller) : this;
  }

  void allowOnly(boolean allowed, Command command) {
    if (!allowed) {
      throw closed(command);
    }
  }

  Refusal closed(Command command) {
    return denied(
        command.getClass().getSimpleName(), "this needs credentials without a uid, path or volume");
  }
}
