package dev.ashlar.chunkserver.store.index;

import dev.ashlar.chunkserver.store.log.BlockRow;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.message.MasterRequest.BlockEntry;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The index of a disk's sealed blocks and chunk fences, stored in an {@link OrderedStore} as {@link
 * IndexKeys} and {@link IndexValues}. A damaged value throws an IndexException, which at startup
 * causes the index to be rebuilt from the log. Read methods take the view to use, committed or
 * pending.
 */
public final class BlockIndex {
  private static final char DAMAGE = 'd';
  private static final char DROPPED_TAIL = 'e';

  /**
   * From this length on, a block also has a head: its row without places and checksums. A block
   * report reads only those, which share pages, whereas the row of a full block has a page of its
   * own.
   */
  private static final int HEAD_FROM_BYTES = 1 << 20;

  private final CheckpointedStore store;

  /** The difference between the true sums of the last checkpoint and its stored summary. */
  private IndexSummary correction = new IndexSummary();

  /** Takes ownership of the store that holds the checkpoints. */
  public BlockIndex(OrderedStore durable) throws IOException {
    this.store = new CheckpointedStore(durable);
    try {
      if (!store.summarized()) {
        summarize();
      }
    } catch (IOException | RuntimeException e) {
      store.close();
      throw e;
    }
  }

  /**
   * Reads all rows, because an earlier release has changed them without the summary and the heads.
   */
  private void summarize() throws IOException {
    OrderedStore.View view = store.checkpointed();
    correction.addStored(view, -1);
    correction.addRows(view, IndexKeys.table(IndexKeys.BLOCK), 1);
    byte[] fences = IndexKeys.table(IndexKeys.FENCE);
    view.scan(
        fences,
        fences,
        (key, value) -> {
          IndexValues.verifyChecksum(key, value);
          long chunk = IndexKeys.longAfterTable(key);
          correction.addUnusedFence(chunk, hasRow(view, chunk, 0) ? 0 : 1);
          return true;
        });
    byte[] heads = IndexKeys.meta(IndexKeys.HEAD);
    view.scan(
        heads,
        heads,
        (key, value) -> {
          BlockRow row = row(view, IndexKeys.blockOf(key));
          if (row == null || !Arrays.equals(value, head(row))) {
            store.delete(key);
          }
          return true;
        });
    store.commit();
  }

  /** The sums over the committed rows. */
  public IndexSummary summary() throws IOException {
    IndexSummary summary = unstoredSummary();
    summary.addStored(store.checkpointed(), 1);
    return summary;
  }

  /** The difference between the sums over the committed rows and the stored summary. */
  private IndexSummary unstoredSummary() throws IOException {
    IndexSummary difference = new IndexSummary();
    difference.add(correction);
    Set<Long> chunks = new HashSet<>();
    byte[] block = {};
    for (byte[] key : store.changedKeys().headSet(IndexKeys.table(IndexKeys.GROUP))) {
      long chunk = IndexKeys.longAfterTable(key);
      if (chunks.add(chunk)) {
        difference.addUnusedFence(
            chunk, unusedFences(committed(), chunk) - unusedFences(store.checkpointed(), chunk));
      }
      if (key[0] == IndexKeys.BLOCK
          && (block.length == 0 || !OrderedStore.View.startsWith(key, block))) {
        block = Arrays.copyOf(key, IndexKeys.BLOCK_PREFIX_BYTES);
        difference.addRows(store.checkpointed(), block, -1);
        difference.addRows(committed(), block, 1);
      }
    }
    return difference;
  }

  private int unusedFences(OrderedStore.View view, long chunk) throws IOException {
    return view.get(IndexKeys.fence(chunk)) != null && !hasRow(view, chunk, 0) ? 1 : 0;
  }

  /** At least the highest chunk id of any row, 0 if there is none. */
  public long highestChunk() {
    return Stream.of(
            store.highestCheckpointed(IndexKeys.BLOCK),
            store.changedKeys().lower(IndexKeys.table(IndexKeys.FENCE)))
        .filter(Objects::nonNull)
        .mapToLong(IndexKeys::longAfterTable)
        .max()
        .orElse(0);
  }

  /** See {@link OrderedStore#verified}. */
  public boolean verified() throws IOException {
    return store.verified();
  }

  /** Visits all committed rows, in any order. Only during recovery. */
  public void allRows(RowVisitor visitor) throws IOException {
    store.scanUnordered((key, value) ->
        key[0] != IndexKeys.BLOCK
            || visitor.visit(IndexValues.decode(IndexKeys.blockOf(key), key, value)));
  }

  /** A block as reports list it, null if it has no row. */
  public @Nullable BlockEntry entry(OrderedStore.View view, BlockKey block) throws IOException {
    byte[] key = IndexKeys.head(block);
    byte[] value = view.get(key);
    if (value == null) {
      BlockRow row = row(view, block);
      return row == null ? null : row.entry();
    }
    ByteBuffer in = IndexValues.checked(key, value);
    return new BlockEntry(block, in.getLong(), in.getInt(), in.getInt(), in.getLong(), true);
  }

  private static byte[] head(BlockRow row) {
    return IndexValues.withCrc(
        IndexKeys.head(row.key()),
        ByteBuffer.allocate(24)
            .putLong(row.group())
            .putInt(row.length())
            .putInt(row.root())
            .putLong(row.epoch()));
  }

  public OrderedStore.View committed() {
    return store.committed();
  }

  public OrderedStore.View pending() {
    return store.pending();
  }

  public @Nullable BlockRow row(OrderedStore.View view, BlockKey key) throws IOException {
    byte[] value = view.get(IndexKeys.block(key));
    return value == null ? null : IndexValues.decode(key, IndexKeys.block(key), value);
  }

