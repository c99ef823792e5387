package dev.ashlar.master.state.log;

import dev.ashlar.protocol.codec.Tag;
import dev.ashlar.protocol.message.RecoveryReply;

/**
 * The leader's commands on metadata backups, which are named by the random id that their reader
 * chose.
 */
public sealed interface BackupLogCommand extends LogCommand.Backup {
  /** Pins all chunks, including future ones, before the backup's view of the store is opened. */
  @Tag(3110)
  record BeginPin(long backup, long forNs) implements BackupLogCommand {}

  /**
   * Sets the remaining time of a pin, and limits it to the chunks that exist. Ignored if it has
   * ended.
   */
  @Tag(3111)
  record RenewPin(long backup, long forNs) implements BackupLogCommand {}

  @Tag(3112)
  record EndPin(long backup) implements BackupLogCommand {}

  /** Ends a pin for lack of space, and records that for the health checks of later leaders. */
  @Tag(3114)
  record ReleasePin(long backup) implements BackupLogCommand {}

  /**
   * Drops the backups on the disks that are older than the base of the archive, with their pins.
   */
  @Tag(6600)
  record DropDiskBackups(long beforeIndex) implements BackupLogCommand {}

  @Tag(3113)
  record Keep(KeptFile request) implements BackupLogCommand {}

  /** A file without a name that an old release has stored as a backup of the metadata. */
  record KeptFile(long backup, long inode, RecoveryReply.BackupInfo info) {}
}
