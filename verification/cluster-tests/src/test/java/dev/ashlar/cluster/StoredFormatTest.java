package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.DiskBackups;
import dev.ashlar.master.backup.BackupFile;
import dev.ashlar.protocol.FeatureLevel;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Opens cluster directories that were left by kill -9; see {@code compat/make-fixture.sh}. */
@Tag("extended")
final class StoredFormatTest {
  @TempDir Path dir;

  /**
   * After a reboot the stores are rebuilt from snapshot and logs; otherwise they are used as is.
   */
  @ParameterizedTest
  @CsvSource({"1, true", "2, false", "3, true", "4, true", "5, false", "6, true"})
  void migratesAndReadsEverything(int level, boolean rebooted) throws Exception {
    openUpgradeAndRead(level, rebooted);
  }

  @ParameterizedTest
  @CsvSource({"1, false", "2, true", "3, false", "4, false"})
  @Tag("slow")
  void opensTheEarlyLevelsTheOtherWay(int level, boolean rebooted) throws Exception {
    openUpgradeAndRead(level, rebooted);
  }

  private void openUpgradeAndRead(int level, boolean rebooted) throws Exception {
    StoredCluster.unpack("level-" + level, dir, rebooted);
    try (InProcessCluster cluster = storedCluster();
        AshlarFileSystem fs = cluster.connect()) {
      cluster.startMaster(1); // it cannot recover the journal before the servers run
      assertEquals(FeatureLevel.LATEST, fs.featureLevel());
      if (level >= 3) {
        assertEquals(1, fs.admin().journals().size());
        assertEquals("stolen", fs.admin().revocations().getFirst().name());
        cluster.start();
        InProcessCluster.await("the journal's recovery", () -> fs.admin().journals().isEmpty());
        FixtureJournal.verify(fs);
      }
      cluster.start();
      FixtureFiles.verify(fs, level);
      FixtureFiles.put(fs, "added", FixtureFiles.bytes(9, 150_000), "");
      FixtureFiles.append(fs, "added", FixtureFiles.bytes(9, 170_000));
      if (level == 1) {
        FixtureFiles.writeExtents(fs);
      }
      FixtureFiles.verify(fs, 2);
      FixtureFiles.expect(fs, "added", FixtureFiles.bytes(9, 170_000));
      cluster.run("fsck", "--verify").mustSucceed();
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void opensTheStateOfADeadMount(boolean rebooted) throws Exception {
    StoredCluster.unpack("level-4-mount", dir, rebooted);
    try (InProcessCluster cluster = storedCluster();
        AshlarFileSystem fs = cluster.connect()) {
      cluster.start();
      FixtureMount.verify(fs);
      cluster.run("fsck", "--verify").mustSucceed();
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void opensSnapshotsStreamsAndBackupsOnTheDisks(boolean rebooted) throws Exception {
    StoredCluster.unpack("level-4-snapshots", dir, rebooted);
    try (InProcessCluster cluster = storedCluster();
        AshlarFileSystem fs = cluster.connect()) {
      // Once a master runs, its archive replaces the stored backup.
      cluster.startServer(1);
      cluster.startServer(3);
      DiskBackups.download(
          List.of(cluster.serverAddress(1), cluster.serverAddress(3)),
          null,
          dir.resolve("backup"),
          _ -> {});
      assertEquals(4, BackupFile.verify(dir.resolve("backup")).featureLevel());
      cluster.start();
      assertEquals(1, fs.admin().protection().pins().size());
      FixtureSnapshots.verify(fs);
      cluster.run("fsck", "--verify").mustSucceed();
    }
  }

  @Test
  void opensStoredS3Objects() throws Exception {
    StoredCluster.unpack("level-4-s3", dir, true);
    try (InProcessCluster cluster = storedCluster();
        AshlarFileSystem fs = cluster.connect()) {
      cluster.start();
      FixtureObjects.verify(fs);
    }
  }

  @Test
  void opensStoredVersionsLocksAndLifecycleRules() throws Exception {
    StoredCluster.unpack("level-5-s3", dir, true);
    try (InProcessCluster cluster = storedCluster();
        AshlarFileSystem fs = cluster.connect()) {
      cluster.start();
      FixtureVersions.verify(fs);
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void opensTheRowsOfVolumes(boolean rebooted) throws Exception {
    StoredCluster.unpack("level-8-volumes", dir, rebooted);
    InProcessCluster cluster = storedCluster();
    cluster.secure();
    try (VolumeSite site = new VolumeSite(cluster)) {
      FixtureRows.verify(site);
    }
  }

  /** Omits the busy workload, which would add data to the fixture. */
  private InProcessCluster storedCluster() throws IOException {
    return new InProcessCluster(dir, 1, 3).empty();
  }
}
