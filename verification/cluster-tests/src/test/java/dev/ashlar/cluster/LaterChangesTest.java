package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.cli.fsck.RollbackFindings;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ObjectVersions;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.codec.RecordCodec;
import dev.ashlar.protocol.internal.storage.ChecksummedFile;
import dev.ashlar.protocol.message.AccessKey;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.BucketSettings.DefaultRetention;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.KeyLimits;
import dev.ashlar.protocol.message.ObjectCommand;
import dev.ashlar.protocol.message.ObjectLock;
import dev.ashlar.protocol.message.RecoveryNotes;
import dev.ashlar.protocol.message.SecurityReply;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Restored metadata gets the later revocations, removals of keys and locks from the disks. */
@Tag("extended")
class LaterChangesTest {
  @TempDir Path dir;

  @Test
  void restoredBackupKeepsLaterRevocationsAndListsTheChangedFiles() throws Exception {
    try (InProcessCluster cluster = new InProcessCluster(dir, 1, 3)) {
      cluster.secure();
      cluster.start();
      String credentials = "--credentials=" + dir.resolve("credentials-admin");
      Path backup = dir.resolve("backup");
      try (AshlarFileSystem fs = cluster.connect()) {
        for (String name : List.of("same", "deleted", "replaced")) {
          FixtureFiles.put(fs, name, FixtureFiles.bytes(1, 100), "");
        }
        fs.accessKeys().create("kept", List.of(), false);
        String leaked = fs.accessKeys().create("leaked", List.of(), false).key().id();
        cluster.run("metadata", "backup", backup.toString(), credentials).mustSucceed();
        fs.unlink(Attr.ROOT, "deleted");
        FixtureFiles.put(fs, "replaced", FixtureFiles.bytes(2, 100), "");
        fs.accessKeys().remove(leaked);
      }
      cluster.stopMasters();
      cluster.start();
      try (AshlarFileSystem fs = cluster.connect()) {
        fs.admin().revoke("laptop");
      }
      cluster.stopServer(1);
      restore(cluster, backup);
      try (AshlarFileSystem fs = cluster.connect()) {
        InProcessCluster.await(
            "the key and the name to be invalid again",
            () ->
                fs.accessKeys().list().stream()
                        .map(AccessKey::name)
                        .toList()
                        .equals(List.of("kept"))
                    && fs.admin().revocations().size() == 1);
        assertEquals(
            List.of("/", "/deleted", "/replaced"),
            RollbackFindings.changed(fs).paths().stream()
                .filter(path -> !path.startsWith("/.volumes"))
                .toList());
        FixtureFiles.expect(fs, "deleted", FixtureFiles.bytes(1, 100));
        FixtureFiles.expect(fs, "replaced", FixtureFiles.bytes(1, 100));
      }
      String report = cluster.run("fsck", credentials).out();
      assertTrue(report.contains("back as in the backup: /replaced"), report);
    }
  }

  @Test
  void keyThatWasCreatedAgainSurvivesARestore() throws Exception {
    try (InProcessCluster cluster = new InProcessCluster(dir, 1, 3)) {
      cluster.secure();
      cluster.start();
      String credentials = "--credentials=" + dir.resolve("credentials-admin");
      Path backup = dir.resolve("backup");
      try (AshlarFileSystem fs = cluster.connect()) {
        addKey(fs, "again");
        addKey(fs, "rotated");

        fs.accessKeys().remove("again");
        addKey(fs, "again");
        cluster.run("metadata", "backup", backup.toString(), credentials).mustSucceed();
        fs.accessKeys().remove("rotated");
        addKey(fs, "rotated");
      }
      restore(cluster, backup);
      try (AshlarFileSystem fs = cluster.connect()) {
        InProcessCluster.await(
            "the old secret to be invalid",
            () -> fs.accessKeys().list().stream().noneMatch(key -> key.id().equals("rotated")));
        assertEquals(List.of("again"), fs.accessKeys().list().stream().map(AccessKey::id).toList());
      }
    }
  }

  private static void addKey(AshlarFileSystem fs, String id) throws IOException {
    AccessKey key = new AccessKey(id, id, List.of(), false, System.currentTimeMillis());
    fs.accessKeys().add(key, "secret-" + key.createdMs(), KeyLimits.NONE);
  }

