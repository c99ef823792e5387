package dev.ashlar.maintenance;

import dev.ashlar.client.ClusterAdmin;
import dev.ashlar.client.DiskBackups;
import dev.ashlar.master.backup.BackupFile;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.RecoveryReply;
import dev.ashlar.protocol.message.RecoveryReply.BackupInfo;
import dev.ashlar.protocol.message.RecoveryReply.BackupPage;
import dev.ashlar.protocol.message.RecoveryRequest;
import java.io.IOException;
import java.time.Duration;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stores a backup of the metadata as a file on the cluster's own disks, and tells each disk where
 * it is. This serves clusters that have turned their archive off.
 */
public final class StoredBackup {
  private static final Logger LOG = LoggerFactory.getLogger(StoredBackup.class);

  private StoredBackup() {}

  /**
   * Takes a backup and publishes it.
   *
   * @param id a random number
   * @param pin how long the backup keeps its data
   * @param warnings receives a message for each disk that did not store the manifest
   */
  public static BackupInfo take(
      ClusterAdmin admin, long id, Duration pin, Consumer<String> warnings) throws IOException {
    return take(admin, id, pin, warnings, _ -> {});
  }

  /** The same, and reports the bytes of metadata as it reads them. */
  public static BackupInfo take(
      ClusterAdmin admin, long id, Duration pin, Consumer<String> warnings, LongConsumer progress)
      throws IOException {
    BackupFile.Pages pages =
        page ->
            BackupFile.withoutKeys(
                admin.recovery(new RecoveryRequest.ReadBackup(id, page), BackupPage.class));
    DiskBackups backups = admin.diskBackups();
    var _ =
        backups.publish(); // the backup that will remain must be known before the other one goes
    BackupInfo info;
    try {
      info = backups.store(id, out -> BackupFile.write(out, pages.reporting(progress)));
    } catch (IOException e) {
      unpinUnlessKept(admin, id);
      throw e;
    }
    backups.publish().forEach(warnings);
    var _ =
        admin.recovery(new RecoveryRequest.PinBackup(id, pin.toMillis()), MasterReply.Done.class);
    return info;
  }

  /** Releases the pin of a failed backup, so that retries do not exhaust the pins. */
  private static void unpinUnlessKept(ClusterAdmin admin, long id) {
    try {
      RecoveryReply.Protection all = admin.protection();
      if (all.pins().stream().anyMatch(pin -> pin.backup() == id)
          && all.backups().stream().noneMatch(backup -> backup.backup() == id)) {
        var _ = admin.recovery(new RecoveryRequest.PinBackup(id, 0), MasterReply.Done.class);
      }
    } catch (AshlarException e) {
      LOG.debug("The pin of a failed backup is left to expire: {}", e.getMessage());
    }
  }
}
