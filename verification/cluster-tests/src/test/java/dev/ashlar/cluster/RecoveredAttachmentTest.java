package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;

import dev.ashlar.master.backup.RecoveredState;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.message.AttachmentRow;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.hosting.VolumeConnection;
import dev.ashlar.volume.hosting.VolumeHost;
import dev.ashlar.volume.lease.GatewayEndpoint;
import dev.ashlar.volume.lease.Ticket;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Gateways and mappings that live through a recovery of the masters from older metadata. */
@Tag("extended")
class RecoveredAttachmentTest extends VolumeClusterFixture {
  private static final Duration JOURNAL_LIFE = Duration.ofSeconds(3);

  private VolumeHost gateway;

  private record Mapped(VolumeRef name, Ticket ticket, VolumeConnection device) {}

  @Override
  void configure() {
    cluster.empty().withoutArchive();
  }

  private VolumeRef create(String name) throws IOException {
    volumes.create(VolumeRef.parse(name), 1 << 20, "");
    return VolumeRef.parse(name);
  }

  private Mapped map(VolumeRef name) throws Exception {
    return VolumeClients.map(
        volumes,
        name,
        AttachmentRow.Mode.EXCLUSIVE,
        0,
        ticket -> new Mapped(name, ticket, gateway.connectMapping(name, ticket, "host")));
  }

  private VolumeConnection connect(VolumeRef name, String client) throws AshlarException {
    return gateway.connect(name, false, VolumeClients.named(client));
  }

  private boolean continues(Mapped mapping) throws AshlarException {
    return mapping.ticket.isValid(volumes.attacher().catalog(), mapping.name, GatewayEndpoint.NONE);
  }

  private void goBackTo(Path backup) throws IOException {
    cluster.stopMasters();
    long lostNs = System.nanoTime();
    LocalCluster.deleteTree(cluster.masterDir(1));
    RecoveredState.restore(backup, cluster.masterDir(1));
    cluster.start();
    InProcessCluster.await(
        "open journals to run out, as they do during any recovery with real processes",
        () -> System.nanoTime() - lostNs > JOURNAL_LIFE.toNanos());
    cluster.run("metadata", "accept", "--yes").mustSucceed();
  }

  @Test
  void onlyAClientThatIsKnownToHaveLostNothingGoesOn(@TempDir Path dir) throws Exception {
    gateway = new VolumeHost(volumes, 64 << 20, true);
    Mapped intact = map(create("intact"));
    Mapped damaged = map(create("damaged"));
    Mapped withoutGateway = map(create("without-gateway"));
    VolumeRef served = create("served");
    VolumeRef late = create("late");
    VolumeConnection guest = own(connect(served, "guest"));
    VolumeConnection bystander = own(connect(served, "bystander"));
    for (VolumeConnection each :
        List.of(own(intact.device), own(damaged.device), withoutGateway.device, guest)) {
      write(each, 1);
    }
    for (VolumeRef name : volumes.names()) {
      var _ = fs.getattr(volumes.identity(name)); // commits its journal
    }
    Path backup = dir.resolve("backup");
    cluster.run("metadata", "backup", backup.toString()).mustSucceed();
    VolumeConnection lateGuest = own(connect(late, "guest"));
    List<VolumeConnection> outdated = List.of(damaged.device, guest, lateGuest, bystander);
    for (VolumeConnection each : List.of(damaged.device, withoutGateway.device, guest, lateGuest)) {
      write(each, 2);
    }
    assertEquals(2, read(bystander));
    withoutGateway.device.close();

    goBackTo(backup);

    for (VolumeConnection each : outdated) {
      assertThrows(AshlarException.class, () -> write(each, 3));
      assertThrows(AshlarException.class, () -> read(each));
    }
    assertFalse(continues(damaged));
    assertThrows(
        AshlarException.class,
        () -> gateway.connectMapping(withoutGateway.name, withoutGateway.ticket, "host"));
    assertFalse(continues(withoutGateway));
    for (VolumeRef name : List.of(served, late)) {
      VolumeConnection returned = own(connect(name, "guest"));
      assertEquals(
          ErrorReason.FENCED,
          assertThrows(AshlarException.class, () -> write(returned, 3)).reason());
    }
    assertEquals(1, read(own(map(damaged.name).device)));

    assertEquals(1, read(intact.device));
    write(intact.device, 4);
    InProcessCluster.await(
        "its gateway to return", () -> !volumes.info(intact.name).clients().isEmpty());
    VolumeHost restarted = new VolumeHost(volumes, 64 << 20, true);
    assertEquals(4, read(own(restarted.connectMapping(intact.name, intact.ticket, "host"))));
  }
}
