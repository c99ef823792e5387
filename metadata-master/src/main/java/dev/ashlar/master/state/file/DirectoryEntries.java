package dev.ashlar.master.state.file;

import dev.ashlar.master.state.access.Tombstones;
import dev.ashlar.master.state.attribute.Acls;
import dev.ashlar.master.state.attribute.Attributes;
import dev.ashlar.master.state.bucket.BucketTable;
import dev.ashlar.master.state.lease.Holds;
import dev.ashlar.master.state.quota.LinkedFiles;
import dev.ashlar.master.state.snapshot.SafetySnapshotCommands;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.OldLevel;
import dev.ashlar.master.state.table.RowChanges;
import dev.ashlar.master.state.table.Rows.EntryRow;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.protocol.internal.names.BucketXattrs;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Attrs;
import dev.ashlar.protocol.message.FileType;
import dev.ashlar.protocol.message.PosixReply.ChangeKind;
import dev.ashlar.protocol.message.PosixReply.EntryChange;
import java.util.ArrayList;
import java.util.List;

/**
 * Adds, removes and moves directory entries. It keeps the link count, the parent's size, links and
 * times, and the reverse mapping from inode to name consistent. A file's first name is stored in
 * its inode row and further ones in LINKS, so a file with one name needs no extra row. Callers must
 * validate beforehand.
 *
 * <p>A move has two further effects. It transfers the usage between the quotas of the old and the
 * new directory. It also stamps a directory with {@link BucketXattrs#MOVED}, because a moved
 * directory may hold S3 objects whose keys have changed.
 */
public final class DirectoryEntries {
  private final Changes c;
  private final FileContents contents;
  private final LinkedFiles linked;
  private final List<EntryChange> changed = new ArrayList<>();

  public DirectoryEntries(Changes c) {
    this.c = c;
    contents = new FileContents(c);
    linked = new LinkedFiles(c);
  }

  /** The changes made through this object since the last call, in order. */
  public List<EntryChange> takeChanges() {
    List<EntryChange> taken = List.copyOf(changed);
    changed.clear();
    return taken;
  }

  private void note(ChangeKind kind, long parent, String name, EntryRow entry) {
    changed.add(
        new EntryChange(kind, entry.inode(), parent, name, entry.type() == FileType.DIRECTORY));
  }

  /** Notes that the extended attributes of a directory have changed. */
  public void noteAttributes(long directory) {
    if (c.level() >= OldLevel.OBJECT_EVENTS) {
      InodeRow row = Inodes.existing(c, directory);
      changed.add(
          new EntryChange(ChangeKind.ATTRIBUTES, directory, row.parent(), row.name(), true));
    }
  }

  /** Links an inode under a name. */
  public void add(long parent, String name, long inode) {
    if (c.has(OldLevel.UNNAMED_FILES) && Inodes.existing(c, inode).parent() == 0) {
      if (Holds.isHeld(c, inode)) {
        c.delete(Table.TOMBSTONES.key(inode));
      } else {
        Acls.inherit(c, parent, inode);
      }
    }
    InodeRow row = Inodes.existing(c, inode);
    boolean directory = row.attr().isDirectory();
    c.put(Table.ENTRIES.key(parent, name), new EntryRow(inode, row.attr().type()));
    Attr attr = directory ? row.attr() : Attrs.links(row.attr(), row.attr().links() + 1, c.nowNs());
    if (!directory && row.attr().links() == 0) {
      c.counters().countNames(1, 0);
    }
    attach(row, attr, parent, name, true);
    changed.add(new EntryChange(ChangeKind.CREATED, inode, parent, name, directory));
    touch(parent, 1, directory ? 1 : 0);
  }

  /**
   * Unlinks a name. A file without names and holds is deleted, as is a directory, which must be
   * empty.
   */
  public void remove(long parent, String name, EntryRow entry) {
    boolean directory = entry.type() == FileType.DIRECTORY;
    if (directory) {
      new SafetySnapshotCommands(c).dropAll(entry.inode());
    }
    note(ChangeKind.DELETED, parent, name, entry);
    c.delete(Table.ENTRIES.key(parent, name));
    touch(parent, -1, directory ? -1 : 0);
    InodeRow row = Inodes.existing(c, entry.inode());
    if (directory) {
      BucketTable.removed(c, entry.inode());
      c.counters().countNames(0, -1);
      contents.deleteInode(row);
      return;
    }
    int links = row.attr().links() - 1;
    if (links == 0) {
      c.counters().countNames(-1, 0);
      Tombstones.record(c, row);
      if (Holds.isHeld(c, entry.inode())) {
        contents.keepUnlinked(row);
      } else {
        contents.deleteInode(row);
      }
    } else {
      detach(row, Attrs.links(row.attr(), links, c.nowNs()), parent, name);
    }
  }

