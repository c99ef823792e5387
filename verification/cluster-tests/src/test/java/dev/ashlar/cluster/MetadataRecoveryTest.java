package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.FileHandle;
import dev.ashlar.host.admin.RecoveryCompletion;
import dev.ashlar.master.backup.RecoveredState;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.AdminRequest;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.RecoveryReply;
import dev.ashlar.protocol.message.RecoveryRequest;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Starts masters whose metadata is older than the disks, either by mistake or after restoring a
 * backup.
 */
@Tag("extended")
final class MetadataRecoveryTest {
  @TempDir Path dir;

  private static void put(AshlarFileSystem fs, String name) throws IOException {
    FixtureFiles.put(fs, name, FixtureFiles.bytes(name.hashCode(), 200_000), "");
  }

  private static void expect(AshlarFileSystem fs, String name) throws IOException {
    FixtureFiles.expect(fs, name, FixtureFiles.bytes(name.hashCode(), 200_000));
  }

  private static void awaitBlocks(AshlarFileSystem fs, long blocks) {
    InProcessCluster.await(
        blocks + " blocks on the disks",
        () ->
            fs.admin().status().disks().stream().mapToLong(ClusterStatus.Disk::blocks).sum()
                == blocks);
  }

  private static void assertReadOnly(AshlarFileSystem fs) {
    AshlarException e = assertThrows(AshlarException.class, () -> put(fs, "refused"));
    assertTrue(e.getMessage().contains("ashlar metadata accept"), e::getMessage);
    assertThrows(AshlarException.class, () -> fs.unlink(Attr.ROOT, "kept"));
    assertThrows(
        AshlarException.class,
        () -> fs.admin().recovery(new RecoveryRequest.Purge(true), MasterReply.Text.class));
  }

  @Test
  void oldCopyOfTheMasterHarmsNothing() throws Exception {
    try (InProcessCluster cluster = new InProcessCluster(dir, 1, 3);
        AshlarFileSystem fs = cluster.connect()) {
      cluster.start();
      put(fs, "kept");
      cluster.stopMasters();
      Path master = cluster.masterDir(1);
      Shell.run(Duration.ofSeconds(30), List.of("cp", "-a", master.toString(), dir + "/old"))
          .mustSucceed();
      cluster.start();
      put(fs, "newer");
      cluster.stopMasters();
      Files.move(master, dir.resolve("current"));
      Files.move(dir.resolve("old"), master);
      for (int start = 0; start < 2; start++) {
        cluster.start();
        assertReadOnly(fs);
        assertThrows(
            AshlarException.class,
            () -> RecoveryCompletion.isUnderWay(fs),
            "recover must not accept it");
        expect(fs, "kept");
        InProcessCluster.await(
            "a current count of fully redundant chunks",
            () -> {
              var counts = fs.admin().status().redundancy();
              return counts.whole() > 0 && counts.whole() == counts.chunks();
            });
        cluster.stopMasters();
      }
      Files.move(master, dir.resolve("old"));
      Files.move(dir.resolve("current"), master);
      cluster.start();
      put(fs, "newest");
      expect(fs, "newer");
    }
  }

  @Test
  @Tag("slow")
  void backupSurvivesTheLossOfAllMasters() throws Exception {
    String backup = dir + "/backup";
    // The cluster starts empty, because the test counts all blocks on the disks.
    try (InProcessCluster cluster = new InProcessCluster(dir, 3, 3).empty();
        AshlarFileSystem fs = cluster.connect()) {
      cluster.start();
      put(fs, "kept");
      put(fs, "deleted");
      cluster.run("metadata", "backup", backup, "--pin", "1s").mustSucceed();
      put(fs, "newer");
      awaitBlocks(fs, 9);
      fs.unlink(Attr.ROOT, "deleted");
      awaitBlocks(fs, 6);
      cluster.stopMasters();
      assertThrows(
          AshlarException.class,
          () -> RecoveredState.restore(Path.of(backup), cluster.masterDir(1)));
      LocalCluster.deleteTree(dir.resolve("masters"));
      for (int i = 1; i <= 3; i++) {
        cluster
            .run("metadata", "restore", backup, "--dir", cluster.masterDir(i).toString())
            .mustSucceed();
      }
      cluster.start();
      assertReadOnly(fs);
      expect(fs, "kept");
      assertTrue(cluster.run("health").out().contains("METADATA_BEHIND"));

      cluster.run("metadata", "accept", "--yes").mustSucceed();
      put(fs, "afterwards");
      cluster.stopMasters();
      cluster.start();
      String fsck = cluster.run("fsck").out();
      assertTrue(fsck.contains("relocated: /deleted\n  written since, and kept: 3 blocks"), fsck);
      assertFalse(fsck.contains("/kept"), fsck);

      String refusal = cluster.run("metadata", "purge", "--yes").err();
      assertTrue(refusal.contains("missing or unreachable"), refusal);
      fs.unlink(Attr.ROOT, "deleted");
      cluster.run("metadata", "purge", "--yes").mustSucceed();
      awaitBlocks(fs, 6);
      expect(fs, "kept");
      expect(fs, "afterwards");
      cluster.run("fsck", "--verify").mustSucceed();
    }
  }

