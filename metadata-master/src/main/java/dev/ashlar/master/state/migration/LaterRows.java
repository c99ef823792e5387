package dev.ashlar.master.state.migration;

import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.OldLevel;
import dev.ashlar.protocol.internal.names.BucketXattrs;
import dev.ashlar.protocol.message.ObjectCommand;
import java.util.Map;

/**
 * The rows that were added after release 0.1.0 and that earlier commands also write today. An entry
 * of a lower level runs today's code, and its writes to these rows are left out.
 */
final class LaterRows {
  private static final Map<Table, Integer> TABLES =
      Map.of(
          Table.GROUP_DIGESTS, OldLevel.JOURNAL,
          Table.GRANTS, OldLevel.POSIX_PERMISSIONS,
          Table.DELETED_ATTRS, OldLevel.NODE_QUERIES,
          Table.RECEIVES, OldLevel.RECEIVE_FENCE,
          Table.DISK_REPAIRS, OldLevel.DISK_LEDGER,
          Table.REPLICAS, OldLevel.REPLICA_ROLES);

  /** No client could ever set these reserved attributes. */
  private static final Map<String, Integer> XATTRS =
      Map.of(
          ObjectCommand.CONTENT_VERSION, OldLevel.OBJECT_VERSIONS,
          BucketXattrs.MOVED, OldLevel.BUCKET_HISTORY);

  private LaterRows() {}

  /** The first feature level at which a row is stored. */
  static int firstLevel(byte[] key) {
    if (Table.XATTRS.has(key)) {
      return XATTRS.getOrDefault(Keys.name(key, 1), OldLevel.INITIAL);
    }
    return TABLES.entrySet().stream()
        .filter(table -> table.getKey().has(key))
        .mapToInt(Map.Entry::getValue)
        .findAny()
        .orElse(OldLevel.INITIAL);
  }
}
