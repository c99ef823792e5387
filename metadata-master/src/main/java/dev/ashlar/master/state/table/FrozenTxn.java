package dev.ashlar.master.state.table;

import dev.ashlar.master.store.Applied;
import dev.ashlar.master.store.ReadTxn;
import dev.ashlar.master.store.ReadTxn.Visitor;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.Attr;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * A read transaction that shows the tables as of a directory snapshot, by laying the old values in
 * {@link RowHistory} over the live rows. Reliable only for the inodes in its {@link Subtree}.
 */
final class FrozenTxn implements ReadTxn {
  private static final int FIRST_PAGE = 4;
  private static final int MAX_PAGE = 1_024;
  private static final byte[] VOLUMES =
      Keys.Table.ENTRIES.key(Attr.ROOT, VolumeFiles.DIRECTORY.substring(1));

  private final ReadTxn live;
  private final Tables tables;
  private final long snapshot;
  private final boolean omitsVolumes;

  FrozenTxn(ReadTxn live, SnapshotRow row) {
    this.live = live;
    snapshot = row.id();
    tables = Tables.plain(live);
    SafetyDetails safety = row.directory() == Attr.ROOT ? SafetyDetails.of(tables, row) : null;
    omitsVolumes = safety != null && safety.omitsVolumes();
  }

  private boolean isOmitted(byte[] key) {
    return omitsVolumes && Arrays.equals(key, VOLUMES);
  }

  @Override
  public byte @Nullable [] get(byte[] key) {
    if (isOmitted(key)) {
      return null;
    }
    RowHistory.Saved saved =
        RowHistory.isKept(key) || RowHistory.isSetting(key)
            ? RowHistory.seenBy(tables, key, snapshot)
            : null;
    return saved == null ? live.get(key) : saved.value();
  }

  /** Merges pages of live and of saved rows, up to the end of the shorter one. */
  @Override
  public void scan(byte[] from, byte @Nullable [] toExclusive, Visitor visitor) {
    byte[] end = Objects.requireNonNull(toExclusive);
    byte[] next = from;
    for (int size = FIRST_PAGE;
        Arrays.compareUnsigned(next, end) < 0;
        size = Math.min(MAX_PAGE, 4 * size)) {
      int limit = size;
      NavigableMap<byte[], byte[]> rows = new TreeMap<>(Arrays::compareUnsigned);
      live.scan(
          next,
          end,
          (key, value) -> {
            rows.put(key, value);
            return rows.size() < limit;
          });
      byte[] complete = rows.size() < limit ? end : Keys.next(rows.lastKey());
      List<RowHistory.Saved> saved =
          RowHistory.seenBy(
              live, next, rows.size() < limit ? end : after(rows.lastKey()), snapshot, limit);
      for (RowHistory.Saved row : saved) {
        rows.compute(row.key(), (_, _) -> row.value());
      }
      next = saved.size() < limit ? complete : Keys.next(saved.getLast().key());
      for (Map.Entry<byte[], byte[]> row : rows.headMap(next).entrySet()) {
        if (!isOmitted(row.getKey()) && !visitor.visit(row.getKey(), row.getValue())) {
          return;
        }
      }
    }
  }

  /** The scan position between a key's saved values (the key and a zero byte) and the next key. */
  private static byte[] after(byte[] key) {
    return Keys.after(Keys.next(key));
  }

  @Override
  public Applied applied() {
    return live.applied();
  }

  @Override
  public void close() {}
}
