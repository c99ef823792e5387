package dev.ashlar.volume.inspection;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.AttachmentRow;
import dev.ashlar.protocol.message.VolumeReply;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeInfo;
import dev.ashlar.volume.previous.ClientRegistry;
import dev.ashlar.volume.previous.LogAttributes;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Who uses a volume or a snapshot.
 *
 * @param writer describes the process that holds the lease, unless that only cleans
 */
public record VolumeUsers(
    @Nullable String writer, List<VolumeInfo.Client> clients, List<VolumeInfo.Fence> fenced) {
  public static VolumeUsers of(Catalog catalog, long log) throws AshlarException {
    VolumeReply.Volume volume = catalog.row(log).orElse(null);
    boolean live = volume != null && volume.row().log() == log;
    List<VolumeInfo.Client> clients = new ArrayList<>();
    for (VolumeReply.Attachment attachment :
        volume != null && live ? volume.attachments() : catalog.attachments(log)) {
      AttachmentRow row = attachment.row();
      for (AttachmentRow.Connection connection :
          attachment.present() ? row.connections() : List.<AttachmentRow.Connection>of()) {
        clients.add(
            new VolumeInfo.Client(
                connection.address() + row.terms().suffix(),
                row.gateway().process() + " on " + attachment.host(),
                !row.terms().writes(),
                time(connection.sinceMs())));
      }
    }
    String writer = null;
    if (volume == null || volume.use().previousRelease()) {
      clients.addAll(new ClientRegistry(catalog.fs, log).clients());
      writer = new LogAttributes(catalog.fs, log).writer().orElse(null);
    } else if (live && volume.leaseHost() != null && !volume.use().lease().cleaning()) {
      writer = volume.use().lease().process() + " on " + volume.leaseHost();
    }
    return new VolumeUsers(
        writer,
        clients,
        volume != null && live
            ? volume.fences().stream()
                .map(fence -> new VolumeInfo.Fence(fence.client(), time(fence.timeMs())))
                .toList()
            : List.of());
  }

  private static String time(long ms) {
    return Instant.ofEpochSecond(ms / 1000).toString();
  }
}
