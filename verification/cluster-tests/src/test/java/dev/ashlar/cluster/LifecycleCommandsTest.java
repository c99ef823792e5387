package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.AdminRequest;
import dev.ashlar.testing.Seed;
import dev.ashlar.torture.Await;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The server and disk commands against real processes. */
@Tag("extended")
class LifecycleCommandsTest {
  private static final Duration LIMIT = Duration.ofMinutes(1);

  @Test
  @Tag("slow")
  void serversAndDisksLeaveWithoutLosingData(@TempDir Path dir) throws IOException {
    try (LocalCluster cluster = LocalCluster.start(1, 4, "mirror-2")) {
      Corpus corpus = Corpus.make(dir.resolve("in"), Seed.random(), 15, 8 << 20);
      cluster.run("put", "-r", corpus.root().toString(), "/in").mustSucceed();
      expect(cluster.run("server", "drain", "typo"), 1, "No server is named 'typo'");
      expect(cluster.run("server", "remove", "server-1", "--wait"), 2, "does not apply");
      expect(cluster.run("server", "remove", "server-1"), 1, "still in use");
      expect(cluster.run("server", "drain", "server-1", "--wait"), 0, "safe to remove");
      expect(cluster.run("server", "list", "--json"), 0, "\"drained\"");
      expect(cluster.run("server", "remove", "server-1"), 0, "is removed");

      expect(cluster.run("disk", "fail", disk(cluster, 2)), 0, "marked as failed");
      cluster.awaitHealthy();
      expect(cluster.run("disk", "remove", disk(cluster, 2)), 0, "is removed");
      expect(cluster.run("disk", "drain", disk(cluster, 3)), 1, "needs 2 disks");
      expect(cluster.run("server", "maintenance", "server-3"), 0, "in maintenance until");
      expect(cluster.run("health"), 1, "SERVER_IN_MAINTENANCE");
      expect(cluster.run("disk", "fail", disk(cluster, 4)), 1, "would become unreadable");
      cluster.run("server", "maintenance", "server-3", "--for", "3d").mustSucceed();
      cluster.run("server", "maintenance", "server-3").mustSucceed();
      try (AshlarFileSystem fs = AshlarFileSystem.connect(ClientConfig.of(cluster.address()))) {
        assertTrue(
            fs.admin().inventory().servers().stream()
                .anyMatch(server -> server.maintenanceLeftMs() > Duration.ofDays(2).toMillis()));
      }
      cluster.run("server", "maintenance", "server-3", "--for", "1ms").mustSucceed();
      Await.until(
          "maintenance expires",
          LIMIT,
          () -> !cluster.run("server", "list").mustSucceed().out().contains("maintenance"));
      assertEquals(7, cluster.run("disk", "list").out().lines().count(), "two tables of two disks");

      List.of("server-1", "server-2", "server-3").forEach(cluster::kill);
      cluster.run("get", "-r", "/in", dir.resolve("out").toString()).mustSucceed();
      corpus.mustEqual(dir.resolve("out"));
      cluster.run("disk", "fail", disk(cluster, 3)).mustSucceed();
      cluster.run("disk", "fail", disk(cluster, 4), "--force").mustSucceed();
      Await.until("the loss is logged", LIMIT, () -> cluster.logs().contains("Data loss: "));
    }
  }

  @Test
  void defaultPolicyChangesNewFilesAndSurvivesARestart(@TempDir Path dir) throws Exception {
    String file = Files.writeString(dir.resolve("file"), "content").toString();
    try (InProcessCluster cluster = new InProcessCluster(dir, 1, 3)) {
      cluster.start();
      cluster.run("put", file, "/old").mustSucceed();
      expect(cluster.run("policy", "default", "rs-6-3"), 1, "needs 9 disks");
      expect(cluster.run("policy", "default", "mirror-1"), 1, "--force");
      expect(cluster.run("policy", "default", "mirror-3"), 0, "is now mirror-3");
      cluster.stopMasters();
      cluster.start();
      assertEquals("mirror-3", cluster.run("policy", "default").mustSucceed().out().strip());
      cluster.run("put", file, "/new").mustSucceed();
      try (AshlarFileSystem fs = cluster.connect()) {
        assertEquals("rs-2-1", fs.resolve("/old").attr().policy());
        assertEquals("mirror-3", fs.resolve("/new").attr().policy());
        assertThrows(
            AshlarException.class,
            () -> fs.admin().administer(new AdminRequest.SetDefaultPolicy("rs-0")));
      }
      cluster.run("policy", "set", "/", "rs-2-1").mustSucceed();
      expect(cluster.run("policy", "default", "mirror-2"), 0, "still get rs-2-1");
    }
  }

  private static String disk(LocalCluster cluster, int server) {
    return "server-" + server + ":" + cluster.disk(server);
  }

  private static void expect(Shell.Result result, int exit, String text) {
    assertEquals(exit, result.exit(), result::toString);
    assertTrue((result.out() + result.err()).contains(text), result::toString);
  }
}
