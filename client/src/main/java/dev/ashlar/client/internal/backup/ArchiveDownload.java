package dev.ashlar.client.internal.backup;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.archive.ArchiveCatalog;
import dev.ashlar.protocol.internal.archive.ArchiveCopy;
import dev.ashlar.protocol.internal.archive.ArchiveDisks;
import dev.ashlar.protocol.internal.archive.ArchiveFile;
import dev.ashlar.protocol.internal.archive.ArchiveReader;
import dev.ashlar.protocol.message.ChunkReply;
import dev.ashlar.protocol.message.RecoveryReply;
import dev.ashlar.protocol.rpc.RpcSender;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.function.Consumer;

/** Copies the metadata archive from the chunk servers into a backup file, without any master. */
public final class ArchiveDownload {
  private static final Duration TIMEOUT = Duration.ofSeconds(30);

  private final ArchiveCatalog catalog;
  private final ArchiveReader reader;
  private final Consumer<String> warnings;

  /**
   * @param disks the addresses of the disks that answer
   */
  ArchiveDownload(World world, RpcSender sender, Map<Long, String> disks, Consumer<String> warnings)
      throws AshlarException {
    this.warnings = warnings;
    ArchiveDisks archive = new ArchiveDisks(world, sender, disk -> disks.getOrDefault(disk, ""));
    Map<Long, ChunkReply.ArchiveFiles> listings =
        archive.list(
            disks.keySet(),
            TIMEOUT,
            (disk, e) ->
                warnings.accept(
                    "Disk %s of %s is left out: %s"
                        .formatted(DiskName.id(disk), disks.get(disk), e.getMessage())));
    if (listings.values().stream()
            .filter(listing -> !listing.files().isEmpty())
            .map(ChunkReply.ArchiveFiles::cluster)
            .distinct()
            .count()
        > 1) {
      throw severalClusters();
    }
    catalog = new ArchiveCatalog(listings);
    reader = new ArchiveReader(archive, catalog);
  }

  /** The time of the last change that any file has; 0 if there is no file. */
  public long newestMs() throws AshlarException {
    if (catalog.files().isEmpty()) {
      return 0;
    }
    ArchiveFile last = catalog.files().getLast();
    return reader.newest(last.chain()).map(RecoveryReply.BackupInfo::timeMs).orElse(last.timeMs());
  }

  /** Writes the newest state that can be restored. Returns false if there is none. */
  public boolean copyTo(Path file) throws IOException {
    for (ArchiveCatalog.Base base : catalog.bases()) {
      try (OutputStream out = new BufferedOutputStream(Files.newOutputStream(file))) {
        ArchiveReader.Result result = ArchiveCopy.write(reader, base, out);
        if (result.hasGap() || catalog.files().getLast().chain() != base.end().chain()) {
          warnings.accept(
              "The archive on these disks goes on after %s, but that part is damaged or incomplete. If there are more disks, start or name their servers too"
                  .formatted(seconds(result.end().timeMs())));
        }
        return true;
      } catch (AshlarException e) {
        if (e.code() != ErrorCode.DATA_LOST) {
          throw e;
        }
        warnings.accept(
            "The archive of " + seconds(base.end().timeMs()) + " is unreadable: " + e.getMessage());
      }
    }
    return false;
  }

  private static Instant seconds(long timeMs) {
    return Instant.ofEpochSecond(timeMs / 1000);
  }

  static AshlarException severalClusters() {
    return new AshlarException(
        ErrorCode.CONFLICT,
        "These disks belong to several clusters: give only the servers of one with --servers");
  }
}
