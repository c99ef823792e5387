package dev.ashlar.launcher.local;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import dev.ashlar.host.server.RunningMaster;
import dev.ashlar.master.server.MasterConfig;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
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

  private static RunningMaster master(Path dir) throws IOException {
    return RunningMaster.start(
        MasterConfig.of("m1", dir, freeAddress(), freeAddress(), List.of()),
        Duration.ofHours(1),
        Duration.ZERO,
        false,
        RunningMaster.Jobs.THIS_PROCESS);
  }

  private static String freeAddress() throws IOException {
    try (ServerSocket any = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      return "127.0.0.1:" + any.getLocalPort();
    }
  }
}
