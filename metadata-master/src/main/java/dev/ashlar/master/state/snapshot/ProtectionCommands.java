package dev.ashlar.master.state.snapshot;

import dev.ashlar.master.state.catalog.VolumeTable;
import dev.ashlar.master.state.lease.Journals;
import dev.ashlar.master.state.protection.ProtectionGuard;
import dev.ashlar.master.state.protection.ReplicaRoles;
import dev.ashlar.master.state.protection.StoreNames;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.LockClock;
import dev.ashlar.master.state.table.LockTerm;
import dev.ashlar.master.state.table.ProtectionRow;
import dev.ashlar.master.state.table.ProtectionRow.Hold;
import dev.ashlar.master.state.table.ProtectionRow.Target;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.EntryRow;
import dev.ashlar.master.state.table.SnapshotRow;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.SnapshotNames;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.codec.RecordCodec;
import dev.ashlar.protocol.internal.names.ReceiveMarker;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.ClockReading;
import dev.ashlar.protocol.message.FileType;
import dev.ashlar.protocol.message.JobNote;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.protocol.message.VolumeLabel;
import dev.ashlar.protocol.message.VolumeRow;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Sets and ends the locks and holds of snapshots. {@link ProtectionGuard} enforces them. */
public record ProtectionCommands(Changes c) {
  private static final int MAX_NAMED_HOLDS = 16;
  private static final int MAX_SEND_HOLDS = 64;
  private static final int MAX_NOTE_BYTES = 512;

  /** The limit on locks, which leaves snapshots and holds free for restores and replication. */
  private static final int MAX_LOCKED = SnapshotRow.MAX_PER_DIRECTORY - 16;

  private static final int MAX_LOCKED_IN_ALL = SnapshotCommands.MAX_SNAPSHOTS - 1_024;

  /** The prefix of the holds of running sends. Users cannot put '#' in a holder's name. */
  private static final String SEND_HOLDER = "send#";

  public void lock(Target target, long termMs, ClockReading now) {
    ProtectionRow row = protectable(target);
    if (target.isOfVolume()) {
      requireIdle(target);
    }
    new SafetySnapshotCommands(c).keep(target);
    if (row.lock() == null) {
      requireRoom(ProtectionRow.siblings(target), MAX_LOCKED, "This directory or volume has ");
      if (!target.isOfVolume() && SafetySnapshots.hasOthers(c, MAX_LOCKED_IN_ALL + 1)) {
        throw new Refusal(
            ErrorCode.TOO_LARGE,
            "A cluster with over "
                + MAX_LOCKED_IN_ALL
                + " snapshots locks no more: remove some first");
      }
    }
    LockTerm term = LockTerm.fromCurrentClock(LockClock.advance(c, now), termMs);
    LockTerm old = row.lock();
    if (old != null && term.dateMs() < old.dateMs() && term.maxRunningMs() < old.maxRunningMs()) {
      throw ProtectionRow.locked(c, target, old, "a lock can only be extended");
    }
    new ProtectionRow(old == null ? term : old.extendedTo(term), row.holds()).store(c, target);
  }

  /** Refuses a volume snapshot with a writer or a hard link, which could bypass the lock. */
  private void requireIdle(Target target) {
    long inode = Inodes.entry(c, target.directory(), target.name()).inode();
    if (c.has(FeatureLevel.VOLUME_ROWS)
        && c.bytes(Inodes.xattrKey(inode, VolumeLabel.ATTRIBUTE)) != null
        && new VolumeTable(c).file(inode) == null) {
      throw new Refusal(
          ErrorCode.CONFLICT,
          "Snapshot "
              + target.name()
              + " came with a copy of its directory, and nothing would guard its data yet: lock a snapshot of that directory");
    }
    if (c.lease(inode) != null
        || (c.isBeingEdited(inode) && !c.isBeingReplaced(inode))
        || Journals.openOf(c, inode) != null
        || Inodes.existing(c, inode).attr().links() > 1) {
      throw new Refusal(
          ErrorCode.CONFLICT,
          "Snapshot "
              + target.name()
              + " cannot be locked while its file is open for writing or has a hard link");
    }
  }

  /** Advances the lock clock, and removes those of the given locks that have ended. */
  public void endLocks(ClockReading now, List<Target> due) {
    LockClock clock = LockClock.advance(c, now);
    for (Target target : due) {
      ProtectionRow row = ProtectionRow.of(c, target);
      if (row.lock() != null && row.lock().hasEnded(clock)) {
        new ProtectionRow(null, row.holds()).store(c, target);
      }
    }
  }

  public void hold(Target target, String holder, String note, @Nullable JobNote given) {
    JobNote job = c.has(FeatureLevel.JOB_NOTES) ? given : null;
    if (!SnapshotNames.isValid(holder)) {
      throw new Refusal(ErrorCode.INVALID, "The name of a holder " + SnapshotNames.RULE);
    }
    if (note.getBytes(StandardCharsets.UTF_8).length > MAX_NOTE_BYTES
        || (job != null && RecordCodec.encode(job).length > MAX_NOTE_BYTES)) {
      throw new Refusal(
          ErrorCode.TOO_LARGE, "The note of a hold has at most " + MAX_NOTE_BYTES + " bytes");
    }
    new SafetySnapshotCommands(c).keep(target);
    Hold hold = new Hold(holder, note, 0, job);
    add(target, hold, MAX_NAMED_HOLDS);
    new ReplicaRoles(c).held(target, hold);
  }

