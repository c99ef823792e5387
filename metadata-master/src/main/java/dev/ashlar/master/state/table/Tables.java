package dev.ashlar.master.state.table;

import dev.ashlar.master.state.table.ExtentRows.ChunkEntry;
import dev.ashlar.master.state.table.ExtentRows.ExtentRow;
import dev.ashlar.master.state.table.ExtentRows.FileMap;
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
import dev.ashlar.protocol.message.FileType;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Typed reads of the masters' replicated metadata in one transaction. The metadata is one ordered
 * key-value store. A <i>table</i> is the range of keys with one prefix (see {@link Keys}), and a
 * <i>row</i> is one key with its decoded value. {@link Changes} adds the writes.
 */
public class Tables {

  private static final int CHUNK_PAGE = 1_000;

  private final ReadTxn live;
  private final ReadTxn txn;
  private final ReadMeter reads;

  /**
   * @param shown the rows that this object reads: the live ones, or a {@link SnapshotView} of them
   */
  Tables(ReadTxn live, ReadTxn shown, ReadMeter reads) {
    this.live = live;
    txn = shown;
    this.reads = reads;
  }

  /**
   * Shows only the rows of the transaction. {@link SnapshotView#tables} shows the snapshots too.
   */
  static Tables plain(ReadTxn txn) {
    return new Tables(txn, txn, new ReadMeter());
  }

  /** The transaction without the snapshots. */
  final ReadTxn live() {
    return live;
  }

  /** The rows that walks of the tree have read through this object. */
  public final ReadMeter reads() {
    return reads;
  }

  public final <T extends Record> @Nullable T get(Class<T> type, byte[] key) {
    byte[] value = txn.get(key);
    return value == null ? null : Encoding.decode(type, value);
  }