  /** Moves an entry to a name that is free. */
  public void move(long parent, String name, EntryRow entry, long newParent, String newName) {
    boolean directory = entry.type() == FileType.DIRECTORY;
    c.delete(Table.ENTRIES.key(parent, name));
    touch(parent, -1, directory ? -1 : 0);
    c.put(Table.ENTRIES.key(newParent, newName), entry);
    touch(newParent, 1, directory ? 1 : 0);
    renameLink(entry.inode(), parent, name, newParent, newName);
    note(ChangeKind.MOVED_FROM, parent, name, entry);
    note(ChangeKind.MOVED_TO, newParent, newName, entry);
  }

  /** Swaps the inodes of two entries. */
  public void exchange(
      long parentA, String nameA, EntryRow a, long parentB, String nameB, EntryRow b) {
    c.put(Table.ENTRIES.key(parentA, nameA), b);
    c.put(Table.ENTRIES.key(parentB, nameB), a);
    int linksMoved =
        (b.type() == FileType.DIRECTORY ? 1 : 0) - (a.type() == FileType.DIRECTORY ? 1 : 0);
    touch(parentA, 0, parentA == parentB ? 0 : linksMoved);
    touch(parentB, 0, parentA == parentB ? 0 : -linksMoved);
    if (a.inode() != b.inode()) {
      renameLink(a.inode(), parentA, nameA, parentB, nameB);
      renameLink(b.inode(), parentB, nameB, parentA, nameA);
      note(ChangeKind.MOVED_FROM, parentA, nameA, a);
      note(ChangeKind.MOVED_FROM, parentB, nameB, b);
      note(ChangeKind.MOVED_TO, parentB, nameB, a);
      note(ChangeKind.MOVED_TO, parentA, nameA, b);
    }
  }

  private void renameLink(long inode, long parent, String name, long newParent, String newName) {
    InodeRow row = Inodes.existing(c, inode);
    Attr attr = Attrs.links(row.attr(), row.attr().links(), c.nowNs());
    if (attr.isDirectory()) {
      Attributes.stamp(c, inode, BucketXattrs.MOVED);
    }
    if (!isFirst(row, parent, name)) {
      c.delete(Table.LINKS.key(inode, parent, name));
      attach(row, attr, newParent, newName, parent != newParent);
      return;
    }
    InodeRow moved = new InodeRow(attr, newParent, newName, row.target());
    c.putInode(moved);
    if (!attr.isDirectory() && attr.links() > 1 && !linked.hasQuotasOf(newParent, parent)) {
      byte[] other = linked.successor(inode);
      if (linked.hasQuotasOf(parent, Keys.number(other, 1))) { // it may keep the file in a quota
        c.delete(other);
        attach(moved, attr, Keys.number(other, 1), Keys.name(other, 2), true);
      }
    }
  }

  /**
   * @param checked whether the new name has passed the quota checks
   */
  private void attach(InodeRow row, Attr attr, long parent, String name, boolean checked) {
    if (row.parent() == 0) {
      c.putInode(new InodeRow(attr, parent, name, row.target()));
    } else if (checked && linked.takesCharge(parent, row.parent())) {
      c.put(Table.LINKS.key(attr.inode(), row.parent(), row.name()), new byte[0]);
      c.putInode(new InodeRow(attr, parent, name, row.target()));
    } else {
      c.put(Table.LINKS.key(attr.inode(), parent, name), new byte[0]);
      c.putAttr(row, attr);
    }
  }

  private void detach(InodeRow row, Attr attr, long parent, String name) {
    if (!isFirst(row, parent, name)) {
      c.delete(Table.LINKS.key(attr.inode(), parent, name));
      c.putAttr(row, attr);
      return;
    }
    byte[] next = linked.successor(attr.inode());
    c.delete(next);
    c.putInode(new InodeRow(attr, Keys.number(next, 1), Keys.name(next, 2), row.target()));
  }

  private static boolean isFirst(InodeRow row, long parent, String name) {
    return row.parent() == parent && row.name().equals(name);
  }

  private void touch(long directory, int entries, int links) {
    InodeRow row = Inodes.existing(c, directory);
    Attr a = row.attr();
    // Reset a directory's ctime from a clock that was ahead. Clients order a file's states by it.
    if (a.changedNs() - c.cluster().timeNs() > RowChanges.MAX_SKEW_NS) {
      a = Attrs.content(a, a.size(), a.version(), a.modifiedNs(), 0);
    }
    c.putAttr(row, Attrs.entries(a, entries, links, c.nowNs()));
  }
}