  public void holdForSend(Target target, long clientLease) {
    byte[] key = Table.SEND_HOLDS.key(clientLease);
    if (c.bytes(key) != null) {
      throw new Refusal(
          ErrorCode.INVALID, "Client lease " + clientLease + " has held a snapshot already");
    }
    add(target, new Hold(SEND_HOLDER + clientLease, "", clientLease, null), MAX_SEND_HOLDS);
    c.put(key, target);
  }

  private void add(Target target, Hold hold, int limit) {
    ProtectionRow row = protectable(target);
    List<Hold> others =
        row.holds().stream().filter(other -> !other.holder().equals(hold.holder())).toList();
    boolean named = hold.clientLease() == 0;
    if (others.stream().filter(other -> (other.clientLease() == 0) == named).count() >= limit) {
      throw new Refusal(
          ErrorCode.TOO_LARGE,
          "Snapshot " + target.operand(c) + " has " + limit + " holds already: release one first");
    }
    new ProtectionRow(row.lock(), Stream.concat(others.stream(), Stream.of(hold)).toList())
        .store(c, target);
  }

  public void release(Target target, String holder) {
    requireSnapshot(target);
    if (!remove(target, hold -> hold.holder().equals(holder))) {
      throw new Refusal(
          ErrorCode.NOT_FOUND, "Snapshot " + target.operand(c) + " has no hold of that name");
    }
    new ReplicaRoles(c).released(target, holder);
  }

  /** Ends the hold of a client lease, if it has one. */
  public void clientLeaseEnded(long clientLease) {
    Target target = c.get(Target.class, Table.SEND_HOLDS.key(clientLease));
    if (target != null) {
      c.delete(Table.SEND_HOLDS.key(clientLease));
      var _ = remove(target, hold -> hold.clientLease() == clientLease);
    }
  }

  private boolean remove(Target target, Predicate<Hold> ended) {
    ProtectionRow row = ProtectionRow.of(c, target);
    List<Hold> kept = row.holds().stream().filter(ended.negate()).toList();
    new ProtectionRow(row.lock(), kept).store(c, target);
    return kept.size() < row.holds().size();
  }

  /** Returns a snapshot's row, after checking that it exists and may be locked or held. */
  private ProtectionRow protectable(Target target) {
    requireSnapshot(target);
    if (target.name().substring(target.name().indexOf('@') + 1).equals(ReceiveMarker.NAME)) {
      throw new Refusal(
          ErrorCode.INVALID,
          ReceiveMarker.NAME
              + " marks an unfinished transfer, and cannot be locked or held: choose another snapshot");
    }
    if (new StoreNames(c).isReserved(target.directory(), target.name())) {
      throw new Refusal(
          ErrorCode.INVALID, target.name() + " is no snapshot, and cannot be locked or held");
    }
    if (target.isOfVolume()) {
      requireLiveVolume(target);
    }
    ProtectionRow row = ProtectionRow.of(c, target);
    if (target.isOfVolume() && row.equals(ProtectionRow.NONE)) {
      // Volume snapshots are unlimited, so protected ones get the limits of directories.
      Caller caller = c.caller();
      requireRoom(
          ProtectionRow.siblings(target), SnapshotRow.MAX_PER_DIRECTORY, "This volume has ");
      requireRoom(
          Table.SNAPSHOT_PROTECTIONS.key(target.directory()),
          caller != null && caller.isRestricted()
              ? TreeCommand.CreateSnapshot.UNRESERVED
              : SnapshotCommands.MAX_SNAPSHOTS,
          "The volumes have ");
    }
    return row;
  }

  /** The protection is kept under the snapshot's name, which must therefore stay. */
  private void requireLiveVolume(Target target) {
    VolumeTable volumes = new VolumeTable(c);
    VolumeRow volume = volumes.ofFile(Inodes.entry(c, target.directory(), target.name()).inode());
    if (volume != null) {
      volumes.requireSettled(volumes.require(volume.id(), volume.log(), VolumeRow.State.LIVE));
    }
  }

  private void requireRoom(byte[] prefix, int limit, String subject) {
    if (c.keys(prefix, limit).size() == limit) {
      throw new Refusal(
          ErrorCode.TOO_LARGE,
          subject
              + limit
              + " locked or held snapshots already: release a hold, or wait for a lock to end");
    }
  }

  private void requireSnapshot(Target target) {
    if (!target.isOfVolume()) {
      var _ = Inodes.snapshot(c, target.directory(), target.name());
      return;
    }
    EntryRow entry = Inodes.entryIfValid(c, target.directory(), target.name());
    if (entry == null || entry.type() != FileType.FILE) {
      throw new Refusal(
          ErrorCode.NOT_FOUND, "There is no such snapshot of a volume: see 'ashlar volume info'");
    }
    if (!Inodes.isVolumeDirectory(c, target.directory())) {
      throw new Refusal(
          ErrorCode.PERMISSION,
          "Locking or holding "
              + target.name()
              + " needs its file to be in "
              + VolumeFiles.DIRECTORY
              + ", and that not to be a symbolic link");
    }
  }
}
