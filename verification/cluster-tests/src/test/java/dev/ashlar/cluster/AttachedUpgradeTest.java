package dev.ashlar.cluster;

import static dev.ashlar.cluster.StoreFixture.BLOCK;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.block.nbd.NbdClient;
import dev.ashlar.block.nbd.NbdServer;
import dev.ashlar.block.nbd.OpenExport;
import dev.ashlar.block.nbd.VolumeExports;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.AttachmentCommand;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.testing.Seed;
import dev.ashlar.torture.Await;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.files.LogHead;
import dev.ashlar.volume.hosting.Client;
import dev.ashlar.volume.hosting.VolumeConnection;
import dev.ashlar.volume.hosting.VolumeHost;
import dev.ashlar.volume.lifecycle.VolumeService;
import dev.ashlar.volume.log.LogBase;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Guests that were connected before {@code ashlar upgrade} go on without connecting again. */
@Tag("extended")
final class AttachedUpgradeTest {
  private static final int BLOCKS = FixtureVolumes.BLOCKS;

  @TempDir Path dir;
  private final Map<String, int[]> states = VolumeSite.storedStates();
  private final Random random = Seed.random();
  private int lastTag = 1 << 20;

  @Test
  void guestsOfAGatewayOfThePreviousRelease() throws Exception {
    var _ = Releases.jars("0.7.0");
    Path socket = dir.resolve("nbd");
    Path log = dir.resolve("nbd.log");
    try (VolumeSite site = VolumeSite.atLevel7(dir.resolve("cluster"), false)) {
      Process gateway =
          Releases.start(
              "0.7.0", log, "nbd", "--socket=" + socket, "--cluster=" + site.cluster.address());
      try {
        Await.until(
            "the gateway", VolumeRig.LIMIT, () -> Files.readString(log).contains("Serving"));
        upgradeBeside(site, socket);
        assertFalse(Files.readString(log).contains("failed"), Files.readString(log));
      } finally {
        gateway.descendants().forEach(ProcessHandle::destroyForcibly);
        gateway.destroyForcibly().onExit().join();
      }
    }
  }

  @Test
  void guestsOfANewGateway() throws Exception {
    Path socket = dir.resolve("nbd");
    try (VolumeSite site = VolumeSite.atLevel7(dir.resolve("cluster"), false);
        var _ =
            NbdServer.start(
                UnixDomainSocketAddress.of(socket),
                new VolumeExports(site.volumes, false, 64 << 20),
                VolumeRig.LIMIT)) {
      upgradeBeside(site, socket);
    }
  }

  /** {@code vm} has a store, {@code fresh} gets one, and {@code clone} is first written later. */
  private void upgradeBeside(VolumeSite site, Path socket) throws IOException {
    site.volumes.create(VolumeRef.parse("fresh"), (long) BLOCKS * BLOCK, "");
    states.put("fresh", new int[BLOCKS]);
    List<String> names = List.of("vm", "fresh", "clone");
    try (Connection vm = new Connection(socket, "vm");
        Connection fresh = new Connection(socket, "fresh");
        Connection clone = new Connection(socket, "clone")) {
      Calls.Action<IOException> work =
          () -> {
            vm.write();
            fresh.write();
            clone.verify();
          };
      work.run();
      snapshot(site, names, "before");
      work.run();
      site.upgrade();
      var _ = site.convert(1, work);

      for (String snapshot : List.of("after", "later")) {
        snapshot(site, names, snapshot);
        work.run();
        site.settle();
        for (Connection guest : List.of(vm, fresh, clone)) {
          awaitBase(site, guest.volume, snapshot);
          guest.write();
          guest.verify();
        }
      }
      site.run("volume resize vm 8m");
      String refusal = site.refused("volume rollback vm@after");
      assertTrue(refusal.contains("is attached"), refusal);
      site.verify(states);
    }

    for (String name : names) {
      site.overwrite(name, states.get(name), 0, 1, ++lastTag);
    }
    assertEquals(0, site.catalog.rows().directory().strays(), "The links have stayed");
    site.verify(states);
  }

  private void snapshot(VolumeSite site, List<String> names, String snapshot) throws IOException {
    for (String name : names) {
      site.run("volume snapshot " + name + "@" + snapshot);
      states.put(name + "@" + snapshot, states.get(name).clone());
    }
  }

