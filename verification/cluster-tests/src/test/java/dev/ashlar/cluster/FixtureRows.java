package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.client.transfer.Change;
import dev.ashlar.client.transfer.Replica;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.message.VolumeReply;
import dev.ashlar.protocol.security.IdentityRole;
import dev.ashlar.protocol.security.PeerIdentity;
import dev.ashlar.volume.attachment.AttachedVolume;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.hosting.Client;
import dev.ashlar.volume.hosting.VolumeConnection;
import dev.ashlar.volume.hosting.VolumeHost;
import dev.ashlar.volume.lifecycle.VolumeService;
import dev.ashlar.volume.replica.VolumeReplica;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;

/**
 * The fixture {@code level-8-volumes}: the {@linkplain FixtureVolumes#family family} of volumes,
 * and a row of each other kind. Its history must never change.
 */
final class FixtureRows {
  private static final VolumeRef VM = new VolumeRef("vm", "");
  private static final VolumeRef COPY = new VolumeRef("copy", "");
  private static final VolumeRef TAKEN = new VolumeRef("taken", "");
  private static final Client FENCED = new Client("192.0.2.1", "192.0.2.1:1000");
  private static final Client WRITER = new Client("192.0.2.2", "192.0.2.2:1000");

  private FixtureRows() {}

  private static VolumeService volumes(AshlarFileSystem fs) {
    return new VolumeService(fs, RealWorld.INSTANCE, "the fixture", Duration.ofSeconds(30));
  }

  private static Replica replica(VolumeService volumes, VolumeRef name) {
    return new VolumeReplica(volumes, name, _ -> {});
  }

  /**
   * Takes the address of a cluster that has the family. It ends with a client that still writes.
   */
  public static void main(String[] args) throws IOException {
    VolumeService volumes = volumes(AshlarFileSystem.connect(ClientConfig.of(args[0])));
    VolumeRef gone = new VolumeRef("gone", "");
    volumes.cloneSnapshot(VolumeRef.parse("clone@c1"), gone);
    volumes.snapshot(VolumeRef.parse("gone@last"));
    var _ = volumes.kept().remove(gone, volumes.identity(gone), true);

    Replica source = replica(volumes, VM);
    try (Replica.Receiver full =
        replica(volumes, COPY).receive(source.header(null, source.named("s1")), false)) {
      source.send(null, source.named("s1"), full);
    }
    try (Replica.Receiver unfinished =
        replica(volumes, COPY).receive(nextTransfer(source), false)) {
      source.send(
          source.named("s1"),
          source.named("s2"),
          change -> {
            if (!(change instanceof Change.End)) {
              unfinished.accept(change);
            }
          });
    }

    volumes.create(TAKEN, 1 << 20, "");
    write(volumes, FENCED, 1);
    volumes.detachByForce(TAKEN);
    write(volumes, WRITER, 2);
    Runtime.getRuntime().halt(0);
  }

  private static Change.Header nextTransfer(Replica source) throws IOException {
    return source.header(source.named("s1"), source.named("s2"));
  }

  /** The connection stays open. */
  private static void write(VolumeService volumes, Client client, int value)
      throws AshlarException {
    VolumeConnection connection =
        new VolumeHost(volumes, 32 << 20, true).connect(TAKEN, false, client);
    connection.beforeChange();
    connection.device().write(0, ByteBuffer.wrap(new byte[] {(byte) value}));
  }

  /** The site must be secure, and its job must not have run. */
  static void verify(VolumeSite site) throws IOException {
    Map<String, int[]> states = FixtureVolumes.family().states;
    states.put("copy", states.get("vm@s1"));
    site.verify(states);
    assertEquals(0, site.catalog.rows().directory().strays());
    assertTrue(site.rows().contains("LIVE clone comes from LIVE vm@s3"), site.rows()::toString);

    // Without the stored grants, this would wait for the job.
    PeerIdentity guest = PeerIdentity.of("guest", IdentityRole.CLIENT).withVolume("clone");
    try (AshlarFileSystem limited = site.cluster.connect(site.cluster.issue(guest));
        AttachedVolume clone =
            volumes(limited).attachReadOnly(VolumeRef.parse("clone"), StoreFixture.MEMORY)) {
      StoreFixture.verify(clone, states.get("clone"), "clone");
    }

    site.run("volume undelete gone");
    states.put("gone", states.get("clone@c1").clone());
    states.put("gone@last", states.get("clone@c1"));

    Replica source = replica(site.volumes, VM);
    Replica copy = replica(site.volumes, COPY);
    assertEquals(OptionalLong.of(nextTransfer(source).transfer()), copy.interrupted());
    try (Replica.Receiver resumed = copy.receive(nextTransfer(source), false)) {
      source.send(source.named("s1"), source.named("s2"), resumed);
    }
    states.put("copy", states.get("vm@s2"));
    assertEquals(source.named("s2").guid(), copy.named("s2").guid());

    verifyWriters(site);
    for (String volume : List.of("vm", "clone", "gone")) {
      site.overwrite(volume, states.get(volume), 8, 2, 8_000);
      site.run("volume snapshot " + volume + "@new");
      states.put(volume + "@new", states.get(volume));
    }
    site.settle();
    site.verify(states);
  }

  private static void verifyWriters(VolumeSite site) throws IOException {
    VolumeReply.Volume taken = site.catalog.row(site.volumes.identity(TAKEN)).orElseThrow();
    assertEquals(List.of(WRITER.name()), taken.use().writer().clients());
    assertEquals(List.of(WRITER.name()), taken.attachments().getFirst().row().clients());

    VolumeConnection fenced =
        new VolumeHost(site.volumes, 32 << 20, true).connect(TAKEN, false, FENCED);
    try {
      assertEquals(2, VolumeClusterFixture.read(fenced));
      assertEquals(
          ErrorReason.FENCED,
          assertThrows(AshlarException.class, () -> VolumeClusterFixture.write(fenced, 3))
              .reason());
    } finally {
      fenced.close(true);
    }
  }
}
