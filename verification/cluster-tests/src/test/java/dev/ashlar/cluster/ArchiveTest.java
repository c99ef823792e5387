package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.client.FileHandle;
import dev.ashlar.client.OpenMode;
import dev.ashlar.maintenance.ArchiveWaits;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.archive.ArchiveFile;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.RecoveryReply;
import dev.ashlar.protocol.message.RecoveryRequest;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import java.util.zip.InflaterInputStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The archive of the metadata on the disks, and what it restores after all masters are lost. */
@Tag("extended")
class ArchiveTest {
  @TempDir Path dir;

  private InProcessCluster cluster;

  @AfterEach
  void stop() {
    cluster.close();
  }

  private AshlarFileSystem start(int masters, int servers) throws IOException {
    cluster = cluster == null ? new InProcessCluster(dir, masters, servers).empty() : cluster;
    cluster.start();
    AshlarFileSystem fs = cluster.connect();
    awaitArchive(fs);
    return fs;
  }

  private static void awaitArchive(AshlarFileSystem fs) throws AshlarException {
    var _ = new ArchiveWaits(fs.admin()).awaitCurrent();
  }

  /** The copies of each file. */
  private Map<ArchiveFile, List<Path>> files() throws IOException {
    Map<ArchiveFile, List<Path>> files = new HashMap<>();
    for (Path folder : folders()) {
      try (Stream<Path> paths = Files.list(folder)) {
        paths.forEach(path ->
            files
                .computeIfAbsent(
                    ArchiveFile.parse(path.getFileName().toString()).orElseThrow(),
                    _ -> new ArrayList<>())
                .add(path));
      }
    }
    return files;
  }

  private List<Path> folders() throws IOException {
    try (Stream<Path> paths =
        Files.find(dir.resolve("servers"), 3, (path, _) -> path.endsWith("archive"))) {
      return paths.sorted().toList();
    }
  }

  private List<ArchiveFile> ofKind(ArchiveFile.Kind kind) throws IOException {
    return files().keySet().stream().filter(file -> file.kind() == kind).toList();
  }

  /** Waits until the disks have one base, and the wanted number of copies of each file. */
  private ArchiveFile awaitSettled(int copies) throws IOException {
    AtomicReference<ArchiveFile> end = new AtomicReference<>();
    InProcessCluster.await(
        "the archive to settle",
        () -> {
          Map<ArchiveFile, List<Path>> files = files();
          files.keySet().removeIf(file -> file.kind() == ArchiveFile.Kind.TESTED);
          List<ArchiveFile> ends =
              files.keySet().stream().filter(file -> file.kind() == ArchiveFile.Kind.END).toList();
          ends.forEach(end::set);
          return ends.size() == 1
              && files.values().stream().allMatch(paths -> paths.size() == copies);
        });
    return end.get();
  }

  private void loseMastersAndRecover(int servers) throws IOException {
    cluster.stopMasters();
    LocalCluster.deleteTree(dir.resolve("masters"));
    String addresses =
        IntStream.rangeClosed(1, servers)
            .mapToObj(cluster::serverAddress)
            .collect(Collectors.joining(","));

    for (int i = 1; i <= cluster.addresses().size(); i++) {
      CommandRun.of(
              Map.of(),
              new byte[0],
              "metadata",
              "recover",
              "--servers=" + addresses,
              "--dir=" + cluster.masterDir(i))
          .asText()
          .mustSucceed();
    }
  }

  @Test
  void disksRestoreTheChangesOfSeveralLeadersAndOfAnEarlierRecovery() throws IOException {
    try (AshlarFileSystem fs = start(3, 3)) {
      FixtureFiles.put(fs, "first", FixtureFiles.bytes(1, 300_000), "");
      FixtureFiles.put(fs, "deleted", FixtureFiles.bytes(2, 300_000), "");
      ArchiveFile base = awaitSettled(2);
      cluster.stopMaster(cluster.leader());
      fs.unlink(Attr.ROOT, "deleted");
      FixtureFiles.put(fs, "second", FixtureFiles.bytes(3, 300_000), "");
      awaitArchive(fs);
      // It may take a new base all the same, if the old leader's last file has too few copies.
      assertEquals(
          List.of(base.chain()),
          ofKind(ArchiveFile.Kind.END).stream().map(ArchiveFile::chain).distinct().toList(),
          "a new leader continues the log");
    }
    loseMastersAndRecover(3);
    cluster.start();
    cluster.run("metadata", "accept", "--yes").mustSucceed();
    try (AshlarFileSystem fs = cluster.connect()) {
      assertThrows(AshlarException.class, () -> fs.resolve("/deleted"));
      FixtureFiles.put(fs, "third", FixtureFiles.bytes(4, 300_000), "");
      awaitArchive(fs);
      assertEquals(
          2,
          ofKind(ArchiveFile.Kind.END).stream().map(ArchiveFile::timeline).distinct().count(),
          "the old archive stays until the purge");
    }
    cluster.stopServer(3);
    loseMastersAndRecover(2);
    cluster.start();
    cluster.run("metadata", "accept", "--yes").mustSucceed();
    cluster.run("metadata", "purge", "--yes").mustSucceed();
    var _ = awaitSettled(2);
    try (AshlarFileSystem fs = cluster.connect()) {
      FixtureFiles.expect(fs, "first", FixtureFiles.bytes(1, 300_000));
      FixtureFiles.expect(fs, "second", FixtureFiles.bytes(3, 300_000));
      FixtureFiles.expect(fs, "third", FixtureFiles.bytes(4, 300_000));
    }
  }

