package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.client.DiskBackups;
import dev.ashlar.master.backup.BackupFile;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.RecoveryRequest;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.protocol.security.IdentityRole;
import dev.ashlar.volume.attachment.AttachedVolume;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.engine.BlockDevice;
import dev.ashlar.volume.engine.VolumeConfig;
import dev.ashlar.volume.lifecycle.VolumeService;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Recovers from the loss of all masters, using the chunk servers' disks. */
@Tag("slow")
class DiskRecoveryTest {
  private static final int SIZE = 16 << 20;
  private static final VolumeRef VOLUME = new VolumeRef("disk", "");

  @TempDir Path dir;

  private static VolumeService volumes(AshlarFileSystem fs) {
    return new VolumeService(fs, RealWorld.INSTANCE, "the test", Duration.ofSeconds(30));
  }

  private static void overwrite(BlockDevice device, int generation) throws AshlarException {
    device.write(0, ByteBuffer.wrap(FixtureFiles.bytes(generation, SIZE)));
    device.flush();
  }

  @Test
  void secureMasterIsRecoveredWithADiskMissing() throws Exception {
    recoverActiveVolume(/* secure= */ true);
  }

  @Test
  void threeMastersAreRecoveredWithADiskMissing() throws Exception {
    recoverActiveVolume(/* secure= */ false);
  }

  private void recoverActiveVolume(boolean secure) throws Exception {
    try (InProcessCluster cluster = new InProcessCluster(dir, secure ? 1 : 3, 4)) {
      if (secure) {
        cluster.secure();
      }
      String credentials = "--credentials=" + (secure ? dir.resolve("credentials-admin") : "");
      cluster.start();
      try (AshlarFileSystem fs = cluster.connect()) {
        FixtureFiles.put(fs, "file", FixtureFiles.bytes(7, 200_000), "");
        volumes(fs).create(VOLUME, SIZE, "");
        try (AttachedVolume device =
            volumes(fs).attach(VOLUME, () -> VolumeConfig.DEFAULT_MEMORY_BYTES)) {
          for (int generation = 1; generation <= 3; generation++) {
            overwrite(device, generation);
            cluster.run("metadata", "backup", credentials).mustSucceed();
          }
        }
        cluster.run("metadata", "backup", credentials).mustSucceed();
      }
      String servers =
          IntStream.rangeClosed(1, 4)
              .mapToObj(cluster::serverAddress)
              .collect(Collectors.joining(","));
      cluster.stopMasters();
      LocalCluster.deleteTree(dir.resolve("masters"));
      cluster.stopServer(1);
      for (int i = 1; i <= cluster.addresses().size(); i++) {
        Shell.ashlar(
                VolumeRig.LIMIT,
                "metadata",
                "recover",
                "--servers",
                servers,
                "--dir",
                cluster.masterDir(i).toString(),
                credentials)
            .mustSucceed();
      }

      cluster.start();
      cluster.run("metadata", "accept", "--yes", credentials).mustSucceed();
      cluster.run("metadata", "purge", "--yes", credentials).mustSucceed();
      try (AshlarFileSystem fs = cluster.connect();
          AttachedVolume device =
              volumes(fs).attach(VOLUME, () -> VolumeConfig.DEFAULT_MEMORY_BYTES)) {
        FixtureFiles.expect(fs, "file", FixtureFiles.bytes(7, 200_000));
        ByteBuffer content = ByteBuffer.allocate(SIZE);
        device.read(0, content);
        assertArrayEquals(FixtureFiles.bytes(3, SIZE), content.array());
        overwrite(device, 10);
      }
      DiskBackups.download(
          List.of(servers.split(",", -1)),
          cluster.credentials("admin", IdentityRole.ADMIN),
          dir.resolve("again"),
          _ -> {});
      assertEquals(3, BackupFile.verify(dir.resolve("again")).files());
    }
  }

  @Test
  void aLocalClusterArchivesItsMetadataFollowsSchedulesAndRecoversWhileStopped()
      throws IOException {
    try (LocalCluster cluster = LocalCluster.start(1, 3, "rs-2-1", "--backup-every", "2s")) {
      try (AshlarFileSystem fs = AshlarFileSystem.connect(ClientConfig.of(cluster.address()))) {
        FixtureFiles.put(fs, "file", FixtureFiles.bytes(1, 200_000), "");
        volumes(fs).create(VOLUME, SIZE, "");
        cluster.run("snapshot", "schedule", "/", "--every", "1s", "--keep", "2").mustSucceed();
        cluster.run("volume", "schedule", "disk", "--every", "1s", "--keep", "2").mustSucceed();
        Set<String> seen = new HashSet<>();
        InProcessCluster.await(
            "old snapshots to be replaced",
            () -> {
              List<String> names =
                  Stream.concat(
                          fs.snapshots().list(0).stream().map(TreeReply.Snapshot::name),
                          volumes(fs).names().stream().map(VolumeRef::toString))
                      .toList();
              seen.addAll(names);
              return seen.size() >= 11 && names.size() == 7; // two are named "busy"
            });
        cluster.run("snapshot", "schedule", "/", "--off").mustSucceed();
        cluster.run("metadata", "backup").mustSucceed();
      }
      cluster.down();
      LocalCluster.deleteTree(cluster.dir().resolve("masters"));
      assertTrue(cluster.tryUp(List.of()).err().contains("ashlar recover"));
      Shell.ashlar(VolumeRig.LIMIT, "metadata", "recover", "--dir", cluster.dir().toString())
          .mustSucceed();
      cluster.up();
      try (AshlarFileSystem fs = AshlarFileSystem.connect(ClientConfig.of(cluster.address()))) {
        FixtureFiles.expect(fs, "file", FixtureFiles.bytes(1, 200_000));
        assertEquals(
            List.of("disk"),
            fs.snapshots().schedules().stream().map(TreeReply.Schedule::volume).toList());
      }
    }
  }

