package dev.ashlar.master.state.quota;

import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.master.state.table.UsageLedger;
import dev.ashlar.protocol.message.TreeReply.Totals;
import java.util.LinkedHashMap;
import java.util.SequencedMap;

/** Reads the quotas of directories. */
public final class QuotaTable {
  /** The value of QUOTAS; 0 stands for no limit. */
  public record Row(long maxBytes, long maxFiles) {}

  private QuotaTable() {}

  public static boolean any(Tables t) {
    return !t.keys(Table.QUOTAS.key(), 1).isEmpty();
  }

  /** The quotas that apply to the contents of a directory, by directory and nearest first. */
  public static SequencedMap<Long, Row> above(Tables t, long directory) {
    SequencedMap<Long, Row> quotas = new LinkedHashMap<>();
    if (directory != 0 && QuotaTable.any(t) && !Inodes.isVolumeDirectory(t, directory)) {
      for (long at = directory; at != 0; at = UsageLedger.parent(t, at)) {
        t.reads().count(2);
        Row quota = t.get(Row.class, Table.QUOTAS.key(at));
        if (quota != null) {
          quotas.put(at, quota);
        }
      }
    }
    return quotas;
  }

  static Totals amount(long bytes, long inodes) {
    return new Totals(0, bytes, 0, inodes);
  }
}
