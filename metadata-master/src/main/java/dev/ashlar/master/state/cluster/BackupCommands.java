package dev.ashlar.master.state.cluster;

import dev.ashlar.master.state.file.FileContents;
import dev.ashlar.master.state.lease.Holds;
import dev.ashlar.master.state.log.BackupLogCommand;
import dev.ashlar.master.state.table.BackupPins;
import dev.ashlar.master.state.table.BackupPins.Pin;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Continuation;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.RecoveryReply.DiskBackup;
import java.util.List;
import java.util.Optional;

/**
 * Applies the commands on {@link BackupPins}, and on the backups that the cluster keeps on its
 * disks.
 */
public record BackupCommands(Changes c) {
  private static final int GENERATIONS = 2;

  /** Limited, because every command that deletes a chunk reads all pins. */
  private static final int MAX_PINS = 256;

  /** The backups on the cluster's own disks, newest first. */
  public static List<DiskBackup> stored(Tables t) {
    return t.rows(DiskBackup.class, Table.DISK_BACKUPS.key());
  }

  public void apply(BackupLogCommand command) {
    switch (command) {
      case BackupLogCommand.BeginPin m -> begin(m);
      case BackupLogCommand.RenewPin m ->
          find(m.backup())
              .ifPresent(pin ->
                  c.put(
                      pin.key(),
                      pin.with(
                          expiry(m.forNs()), Math.min(pin.nextChunk(), c.cluster().nextChunk()))));
      case BackupLogCommand.EndPin m -> find(m.backup()).ifPresent(this::end);
      case BackupLogCommand.ReleasePin m -> release(m.backup());
      case BackupLogCommand.Keep m -> keep(m.request());
      case BackupLogCommand.DropDiskBackups m ->
          dropStored(
              stored(c).stream()
                  .filter(backup -> backup.info().index() >= m.beforeIndex())
                  .count());
    }
  }

  private long expiry(long forNs) {
    return c.nowNs() + Math.min(forNs, Long.MAX_VALUE - c.nowNs());
  }

  private Optional<Pin> find(long backup) {
    return BackupPins.all(c).stream().filter(pin -> pin.backup() == backup).findFirst();
  }

  private void begin(BackupLogCommand.BeginPin m) {
    Pin begun = find(m.backup()).orElse(null);
    if (begun != null) {
      // A retry after a failover reads newer metadata, so the pin must cover all chunks again.
      c.put(
          begun.key(), begun.with(Math.max(begun.expiresNs(), expiry(m.forNs())), Long.MAX_VALUE));
      return;
    }
    if (BackupPins.all(c).size() >= MAX_PINS) {
      throw new Refusal(
          ErrorCode.TOO_LARGE,
          MAX_PINS
              + " backups are pinning their data already: back up less often, or with a shorter --pin");
    }
    Pin pin =
        new Pin(
            c.counters().nextEpoch(),
            m.backup(),
            c.nowNs(),
            expiry(m.forNs()),
            Long.MAX_VALUE,
            0,
            0);
    c.put(pin.key(), pin);
  }

  private void release(long backup) {

    find(backup)
        .ifPresent(pin -> {
          c.put(Table.PIN_RELEASE.key(), pin.releasedAt(c.nowNs()));
          end(pin);
        });
  }

  private void end(Pin pin) {
    c.delete(pin.key());
    c.cleanUpLater(new Continuation.SweepPin(pin.id()));
  }

  public void sweep(Continuation.SweepPin m) {
    if (!c.chunkChanges().sweepPin(m.id())) {
      c.cleanUpLater(m);
    }
  }

  /** Keeps a backup as a deleted, pinned file, whose chunks never move from under the manifest. */
  private void keep(BackupLogCommand.KeptFile m) {
    if (stored(c).stream().anyMatch(backup -> backup.inode() == m.inode())) {
      return;
    }
    InodeRow file = Inodes.file(c, m.inode());
    if (file.attr().links() > 0
        || file.attr().size() == 0
        || Holds.isHeld(c, m.inode())
        || c.isBeingEdited(m.inode())) {
      throw new Refusal(ErrorCode.INVALID, "A backup must be a complete, staged file");
    }
    c.put(Table.PINNED_MAPS.key(m.inode(), 0), new byte[0]);
    c.put(
        Table.DISK_BACKUPS.key(~c.counters().nextEpoch()),
        new DiskBackup(m.backup(), m.info(), m.inode(), file.attr().version(), file.attr().size()));
    new FileContents(c).deleteInode(file);
    dropStored(GENERATIONS);
  }

  private void dropStored(long kept) {
    c.all(DiskBackup.class, Table.DISK_BACKUPS.key()).stream()
        .skip(kept)
        .forEach(old -> {
          c.delete(old.key());
          c.delete(Table.PINNED_MAPS.key(old.row().inode(), 0));
          find(old.row().backup()).ifPresent(this::end);
        });
  }

  /** Drops all backups and pins after a restore, because their data may be gone by now. */
  public void dropAll() {
    dropStored(0);
    BackupPins.all(c).forEach(this::end);
    if (BackupPins.Release.last(c) != null) {
      c.delete(Table.PIN_RELEASE.key());
    }
  }
}
