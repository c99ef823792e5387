package dev.ashlar.master.state.table;

import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.store.ReadTxn;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.NavigableSet;
import java.util.TreeSet;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * The earlier values of metadata rows, from which directory snapshots are read. It covers INODES,
 * ENTRIES, LINKS and XATTRS, and from feature level 5 also QUOTAS and SCHEDULES. The first change
 * of a row after a snapshot saves its value under the id of the newest snapshot. So a snapshot sees
 * the first saved value with its own id or a higher one, and otherwise the live row.
 *
 * <p>A saved value is one byte, 0 if the row did not exist and 1 if it did, and then the row's
 * value. Keys are ended by a zero byte, which no name contains.
 */
public final class RowHistory {

  private static final int PREFIX_BYTES = Table.HISTORY.key().length;

  /**
   * An earlier value.
   *
   * @param value null if the row did not exist
   */
  public record Saved(byte[] key, long snapshot, byte @Nullable [] value) {}

  private RowHistory() {}

  /** Whether snapshots contain the table of this key. The first field of such a key is an inode. */
  static boolean isKept(byte[] key) {
    return Keys.hasField(key)
        && (Table.INODES.has(key)
            || Table.ENTRIES.has(key)
            || Table.XATTRS.has(key)
            || Table.LINKS.has(key));
  }

  /** Whether this is the key of a quota or a schedule, which snapshots keep for a restore. */
  static boolean isSetting(byte[] key) {
    return Keys.hasField(key) && (Table.QUOTAS.has(key) || Table.SCHEDULES.has(key));
  }

  private static ByteBuffer concat(byte[] prefix, byte[] key, int more) {
    return ByteBuffer.allocate(prefix.length + key.length + more).put(prefix).put(key);
  }

  /** The HISTORY key at which the saved values of this row and of later rows begin. */
  private static byte[] bound(byte[] key) {
    return concat(Table.HISTORY.key(), key, 0).array();
  }

  static byte[] key(byte[] key, long snapshot) {
    return concat(Table.HISTORY.key(), key, 9).put((byte) 0).putLong(snapshot).array();
  }

  private static byte[] indexKey(long snapshot, byte[] key) {
    return concat(Table.HISTORY_INDEX.key(snapshot), key, 0).array();
  }

  /** The key of the row that a key of HISTORY_INDEX names. */
  static byte[] rowOf(byte[] indexKey) {
    return Arrays.copyOfRange(indexKey, PREFIX_BYTES + 8, indexKey.length);
  }

  private static Saved decode(byte[] key, byte[] value) {
    return new Saved(
        Arrays.copyOfRange(key, PREFIX_BYTES, key.length - 9),
        ByteBuffer.wrap(key).getLong(key.length - 8),
        value[0] == 0 ? null : Arrays.copyOfRange(value, 1, value.length));
  }

  /**
   * Up to {@code limit} values of a row with this snapshot id or a higher one, in ascending order.
   */
  public static List<Saved> from(Tables t, byte[] key, long snapshot, int limit) {
    List<Saved> found = new ArrayList<>();
    t.scan(
        Keys.next(bound(key)),
        key(key, snapshot),
        (k, value) -> found.add(decode(k, value)) && found.size() < limit);
    return found;
  }

  /** Whether a value is saved under exactly this id. Much cheaper than a scan. */
  static boolean isSavedFor(ReadTxn txn, byte[] key, long snapshot) {
    return txn.get(key(key, snapshot)) != null;
  }

  /** The value that a snapshot sees; null if that is the live one. */
  static @Nullable Saved seenBy(Tables t, byte[] key, long snapshot) {
    List<Saved> found = from(t, key, snapshot, 1);
    return found.isEmpty() ? null : found.getFirst();
  }

  /** The saved values that a snapshot sees of up to {@code limit} rows in a range of keys. */
  public static List<Saved> seenBy(
      ReadTxn txn, byte[] from, byte[] toExclusive, long snapshot, int limit) {
    List<Saved> found = new ArrayList<>();
    // A key that ends with a zero byte may follow its own prefix, whose values sort after the
    // bound.
    txn.scan(
        bound(from),
        bound(toExclusive),
        (key, value) -> {
          Saved saved = decode(key, value);
          if (saved.snapshot >= snapshot
              && Arrays.compareUnsigned(saved.key, from) >= 0
              && (found.isEmpty() || !Arrays.equals(found.getLast().key, saved.key))) {
            found.add(saved);
          }
          return found.size() < limit;
        });
    return found;
  }

  static void save(
      BiConsumer<byte[], byte[]> put, byte[] key, long snapshot, byte @Nullable [] value) {
    put.accept(
        key(key, snapshot), value == null ? new byte[1] : concat(new byte[] {1}, value, 0).array());
    put.accept(indexKey(snapshot, key), new byte[0]);
  }

  /**
   * The first keys of a table, from a key on, that were saved under a range of snapshot ids. The
   * order is that of the keys, so that a {@link HistorySweep} between two calls hides nothing.
   */
  public static List<byte[]> changedKeys(
      Tables t, Table table, byte[] from, long firstId, long endId, int limit) {
    NavigableSet<byte[]> keys = new TreeSet<>(Arrays::compareUnsigned);
    for (long id = nextId(t, firstId); id < endId; id = nextId(t, id + 1)) {
      t.scan(
          indexKey(id, table.key()),
          indexKey(id, from),
          (indexKey, _) -> {
            byte[] key = rowOf(indexKey);
            keys.add(key);
            return keys.size() <= limit || !Arrays.equals(keys.removeLast(), key);
          });
    }
    return List.copyOf(keys);
  }

  private static long nextId(Tables t, long from) {
    List<byte[]> next = t.keysFrom(Table.HISTORY_INDEX.key(), Table.HISTORY_INDEX.key(from), 1);
    return next.isEmpty() ? Long.MAX_VALUE : Keys.number(next.getFirst(), 0);
  }

  /** Up to {@code limit} inodes with saved rows, starting at {@code from}. */
  public static List<Long> changedInodes(Tables t, long from, int limit) {
    return seenBy(t.live(), Table.INODES.key(from), Keys.after(Table.INODES.key()), 0, limit)
        .stream()
        .map(saved -> Keys.number(saved.key(), 0))
        .toList();
  }
}