  @Test
  void fsyncsInAJournalAreRecovered() throws IOException {
    try (InterceptedClient writer =
            new InterceptedClient(
                ClientConfig.of(startAndClose().address())
                    .withMasterDeadline(Duration.ofSeconds(1)));
        AshlarFileSystem fs = cluster.connect()) {
      long inode = fs.mknod(Attr.ROOT, "log", 0644, "").inode();
      FileHandle file = writer.files().open(inode, OpenMode.WRITE);
      byte[] content = FixtureFiles.bytes(1, 100_000);
      int length = 0;
      while (fs.admin().journals().isEmpty()) {
        writer.files().write(file, length, ByteBuffer.wrap(content, length, 100));
        writer.files().force(file);
        length += 100;
      }
      writer.intercept(
          (_, _) -> InterceptedClient.failure(ErrorCode.UNAVAILABLE, "The writer has died"));
      awaitArchive(fs);
      loseMastersAndRecover(3);
      cluster.start();
      cluster.run("metadata", "accept", "--yes").mustSucceed();
      try (AshlarFileSystem recovered = cluster.connect()) {
        FixtureFiles.expect(recovered, "log", Arrays.copyOf(content, length));
      }
    }
  }

  private InProcessCluster startAndClose() throws IOException {
    start(1, 3).close();
    return cluster;
  }

  @Test
  void archiveHasNoSigningKeys() throws IOException {
    cluster = new InProcessCluster(dir, 1, 3).empty();
    cluster.secure();
    List<byte[]> secrets = new ArrayList<>();
    try (AshlarFileSystem fs = start(1, 3)) {
      fs.admin().rotateKeys();
      fs.mkdirs("/after-the-keys", 0755);
      awaitArchive(fs);
      String credentials = "--credentials=" + dir.resolve("credentials-admin");
      cluster.run("metadata", "verify", credentials).mustSucceed();
      fs
          .admin()
          .recovery(new RecoveryRequest.ReadBackup(1, 0), RecoveryReply.BackupPage.class)
          .rows()
          .stream()
          .filter(row -> Keys.Table.TOKEN_KEYS.has(row.key()))
          .forEach(row ->
              secrets.add(
                  Arrays.copyOfRange(row.value(), row.value().length - 32, row.value().length)));
    }
    assertEquals(3, secrets.size());
    StringBuilder stored = new StringBuilder();
    for (List<Path> copies : files().values()) {
      for (ByteBuffer in = ByteBuffer.wrap(Files.readAllBytes(copies.getFirst()));
          in.hasRemaining(); ) {
        byte[] deflated = new byte[in.getInt()];
        in.position(in.position() + Integer.BYTES).get(deflated);
        stored.append(
            new String(
                new InflaterInputStream(new ByteArrayInputStream(deflated)).readAllBytes(),
                StandardCharsets.ISO_8859_1));
      }
    }
    assertTrue(stored.indexOf("after-the-keys") >= 0);
    secrets.forEach(secret ->
        assertEquals(-1, stored.indexOf(new String(secret, StandardCharsets.ISO_8859_1))));
  }

  private static void damage(Path file) throws IOException {
    byte[] bytes = Files.readAllBytes(file);
    bytes[bytes.length / 2] ^= 1;
    Files.write(file, bytes);
  }

