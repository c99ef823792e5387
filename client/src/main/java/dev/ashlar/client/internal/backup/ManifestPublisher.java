package dev.ashlar.client.internal.backup;

import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.client.internal.session.Waits;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.BackupManifest;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.message.ManifestRequest;
import dev.ashlar.protocol.message.RecoveryReply;
import dev.ashlar.protocol.rpc.RpcReply;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;

/** Tells every disk where the metadata backups are. */
public record ManifestPublisher(ClientServices services) {
  private static final Duration TIMEOUT = Duration.ofSeconds(20);

  /** Returns one message for each disk in service that did not store the manifest. */
  public List<String> publish(ClusterStatus status, List<RecoveryReply.DiskBackup> backups)
      throws AshlarException {
    List<BackupManifest.Backup> listed = new ArrayList<>();
    for (RecoveryReply.DiskBackup backup : backups) {
      listed.add(new BackupManifest.Backup(backup.info(), pieces(backup)));
    }
    BackupManifest manifest = new BackupManifest(status.cluster(), listed);
    Map<String, String> addresses =
        status.servers().stream()
            .collect(Collectors.toMap(ClusterStatus.Server::name, ClusterStatus.Server::address));
    Map<String, CompletableFuture<?>> writes = new TreeMap<>();
    for (ClusterStatus.Disk disk : status.disks()) {
      String address = addresses.get(disk.server());
      if (address != null && Set.of("up", "full").contains(disk.state())) {
        writes.put(
            DiskName.of(disk.id(), disk.server(), disk.path()),
            services
                .blocks()
                .send(
                    address, new ManifestRequest.WriteManifest(disk.id(), manifest), null, TIMEOUT)
                .thenAccept(RpcReply::close));
      }
    }
    List<String> failures = new ArrayList<>();
    writes.forEach((disk, write) -> {
      try {
        Waits.await(services.world(), write);
      } catch (AshlarException e) {
        failures.add(disk + ": " + e.getMessage());
      }
    });
    if (failures.size() == writes.size()) {
      throw new AshlarException(
          ErrorCode.UNAVAILABLE,
          "No disk has stored where the backup is"
              + (failures.isEmpty() ? "" : " (" + failures.getFirst() + ")")
              + ": see 'ashlar health'");
    }
    return failures;
  }

  private List<BackupManifest.Piece> pieces(RecoveryReply.DiskBackup backup)
      throws AshlarException {
    List<BackupManifest.Piece> pieces = new ArrayList<>();
    for (long at = 0; at < backup.size(); ) {
      ExtentReply.Extents page =
          services
              .masters()
              .query(
                  new ExtentRequest.GetExtents(
                      backup.inode(),
                      backup.version(),
                      at,
                      backup.size() - at,
                      ExtentRequest.MAX_LIMIT,
                      0),
                  ExtentReply.Extents.class);
      for (ExtentReply.Extent extent : page.extents()) {
        ExtentReply.Chunk chunk = page.chunks().get(extent.chunk());
        ChunkPlace place = chunk.place();
        pieces.add(
            new BackupManifest.Piece(
                place.chunk(),
                place.version(),
                chunk.policy(),
                place.storedLength(),
                place.roots(),
                place.blocks().stream().mapToLong(BlockPlace::disk).toArray(),
                extent.chunkOffset(),
                extent.length()));
      }
      at = page.end();
    }
    return pieces;
  }
}