  @Test
  void oneCommandRecoversALocalClusterAlsoAfterAnInterruption() throws IOException {
    try (LocalCluster cluster = LocalCluster.start(3, 3, "rs-2-1")) {
      String flag = "--dir=" + cluster.dir();
      try (AshlarFileSystem fs = AshlarFileSystem.connect(ClientConfig.of(cluster.address()))) {
        FixtureFiles.put(fs, "file", FixtureFiles.bytes(1, 200_000), "");
      }
      assertTrue(
          Shell.ashlar(VolumeRig.LIMIT, "recover", flag, "--yes").err().contains("A majority"));
      cluster.down();
      Path masters = cluster.dir().resolve("masters");
      LocalCluster.deleteTree(masters.resolve("master-1"));
      LocalCluster.deleteTree(masters.resolve("master-2"));
      assertTrue(Shell.ashlar(VolumeRig.LIMIT, "recover", flag).err().contains("--yes"));
      assertFalse(Files.exists(masters.resolve("master-1")));

      // As after a kill between the two renames.
      Shell.ashlar(VolumeRig.LIMIT, "metadata", "recover", flag).mustSucceed();
      Files.move(masters, cluster.dir().resolve("masters.recovered"));
      Shell.ashlar(VolumeRig.LIMIT, "recover", flag, "--yes").mustSucceed();

      assertTrue(Files.exists(cluster.dir().resolve("masters.before-recovery/master-3/raft")));
      cluster.run("metadata", "status").mustSucceed();
      try (AshlarFileSystem fs = AshlarFileSystem.connect(ClientConfig.of(cluster.address()))) {
        FixtureFiles.expect(fs, "file", FixtureFiles.bytes(1, 200_000));
      }
    }
  }

  @Test
  void newLeaderKeepsThePinWhileTheDisksHaveNotReported() throws IOException {
    try (InProcessCluster cluster = new InProcessCluster(dir.resolve("cluster"), 1, 3)) {
      cluster.start();
      try (AshlarFileSystem fs = cluster.connect()) {
        FixtureFiles.put(fs, "old", FixtureFiles.bytes(1, 1 << 20), "");
        cluster.run("metadata", "backup", dir.resolve("backup").toString()).mustSucceed();
        fs.unlink(Attr.ROOT, "old");
        InProcessCluster.await("the pinned space", () -> fs.admin().protection().pinnedBytes() > 0);
        List.of(1, 2, 3).forEach(cluster::stopServer);
        cluster.stopMasters();
        cluster.startMaster(1);
        InProcessCluster.await(
            "the leader to report unavailable data",
            () ->
                fs.admin().health().reasons().stream()
                    .anyMatch(reason -> reason.code().startsWith("DATA_")));
        cluster.start();
        assertTrue(fs.admin().protection().pinnedBytes() > 0);
        assertFalse(cluster.run("health").out().contains("BACKUP_PIN_RELEASED"));
      }
    }
  }

  @Test
  void pinThatEndsEarlyOnPurposeRaisesNoWarning() throws IOException {
    try (InProcessCluster cluster = new InProcessCluster(dir, 1, 3).empty();
        AshlarFileSystem fs = cluster.connect()) {
      cluster.start();
      cluster.run("metadata", "backup", dir.resolve("backup").toString()).mustSucceed();
      long backup = fs.admin().protection().pins().getFirst().backup();
      var _ = fs.admin().recovery(new RecoveryRequest.PinBackup(backup, 0), MasterReply.Done.class);
      assertFalse(cluster.run("health").out().contains("BACKUP_PIN_RELEASED"));
    }
  }

  @Test
  void fullClusterReleasesTheBackupPinAndWarns() throws IOException {
    byte[] content = FixtureFiles.bytes(1, 60 << 20);
    try (LocalCluster cluster = LocalCluster.start(1, 3, "rs-2-1", "--capacity", "64m");
        AshlarFileSystem fs = AshlarFileSystem.connect(ClientConfig.of(cluster.address()))) {
      FixtureFiles.put(fs, "old", content, "");
      cluster
          .run("metadata", "backup", dir.resolve("backup").toString(), "--pin", "7d")
          .mustSucceed();
      fs.unlink(Attr.ROOT, "old");
      InProcessCluster.await(
          "the pinned space", () -> fs.admin().protection().pinnedBytes() >= content.length);
      FixtureFiles.put(fs, "new", content, "");
      assertTrue(cluster.run("health").out().contains("BACKUP_PIN_RELEASED"));

      cluster.kill("master-1");
      cluster.up();
      assertTrue(cluster.run("health").out().contains("BACKUP_PIN_RELEASED"), "under a new leader");
      cluster.run("metadata", "backup", dir.resolve("backup").toString()).mustSucceed();
      assertFalse(cluster.run("health").out().contains("BACKUP_PIN_RELEASED"));
    }
  }
}
