package dev.ashlar.master.backup;

import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Rows;
import dev.ashlar.master.state.table.SnapshotView;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.master.store.ReadTxn;
import dev.ashlar.protocol.message.RecoveryReply.BackupInfo;
import dev.ashlar.protocol.message.RecoveryReply.BackupPage;
import dev.ashlar.protocol.message.RecoveryReply.Row;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;

/** Divides the rows of one read transaction into the pages of a backup. */
public final class BackupPages {
  private static final int PAGE_BYTES = 256 << 10;

  private BackupPages() {}

  public static BackupPage first(ReadTxn txn) {
    return scan(txn, describe(txn), 0, new byte[1]);
  }

  public static BackupPage next(ReadTxn txn, BackupPage page) {
    return scan(txn, page.info(), page.page() + 1, Keys.next(page.rows().getLast().key()));
  }

  static BackupInfo describe(ReadTxn txn) {
    Tables tables = SnapshotView.tables(txn);
    Rows.ClusterRow cluster = tables.cluster();
    return new BackupInfo(
        cluster.cluster(),
        txn.applied().term(),
        txn.applied().index(),
        tables.level(),
        TimeUnit.NANOSECONDS.toMillis(cluster.timeNs()),
        cluster.files());
  }

  private static BackupPage scan(ReadTxn txn, BackupInfo info, long number, byte[] from) {
    List<Row> rows = new ArrayList<>();
    long[] bytes = {0};
    txn.scan(
        from,
        null,
        (key, value) -> {
          rows.add(new Row(key, value));
          bytes[0] += key.length + (long) value.length;
          return bytes[0] < PAGE_BYTES;
        });
    return new BackupPage(info, number, rows, bytes[0] < PAGE_BYTES);
  }
}
