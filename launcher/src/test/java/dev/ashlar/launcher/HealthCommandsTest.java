package dev.ashlar.launcher;

import static dev.ashlar.testing.Records.with;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.chunkserver.config.ChunkServerConfig;
import dev.ashlar.chunkserver.server.ChunkServer;
import dev.ashlar.cli.Terminal;
import dev.ashlar.master.config.MasterConfig;
import dev.ashlar.master.server.MasterServer;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.testing.Ports;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.channels.Channels;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** health, risk and status against real servers in this process. */
@Tag("extended")
final class HealthCommandsTest {
  @TempDir Path dir;
  private final Deque<AutoCloseable> servers = new ArrayDeque<>();
  private String master;

  private record Result(int exit, String output) {
    void expect(int expectedExit, String... fragments) {
      assertEquals(expectedExit, exit, output);
      for (String fragment : fragments) {
        assertTrue(output.contains(fragment), () -> fragment + " is not in: " + output);
      }
    }
  }

  @BeforeEach
  void chooseAddress() throws IOException {
    master = "127.0.0.1:" + Ports.free();
  }

  @AfterEach
  void stopServers() throws Exception {
    for (AutoCloseable server : servers) {
      server.close();
    }
  }

  private Result ashlar(String line) {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    PrintStream out = new PrintStream(bytes, true, StandardCharsets.UTF_8);
    Terminal terminal =
        new Terminal(
            new ByteArrayInputStream(new byte[200_000]),
            out,
            Channels.newChannel(bytes),
            out,
            false,
            false,
            Map.of("ASHLAR_CLUSTER", master));
    int exit = Commands.program(terminal).run(line.split(" "));
    return new Result(exit, bytes.toString(StandardCharsets.UTF_8));
  }

  private Result awaitHealth(String fragment) throws InterruptedException {
    long deadline = System.nanoTime() + TimeUnit.MINUTES.toNanos(1);
    while (true) {
      Result result = ashlar("health");
      if (result.output().contains(fragment)) {
        return result;
      }
      assertTrue(System.nanoTime() - deadline < 0, result.output());
      Thread.sleep(100);
    }
  }

  private ChunkServer startServer(String name, String advertise) throws IOException {
    ChunkServer server =
        ChunkServer.start(
            new ChunkServerConfig(
                name,
                new InetSocketAddress(InetAddress.getLoopbackAddress(), 0),
                advertise,
                List.of(master),
                List.of(new ChunkServerConfig.DiskDir(dir.resolve(name), 1L << 30)),
                "rack-" + name,
                with(ChunkServerConfig.Timing.DEFAULT, "heartbeat", Duration.ofMillis(200)),
                ChunkServerConfig.RebuildLimits.DEFAULT,
                ChunkServerConfig.REPORT_BLOCKS,
                name));
    servers.push(server);
    return server;
  }

  @Test
  void reportsAClusterFromItsFirstStartToAWrongAddress() throws Exception {
    servers.push(
        MasterServer.start(
            with(
                MasterConfig.of(
                    "m", dir.resolve("m"), master, "127.0.0.1:" + Ports.free(), List.of()),
                "policy",
                "mirror-2")));
    awaitHealth("NO_SERVERS").expect(2, "ERROR", "remedy: Start");
    ashlar("status").expect(0, "mirror-2: ERROR (NO_SERVERS");

    ChunkServer first = startServer("a", "");
    startServer("b", "");
    awaitHealth("1 disk, but not of a host"); // the only master needs its host
    awaitHealth("health      OK").expect(0);
    long disk = first.disks().getFirst().disk();
    ashlar("status").expect(0, "mirror-2: healthy\n");
    ashlar("status --json")
        .expect(0, "\"id\": " + disk, "\"idHex\": \"" + DiskName.id(disk), "\"verdict\": \"OK\"");

    ashlar("put - /f").expect(0);
    ashlar("mkdir -p /.volumes").expect(0);
    ashlar("put - /.volumes/vm").expect(0);
    ashlar("risk --lose server=a").expect(0, "stay readable");
    ashlar("risk --lose server=a domain=rack-b").expect(1, "file    /f\n", "volume  vm\n");
    ashlar("risk --json --lose server=b --lose disk=" + DiskName.id(disk))
        .expect(1, "\"safe\": false", "\"path\": \"/f\"");
    ashlar("risk --lose server=typo").expect(2, "no server 'typo'");

    startServer("c", first.advertised());
    awaitHealth("SERVER_UNREACHABLE").expect(1, "chunk server a answers at this address");
  }

  @Test
  void unreachableClusterIsAnError() throws IOException {
    master += ",127.0.0.1:" + Ports.free();
    ashlar("health --json --timeout 200ms")
        .expect(2, "\"code\": \"NO_LEADER\"", "\"mayFail\": null");
  }

  @Test
  void malformedLossIsAUsageError() {
    for (String line :
        List.of("risk", "risk --lose a", "risk --lose rack=a", "risk --lose disk=")) {
      ashlar(line).expect(2, "server=NAME");
    }
  }
}
