package dev.ashlar.master.state.table;

import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Rows.EntryRow;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.store.Applied;
import dev.ashlar.master.store.ReadTxn;
import dev.ashlar.master.store.ReadTxn.Visitor;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Attrs;
import dev.ashlar.protocol.message.FileType;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Adds the snapshots to the live tables, under their {@linkplain SnapshotIds inode numbers}, so
 * that all queries and permission checks work on them. A directory with snapshots gets the entry
 * {@code .snapshots}, which a lookup finds and a scan does not.
 */
public final class SnapshotView implements ReadTxn {
  private static final byte[] LIST_KEY = Table.ENTRIES.key(0, SnapshotIds.DIRECTORY);
  private static final int LIST_MODE = 0555;
  private static final int PRIVATE_MODE = 0700;

  private record Frozen(SnapshotRow snapshot, Subtree tree) {}

  private final ReadTxn live;
  private final ReadMeter reads;
  private @Nullable Map<Integer, Optional<Frozen>> bySlot;

  private SnapshotView(ReadTxn live, ReadMeter reads) {
    this.live = live;
    this.reads = reads;
  }

  /** The live tables and the snapshots. */
  public static Tables tables(ReadTxn txn) {
    ReadMeter reads = new ReadMeter();
    return new Tables(txn, new SnapshotView(txn, reads), reads);
  }

  private @Nullable Frozen frozen(int slot) {
    if (bySlot == null) {
      bySlot = new HashMap<>();
    }
    return bySlot
        .computeIfAbsent(
            slot,
            _ ->
                Optional.ofNullable(SnapshotRow.bySlot(Tables.plain(live), slot))
                    .map(row -> new Frozen(row, Subtree.of(live, row, row.directory(), reads))))
        .orElse(null);
  }

  private static boolean isFrozen(byte[] key) {
    return RowHistory.isKept(key) && SnapshotIds.isFrozen(Keys.number(key, 0));
  }

  @Override
  public byte @Nullable [] get(byte[] key) {
    if (!isFrozen(key)) {
      byte[] value = live.get(key);
      return value == null && namesList(key)
          ? entry(SnapshotIds.of(SnapshotIds.LIST_SLOT, Keys.number(key, 0)), FileType.DIRECTORY)
          : value;
    }
    long id = Keys.number(key, 0);
    long inode = SnapshotIds.inode(id);
    if (SnapshotIds.slot(id) == SnapshotIds.LIST_SLOT) {
      return getFromList(key, inode);
    }
    Frozen frozen = frozen(SnapshotIds.slot(id));
    if (frozen == null) {
      return null;
    }
    if (Table.INODES.has(key)) {
      InodeRow row = inode(frozen, inode);
      return row == null ? null : Encoding.encode(row);
    }
    byte[] value = frozen.tree.tables().bytes(Keys.withFirst(key, inode));
    return value == null || !frozen.tree.contains(inode)
        ? null
        : translate(frozen.tree, key, value);
  }

  private boolean namesList(byte[] key) {
    return key.length == LIST_KEY.length
        && Arrays.equals(Keys.withFirst(key, 0), LIST_KEY)
        && SnapshotRow.anyOf(Tables.plain(live), Keys.number(key, 0));
  }

  private byte @Nullable [] getFromList(byte[] key, long directory) {
    Tables t = Tables.plain(live);
    if (Table.ENTRIES.has(key)) {
      SnapshotRow snapshot = SnapshotRow.byName(t, directory, Keys.name(key, 1));
      return snapshot == null ? null : entry(snapshot.root(), FileType.DIRECTORY);
    }
    List<Long> ids = Table.INODES.has(key) ? SnapshotRow.idsOf(t, directory) : List.of();
    if (ids.isEmpty()) {
      return null;
    }
    SnapshotRow newest = Objects.requireNonNull(SnapshotRow.byId(t, ids.getFirst()));
    String formerPath = SafetyDetails.formerPath(t, newest);
    // The snapshots of a removed directory keep their paths, for the limits of credentials.
    long parent = formerPath == null ? directory : Attr.ROOT;
    String name = (formerPath == null ? "" : formerPath.substring(1) + "/") + SnapshotIds.DIRECTORY;
    Attr owner = Inodes.existing(t, parent).attr();
    long createdNs = newest.createdNs();
    Attr attr =
        Attrs.fresh(
            Keys.number(key, 0),
            FileType.DIRECTORY,
            LIST_MODE,
            owner.uid(),
            owner.gid(),
            2 + ids.size(),
            ids.size(),
            "",
            createdNs);
    return Encoding.encode(new InodeRow(attr, parent, name, ""));
  }

