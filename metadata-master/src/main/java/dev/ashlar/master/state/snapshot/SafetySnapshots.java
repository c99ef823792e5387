package dev.ashlar.master.state.snapshot;

import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.ProtectionRow;
import dev.ashlar.master.state.table.ProtectionRow.Target;
import dev.ashlar.master.state.table.SafetyDetails;
import dev.ashlar.master.state.table.SnapshotRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.message.TreeRequest;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;

/**
 * The snapshots that let a user undo a deletion. They must never be in the way: they count against
 * no limit of the others, {@link TreeRequest.ListSnapshots} leaves them out, and they keep no
 * directory from being removed. The leader removes them when they are old or their space is needed.
 * A lock or a named hold turns one into an ordinary snapshot.
 */
public final class SafetySnapshots {

  public static final int MAX_IN_ALL = 1_024;

  /** The value of SAFETY_SNAPSHOTS. */
  public record Row(long id, long expiresMs) {}

  private SafetySnapshots() {}

  /** The safety snapshots of the whole cluster, the oldest first. */
  public static List<Row> all(Tables t) {
    return t.rows(Row.class, Table.SAFETY_SNAPSHOTS.key()).stream()
        .sorted(Comparator.comparingLong(Row::id))
        .toList();
  }

  /** Those of one directory, the oldest first. */
  public static List<Row> of(Tables t, long directory) {
    return t.rows(Row.class, Table.SAFETY_SNAPSHOTS.key(directory));
  }

  /** The data that only safety snapshots keep, as far as it has been counted. */
  public static long heldBytes(Tables t) {
    return all(t).stream().mapToLong(row -> snapshot(t, row).heldBytes()).sum();
  }

  public static boolean includes(Tables t, SnapshotRow snapshot) {
    return t.bytes(key(snapshot)) != null;
  }

  private static byte[] key(SnapshotRow snapshot) {
    return Table.SAFETY_SNAPSHOTS.key(snapshot.directory(), snapshot.id());
  }

  /** Whether the cluster has at least so many ordinary snapshots. */
  public static boolean hasOthers(Tables t, int count) {
    int total = SnapshotRow.head(t).count();
    return total >= count && total - all(t).size() >= count;
  }

  /** Whether a directory has at least so many ordinary snapshots. */
  static boolean hasOthers(Tables t, long directory, int count) {
    int total =
        t.keys(Table.SNAPSHOT_NAMES.key(directory), count + SnapshotRow.MAX_SAFETY_PER_DIRECTORY)
            .size();
    return total >= count && total - of(t, directory).size() >= count;
  }

  /** Whether a directory has a snapshot that cannot go with it. */
  public static boolean blockRemoval(Tables t, long directory) {
    return SnapshotRow.anyOf(t, directory)
        && (hasOthers(t, directory, 1)
            || !of(t, directory).stream().allMatch(row -> isRemovable(t, row)));
  }

  /** Whether a name belongs to a safety snapshot that a user owns. */
  public static boolean isOwnedBy(Tables t, long directory, String name, int uid) {
    SnapshotRow snapshot = SnapshotRow.byName(t, directory, name);
    SafetyDetails details =
        snapshot != null && includes(t, snapshot) ? SafetyDetails.of(t, snapshot) : null;
    return details != null && details.uid() == uid;
  }

  /** A restore or a transfer holds the snapshot that it reads. */
  public static boolean isRemovable(Tables t, Row row) {
    SnapshotRow snapshot = snapshot(t, row);
    return ProtectionRow.of(t, new Target(snapshot.directory(), snapshot.name())).holds().isEmpty();
  }

  public static SnapshotRow snapshot(Tables t, Row row) {
    return Objects.requireNonNull(SnapshotRow.byId(t, row.id));
  }

  static void forget(Changes c, SnapshotRow snapshot) {
    if (includes(c, snapshot)) {
      c.delete(key(snapshot));
    }
  }
}