  @Test
  @Tag("slow")
  void blocksMovedAfterTheBackupAreFoundAgain() throws Exception {
    Path backup = dir.resolve("backup");
    // The cluster starts empty, because three disks must have no blocks.
    try (InProcessCluster cluster = new InProcessCluster(dir, 1, 6).empty();
        AshlarFileSystem fs = cluster.connect()) {
      cluster.start();
      put(fs, "kept");
      awaitBlocks(fs, 3);
      cluster.run("metadata", "backup", backup.toString()).mustSucceed();
      List<String> holders = holders(fs);
      for (String server : holders) {
        fs.admin()
            .administer(new AdminRequest.ChangeServer(AdminRequest.ServerChange.DRAIN, server));
      }
      InProcessCluster.await("the drain", () -> Collections.disjoint(holders, holders(fs)));
      cluster.stopMasters();
      LocalCluster.deleteTree(cluster.masterDir(1));
      RecoveredState.restore(backup, cluster.masterDir(1));
      cluster.start();
      fs.admin().recovery(new RecoveryRequest.Accept(), MasterReply.Text.class);
      InProcessCluster.await(
          "the rebuild",
          () ->
              holders(fs).containsAll(holders)
                  && fs.admin().status().redundancy().missingBlocks() == 0);
      expect(fs, "kept");
    }
  }

  @Test
  void journalInABackupIsRecoveredAfterTheRestore() throws Exception {
    Path backup = dir.resolve("backup");
    try (InProcessCluster cluster = new InProcessCluster(dir, 1, 3);
        AshlarFileSystem fs = cluster.connect()) {
      cluster.start();
      FileHandle file = FixtureJournal.create(fs);
      List.of(1, 2, 3).forEach(cluster::stopServer);
      fs.abort(file);
      cluster.run("metadata", "backup", backup.toString()).mustSucceed();
      assertFalse(fs.admin().journals().isEmpty());
      cluster.stopMasters();
      LocalCluster.deleteTree(cluster.masterDir(1));
      RecoveredState.restore(backup, cluster.masterDir(1));
      cluster.start();
      RecoveryReply.State earlier = recoveryState(fs);
      cluster.stopMasters();
      LocalCluster.deleteTree(cluster.masterDir(1));
      RecoveredState.restore(backup, cluster.masterDir(1));
      cluster.start();
      RecoveryReply.State seen = recoveryState(fs);
      assertEquals(earlier.backupTimeMs(), seen.backupTimeMs());
      assertOfAnotherRecovery(fs, new RecoveryRequest.AcceptRecovery(earlier));
      fs.admin().recovery(new RecoveryRequest.AcceptRecovery(seen), MasterReply.Text.class);
      fs.admin()
          .recovery(new RecoveryRequest.AcceptRecovery(seen), MasterReply.Text.class); // retry
      fs.mkdirs("/after", 0755);
      assertNotNull(
          fs.admin()
              .recovery(new RecoveryRequest.GetArchive(), RecoveryReply.Archive.class)
              .state(),
          "a change was acknowledged that the disks cannot bring back");
      assertOfAnotherRecovery(fs, new RecoveryRequest.PurgeRecovery(earlier, true));
      InProcessCluster.await("the journal's recovery", () -> fs.admin().journals().isEmpty());
      FixtureJournal.verify(fs);
    }
  }

  private static RecoveryReply.State recoveryState(AshlarFileSystem fs) throws AshlarException {
    return fs.admin().recovery(new RecoveryRequest.GetState(), RecoveryReply.State.class);
  }

  private static void assertOfAnotherRecovery(AshlarFileSystem fs, RecoveryRequest request) {
    AshlarException e =
        assertThrows(
            AshlarException.class, () -> fs.admin().recovery(request, MasterReply.Text.class));
    assertTrue(e.getMessage().contains("recovered again"), e::getMessage);
  }

  private static List<String> holders(AshlarFileSystem fs) throws AshlarException {
    return fs.admin().status().disks().stream()
        .filter(d -> d.blocks() > 0)
        .map(ClusterStatus.Disk::server)
        .toList();
  }
}
