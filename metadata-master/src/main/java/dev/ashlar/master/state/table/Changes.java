package dev.ashlar.master.state.table;

import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Rows.ChunkOwner;
import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.master.state.table.Rows.ClusterRow;
import dev.ashlar.master.state.table.Rows.DeletionRow;
import dev.ashlar.master.state.table.Rows.GroupCounts;
import dev.ashlar.master.state.table.Rows.GroupRow;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.Rows.StagedRow;
import dev.ashlar.master.store.WriteTxn;
import dev.ashlar.protocol.message.Attr;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Typed writing of the tables for one command. Keeps what belongs together in step: a chunk row
 * with its index row, the counts of its group and of the cluster, and the deletion of what it
 * replaces. The cluster row, inode rows and counts are held back until {@link #flush}; other rows
 * are written at once, so that scans see them, and {@link #rollBack} restores them.
 */
public final class Changes extends Tables {
  private final WriteTxn txn;
  private final long nowNs;
  private final Map<Long, Counts> counts = new TreeMap<>();
  private final Map<Long, Optional<InodeRow>> inodes = new TreeMap<>();
  private final Map<Long, Optional<GroupRow>> groups = new TreeMap<>();
  private final List<Undo> undo = new ArrayList<>();
  private final ClusterHeader before;
  private ClusterRow cluster;
  private int level;

  private record Undo(byte[] key, byte @Nullable [] value) {}

  public Changes(WriteTxn txn, long timeNs) {
    super(txn);
    this.txn = txn;
    before = header();
    level = before.level();
    nowNs = Math.max(before.row().timeNs(), timeNs);
    cluster = Clusters.time(before.row(), nowNs);
  }

  /** The command's time: never before that of an earlier command. */
  public long nowNs() {
    return nowNs;
  }

  public void flush() {
    ClusterHeader after = new ClusterHeader(cluster, level);
    if (!after.equals(before)) {
      txn.put(Table.CLUSTER.key(), after.encode());
    }
    inodes.forEach((inode, row) -> {
      byte[] key = Table.INODES.key(inode);
      row.ifPresentOrElse(r -> txn.put(key, Encoding.encode(r)), () -> txn.delete(key));
    });
    counts.forEach((group, c) -> txn.put(Table.GROUP_COUNTS.key(group), Encoding.encode(c.row())));
  }

  /** Restores every row that was written. This object must not be used afterwards. */
  public void rollBack() {
    for (Undo old : undo.reversed()) {
      if (old.value == null) {
        txn.delete(old.key);
      } else {
        txn.put(old.key, old.value);
      }
    }
  }

  public void put(byte[] key, Record row) {
    put(key, Encoding.encode(row));
  }

  public void put(byte[] key, byte[] value) {
    undo.add(new Undo(key, txn.get(key)));
    txn.put(key, value);
  }

  public void delete(byte[] key) {
    byte[] old = txn.get(key);
    if (old != null) {
      undo.add(new Undo(key, old));
      txn.delete(key);
    }
  }

  @Override
  public int level() {
    return level;
  }

  /** Raises the feature level; it never falls. */
  public void raiseLevel(int to) {
    level = Math.max(level, to);
  }

  /** Replaces the row of a committed chunk, as {@link #chunkById} returned it. */
  public void updateChunk(ChunkRow old, ChunkRow row) {
    ChunkOwner owner = Objects.requireNonNull(owner(old.group(), old.chunk()));
    putChunk(owner.inode(), owner.index(), old, row, groupOf(row));
  }

  @Override
  public ClusterRow cluster() {
    return cluster;
  }

  public void cluster(ClusterRow row) {
    cluster = row;
  }

  public long nextInode() {
    long id = cluster.nextInode();
    cluster = Clusters.nextInode(cluster);
    return id;
  }

  public long nextChunk() {
    long id = cluster.nextChunk();
    cluster = Clusters.nextChunk(cluster);
    return id;
  }

  public long nextEpoch() {
    long id = cluster.nextEpoch();
    cluster = Clusters.nextEpoch(cluster);
    return id;
  }

  public long nextGroup() {
    long id = cluster.nextGroup();
    cluster = Clusters.nextGroup(cluster);
    return id;
  }

  public void countNames(int files, int directories) {
    cluster = Clusters.names(cluster, files, directories);
  }

  @Override
  public @Nullable GroupCounts counts(long group) {
    Counts c = counts.get(group);
    return c == null ? super.counts(group) : c.row();
  }

  public Counts countsOf(GroupRow group) {
    return counts.computeIfAbsent(
        group.id(),
        id -> {
          GroupCounts row = super.counts(id);
          return new Counts(row == null ? Counts.none(group.members().length) : row);
        });
  }

  @Override
  public @Nullable InodeRow inode(long inode) {
    Optional<InodeRow> held = inodes.get(inode);
    return held == null ? super.inode(inode) : held.orElse(null);
  }

  public void putInode(InodeRow row) {
    inodes.put(row.attr().inode(), Optional.of(row));
  }

  public void removeInode(long inode) {
    inodes.put(inode, Optional.empty());
  }

  public void putAttr(InodeRow row, Attr attr) {
    putInode(new InodeRow(attr, row.parent(), row.name(), row.target()));
  }

  @Override
  public @Nullable GroupRow group(long group) {
    return groups.computeIfAbsent(group, id -> Optional.ofNullable(super.group(id))).orElse(null);
  }

  public void putGroup(GroupRow row) {
    groups.put(row.id(), Optional.of(row));
    put(Table.GROUPS.key(row.id()), row);
  }

  /**
   * Writes a chunk row that is in terms of its group as it is now; {@code old} is the one it takes
   * the place of.
   */
  public void putChunk(
      long inode, int index, @Nullable ChunkRow old, ChunkRow row, GroupRow group) {
    if (old != null) {
      uncount(old);
    }
    put(Table.CHUNKS.key(inode, index), row);
    put(Table.CHUNK_INDEX.key(row.group(), row.chunk()), new ChunkOwner(inode, index));
    countsOf(group).count(row, Policies.of(group.policy()), 1);
    cluster = Clusters.data(cluster, row.validLength(), 1);
  }

  /** Takes a chunk out of its file and queues its blocks for deletion. */
  public void dropChunk(long inode, int index, ChunkRow row) {
    uncount(row);
    delete(Table.CHUNKS.key(inode, index));
    queueDeletion(row.group(), row.chunk(), row.version(), inode);
  }

  private void uncount(ChunkRow row) {
    GroupRow group = groupOf(row);
    countsOf(group).count(row, Policies.of(group.policy()), -1);
    cluster = Clusters.data(cluster, -row.validLength(), -1);
    delete(Table.CHUNK_INDEX.key(row.group(), row.chunk()));
  }

  public void queueDeletion(long group, long chunk, long version, long inode) {
    if (deletion(group, chunk, version) == null) {
      cluster = Clusters.deletions(cluster, 1);
    }
    put(Table.DELETIONS.key(group, chunk, version), new DeletionRow(inode, nowNs));
  }

  public void putStaged(long inode, int index, StagedRow row) {
    put(Table.STAGED.key(inode, index), row);
    put(Table.STAGED_CHUNKS.key(row.chunk()), new ChunkOwner(inode, index));
  }

  public void removeStaged(long inode, int index, StagedRow row) {
    delete(Table.STAGED.key(inode, index));
    delete(Table.STAGED_CHUNKS.key(row.chunk()));
  }

  /** Takes back a staged chunk that was not committed. */
  public void dropStaged(long inode, int index, StagedRow row) {
    removeStaged(inode, index, row);
    queueDeletion(row.group(), row.chunk(), row.version(), inode);
  }
}