  public final <T extends Record> T getOrDefault(Class<T> type, byte[] key, T absent) {
    return Objects.requireNonNullElse(get(type, key), absent);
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

  /** Like {@link #all}, without the keys. */
  public final <T extends Record> List<T> rows(Class<T> type, byte[] prefix) {
    return rows(type, prefix, prefix, Integer.MAX_VALUE);
  }

  /** Like {@link #page}, without the keys. */
  public final <T extends Record> List<T> rows(
      Class<T> type, byte[] prefix, byte[] from, int limit) {
    return page(type, prefix, from, limit).stream().map(Found::row).toList();
  }

  /** Up to {@code limit} inodes of some types, from an inode number on. */
  public final List<InodeRow> inodesFrom(long inode, int limit, Set<FileType> types) {
    List<InodeRow> found = new ArrayList<>();
    scan(
        Table.INODES.key(),
        Table.INODES.key(inode),
        (_, value) -> {
          InodeRow row = Encoding.decode(InodeRow.class, value);
          return !types.contains(row.attr().type()) || (found.add(row) && found.size() < limit);
        });
    return found;
  }

  /** Keys that start with {@code prefix}, at most {@code limit}. */
  public final List<byte[]> keys(byte[] prefix, int limit) {
    return keysFrom(prefix, prefix, limit);
  }

  /** Up to {@code limit} keys in a range. */
  public final List<byte[]> keysBetween(byte[] from, byte[] toExclusive, int limit) {
    List<byte[]> keys = new ArrayList<>();
    txn.scan(from, toExclusive, (key, _) -> keys.add(key) && keys.size() < limit);
    return keys;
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

  /** Returns a committed chunk, with its masks updated to the group's current epoch. */
  public final @Nullable ChunkRow chunkById(long group, long chunk) {
    ChunkEntry entry = chunkEntry(group, chunk);
    return entry == null ? null : rowOf(entry);
  }

  /** Up to {@code limit} committed chunks of a group in id order, from {@code fromChunk} on. */
  public final List<ChunkRow> chunksOfGroup(long group, long fromChunk, int limit) {
    byte[] from = Table.CHUNK_INDEX.key(group, fromChunk);
    return rows(ChunkEntry.class, Table.CHUNK_INDEX.key(group), from, limit).stream()
        .map(this::rowOf)
        .toList();
  }

  /** All chunks of a group from {@code fromChunk} on, read a page at a time. */
  public final Iterable<ChunkRow> chunksOfGroup(long group, long fromChunk) {
    return () ->
        Stream.iterate(
                chunksOfGroup(group, fromChunk, CHUNK_PAGE),
                page -> !page.isEmpty(),
                page -> chunksOfGroup(group, page.getLast().chunk() + 1, CHUNK_PAGE))
            .flatMap(List::stream)
            .iterator();
  }

  private ChunkRow rowOf(ChunkEntry entry) {
    ChunkRow row = entry.row();
    return row == null
        ? Objects.requireNonNull(chunk(entry.inode(), entry.index()), "indexed chunk")
        : Chunks.current(row, groupOf(row));
  }

  public @Nullable ChunkEntry chunkEntry(long group, long chunk) {
    return get(ChunkEntry.class, Table.CHUNK_INDEX.key(group, chunk));
  }

  /** The entry of the chunk that an extent refers to. */
  public final ChunkEntry entryOf(ExtentRow extent) {
    return Objects.requireNonNull(chunkEntry(extent.group(), extent.chunk()), "referenced chunk");
  }

  public final ChunkRow chunkOf(ExtentRow extent) {
    return rowOf(entryOf(extent));
  }

  /** The policy of a placement group that exists. */
  public final String policyOf(long group) {
    return existingGroup(group).policy();
  }

  public @Nullable FileMap fileMap(long inode) {
    return get(FileMap.class, Table.FILE_MAPS.key(inode));
  }

  /** Visits the rows whose keys have a prefix, from a key on, until the visitor returns false. */
  public final void scan(byte[] prefix, byte[] from, ReadTxn.Visitor visitor) {
    txn.scan(from, Keys.after(prefix), visitor);
  }

  /** Up to {@code limit} keys that have a prefix, from a key on. */
  public final List<byte[]> keysFrom(byte[] prefix, byte[] from, int limit) {
    return keysBetween(from, Keys.after(prefix), limit);
  }

  public @Nullable InodeRow inode(long inode) {
    return get(InodeRow.class, Table.INODES.key(inode));
  }

  public final @Nullable EntryRow entry(long parent, String name) {
    return get(EntryRow.class, Table.ENTRIES.key(parent, name));
  }

  /** Returns a level-1 chunk row, with its masks updated to the group's current epoch. */
  public final @Nullable ChunkRow chunk(long inode, int index) {
    ChunkRow row = get(ChunkRow.class, Table.CHUNKS.key(inode, index));
    return row == null ? null : Chunks.current(row, groupOf(row));
  }

  /** A placement group that a stored row names. Groups are never deleted. */
  public final GroupRow existingGroup(long group) {
    return Objects.requireNonNull(group(group), () -> "placement group " + group);
  }

  public final GroupRow groupOf(ChunkRow row) {
    return existingGroup(row.group());
  }

  /** Level-1 chunk rows of a file from {@code first}, at most {@code limit}. */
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

  /**
   * Whether a continuation is building the next version of a file, which then accepts no other
   * change.
   */
  public final boolean isBeingEdited(long inode) {
    return bytes(Table.EDITED_FILES.key(inode)) != null;
  }

  /** Whether the continuation that edits a file replaces a snapshot, which a lock allows. */
  public final boolean isBeingReplaced(long inode) {
    byte[] mark = bytes(Table.EDITED_FILES.key(inode));
    return mark != null && mark.length > 0;
  }

  /** Whether a continuation reads an extent map, which is then neither reclaimed nor relocated. */
  public final boolean isMapPinned(long inode) {
    return !keys(Table.PINNED_MAPS.key(inode), 1).isEmpty();
  }

  /** Counts the chunks that still have the format of level 1, up to {@code limit}. */
  public final int unmigratedChunks(int limit) {
    return keys(Table.CHUNKS.key(), limit).size();
  }

  public final boolean hasRetiredExtents(long inode) {
    return !keys(Table.RETIRED_EXTENTS.key(inode), 1).isEmpty();
  }
}
