package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.FeatureLevel;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The masters migrate stored clusters and backups of the levels below 7 at their start. */
@Tag("extended")
final class MigrationTest {
  @TempDir Path dir;

  @Test
  void waitsForAMissingMasterUntilItStarts() throws IOException {
    try (InProcessCluster cluster = withoutTheThirdMaster()) {
      cluster.start();
      assertServes(cluster);
    }
  }

  @Test
  void waitsForAMissingMasterUntilItIsRemoved() throws IOException {
    try (InProcessCluster cluster = withoutTheThirdMaster()) {
      StoredCluster.run(cluster, "masters remove master-3");
      for (int server = 1; server <= 3; server++) {
        cluster.startServer(server);
      }
      assertServes(cluster);
    }
  }

  @Test
  void backupOfLevel6Restores() throws IOException {
    StoredCluster.unpack("level-6-masters", dir, true);
    LocalCluster.deleteTree(dir.resolve("masters"));
    try (InProcessCluster cluster = new InProcessCluster(dir, 3, 3).empty()) {
      for (int i = 1; i <= 3; i++) {
        StoredCluster.run(
            cluster, "metadata restore %s/backup --dir=%s".formatted(dir, cluster.masterDir(i)));
      }
      cluster.start();
      StoredCluster.run(cluster, "metadata accept --yes");
      assertServes(cluster);
    }
  }

  @Test
  void backupOfLevel4OnTheDisksRestores() throws IOException {
    StoredCluster.unpack("level-4-snapshots", dir, true);
    LocalCluster.deleteTree(dir.resolve("masters"));
    try (InProcessCluster cluster = new InProcessCluster(dir, 1, 3).empty();
        AshlarFileSystem fs = cluster.connect()) {
      StoredCluster.recoverFromDisks(cluster);
      cluster.start();
      StoredCluster.run(cluster, "metadata accept --yes");
      assertEquals(FeatureLevel.LATEST, fs.featureLevel());
      FixtureSnapshots.verify(fs);
    }
  }

  /**
   * Starts two of three masters, at new addresses, and checks that clients learn which one is
   * missing.
   */
  private InProcessCluster withoutTheThirdMaster() throws IOException {
    StoredCluster.unpack("level-6-masters", dir, true);
    InProcessCluster cluster = new InProcessCluster(dir, 3, 3).empty();
    ClientConfig impatient =
        ClientConfig.of(cluster.address()).withMasterDeadline(Duration.ofSeconds(1));
    try (AshlarFileSystem fs = AshlarFileSystem.connect(impatient)) {
      cluster.startMaster(1);
      cluster.startMaster(2);
      InProcessCluster.await(
          "an error that names the master",
          () ->
              assertThrows(AshlarException.class, () -> fs.resolve("/a"))
                  .toString()
                  .contains("migrate it: master master-3 is unreachable"));
      return cluster;
    } catch (IOException | RuntimeException | AssertionError e) {
      cluster.close();
      throw e;
    }
  }

  private static void assertServes(InProcessCluster cluster) throws IOException {
    try (AshlarFileSystem fs = cluster.connect()) {
      assertEquals(FeatureLevel.LATEST, fs.featureLevel());
      FixtureFiles.verify(fs, 6);
      FixtureFiles.put(fs, "added", FixtureFiles.bytes(9, 150_000), "");
      FixtureFiles.expect(fs, "added", FixtureFiles.bytes(9, 150_000));
    }
  }
}
