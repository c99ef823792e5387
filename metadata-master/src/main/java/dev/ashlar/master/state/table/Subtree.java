package dev.ashlar.master.state.table;

import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Rows.EntryRow;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.store.ReadTxn;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.message.Attr;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The inodes below one directory, now or in a snapshot. It uses the inodes' own numbers, and is
 * valid for one transaction. Each step towards the top is checked against the directory entries,
 * because a snapshot may see wrong rows for inodes that it does not contain.
 */
public final class Subtree {
  /** A name of an inode. */
  public record Name(long parent, String name) {}

  private static final int LINKS_PER_PAGE = 256;

  private final Tables t;
  private final long top;
  private final int slot;
  private final ReadMeter reads;
  private final Map<Long, Boolean> directories = new HashMap<>();

  /**
   * @param t the tables in the wanted state
   */
  private Subtree(Tables t, long top, int slot, ReadMeter reads) {
    this.t = t;
    this.reads = reads;
    this.top = top;
    this.slot = slot;
    directories.put(top, true);
  }

  /**
   * The tree below a directory.
   *
   * @param snapshot null for the live tree
   * @param top the directory's own inode number
   */
  public static Subtree of(Tables t, @Nullable SnapshotRow snapshot, long top) {
    return of(t.live(), snapshot, top, t.reads());
  }

  /** The live tree below a directory, with its reads charged to the given meter. */
  public static Subtree of(Tables t, long top, ReadMeter meter) {
    return of(t.live(), null, top, meter);
  }

  static Subtree of(ReadTxn live, @Nullable SnapshotRow snapshot, long top, ReadMeter meter) {
    return snapshot == null
        ? new Subtree(Tables.plain(live), top, 0, meter)
        : new Subtree(Tables.plain(new FrozenTxn(live, snapshot)), top, snapshot.slot(), meter);
  }

  /** The tables in the state of this tree. */
  public Tables tables() {
    return t;
  }

  public long top() {
    return top;
  }

  /** The number under which clients see an inode of this tree. */
  public long id(long inode) {
    return SnapshotIds.of(slot, inode);
  }

  /** The attributes of an inode of this tree, as clients see them. */
  public Attr attr(long inode) {
    return shown(Inodes.existing(t, inode).attr());
  }

  Attr shown(Attr a) {
    return new Attr(
        id(a.inode()),
        a.type(),
        a.mode(),
        a.uid(),
        a.gid(),
        a.links(),
        a.size(),
        a.version(),
        a.accessedNs(),
        a.modifiedNs(),
        a.changedNs(),
        a.policy());
  }

  public boolean contains(long inode) {
    return inode == top || nameOf(inode, t.inode(inode)) != null;
  }

  /** The first name that an inode has below the top, or null if it has none there. */
  public @Nullable Name nameOf(long inode, @Nullable InodeRow row) {
    if (row == null || inode == top) {
      return null;
    }
    if (isName(row.parent(), row.name(), inode)) {
      return new Name(row.parent(), row.name());
    }
    if (row.attr().isDirectory() || row.attr().links() < 2) {
      return null;
    }
    byte[] links = Table.LINKS.key(inode);
    List<byte[]> page = t.keys(links, LINKS_PER_PAGE);
    while (!page.isEmpty()) {
      for (byte[] key : page) {
        reads.count(1);
        reads.requireWithinLimit();
        if (isName(Keys.number(key, 1), Keys.name(key, 2), inode)) {
          return new Name(Keys.number(key, 1), Keys.name(key, 2));
        }
      }
      page = t.keysFrom(links, Keys.next(page.getLast()), LINKS_PER_PAGE);
    }
    return null;
  }

  private boolean isName(long parent, String name, long inode) {
    return containsDirectory(parent) && leadsTo(parent, name, inode);
  }

  private boolean leadsTo(long parent, String name, long inode) {
    EntryRow entry = t.entry(parent, name);
    return entry != null && entry.inode() == inode;
  }

  boolean containsDirectory(long directory) {
    List<Long> visited = new ArrayList<>();
    long at = directory;
    while (directories.putIfAbsent(at, false) == null) { // which also ends a cycle
      visited.add(at);
      reads.count(slot == 0 ? 2 : 4); // an inode and its entry, and their saved values

      InodeRow row = t.inode(at);
      if (row != null && leadsTo(row.parent(), row.name(), at)) {
        at = row.parent();
      }
    }
    boolean inside = Boolean.TRUE.equals(directories.get(at));
    visited.forEach(inode -> directories.put(inode, inside));
    return inside;
  }

  /** A path of an inode, where "/" is the top; null if it is not in this tree. */
  public @Nullable String path(long inode) {
    Deque<String> names = new ArrayDeque<>();
    if (inode != top) {
      Name name = nameOf(inode, t.inode(inode));
      if (name == null) {
        return null;
      }
      names.push(name.name);
      for (long at = name.parent; at != top; ) {
        InodeRow directory = Inodes.existing(t, at);
        names.push(directory.name());
        at = directory.parent();
      }
    }
    return "/" + String.join("/", names);
  }
}