  @Test
  void restoredBackupGetsTheLaterLocksOfItsObjectsAndSnapshots() throws Exception {
    try (InProcessCluster cluster = new InProcessCluster(dir, 1, 3)) {
      cluster.start();
      Path backup = dir.resolve("backup");
      long untilMs = System.currentTimeMillis() + Duration.ofDays(1).toMillis();
      var retention = new DefaultRetention(ObjectLock.Mode.GOVERNANCE, 2, 0);
      long bucket;
      long file;

      try (AshlarFileSystem fs = cluster.connect()) {
        bucket = fs.mkdirs("/bucket", 0755).inode();
        file = fs.mknod(bucket, "k", 0644, "").inode();

        fs.snapshots().create(bucket, "s");
        cluster.run("metadata", "backup", backup.toString()).mustSucceed();
        ObjectVersions versions = fs.objects("/").versions();
        versions.setVersioning(bucket, true);
        versions.setBucketLock(bucket, retention);
        versions.setLegalHold(file, true);
        versions.setRetention(file, ObjectLock.Mode.COMPLIANCE, untilMs, false);
        versions.setLegalHold(file, false);
        fs.snapshots().lock(bucket, "s", Duration.ofDays(1));
      }
      restore(cluster, backup, /* awaitDisks= */ false);
      try (AshlarFileSystem fs = cluster.connect()) {
        assertFalse(
            cluster.run("metadata", "accept", "--yes").mustSucceed().out().contains("repeat"));

        assertEquals(
            new ObjectLock(ObjectLock.Mode.COMPLIANCE, untilMs, false),
            ObjectLock.parse(fs.getxattr(file, ObjectLock.XATTR)));
        assertEquals(
            retention, fs.objects("/").versions().lockBuckets(bucket).getFirst().retention());
        assertEquals(
            ErrorReason.SNAPSHOT_LOCKED,
            assertThrows(AshlarException.class, () -> fs.snapshots().delete(bucket, "s")).reason());
      }
    }
  }

  @Test
  void notesOfEarlierReleasesStillApply() throws Exception {
    try (InProcessCluster cluster = new InProcessCluster(dir, 1, 3)) {
      cluster.withoutArchive();
      cluster.start();
      Path backup = dir.resolve("backup");
      long file;
      try (AshlarFileSystem fs = cluster.connect()) {
        addKey(fs, "removed");
        addKey(fs, "kept");
        long bucket = fs.mkdirs("/bucket", 0755).inode();
        file = fs.mknod(bucket, "k", 0644, "").inode();
        fs.objects("/").versions().setVersioning(bucket, true);
        fs.objects("/")
            .versions()
            .setBucketLock(bucket, new DefaultRetention(ObjectLock.Mode.NONE, 0, 0));
        cluster.run("metadata", "backup", backup.toString()).mustSucceed();
        ClusterStatus status = fs.admin().status();
        long nowMs = System.currentTimeMillis();
        RecoveryNotes notes =
            new RecoveryNotes(
                status.cluster(),
                List.of(),
                List.of("kept"),
                List.of("removed"),
                List.of(new RecoveryNotes.Change(file, nowMs)),
                0,
                List.of(new RecoveryNotes.Removal(nowMs)),
                List.of(
                    new RecoveryNotes.LockChange(
                        nowMs, new ObjectCommand.SetLegalHold(file, true))));
        new ChecksummedFile<>(
                dir.resolve("servers/server-1/disk-1").resolve("metadata.notes"),
                RecoveryNotes.class)
            .write(notes);
      }
      restore(cluster, backup);
      try (AshlarFileSystem fs = cluster.connect()) {
        assertEquals(List.of("/bucket/k"), RollbackFindings.changed(fs).paths());
        assertEquals(List.of("kept"), fs.accessKeys().list().stream().map(AccessKey::id).toList());
        assertTrue(ObjectLock.parse(fs.getxattr(file, ObjectLock.XATTR)).legalHold());
      }
    }
  }

  private void restore(InProcessCluster cluster, Path backup) throws Exception {
    restore(cluster, backup, /* awaitDisks= */ true);
  }

  private void restore(InProcessCluster cluster, Path backup, boolean awaitDisks) throws Exception {
    cluster.stopMasters();
    LocalCluster.deleteTree(dir.resolve("masters"));
    CommandRun.of(
            Map.of(),
            new byte[0],
            "metadata",
            "restore",
            backup.toString(),
            "--dir=" + cluster.masterDir(1))
        .asText()
        .mustSucceed();
    if (awaitDisks) {
      cluster.start();
    } else {
      cluster.startMaster(1);
    }
  }

  @Test
  void readsTheTimesOfRemovedKeys() throws IOException {
    byte[] stored = HexFormat.of().parseHex("0e0e00000103414b3200000102a01f");
    assertEquals(
        List.of(new RecoveryNotes.Removal(2_000)),
        RecordCodec.decode(RecoveryNotes.class, stored).removals());
  }

  @Test
  void readsTheChangesOfLocks() throws IOException {
    var lock = new RecoveryNotes.LockChange(1_000, new ObjectCommand.SetLegalHold(9, true));
    assertEquals(
        List.of(lock),
        RecordCodec.decode(
                RecoveryNotes.class, HexFormat.of().parseHex("100e0000000000000107d00f9823021201"))
            .locks());
  }

  @Test
  void readsTheFormatOfLevel5() throws IOException {
    RecoveryNotes notes =
        new RecoveryNotes(
            7,
            List.of(new SecurityReply.Revocation("laptop", 1_000)),
            List.of("AK1"),
            List.of("AK2"),
            List.of(new RecoveryNotes.Change(9, 2_000)),
            3_000,
            List.of(),
            List.of());

    assertEquals(
        notes,
        RecordCodec.decode(
            RecoveryNotes.class,
            HexFormat.of()
                .parseHex("1d0e0109066c6170746f70d00f0103414b310103414b32010312a01ff02e")));
  }
}
