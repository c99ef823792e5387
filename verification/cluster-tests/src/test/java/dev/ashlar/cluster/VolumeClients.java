package dev.ashlar.cluster;

import dev.ashlar.protocol.message.AttachmentRow;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.hosting.Client;
import dev.ashlar.volume.hosting.Tickets;
import dev.ashlar.volume.hosting.VolumeConnection;
import dev.ashlar.volume.hosting.VolumeHost;
import dev.ashlar.volume.lifecycle.VolumeService;
import java.io.IOException;

/** Connects clients and mappings to gateways in the test's process. */
final class VolumeClients {
  private VolumeClients() {}

  static Client named(String name) {
    return new Client(name, name + ":1");
  }

  /**
   * Maps a volume without a device.
   *
   * @param permit see {@link AttachmentRow.Terms}
   */
  static VolumeConnection map(
      VolumeService volumes, VolumeHost host, VolumeRef name, AttachmentRow.Mode mode, long permit)
      throws IOException, InterruptedException {
    return map(volumes, name, mode, permit, ticket -> host.connectMapping(name, ticket, "guest"));
  }

  static <T> T map(
      VolumeService volumes,
      VolumeRef name,
      AttachmentRow.Mode mode,
      long permit,
      Tickets.Start<T, IOException> start)
      throws IOException, InterruptedException {
    return new Tickets(volumes.attacher().leases())
        .issue(name, new AttachmentRow.Terms(mode, true, permit), "test", start, _ -> {});
  }
}