  private @Nullable InodeRow inode(Frozen frozen, long inode) {
    Subtree tree = frozen.tree;
    InodeRow row = tree.tables().inode(inode);
    if (row != null && inode == tree.top()) {
      return new InodeRow(
          top(frozen.snapshot, tree.shown(row.attr())),
          SnapshotIds.of(SnapshotIds.LIST_SLOT, inode),
          frozen.snapshot.name(),
          "");
    }
    Subtree.Name name = tree.nameOf(inode, row);
    return row == null || name == null
        ? null
        : new InodeRow(tree.shown(row.attr()), tree.id(name.parent()), name.name(), row.target());
  }

  /**
   * The top of a safety snapshot is closed to all but its owner. As that is shown in its mode, the
   * kernel enforces it in a mount just as the masters do. The mode also disables any ACL.
   */
  private Attr top(SnapshotRow snapshot, Attr a) {
    SafetyDetails safety = SafetyDetails.of(Tables.plain(live), snapshot);
    return safety == null
        ? a
        : new Attr(
            a.inode(),
            a.type(),
            PRIVATE_MODE,
            safety.uid(),
            a.gid(),
            a.links(),
            a.size(),
            a.version(),
            a.accessedNs(),
            a.modifiedNs(),
            a.changedNs(),
            a.policy());
  }

  private static byte[] entry(long id, FileType type) {
    return Encoding.encode(new EntryRow(id, type));
  }

  private static byte[] translate(Subtree tree, byte[] key, byte[] value) {
    if (!Table.ENTRIES.has(key)) {
      return value;
    }
    EntryRow entry = Encoding.decode(EntryRow.class, value);
    return entry(tree.id(entry.inode()), entry.type());
  }

  @Override
  public void scan(byte[] from, byte @Nullable [] toExclusive, Visitor visitor) {
    if (!isFrozen(from) || Table.INODES.has(from)) {
      live.scan(from, toExclusive, visitor);
      return;
    }
    long id = Keys.number(from, 0);
    long inode = SnapshotIds.inode(id);
    if (SnapshotIds.slot(id) == SnapshotIds.LIST_SLOT) {
      scanList(from, inode, visitor);
      return;
    }
    Frozen frozen = frozen(SnapshotIds.slot(id));
    if (frozen != null && frozen.tree.contains(inode)) {
      Table table =
          Table.ENTRIES.has(from)
              ? Table.ENTRIES
              : Table.XATTRS.has(from) ? Table.XATTRS : Table.LINKS;
      Subtree tree = frozen.tree;
      tree.tables()
          .scan(
              table.key(inode),
              Keys.withFirst(from, inode),
              (key, value) -> {
                if (table == Table.LINKS) {
                  long parent = Keys.number(key, 1);
                  return !tree.containsDirectory(parent)
                      || visitor.visit(table.key(id, tree.id(parent), Keys.name(key, 2)), value);
                }
                byte[] shown = Keys.withFirst(key, id);
                return (toExclusive == null || Arrays.compareUnsigned(shown, toExclusive) < 0)
                    && visitor.visit(shown, translate(tree, key, value));
              });
    }
  }

  private void scanList(byte[] from, long directory, Visitor visitor) {
    if (!Table.ENTRIES.has(from)) {
      return;
    }
    Tables t = Tables.plain(live);
    for (byte[] name : t.keys(Table.SNAPSHOT_NAMES.key(directory), Integer.MAX_VALUE)) {
      byte[] key = Table.ENTRIES.key(Keys.number(from, 0), Keys.name(name, 1));
      if (Arrays.compareUnsigned(key, from) >= 0
          && !visitor.visit(key, Objects.requireNonNull(getFromList(key, directory)))) {
        return;
      }
    }
  }

  @Override
  public Applied applied() {
    return live.applied();
  }

  @Override
  public void close() {}
}
