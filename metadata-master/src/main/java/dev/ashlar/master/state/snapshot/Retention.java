package dev.ashlar.master.state.snapshot;

import dev.ashlar.master.state.extent.ExtentTable;
import dev.ashlar.master.state.table.ChunkUsers;
import dev.ashlar.master.state.table.Encoding;
import dev.ashlar.master.state.table.ExtentRows.ExtentRow;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Origin;
import dev.ashlar.master.state.table.RowHistory;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.SnapshotRow;
import dev.ashlar.master.state.table.Subtree;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.SnapshotIds;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** Finds the versions of files that snapshots contain. Valid for one transaction. */
public final class Retention {
  /** The newest snapshot that has a version of a file. */
  public record Holder(SnapshotRow snapshot, long version) {
    /** The file's inode number in that snapshot. */
    public long id(long inode) {
      return SnapshotIds.of(snapshot.slot(), inode);
    }
  }

  private record Entry(SnapshotRow snapshot, Subtree tree) {}

  private final Tables t;
  private @Nullable NavigableMap<Long, Entry> snapshots;

  public Retention(Tables t) {
    this.t = t;
  }

  private NavigableMap<Long, Entry> snapshots() {
    if (snapshots == null) {
      snapshots = new TreeMap<>();
      for (SnapshotRow row : SnapshotRow.before(t, Long.MAX_VALUE, Integer.MAX_VALUE)) {
        snapshots.put(row.id(), new Entry(row, Subtree.of(t, row, row.directory())));
      }
    }
    return snapshots;
  }

  /** The snapshots that keep saved versions of a file, newest first. */
  public List<Holder> holders(long inode) {
    SequencedMap<Long, Holder> byVersion = new LinkedHashMap<>();
    long previous = 0;
    for (RowHistory.Saved saved :
        RowHistory.from(t, Table.INODES.key(inode), 0, Integer.MAX_VALUE)) {
      byte[] value = saved.value();
      if (value != null) {
        InodeRow row = Encoding.decode(InodeRow.class, value);
        snapshots().subMap(previous, false, saved.snapshot(), true).reversed().values().stream()
            .filter(entry -> {
              t.reads().count(1);
              return entry.tree.nameOf(inode, row) != null;
            })
            .findFirst()
            .ifPresent(entry ->
                byVersion.putFirst(
                    row.attr().version(), new Holder(entry.snapshot, row.attr().version())));
      }
      previous = saved.snapshot();
    }
    return List.copyOf(byVersion.values());
  }

  /** The newest of these snapshots that contains the extent. */
  public static Optional<Holder> newestWith(List<Holder> holders, ExtentRow extent) {
    return holders.stream().filter(holder -> extent.belongsTo(holder.version)).findFirst();
  }

  /**
   * Up to {@code limit} files with bytes in a chunk. For bytes that no live file uses, it returns
   * the file in the newest snapshot that contains them.
   */
  public List<Long> users(long group, long chunk, int limit) {
    Set<Long> users = new LinkedHashSet<>(new ChunkUsers(t).filesOfChunk(group, chunk, limit));
    boolean anyFrozen = users.size() < limit && Origin.any(t);
    if (anyFrozen || (users.size() < limit && SnapshotRow.head(t).count() > 0)) {
      Map<Long, List<Holder>> holders = new HashMap<>();
      for (byte[] key : t.keys(Table.CHUNK_REFERENCES.key(chunk), Integer.MAX_VALUE)) {
        long inode = Keys.number(key, 1);
        if (users.size() < limit && !users.contains(inode)) {
          ExtentRow extent = Objects.requireNonNull(ExtentTable.referenced(t, key));
          newestWith(holders.computeIfAbsent(inode, this::holders), extent)
              .ifPresent(holder -> users.add(holder.id(inode)));
        }
        if (anyFrozen && users.size() < limit && Origin.isKept(t, inode)) {
          ExtentRow extent = Objects.requireNonNull(ExtentTable.referenced(t, key));
          Origin.keepers(t, inode, extent, Origin.MAX_KEEPERS).stream()
              .flatMap(keeper -> frozenUser(keeper.file()).stream())
              .takeWhile(_ -> users.size() < limit)
              .forEach(users::add);
        }
      }
    }
    return List.copyOf(users);
  }

  /** The frozen file if it still shows its origin, and else the newest snapshot of it that does. */
  public Optional<Long> frozenUser(long file) {
    Origin origin = Origin.of(t, file);
    if (origin == null) {
      return Optional.empty();
    }
    return origin.until() == 0 && t.inode(file) != null
        ? Optional.of(file)
        : newestWith(holders(file), origin.life()).map(holder -> holder.id(file));
  }
}
