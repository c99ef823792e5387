package dev.ashlar.launcher.local;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;

import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.UsageException;
import dev.ashlar.host.server.HttpOption;
import dev.ashlar.testing.Ports;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.util.List;
import org.junit.jupiter.api.Test;

class LocalHttpTest {
  private static LocalHttp cluster(int masters, int port, String http) throws UsageException {
    return new LocalHttp(
        new ClusterSettings(
            ClusterSettings.firstNames(masters),
            3,
            1,
            "rs-2-1",
            port,
            true,
            UpCommand.DOWN_AFTER,
            ServerSettings.DEFAULT,
            false,
            false,
            ClusterSettings.normalizeHttp(http)));
  }

  @Test
  void busyDefaultPortFallsBackButABusyExplicitOneFails() throws Exception {
    int port = Ports.free();
    LocalHttp automatic = cluster(3, port - 9, "auto");
    LocalHttp explicit = cluster(3, port + 100, "127.0.0.1:" + (port - 4));
    assertEquals("127.0.0.1:" + port, automatic.shared());
    assertEquals("127.0.0.1:" + port, explicit.of("server-2"));
    assertEquals("off", automatic.of("server-2"));
    assertEquals(
        LocalHttp.ANY_PORT, cluster(5, port - 9, "auto").shared(), "the fifth master's Raft port");
    explicit.requireAvailable(List.of("server-2"));
    try (ServerSocket _ = new ServerSocket(port, 1, InetAddress.getLoopbackAddress())) {
      assertEquals(LocalHttp.ANY_PORT, automatic.shared());
      assertThrows(FailedException.class, () -> explicit.requireAvailable(List.of("server-2")));
    }
  }

  @Test
  void acceptsOffAndRejectsMalformedValues() throws Exception {
    assertNull(HttpOption.parse(cluster(1, 7420, "OFF").shared()));
    for (String text : List.of("", "8080", "http://localhost:1", "localhost:99999")) {
      assertThrows(UsageException.class, () -> ClusterSettings.normalizeHttp(text), text);
    }
  }
}
