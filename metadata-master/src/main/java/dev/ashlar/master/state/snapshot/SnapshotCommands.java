package dev.ashlar.master.state.snapshot;

import dev.ashlar.master.state.log.ContentLogCommand;
import dev.ashlar.master.state.protection.ProtectionGuard;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Continuation;
import dev.ashlar.master.state.table.ExtentRows;
import dev.ashlar.master.state.table.ExtentRows.FileMap;
import dev.ashlar.master.state.table.HistorySweep;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.ProtectionRow.Target;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.SafetyDetails;
import dev.ashlar.master.state.table.SnapshotRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.master.state.table.UsageLedger;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.SnapshotNames;
import dev.ashlar.protocol.message.ErrorReply;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.protocol.message.TreeReply;
import java.util.List;
import java.util.Objects;

/** Creates and deletes directory snapshots. */
public record SnapshotCommands(Changes c) {

  /** Half of the slots, so that a free slot is found quickly and is not reused soon. */
  static final int MAX_SNAPSHOTS = 16_384;

  /** The value of RETAINED_FILES. */
  record RetainedRow(long bytes) {}

  public Message create(TreeCommand.CreateSnapshot m) {
    check(m);
    SnapshotRow replaced = SnapshotRow.byId(c, m.replaces());
    if (m.replaces() == 0 || (replaced != null && SafetySnapshots.includes(c, replaced))) {
      requireRoom(m.directory());
    }
    return createChecked(m);
  }

  Message createBeyondLimits(TreeCommand.CreateSnapshot m) {
    check(m);
    return createChecked(m);
  }

  private Message createChecked(TreeCommand.CreateSnapshot m) {
    SnapshotRow replaced = m.replaces() == 0 ? null : SnapshotRow.byId(c, m.replaces());
    if (m.replaces() != 0 && (replaced == null || replaced.directory() != m.directory())) {
      throw new Refusal(
          ErrorCode.CONFLICT,
          Inodes.path(c, m.directory())
              + ": another command has removed the snapshot that this one replaces");
    }
    ReceiveFence.check(c, m, replaced);
    SnapshotFence.Obstacles obstacles = SnapshotFence.obstacles(c, m.directory());
    if (!obstacles.journals().isEmpty()) {
      SnapshotFence.raise(c, obstacles.fenced()); // not a refusal, which would undo this
      return new ErrorReply(
          ErrorCode.RETRY,
          "The snapshot waits for the journal of inode "
              + obstacles.journals().getFirst().inode()
              + "; see 'ashlar journal list'");
    }
    SnapshotFence.lower(c, m.directory());
    if (replaced != null) {
      delete(replaced);
    }
    SnapshotRow.Head head = SnapshotRow.head(c);
    int slot = head.lastSlot();
    do {
      slot = slot % SnapshotIds.MAX_SLOT + 1;
    } while (c.bytes(Table.SNAPSHOT_SLOTS.key(slot)) != null);
    SnapshotRow row =
        new SnapshotRow(
            c.counters().nextEpoch(),
            slot,
            m.directory(),
            m.name(),
            m.guid(),
            c.nowNs(),
            c.cluster().nextInode(),
            0);
    ReceiveFence.created(c, row);
    c.put(row.key(), row);
    c.put(Table.SNAPSHOT_NAMES.key(row.directory(), row.name()), new SnapshotRow.Ref(row.id()));
    c.put(Table.SNAPSHOT_SLOTS.key(slot), new SnapshotRow.Ref(row.id()));
    c.put(
        Table.SNAPSHOT_HEAD.key(), new SnapshotRow.Head(head.count() + 1, slot, head.heldBytes()));
    return new TreeReply.SnapshotPage(List.of(describe(c, row)), 0);
  }

  private void check(TreeCommand.CreateSnapshot m) {
    Inodes.directory(c, m.directory());
    if (!SnapshotNames.isValid(m.name())) {
      throw new Refusal(ErrorCode.INVALID, "The name of a snapshot " + SnapshotNames.RULE);
    }
    UsageLedger.requireCounted(c);
    if (SnapshotRow.byName(c, m.directory(), m.name()) != null) {
      throw new Refusal(
          ErrorCode.EXISTS,
          Inodes.path(c, m.directory()) + "@" + m.name() + " already exists: choose another name");
    }
  }