  /** Until its log builds on the snapshot, a volume reads nothing that the job has written. */
  private static void awaitBase(VolumeSite site, String volume, String snapshot)
      throws AshlarException {
    long epoch = baseOf(site, volume + "@" + snapshot).epoch().id();
    Await.until(
        "the new base of " + volume,
        VolumeRig.LIMIT,
        () -> baseOf(site, volume).epoch().id() >= epoch);
  }

  private static LogBase baseOf(VolumeSite site, String log) throws AshlarException {
    VolumeRef name = VolumeRef.parse(log);
    return LogHead.read(site.catalog.access(name, site.volumes.identity(name))).base();
  }

  /** A guest that cannot connect again. */
  private final class Connection implements AutoCloseable {
    private final String volume;
    private final SocketChannel channel;
    private final NbdClient client = new NbdClient(VolumeRig.LIMIT);

    Connection(Path socket, String volume) throws IOException {
      this.volume = volume;
      channel = SocketChannel.open(UnixDomainSocketAddress.of(socket));
      OpenExport export = OpenExport.negotiate(channel, volume);
      Thread.startVirtualThread(() -> {
        assertThrows(IOException.class, () -> client.serve(export));
        client.giveUp();
      });
    }

    void write() throws IOException {
      int block = random.nextInt(BLOCKS - 2);
      client.write((long) block * BLOCK, VolumeScript.blocks(block, 2, ++lastTag));
      client.flush();
      Arrays.fill(states.get(volume), block, block + 2, lastTag);
    }

    void verify() throws IOException {
      ByteBuffer data = ByteBuffer.allocate(BLOCKS * BLOCK);
      client.read(0, data);
      StoreFixture.verify(data, states.get(volume), 0, volume);
    }

    @Override
    public void close() throws IOException {
      channel.close();
    }
  }

  @Test
  void forcedDetachFencesAGuestFromBeforeTheUpgrade() throws IOException {
    VolumeRef vm = VolumeRef.parse("vm");
    Client guest = new Client("10.0.0.7", "10.0.0.7:1");
    try (VolumeSite site = VolumeSite.atLevel7(dir.resolve("cluster"), false)) {
      VolumeHost host = new VolumeHost(site.volumes, 32 << 20, false);
      try (VolumeConnection earlier = host.connect(vm, false, guest)) {
        VolumeClusterFixture.write(earlier, 1);
        site.upgrade();
        var _ = site.convert(Integer.MAX_VALUE, () -> {});
        site.run("volume detach vm --force");
        Await.until("the fence", VolumeRig.LIMIT, () -> !site.volumes.info(vm).fenced().isEmpty());
      }
      try (VolumeConnection again = host.connect(vm, false, guest)) {
        AshlarException refusal =
            assertThrows(AshlarException.class, () -> VolumeClusterFixture.write(again, 2));
        assertTrue(refusal.getMessage().contains("fenced"), refusal.getMessage());
      }
    }
  }

  @Test
  void mappingFromBeforeTheUpgradeKeepsOthersOutBeforeItWrites() throws IOException {
    VolumeRef vm = VolumeRef.parse("vm");
    try (VolumeSite site = VolumeSite.atLevel7(dir.resolve("cluster"), false)) {
      String process = "ashlar nbd at /run/ashlar-1f/private/nbd (pid 1)";
      VolumeHost mapping =
          new VolumeHost(
              new VolumeService(site.catalog.fs, RealWorld.INSTANCE, process, VolumeRig.LIMIT),
              32 << 20,
              false);
      try (VolumeConnection mapped = mapping.connect(vm, false, new Client("", "local"))) {
        site.upgrade();
        var _ = site.convert(Integer.MAX_VALUE, () -> {});
        long log = site.volumes.identity(vm);
        var claim =
            new AttachmentCommand.LeaseVolume(
                site.catalog.subjectOf(log),
                log,
                0,
                AttachmentCommand.Purpose.WRITE,
                "other",
                0,
                0);
        AshlarException refusal =
            assertThrows(
                AshlarException.class, () -> site.catalog.submit(claim, MasterReply.Opened.class));
        assertEquals(ErrorReason.VOLUME_IN_USE, refusal.reason());
        VolumeClusterFixture.write(mapped, 1);
      }
    }
  }
}
