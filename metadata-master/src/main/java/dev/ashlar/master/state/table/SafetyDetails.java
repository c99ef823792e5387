package dev.ashlar.master.state.table;

import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.SnapshotIds;
import org.jspecify.annotations.Nullable;

/**
 * The owner and the cause of a safety snapshot. The row stays if a hold or a lock makes the
 * snapshot an ordinary one, so the snapshot stays private. Fields may only be appended.
 *
 * @param uid the only user besides the superuser who can enter the snapshot
 * @param taker the name of the limited credentials that have taken it; empty for all others
 * @param deletedEntries the number of entries that its command was about to delete
 * @param lostBytes the length of the files that its command was about to delete or replace
 * @param omitsVolumes whether the snapshot lacks the directory of the volumes, whose overwritten
 *     blocks it would otherwise keep
 * @param formerPath empty while the snapshot's directory exists; then the path that it had last
 * @param job is equal for the runs of one command line; 0 for a run that is never routine
 */
public record SafetyDetails(
    int uid,
    String taker,
    long deletedEntries,
    long lostBytes,
    boolean omitsVolumes,
    String formerPath,
    long job) {
  private static final SafetyDetails OF_LEVEL_7 = new SafetyDetails(0, "", 0, 0, false, "", 0);

  public SafetyDetails withFormerPath(String path) {
    return new SafetyDetails(uid, taker, deletedEntries, lostBytes, omitsVolumes, path, job);
  }

  /** Returns null unless the snapshot has outlived its directory. */
  public static @Nullable String formerPath(Tables t, SnapshotRow snapshot) {
    SafetyDetails details = t.inode(snapshot.directory()) == null ? of(t, snapshot) : null;
    return details == null ? null : details.formerPath;
  }

  public static byte[] key(long snapshot) {
    return Table.SAFETY_DETAILS.key(snapshot);
  }

  /** Returns null for a snapshot that is not private. */
  public static @Nullable SafetyDetails of(Tables t, SnapshotRow snapshot) {
    if (t.level() < FeatureLevel.PRIVATE_SAFETY_SNAPSHOTS) {
      return null;
    }
    SafetyDetails stored = t.get(SafetyDetails.class, key(snapshot.id()));
    return stored == null
            && t.bytes(Table.SAFETY_SNAPSHOTS.key(snapshot.directory(), snapshot.id())) != null
        ? OF_LEVEL_7
        : stored;
  }

  /** Whether an inode number belongs to a private snapshot. */
  public static boolean isPrivate(Tables t, long id) {
    SnapshotRow snapshot =
        SnapshotIds.isFrozen(id) ? SnapshotRow.bySlot(t, SnapshotIds.slot(id)) : null;
    return snapshot != null && of(t, snapshot) != null;
  }
}