  void requireRoom(long directory) {
    if (SafetySnapshots.hasOthers(c, MAX_SNAPSHOTS)
        || SafetySnapshots.hasOthers(c, directory, SnapshotRow.MAX_PER_DIRECTORY)) {
      throw new Refusal(
          ErrorCode.TOO_LARGE,
          "A directory can have "
              + SnapshotRow.MAX_PER_DIRECTORY
              + " snapshots, and a cluster "
              + MAX_SNAPSHOTS
              + ": remove some first");
    }
  }

  public static TreeReply.Snapshot describe(Tables t, SnapshotRow row) {
    return new TreeReply.Snapshot(
        row.id(),
        row.directory(),
        Objects.requireNonNullElseGet(
            SafetyDetails.formerPath(t, row), () -> Inodes.path(t, row.directory())),
        row.name(),
        row.root(),
        row.guid(),
        row.createdNs(),
        row.heldBytes());
  }

  public void delete(SnapshotRow row) {
    ProtectionGuard.requireRemovable(c, new Target(row.directory(), row.name()));
    addHeldBytes(row, -row.heldBytes());
    SnapshotRow.Head head = SnapshotRow.head(c);
    c.put(
        Table.SNAPSHOT_HEAD.key(),
        new SnapshotRow.Head(head.count() - 1, head.lastSlot(), head.heldBytes()));
    ReceiveFence.deleted(c, row);
    SafetySnapshots.forget(c, row);
    if (c.has(FeatureLevel.PRIVATE_SAFETY_SNAPSHOTS)) {
      c.delete(SafetyDetails.key(row.id()));
    }
    c.delete(row.key());
    c.delete(Table.SNAPSHOT_NAMES.key(row.directory(), row.name()));
    c.delete(Table.SNAPSHOT_SLOTS.key(row.slot()));
    c.cleanUpLater(new Continuation.SweepSnapshot(row.id()));
  }

  private void addHeldBytes(SnapshotRow row, long bytes) {
    SnapshotRow.Head head = SnapshotRow.head(c);
    c.put(row.key(), row.withHeldBytes(row.heldBytes() + bytes));
    c.put(
        Table.SNAPSHOT_HEAD.key(),
        new SnapshotRow.Head(head.count(), head.lastSlot(), head.heldBytes() + bytes));
  }

  /** Cleans up after a deleted snapshot. Storing a file's map queues it for reclamation. */
  public void sweep(Continuation.SweepSnapshot m) {
    boolean done =
        c.forEachKey(
            Table.RETAINED_FILES.key(m.id()),
            key -> {
              c.delete(key);
              FileMap map = c.fileMap(Keys.number(key, 1));
              if (map != null) {
                c.fileMaps().put(Keys.number(key, 1), map);
              }
            });
    if (!done || !HistorySweep.run(c, m.id())) {
      c.cleanUpLater(m);
    }
  }

  /**
   * Records which snapshots keep a file's data, and stops examining the file until that changes.
   */
  public void retain(ContentLogCommand.Retained m) {
    boolean settled = m.deleted() || ExtentRows.Stamp.of(c, m.inode()) == m.stamp();
    for (int i = 0; i < m.snapshots().length; i++) {
      SnapshotRow snapshot = SnapshotRow.byId(c, m.snapshots()[i]);
      settled &= snapshot != null;
      if (snapshot != null) {
        addHeldBytes(
            snapshot, m.bytes()[i] - retainedBytes(c, snapshot.id(), m.inode(), m.deleted()));
        c.put(retainedKey(snapshot.id(), m.inode(), m.deleted()), new RetainedRow(m.bytes()[i]));
      }
    }
    if (settled) {
      c.delete((m.deleted() ? Table.DELETED_FILES : Table.REWRITTEN_FILES).key(m.inode()));
    }
  }

  /** The bytes that a snapshot keeps of a file: current extents if deleted, else retired ones. */
  public static long retainedBytes(Tables t, long snapshot, long inode, boolean deleted) {
    RetainedRow row = t.get(RetainedRow.class, retainedKey(snapshot, inode, deleted));
    return row == null ? 0 : row.bytes;
  }

  private static byte[] retainedKey(long snapshot, long inode, boolean deleted) {
    return Table.RETAINED_FILES.key(snapshot, inode, deleted ? 1 : 0);
  }
}
