package dev.ashlar.master.state.migration;

import dev.ashlar.master.state.table.OldLevel;
import dev.ashlar.protocol.message.RecoveryReply.BackupInfo;

/** What the restore of an earlier release's backup cannot bring back from the disks. */
public final class OldBackups {
  private OldBackups() {}

  public static boolean losesLaterLocks(BackupInfo backup) {
    return backup.featureLevel() < OldLevel.BUCKET_HISTORY;
  }

  /** Whether certificates and S3 keys that were invalidated after the backup are valid again. */
  public static boolean losesLaterRevocations(BackupInfo backup) {
    return backup.featureLevel() < OldLevel.RECOVERY_NOTES;
  }
}