  @Test
  void restoreTestFindsDamageAndTheLeaderRepairsIt() throws IOException {
    try (AshlarFileSystem fs = start(1, 3)) {
      FixtureFiles.put(fs, "file", FixtureFiles.bytes(1, 1_000), "");
      ArchiveFile first = awaitSettled(2);
      damage(files().get(ofKind(ArchiveFile.Kind.BASE).getFirst()).getFirst());
      cluster.run("metadata", "verify").mustSucceed();
      InProcessCluster.await("a new base", () -> !files().containsKey(first));
      ArchiveFile second = awaitSettled(2);

      for (Path copy : files().get(ofKind(ArchiveFile.Kind.BASE).getFirst())) {
        damage(copy);
      }
      Shell.Result failed = cluster.run("metadata", "verify");
      assertTrue(failed.err().contains("no disk has an intact copy"), failed.err());
      assertTrue(cluster.run("health").out().contains("BACKUP_TEST_FAILED"));
      InProcessCluster.await("a new base", () -> !files().containsKey(second));
      cluster.run("metadata", "verify").mustSucceed();
      assertFalse(cluster.run("health").out().contains("BACKUP_TEST_FAILED"));

      long testedMs = fs.admin().archive().testedMs();
      cluster.stopMasters();
      cluster.start();
      InProcessCluster.await(
          "the next leader to know the test", () -> fs.admin().archive().testedMs() == testedMs);
      assertTrue(cluster.run("health").out().contains("restore test passed"));
    }
  }

  @Test
  void copiesLeaveADrainedDiskAndFollowAWiderPolicy() throws IOException {
    try (AshlarFileSystem fs = start(1, 5)) {
      var _ = awaitSettled(2);
      FixtureFiles.put(fs, "precious", FixtureFiles.bytes(1, 1_000), "mirror-3");
      ArchiveFile end = awaitSettled(3);
      Path copy = files().get(end).getFirst();
      String server = copy.getName(copy.getNameCount() - 4).toString();
      cluster.run("server", "drain", server).mustSucceed();
      InProcessCluster.await(
          "the drained disk to have no file", () -> copy.getParent().toFile().list().length == 0);
      var _ = awaitSettled(3);
    }
  }

  @Test
  void baseIsReplacedWhenTheLogHasGrown() throws IOException {
    try (AshlarFileSystem fs = start(1, 3)) {
      ArchiveFile first = awaitSettled(2);
      long inode = fs.mknod(Attr.ROOT, "file", 0644, "").inode();
      for (int i = 0; i < 40; i++) {
        byte[] noise = new byte[40_000];
        new Random(i).nextBytes(noise);
        fs.setxattr(inode, "user.noise", noise, false, false);
      }
      InProcessCluster.await("a new base", () -> !files().containsKey(first));
      InProcessCluster.await("the old log to go", () -> fs.admin().archive().bytes() < 1 << 20);
      cluster.run("metadata", "verify").mustSucceed();
    }
  }

  @Test
  void recoveryPrefersTheArchiveToAStoredBackup() throws IOException {
    StoredCluster.unpack("level-4-snapshots", dir, true);
    try (AshlarFileSystem fs = start(1, 3)) {
      FixtureFiles.put(fs, "later", FixtureFiles.bytes(1, 1_000), "");
      awaitArchive(fs);
    }
    loseMastersAndRecover(3);
    cluster.start();
    try (AshlarFileSystem fs = cluster.connect()) {
      FixtureFiles.expect(fs, "later", FixtureFiles.bytes(1, 1_000));
    }
  }

  @Test
  void storedBackupsAndTheirPinsAreDroppedOnceTheArchiveExists() throws IOException {
    StoredCluster.unpack("level-4-snapshots", dir, true);
    try (AshlarFileSystem fs = start(1, 3)) {
      InProcessCluster.await("the pin to end", () -> fs.admin().protection().pins().isEmpty());
      assertEquals(1, fs.admin().protection().backups().size());
    }
  }

  /** A file in the place of each folder makes every write fail. */
  @Test
  @Tag("slow")
  void clientsGoOnWhileTheArchiveCannotBeWrittenAndNothingIsDeleted() throws IOException {
    try (AshlarFileSystem fs = start(1, 3)) {
      FixtureFiles.put(fs, "old", FixtureFiles.bytes(1, 1 << 20), "");
      awaitArchive(fs);
      List<Path> folders =
          IntStream.rangeClosed(1, 3)
              .mapToObj(i -> dir.resolve("servers/server-" + i + "/disk-1/archive"))
              .toList();
      for (Path folder : folders) {
        Files.move(Files.createDirectories(folder), folder.resolveSibling("aside"));
        Files.createFile(folder);
      }
      fs.unlink(Attr.ROOT, "old");
      FixtureFiles.put(fs, "new", FixtureFiles.bytes(2, 1 << 20), "");
      InProcessCluster.await(
          "health to warn", () -> cluster.run("health").out().contains("BACKUP_OLD"));
      assertTrue(fs.admin().archive().behindMs() >= 15_000);
      assertTrue(cluster.run("metadata", "backup").err().contains("cannot be written"));
      cluster.stopMasters();
      for (Path folder : folders) {
        Files.delete(folder);
        Files.move(folder.resolveSibling("aside"), folder);
      }
    }
    loseMastersAndRecover(3);
    try (AshlarFileSystem fs = cluster.connect()) {
      cluster.start();
      FixtureFiles.expect(fs, "old", FixtureFiles.bytes(1, 1 << 20));
    }
  }
}
