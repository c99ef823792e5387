package dev.ashlar.master.state.table;

import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.SnapshotNames;
import java.util.Comparator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A directory snapshot, and the lookups of its tables. Fields may only be appended.
 *
 * @param id grows with each snapshot
 * @param slot its part of {@linkplain SnapshotIds inode numbers}, which a later snapshot may reuse
 * @param nextInode the snapshot has no inode with this number or a higher one
 * @param heldBytes the sum of its rows in RETAINED_FILES
 */
public record SnapshotRow(
    long id,
    int slot,
    long directory,
    String name,
    long guid,
    long createdNs,
    long nextInode,
    long heldBytes) {
  /** Limited, because each version of a file slows down reads of its older versions. */
  public static final int MAX_PER_DIRECTORY = 1_024;

  /** Safety snapshots come on top of the others. */
  public static final int MAX_SAFETY_PER_DIRECTORY = 256;

  /** The value of SNAPSHOT_NAMES and SNAPSHOT_SLOTS. */
  public record Ref(long id) {}

  /** The value of SNAPSHOT_HEAD. */
  public record Head(int count, int lastSlot, long heldBytes) {}

  public byte[] key() {
    return Table.SNAPSHOTS.key(~id);
  }

  /** The inode number of the directory inside this snapshot. */
  public long root() {
    return SnapshotIds.of(slot, directory);
  }

  public SnapshotRow withHeldBytes(long bytes) {
    return new SnapshotRow(id, slot, directory, name, guid, createdNs, nextInode, bytes);
  }

  public static Head head(Tables t) {
    return t.getOrDefault(Head.class, Table.SNAPSHOT_HEAD.key(), new Head(0, 0, 0));
  }

  public static @Nullable SnapshotRow byId(Tables t, long id) {
    return t.get(SnapshotRow.class, Table.SNAPSHOTS.key(~id));
  }

  public static @Nullable SnapshotRow bySlot(Tables t, int slot) {
    return follow(t, Table.SNAPSHOT_SLOTS.key(slot));
  }

  public static @Nullable SnapshotRow byName(Tables t, long directory, String name) {
    return SnapshotNames.isValid(name)
        ? follow(t, Table.SNAPSHOT_NAMES.key(directory, name))
        : null;
  }

  private static @Nullable SnapshotRow follow(Tables t, byte[] key) {
    Ref ref = t.get(Ref.class, key);
    return ref == null ? null : byId(t, ref.id);
  }

  /** Up to {@code limit} snapshots with a lower id, newest first. */
  public static List<SnapshotRow> before(Tables t, long id, int limit) {
    return t.rows(
        SnapshotRow.class, Table.SNAPSHOTS.key(), Keys.next(Table.SNAPSHOTS.key(~id)), limit);
  }

  public static @Nullable SnapshotRow newestBefore(Tables t, long id) {
    return before(t, id, 1).stream().findFirst().orElse(null);
  }

  public static boolean anyOf(Tables t, long directory) {
    return !t.keys(Table.SNAPSHOT_NAMES.key(directory), 1).isEmpty();
  }

  /** The ids of the snapshots of a directory, newest first. */
  public static List<Long> idsOf(Tables t, long directory) {
    return t.rows(Ref.class, Table.SNAPSHOT_NAMES.key(directory)).stream()
        .map(Ref::id)
        .sorted(Comparator.reverseOrder())
        .toList();
  }
}
