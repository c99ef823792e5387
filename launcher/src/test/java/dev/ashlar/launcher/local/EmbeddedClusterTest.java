package dev.ashlar.launcher.local;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.host.server.RunningMaster;
import dev.ashlar.master.config.MasterConfig;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.concurrent.Deadline;
import dev.ashlar.protocol.message.AdminRequest;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class EmbeddedClusterTest {
  /**
   * A master with much metadata takes minutes to start, so aborting it at the timeout would prevent
   * it from ever starting.
   */
  @Test
  void slowMasterCanKeepStartingAfterTheTimeout(@TempDir Path dir) throws IOException {
    AshlarException e =
        assertThrows(
            AshlarException.class,
            () -> EmbeddedCluster.started(master(dir), Duration.ofMillis(1), false, false));
    assertEquals(ErrorCode.TIMEOUT, e.code());
    try (RunningMaster master =
        EmbeddedCluster.started(master(dir), Duration.ofMillis(1), true, false)) {
      master.server().awaitStarted(Duration.ofMinutes(1));
    }
  }

  /** A halt would end the JVM of this test. */
  @Test
  @Tag("slow")
  void removedMasterStopsAlone(@TempDir Path dir) throws Exception {
    List<MasterConfig.Peer> peers = new ArrayList<>();
    for (String name : List.of("m1", "m2", "m3")) {
      peers.add(new MasterConfig.Peer(name, freeAddress(), freeAddress()));
    }
    List<RunningMaster> masters = new ArrayList<>();
    List<String> addresses = peers.stream().map(MasterConfig.Peer::clientAddress).toList();
    try (AshlarFileSystem fs = AshlarFileSystem.connect(ClientConfig.of(addresses), null)) {
      for (MasterConfig.Peer peer : peers) {
        masters.add(
            RunningMaster.start(
                MasterConfig.of(
                    peer.name(),
                    dir.resolve(peer.name()),
                    peer.clientAddress(),
                    peer.raftAddress(),
                    peers),
                Duration.ofHours(1),
                false,
                RunningMaster.Jobs.THIS_PROCESS));
      }
      var _ = fs.featureLevel();
      RunningMaster follower =
          masters.stream().filter(m -> !m.server().leads()).findAny().orElseThrow();
      var _ = fs.admin().administer(new AdminRequest.RemoveMaster(follower.config().name()));
      assertTrue(
          Deadline.await(Duration.ofMinutes(1), () -> follower.server().raftStatus().isEmpty()));
      assertEquals(2, fs.admin().status().masters().size());
    } finally {
      masters.forEach(RunningMaster::close);
    }
  }

  private static RunningMaster master(Path dir) throws IOException {
    return RunningMaster.start(
        MasterConfig.of("m1", dir, freeAddress(), freeAddress(), List.of()),
        Duration.ofHours(1),
        false,
        RunningMaster.Jobs.THIS_PROCESS);
  }

  private static String freeAddress() throws IOException {
    try (ServerSocket any = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      return "127.0.0.1:" + any.getLocalPort();
    }
  }
}
