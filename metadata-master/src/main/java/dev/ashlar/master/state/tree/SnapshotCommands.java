package dev.ashlar.master.state.tree;

import dev.ashlar.master.state.ContentLogCommand;
import dev.ashlar.master.state.posix.ClientLeases;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Continuation;
import dev.ashlar.master.state.table.ExtentRows;
import dev.ashlar.master.state.table.ExtentRows.FileMap;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.ProtectionRow.Target;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.RowHistory;
import dev.ashlar.master.state.table.SafetyDetails;
import dev.ashlar.master.state.table.SnapshotRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.master.state.table.UsageLedger;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.SnapshotNames;
import dev.ashlar.protocol.message.ErrorReply;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.protocol.message.TreeReply;
import java.util.List;
import java.util.Objects;

/** Creates and deletes directory snapshots. */
public record SnapshotCommands(Changes c) {
  /** Limited, because each version of a file slows down reads of its older versions. */
  static final int MAX_PER_DIRECTORY = 1_024;

  /** Half of the slots, so that a free slot is found quickly and is not reused soon. */
  static final int MAX_SNAPSHOTS = 16_384;

  /** The value of RETAINED_FILES. */
  record RetainedRow(long bytes) {}

  public Message apply(TreeCommand command) {
    ProtectionCommands protections = new ProtectionCommands(c);
    return switch (command) {
      case TreeCommand.CreateSnapshot m -> create(m);
      case TreeCommand.CreateLockedSnapshot m -> {
        Message reply = create(m.snapshot());
        if (reply instanceof TreeReply.SnapshotPage) {
          protections.lock(new Target(m.directory(), m.snapshot().name()), m.termMs(), m.now());
        }
        yield reply;
      }
      case TreeCommand.CreateSafetySnapshot m -> new SafetySnapshots(c).create(m);
      case TreeCommand.LockSnapshot m ->
          done(() -> protections.lock(new Target(m.directory(), m.name()), m.termMs(), m.now()));
      case TreeCommand.HoldSnapshot m ->
          done(() -> protections.hold(new Target(m.directory(), m.name()), m.holder(), m.note()));
      case TreeCommand.HoldSnapshotForSend m -> {
        ClientLeases.require(c, m.clientLease(), c.owner().client());
        yield done(
            () -> protections.holdForSend(new Target(m.directory(), m.name()), m.clientLease()));
      }
      case TreeCommand.ReleaseSnapshot m ->
          done(() -> protections.release(new Target(m.directory(), m.name()), m.holder()));
      case TreeCommand.DeleteSnapshot m -> {
        delete(named(c, m.directory(), m.name()));
        yield new MasterReply.Done();
      }
      case TreeCommand.SetSchedule m -> done(() -> Schedules.set(c, m));
      case TreeCommand.ConfigureSchedule m -> done(() -> Schedules.set(c, m));
      case TreeCommand.SetQuota m -> new Quotas(c).set(m, false);
      case TreeCommand.SetReplicatedQuota m -> new Quotas(c).set(m.quota(), true);
      case TreeCommand.LiftReplicatedQuota m ->
          done(() -> new Quotas(c).liftReplicated(m.directory()));
      case TreeCommand.Overdraw m -> Overdrafts.set(c, m);
      case TreeCommand.RestoreSchedule m -> FrozenSettings.restoreSchedule(c, m);
      case TreeCommand.CreateSnapshotSet _ ->
          throw new IllegalArgumentException("SnapshotSets applies this command");
      case TreeCommand.PutSiteJob m -> done(() -> SiteJobTable.put(c, m.job()));
      case TreeCommand.RemoveSiteJob m -> done(() -> SiteJobTable.remove(c, m.name()));
      case TreeCommand.Demote m -> done(() -> new ReplicaRoles(c).demote(m));
      case TreeCommand.Reinstate m -> done(() -> new ReplicaRoles(c).reinstate(m));
    };
  }

  private static Message done(Runnable change) {
    change.run();
    return new MasterReply.Done();
  }

  /** Refuses until the first usage count after an upgrade has finished. */
  public static void requireCounted(Tables t) {
    if (UsageLedger.cursor(t) != UsageLedger.COUNTED) {
      throw new Refusal(
          ErrorCode.RETRY, "The masters are still counting the files after an upgrade");
    }
  }

  static SnapshotRow named(Tables t, long directory, String name) {
    SnapshotRow snapshot = SnapshotRow.byName(t, directory, name);
    if (snapshot == null) {
      throw new Refusal(
          ErrorCode.NOT_FOUND,
          Inodes.path(t, directory)
              + " has no snapshot '"
              + name
              + "': see 'ashlar snapshot list'");
    }
    return snapshot;
  }

  private Message create(TreeCommand.CreateSnapshot m) {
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
    requireCounted(c);
    if (SnapshotRow.byName(c, m.directory(), m.name()) != null) {
      throw new Refusal(
          ErrorCode.EXISTS,
          Inodes.path(c, m.directory()) + "@" + m.name() + " already exists: choose another name");
    }
  }

  void requireRoom(long directory) {
    if (SafetySnapshots.hasOthers(c, MAX_SNAPSHOTS)
        || SafetySnapshots.hasOthers(c, directory, MAX_PER_DIRECTORY)) {
      throw new Refusal(
          ErrorCode.TOO_LARGE,
          "A directory can have "
              + MAX_PER_DIRECTORY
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

  void delete(SnapshotRow row) {
    ProtectionGuard.requireRemovable(c, new Target(row.directory(), row.name()));
    addHeldBytes(row, -row.heldBytes());
    SnapshotRow.Head head = SnapshotRow.head(c);
    c.put(
        Table.SNAPSHOT_HEAD.key(),
        new SnapshotRow.Head(head.count() - 1, head.lastSlot(), head.heldBytes()));
    ReceiveFence.deleted(c, row);
    new SafetySnapshots(c).forget(row);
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
    if (!done || !RowHistory.sweep(c, m.id())) {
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
