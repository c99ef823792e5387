package dev.ashlar.master.state.table;

import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Rows.ChunkOwner;
import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.master.state.table.Rows.ClusterRow;
import dev.ashlar.master.state.table.Rows.DeletionRow;
import dev.ashlar.master.state.table.Rows.DiskRow;
import dev.ashlar.master.state.table.Rows.EntryRow;
import dev.ashlar.master.state.table.Rows.GroupCounts;
import dev.ashlar.master.state.table.Rows.GroupRow;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.Rows.LeaseOwner;
import dev.ashlar.master.state.table.Rows.LeaseRow;
import dev.ashlar.master.state.table.Rows.PackRow;
import dev.ashlar.master.state.table.Rows.SessionRow;
import dev.ashlar.master.state.table.Rows.SliceRow;
import dev.ashlar.master.state.table.Rows.StagedRow;
import dev.ashlar.master.store.ReadTxn;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Typed reading of the tables in one transaction. */
public class Tables {

  private final ReadTxn txn;

  public Tables(ReadTxn txn) {
    this.txn = txn;
  }

  public final <T extends Record> @Nullable T get(Class<T> type, byte[] key) {
    byte[] value = txn.get(key);
    return value == null ? null : Encoding.decode(type, value);
  }

  /** A row with its key. */
  public record Found<T extends Record>(byte[] key, T row) {}

  /**
   * At most {@code limit} rows whose keys start with {@code prefix} and are at or above {@code
   * from}.
   */
  public final <T extends Record> List<Found<T>> page(
      Class<T> type, byte[] prefix, byte[] from, int limit) {
    List<Found<T>> rows = new ArrayList<>();
    if (limit > 0) {
      txn.scan(
          from,
          Keys.after(prefix),
          (key, value) -> {
            rows.add(new Found<>(key, Encoding.decode(type, value)));
            return rows.size() < limit;
          });
    }
    return rows;
  }

  public final <T extends Record> List<Found<T>> all(Class<T> type, byte[] prefix) {
    return page(type, prefix, prefix, Integer.MAX_VALUE);
  }

  /** Keys that start with {@code prefix}, at most {@code limit}. */
  public final List<byte[]> keys(byte[] prefix, int limit) {
    List<byte[]> keys = new ArrayList<>();
    txn.scan(
        prefix,
        Keys.after(prefix),
        (key, value) -> {
          keys.add(key);
          return keys.size() < limit;
        });
    return keys;
  }

  public final void visitKeys(byte[] from, byte[] toExclusive, Consumer<byte[]> visitor) {
    txn.scan(
        from,
        toExclusive,
        (key, value) -> {
          visitor.accept(key);
          return true;
        });
  }

  public final byte @Nullable [] bytes(byte[] key) {
    return txn.get(key);
  }

  final ClusterHeader header() {
    byte[] value = txn.get(Table.CLUSTER.key());
    return value == null ? ClusterHeader.NEW : ClusterHeader.decode(value);
  }

  public ClusterRow cluster() {
    return header().row();
  }

  /** The cluster's {@link FeatureLevel}. */
  public int level() {
    return header().level();
  }

  /** Refuses unless the cluster is at this level; {@code feature} starts the message. */
  public final void requireLevel(int needed, String feature) {
    if (level() < needed) {
      throw new Refusal(
          ErrorCode.UNSUPPORTED_VERSION, FeatureLevel.tooLow(level(), needed, feature));
    }
  }

  /** A committed chunk, in terms of its placement group as it is now. */
  public final @Nullable ChunkRow chunkById(long group, long chunk) {
    ChunkOwner owner = owner(group, chunk);
    return owner == null ? null : rowOf(owner);
  }

  /** Up to {@code limit} committed chunks of a group in id order, from {@code fromChunk} on. */
  public final List<ChunkRow> chunksOfGroup(long group, long fromChunk, int limit) {
    return page(
            ChunkOwner.class,
            Table.CHUNK_INDEX.key(group),
            Table.CHUNK_INDEX.key(group, fromChunk),
            limit)
        .stream()
        .map(f -> rowOf(f.row()))
        .toList();
  }

