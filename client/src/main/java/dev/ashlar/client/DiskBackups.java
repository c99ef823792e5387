package dev.ashlar.client;

import dev.ashlar.client.internal.backup.ArchiveDownload;
import dev.ashlar.client.internal.backup.BackupDownload;
import dev.ashlar.client.internal.backup.BackupUpload;
import dev.ashlar.client.internal.backup.ManifestPublisher;
import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.message.BackupManifest;
import dev.ashlar.protocol.message.RecoveryReply;
import dev.ashlar.protocol.security.Credentials;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.function.Consumer;
import java.util.zip.Deflater;
import java.util.zip.DeflaterOutputStream;
import java.util.zip.InflaterOutputStream;
import org.jspecify.annotations.Nullable;

/**
 * The metadata backups on a cluster's own disks. The caller supplies and interprets their bytes,
 * which are compressed here. Get this object from {@link ClusterAdmin#diskBackups}. Thread-safe.
 */
public final class DiskBackups {
  private static final int BUFFER_BYTES = 1 << 20;

  /** Writes the bytes of a backup, and returns its description. */
  @FunctionalInterface
  public interface Source {
    RecoveryReply.BackupInfo writeTo(OutputStream target) throws IOException;
  }

  private final ClientServices services;
  private final ClusterAdmin admin;

  DiskBackups(ClientServices services, ClusterAdmin admin) {
    this.services = services;
    this.admin = admin;
  }

  /**
   * Stores a backup, which replaces all but the previous one. Call {@link #publish} afterwards.
   *
   * @param backup the id under which the source reads it
   */
  public RecoveryReply.BackupInfo store(long backup, Source source) throws IOException {
    try (BackupUpload upload = new BackupUpload(services);
        Deflater deflater = new Deflater(Deflater.BEST_SPEED)) {
      DeflaterOutputStream compressed = new DeflaterOutputStream(upload, deflater, BUFFER_BYTES);
      RecoveryReply.BackupInfo info = source.writeTo(compressed);
      compressed.finish();
      upload.keep(backup, info);
      return info;
    }
  }

  /** Writes the backup manifest to the disks. Returns a message for each disk that failed. */
  public List<String> publish() throws AshlarException {
    List<RecoveryReply.DiskBackup> backups = admin.storedProtection().backups();
    return backups.isEmpty()
        ? List.of()
        : new ManifestPublisher(services).publish(admin.status(), backups);
  }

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