  /** Visits the rows in key order, starting at {@code from} inclusive. */
  public void rows(OrderedStore.View view, @Nullable BlockKey from, RowVisitor visitor)
      throws IOException {
    byte[] start = from == null ? IndexKeys.table(IndexKeys.BLOCK) : IndexKeys.block(from);
    IndexValues.rows(view, start, 1, visitor);
  }

  /** All versions of one block, oldest first. */
  public List<BlockRow> versions(OrderedStore.View view, long chunk, int index) throws IOException {
    List<BlockRow> found = new ArrayList<>();
    byte[] first = IndexKeys.block(new BlockKey(chunk, Long.MIN_VALUE, index));
    IndexValues.rows(view, first, IndexKeys.BLOCK_PREFIX_BYTES, found::add);
    return found;
  }

  /** Whether a chunk has a row of this epoch or a higher one. */
  public boolean hasRow(OrderedStore.View view, long chunk, long minEpoch) throws IOException {
    boolean[] found = {false};
    IndexValues.rows(
        view,
        IndexKeys.block(new BlockKey(chunk, Long.MIN_VALUE, 0)),
        IndexKeys.CHUNK_PREFIX_BYTES,
        row -> {
          found[0] = row.epoch() >= minEpoch;
          return !found[0];
        });
    return found[0];
  }

  /**
   * Returns up to {@code maxBlocks} blocks of a group, starting at chunk {@code from}, plus the
   * rest of the last chunk.
   */
  public List<BlockKey> ofGroup(OrderedStore.View view, long group, long from, int maxBlocks)
      throws IOException {
    List<BlockKey> found = new ArrayList<>();
    view.scan(
        IndexKeys.grouped(group, new BlockKey(from, Long.MIN_VALUE, 0)),
        (key, value) -> {
          if (key[0] != IndexKeys.GROUP || IndexKeys.longAfterTable(key) != group) {
            return false;
          }
          BlockKey block = IndexKeys.blockOf(key);
          return (found.size() < maxBlocks || found.getLast().chunk() == block.chunk())
              && found.add(block);
        });
    return found;
  }

  public void put(BlockRow row) throws IOException {
    ByteBuffer value =
        ByteBuffer.allocate(20 + row.bodyBytes())
            .putLong(row.group())
            .putLong(row.epoch())
            .putInt(row.sealTo());
    row.encodeBody(value);
    byte[] key = IndexKeys.block(row.key());
    store.put(key, IndexValues.withCrc(key, value));
    store.put(IndexKeys.grouped(row.group(), row.key()), new byte[0]);
    byte[] head = IndexKeys.head(row.key());
    if (row.length() >= HEAD_FROM_BYTES) {
      store.put(head, head(row));
    } else if (pending().get(head) != null) {
      store.delete(head);
    }
  }

  public void remove(BlockRow row) throws IOException {
    store.delete(IndexKeys.block(row.key()));
    store.delete(IndexKeys.grouped(row.group(), row.key()));
    if (row.length() >= HEAD_FROM_BYTES) {
      store.delete(IndexKeys.head(row.key()));
    }
  }

  /** Highest lease epoch that wrote to a chunk, 0 if unknown. */
  public long fence(OrderedStore.View view, long chunk) throws IOException {
    byte[] key = IndexKeys.fence(chunk);
    return IndexValues.number(key, view.get(key), 0);
  }

  public void fence(long chunk, long epoch) throws IOException {
    byte[] key = IndexKeys.fence(chunk);
    store.put(key, IndexValues.number(key, epoch));
  }

  public void dropFence(long chunk) throws IOException {
    store.delete(IndexKeys.fence(chunk));
  }

  /**
   * The log address up to which the index is complete and the log was durable at the commit; -1 if
   * the index was never completed.
   */
  public long position(OrderedStore.View view) throws IOException {
    byte[] key = IndexKeys.meta(IndexKeys.POSITION);
    return IndexValues.number(key, view.get(key), -1);
  }

  public void position(long address) throws IOException {
    byte[] key = IndexKeys.meta(IndexKeys.POSITION);
    store.put(key, IndexValues.number(key, address));
  }

  /** The end of the last synced range of the log that recovery found damaged, or 0. */
  public long damagedUpTo(OrderedStore.View view) throws IOException {
    byte[] key = IndexKeys.meta(DAMAGE);
    return IndexValues.number(key, view.get(key), 0);
  }

  public void damagedUpTo(long address) throws IOException {
    byte[] key = IndexKeys.meta(DAMAGE);
    store.put(key, IndexValues.number(key, address));
  }

  /** The highest chunk id on the disk when recovery last dropped invalid records; -1 if never. */
  public long chunkAtDroppedTail(OrderedStore.View view) throws IOException {
    byte[] key = IndexKeys.meta(DROPPED_TAIL);
    return IndexValues.number(key, view.get(key), -1);
  }

  public void chunkAtDroppedTail(long chunk) throws IOException {
    byte[] key = IndexKeys.meta(DROPPED_TAIL);
    store.put(key, IndexValues.number(key, chunk));
  }

  public void commit() throws IOException {
    store.commit();
  }

  /** See {@link CheckpointedStore#checkpoint}. */
  public void checkpoint() throws IOException {
    if (!store.isReadOnly()) {
      store.checkpoint(unstoredSummary().entries(store.checkpointed()));
      correction = new IndexSummary();
    }
  }

  public boolean digestMatches() {
    return store.digestMatches();
  }

  public boolean hasBufferedChanges() {
    return store.hasChanges();
  }

  boolean bufferFull() {
    return store.full();
  }

  boolean bufferOverfull() {
    return store.overfull();
  }

  public void rollback() {
    store.rollback();
  }

  public long bytes() {
    return store.bytes();
  }

  public void close() {
    store.close();
  }
}