  private ChunkRow rowOf(ChunkOwner owner) {
    return Objects.requireNonNull(chunk(owner.inode(), owner.index()), "indexed chunk");
  }

  /** Up to {@code limit} existing files whose current version refers to a chunk. */
  public final List<Long> filesOfChunk(long group, long chunk, int limit) {
    ChunkOwner owner = owner(group, chunk);
    if (owner == null || inode(owner.inode()) == null) {
      return List.of();
    }
    return pack(owner.inode()) == null ? List.of(owner.inode()) : packFiles(owner.inode(), limit);
  }

  public @Nullable InodeRow inode(long inode) {
    return get(InodeRow.class, Table.INODES.key(inode));
  }

  public final @Nullable EntryRow entry(long parent, String name) {
    return get(EntryRow.class, Table.ENTRIES.key(parent, name));
  }

  /** A chunk row in terms of its group as it is now. */
  public final @Nullable ChunkRow chunk(long inode, int index) {
    ChunkRow row = get(ChunkRow.class, Table.CHUNKS.key(inode, index));
    return row == null ? null : Chunks.current(row, groupOf(row));
  }

  public final GroupRow groupOf(ChunkRow row) {
    GroupRow group = group(row.group());
    if (group == null) {
      throw new IllegalStateException(
          "Chunk " + row.chunk() + " lies on group " + row.group() + ", which does not exist");
    }
    return group;
  }

  /** Committed chunks of a file from {@code first}, at most {@code limit}. */
  public final List<Found<ChunkRow>> chunks(long inode, int first, int limit) {
    List<Found<ChunkRow>> rows = new ArrayList<>();
    for (Found<ChunkRow> f :
        page(ChunkRow.class, Table.CHUNKS.key(inode), Table.CHUNKS.key(inode, first), limit)) {
      rows.add(new Found<>(f.key, Chunks.current(f.row, groupOf(f.row))));
    }
    return rows;
  }

  public final @Nullable SliceRow slice(long inode) {
    return get(SliceRow.class, Table.SLICES.key(inode));
  }

  public final @Nullable PackRow pack(long inode) {
    return get(PackRow.class, Table.PACKS.key(inode));
  }

  /** Files that have bytes in a pack, at most {@code limit}. */
  public final List<Long> packFiles(long pack, int limit) {
    return keys(Table.PACK_FILES.key(pack), limit).stream().map(k -> Keys.number(k, 1)).toList();
  }

  public final @Nullable StagedRow staged(long inode, int index) {
    return get(StagedRow.class, Table.STAGED.key(inode, index));
  }

  public final @Nullable ChunkOwner stagedOwner(long chunk) {
    return get(ChunkOwner.class, Table.STAGED_CHUNKS.key(chunk));
  }

  public final @Nullable ChunkOwner owner(long group, long chunk) {
    return get(ChunkOwner.class, Table.CHUNK_INDEX.key(group, chunk));
  }

  public @Nullable GroupRow group(long group) {
    return get(GroupRow.class, Table.GROUPS.key(group));
  }

  public @Nullable GroupCounts counts(long group) {
    return get(GroupCounts.class, Table.GROUP_COUNTS.key(group));
  }

  public final @Nullable DiskRow disk(long disk) {
    return get(DiskRow.class, Table.DISKS.key(disk));
  }

  public final @Nullable LeaseRow lease(long inode) {
    return get(LeaseRow.class, Table.LEASES.key(inode));
  }

  public final @Nullable LeaseOwner leaseOwner(long epoch) {
    return get(LeaseOwner.class, Table.LEASE_EPOCHS.key(epoch));
  }

  public final @Nullable SessionRow session(long client) {
    return get(SessionRow.class, Table.SESSIONS.key(client));
  }

  public final @Nullable DeletionRow deletion(long group, long chunk, long version) {
    return get(DeletionRow.class, Table.DELETIONS.key(group, chunk, version));
  }

  /** Index of a chunk in its file, from its key in CHUNKS or STAGED. */
  public static int index(byte[] key) {
    return (int) Keys.number(key, 1);
  }
}
