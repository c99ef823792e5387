package dev.ashlar.client;

import dev.ashlar.client.internal.backup.ArchiveDownload;
import dev.ashlar.client.internal.backup.BackupDownload;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.message.BackupManifest;
import dev.ashlar.protocol.security.Credentials;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.function.Consumer;
import java.util.zip.InflaterOutputStream;
import org.jspecify.annotations.Nullable;

/**
 * Reads the metadata that a cluster's own disks have: the archive, or a backup of an old release.
 */
public final class DiskBackups {
  private static final int BUFFER_BYTES = 1 << 20;

  private DiskBackups() {}

  /**
   * Writes the newest state that the disks have to a file, without any master. That is normally a
   * copy of the archive.
   *
   * @param servers the addresses of the chunk servers
   * @param credentials those of an admin; null without TLS
   * @param warnings receives a message for each non-fatal problem
   */
  public static void download(
      List<String> servers, @Nullable Credentials credentials, Path file, Consumer<String> warnings)
      throws IOException {
    try (BackupDownload download = new BackupDownload(RealWorld.INSTANCE, credentials, warnings)) {
      List<BackupManifest.Backup> backups = download.find(servers);
      ArchiveDownload archive = download.archive();
      long archivedMs = archive.newestMs();
      boolean archiveTried = false;
      for (BackupManifest.Backup backup : backups) {
        if (!archiveTried && archivedMs >= backup.info().timeMs()) {
          archiveTried = true;
          if (archive.copyTo(file)) {
            return;
          }
        }
        try (OutputStream out =
            new InflaterOutputStream(
                new BufferedOutputStream(Files.newOutputStream(file), BUFFER_BYTES))) {
          download.copy(backup, out);
          return;
        } catch (AshlarException e) {
          if (e.code() != ErrorCode.DATA_LOST) {
            throw e;
          }
          warnings.accept(
              "The backup of "
                  + Instant.ofEpochSecond(backup.info().timeMs() / 1000)
                  + " is unreadable: "
                  + e.getMessage());
        }
      }
      if (!archiveTried && archive.copyTo(file)) {
        return;
      }
      boolean none = backups.isEmpty() && archivedMs == 0;
      throw new AshlarException(
          none ? ErrorCode.NOT_FOUND : ErrorCode.DATA_LOST,
          "These disks have no "
              + (none ? "" : "readable ")
              + "backup of the metadata: name more chunk servers, or use 'ashlar metadata restore' with a backup file");
    }
  }
}
