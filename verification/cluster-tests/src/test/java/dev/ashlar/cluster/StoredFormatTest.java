package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.CommitOptions;
import dev.ashlar.client.DiskBackups;
import dev.ashlar.client.FileBatch;
import dev.ashlar.client.FileReader;
import dev.ashlar.client.FileWriter;
import dev.ashlar.client.OpenFile;
import dev.ashlar.client.Owner;
import dev.ashlar.client.PosixFileSystem;
import dev.ashlar.client.StageOptions;
import dev.ashlar.linux.BootId;
import dev.ashlar.master.backup.BackupFile;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.message.Attr;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.UUID;
import java.util.zip.ZipEntry;
import java.util.zip.ZipInputStream;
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
  void opensUpgradesAndReadsEverything(int level, boolean rebooted) throws Exception {
    openUpgradeAndRead(level, rebooted);
  }

  @ParameterizedTest
  @CsvSource({"1, false", "2, true", "3, false", "4, false"})
  @Tag("slow")
  void opensTheEarlyLevelsTheOtherWay(int level, boolean rebooted) throws Exception {
    openUpgradeAndRead(level, rebooted);
  }

  private void openUpgradeAndRead(int level, boolean rebooted) throws Exception {
    unpack("level-" + level, rebooted);
    try (InProcessCluster cluster = storedCluster();
        AshlarFileSystem fs = cluster.connect()) {
      if (level >= FeatureLevel.JOURNAL) {
        cluster.startMaster(1); // it cannot recover the journal before the servers run
        assertEquals(1, fs.admin().journals().size());
        assertEquals("stolen", fs.admin().revocations().getFirst().name());
        cluster.start();
        InProcessCluster.await("the journal's recovery", () -> fs.admin().journals().isEmpty());
        FixtureJournal.verify(fs);
      }
      cluster.start();
      FixtureFiles.verify(fs, level);
      long added = FixtureFiles.put(fs, "added", FixtureFiles.bytes(9, 150_000), "").inode();
      FixtureFiles.append(fs, "added", FixtureFiles.bytes(9, 170_000));
      if (level == FeatureLevel.INITIAL) {
        AshlarException e =
            assertThrows(
                AshlarException.class,
                () -> fs.cloneFile(added, Attr.ROOT, "copy", StageOptions.DEFAULT));
        assertTrue(e.getMessage().contains("ashlar upgrade"), e::getMessage);
      }
      if (!rebooted) {
        writeSmallFiles(fs, level);
      }
      cluster.run("upgrade").mustSucceed();
      assertEquals(FeatureLevel.LATEST, fs.featureLevel());
      if (level == FeatureLevel.INITIAL) {
        FixtureFiles.writeExtents(fs);
      }
      FixtureFiles.verify(fs, FeatureLevel.EXTENTS);
      FixtureFiles.expect(fs, "added", FixtureFiles.bytes(9, 170_000));
      cluster.run("fsck", "--verify").mustSucceed();
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void opensTheStateOfADeadMount(boolean rebooted) throws Exception {
    unpack("level-4-mount", rebooted);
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
    unpack("level-4-snapshots", rebooted);
    try (InProcessCluster cluster = storedCluster();
        AshlarFileSystem fs = cluster.connect()) {
      cluster.start();
      FixtureSnapshots.verify(fs);
      cluster.run("fsck", "--verify").mustSucceed();
      DiskBackups.download(
          List.of(cluster.serverAddress(1), cluster.serverAddress(3)),
          null,
          dir.resolve("backup"),
          _ -> {});
      assertEquals(4, BackupFile.verify(dir.resolve("backup")).featureLevel());
    }
  }

  @Test
  void opensStoredS3Objects() throws Exception {
    unpack("level-4-s3", true);
    try (InProcessCluster cluster = storedCluster();
        AshlarFileSystem fs = cluster.connect()) {
      cluster.start();
      FixtureObjects.verify(fs);
    }
  }

  @Test
  void opensStoredVersionsLocksAndLifecycleRules() throws Exception {
    unpack("level-5-s3", true);
    try (InProcessCluster cluster = storedCluster();
        AshlarFileSystem fs = cluster.connect()) {
      cluster.start();
      FixtureVersions.verify(fs);
    }
  }

  @Test
  void level4DeletesTheLastObjectBelowAPrefixWhileAClientLeaseIsOpen() throws Exception {
    unpack("level-4-s3", true);
    try (InProcessCluster cluster = storedCluster();
        AshlarFileSystem fs = cluster.connect()) {
      cluster.start();
      long bucket = fs.resolve("/buckets/bucket").attr().inode();
      long uploads = fs.resolve("/buckets/.s3-uploads").attr().inode();
      try (PosixFileSystem posix = new PosixFileSystem(fs);
          var _ = posix.create(Attr.ROOT, "held", 0644, new Owner(0, 0), true)) {
        assertTrue(fs.objects("/buckets").remove(bucket, "a/b", null));
        for (var part : fs.objects("/buckets").list(uploads, "", "", "", 100)) {
          assertTrue(fs.objects("/buckets").remove(uploads, part.key(), null));
        }
      }
      assertEquals(4, fs.featureLevel());
      assertThrows(AshlarException.class, () -> fs.lookup(bucket, "a"));
      assertEquals(0, fs.getattr(uploads).size());
    }
  }

  /**
   * Omits the busy workload, which would add data to the fixture and needs a recent feature level.
   */
  private InProcessCluster storedCluster() throws IOException {
    return new InProcessCluster(dir, 1, 3).empty();
  }

  /**
   * Writes small files through each API. Below the latest feature level, these use older commands.
   */
  private static void writeSmallFiles(AshlarFileSystem fs, int level) throws IOException {
    byte[] content = FixtureFiles.bytes(4, 3_000);
    long directory = fs.mkdirs("/small-files", 0755).inode();
    FileBatch batch = new FileBatch(fs, directory, 0644);
    batch.add("a", new byte[7]);
    batch.add("b", content);
    assertArrayEquals(content, read(fs, batch.commit().getLast().attr().inode()));
    if (level >= FeatureLevel.EXTENTS) {
      try (PosixFileSystem posix = new PosixFileSystem(fs);
          OpenFile file = posix.create(directory, "c", 0644, new Owner(0, 0), true)) {
        file.append(ByteBuffer.wrap(content));
        assertArrayEquals(content, read(fs, file.sync().inode()));
      }
    }
    try (FileWriter writer = fs.stage(directory, "d", StageOptions.DEFAULT)) {
      CommitOptions tagged = CommitOptions.DEFAULT.withXattr("user.a", content);
      if (level >= 4) {
        assertArrayEquals(content, fs.getxattr(writer.commit(tagged).inode(), "user.a"));
      } else {
        AshlarException e = assertThrows(AshlarException.class, () -> writer.commit(tagged));
        assertTrue(e.getMessage().contains("ashlar upgrade"), e::getMessage);
      }
    }
  }

  private static byte[] read(AshlarFileSystem fs, long inode) throws IOException {
    try (FileReader reader = fs.reader(inode)) {
      ByteBuffer content = ByteBuffer.allocate((int) reader.size());
      reader.read(0, content);
      return content.array();
    }
  }

  private void unpack(String name, boolean rebooted) throws IOException {
    String boot = rebooted ? new UUID(0, 0).toString() : BootId.read();
    try (ZipInputStream zip =
        new ZipInputStream(getClass().getResourceAsStream("/compat/" + name + ".zip"))) {
      for (ZipEntry entry = zip.getNextEntry(); entry != null; entry = zip.getNextEntry()) {
        Path path = dir.resolve(entry.getName());
        if (entry.isDirectory()) {
          Files.createDirectories(path);
        } else {
          Files.copy(zip, path);
        }
        if (path.endsWith("boot")) {
          Files.writeString(path, Files.readString(path).replaceFirst("[-0-9a-f]{36}", boot));
        }
      }
    }
  }
}
