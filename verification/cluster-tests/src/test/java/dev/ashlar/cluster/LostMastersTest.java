package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Terminal;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.client.OpenFile;
import dev.ashlar.client.OpenMode;
import dev.ashlar.client.Owner;
import dev.ashlar.client.PosixFileSystem;
import dev.ashlar.client.transfer.Change;
import dev.ashlar.client.transfer.Replica;
import dev.ashlar.host.admin.Confirmation;
import dev.ashlar.host.admin.RecoveryCompletion;
import dev.ashlar.host.admin.RecoverySources;
import dev.ashlar.host.admin.RecoverySurvey;
import dev.ashlar.host.admin.RunningMasters;
import dev.ashlar.maintenance.ArchiveWaits;
import dev.ashlar.master.backup.RecoveredState;
import dev.ashlar.master.config.MasterConfig;
import dev.ashlar.master.server.MasterServer;
import dev.ashlar.master.server.Rejoin;
import dev.ashlar.master.state.cluster.HistoryTable;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ChunkReply;
import dev.ashlar.protocol.message.ChunkRequest;
import dev.ashlar.protocol.rpc.Role;
import dev.ashlar.protocol.rpc.RpcClient;
import dev.ashlar.protocol.rpc.RpcReply;
import dev.ashlar.replication.DirectoryReplica;
import dev.ashlar.replication.Replicator;
import dev.ashlar.volume.attachment.AttachedVolume;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.engine.VolumeConfig;
import dev.ashlar.volume.lifecycle.VolumeService;
import dev.ashlar.volume.replica.VolumeReplica;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Recoveries from a surviving master, the return of old masters, and clients that live through it.
 */
@Tag("extended")
class LostMastersTest {
  private static final int BLOCK = 4096;
  private static final Duration JOURNAL_LIFE = Duration.ofSeconds(3);
  private static final VolumeRef VOLUME = new VolumeRef("disk", "");

  @TempDir Path dir;

  private final ByteArrayOutputStream output = new ByteArrayOutputStream();
  private final PrintStream printer = new PrintStream(output, true, StandardCharsets.UTF_8);
  private final Terminal terminal =
      new Terminal(
          InputStream.nullInputStream(),
          printer,
          Channels.newChannel(output),
          printer,
          false,
          false,
          Map.of());
  private InProcessCluster cluster;

  @AfterEach
  void stop() {
    cluster.close();
  }

  private AshlarFileSystem start(int masters, boolean archive) throws IOException {
    cluster = new InProcessCluster(dir, masters, 3).empty();
    if (!archive) {
      cluster.withoutArchive();
    }
    cluster.start();
    return cluster.connect();
  }

  /** The disks keep the present state, and get no later change. */
  private void stopArchiving(AshlarFileSystem fs) throws IOException {
    var _ = new ArchiveWaits(fs.admin()).awaitCurrent();
    cluster.stopMasters();
    cluster.withoutArchive();
    cluster.start();
  }

  private List<String> servers() {
    return IntStream.rangeClosed(1, 3).mapToObj(cluster::serverAddress).toList();
  }

  private Path old(int master) {
    return dir.resolve("old/master-" + master);
  }

  private void loseMasters() throws IOException {
    cluster.stopMasters();
    LocalCluster.deleteTree(dir.resolve("old"));
    Files.move(dir.resolve("masters"), dir.resolve("old"));
  }

  private String recover(int master, String... options) {
    List<String> line =
        new ArrayList<>(
            List.of(
                "metadata",
                "recover",
                "--servers=" + String.join(",", servers()),
                "--dir=" + cluster.masterDir(master)));
    line.addAll(List.of(options));
    Shell.Result result =
        CommandRun.of(Map.of(), new byte[0], line.toArray(String[]::new)).asText();
    result.mustSucceed();
    return result.out() + result.err();
  }

  private void complete() throws Exception {
    cluster.start();
    try (AshlarFileSystem fs = cluster.connect()) {
      assertTrue(new RecoveryCompletion(fs, terminal).run(Confirmation.GIVEN), printed());
    }
    assertTrue(printed().contains("all its files are complete"), printed());
  }

  private String printed() {
    return output.toString(StandardCharsets.UTF_8);
  }

  private static Map<Path, Integer> fingerprint(Path top) throws IOException {
    Map<Path, Integer> files = new TreeMap<>();
    try (Stream<Path> tree = Files.walk(top)) {
      for (Path file : tree.toList()) {
        files.put(file, Files.isRegularFile(file) ? Arrays.hashCode(Files.readAllBytes(file)) : 0);
      }
    }
    return files;
  }

  private RecoverySurvey survey(List<Path> directories, List<String> own, List<String> others) {
    return new RecoverySurvey(
        new RecoverySources(directories, own, others, servers(), true),
        null,
        dir.resolve("scratch"),
        terminal);
  }

  @Test
  void allMastersTakeTheStateOfTheOnlySurvivorEvenIfItsStoreIsDamaged() throws Exception {
    int survivor;
    try (AshlarFileSystem fs = start(3, true)) {
      FixtureFiles.put(fs, "early", FixtureFiles.bytes(1, 100_000), "");
      stopArchiving(fs);
      FixtureFiles.put(fs, "late", FixtureFiles.bytes(2, 100_000), "");
      survivor = cluster.leader();
    }
    loseMasters();
    Path store = old(survivor).resolve("live/data.mdb");
    Files.write(store, new byte[(int) Files.size(store)]);
    Map<Path, Integer> before = fingerprint(old(survivor));

    for (int master = 1; master <= 3; master++) {
      String report =
          master == survivor ? recover(master, "--from=" + old(master)) : recover(master);
      assertEquals(master == survivor, report.contains("its store is damaged"), report);
      assertEquals(master != survivor, report.contains("comes from the disks"), report);
    }

    assertEquals(before, fingerprint(old(survivor)));
    complete();
    try (AshlarFileSystem fs = cluster.connect()) {
      FixtureFiles.expect(fs, "late", FixtureFiles.bytes(2, 100_000));
    }
  }

  @Test
  void survivorWithADamagedLogLosesToTheDisks() throws Exception {
    try (AshlarFileSystem fs = start(1, true)) {
      FixtureFiles.put(fs, "file", FixtureFiles.bytes(1, 100_000), "");
      var _ = new ArchiveWaits(fs.admin()).awaitCurrent();
    }
    loseMasters();
    LocalCluster.deleteTree(old(1).resolve("live"));
    try (Stream<Path> files = Files.walk(old(1))) {
      for (Path file : files.filter(Files::isRegularFile).toList()) {
        byte[] bytes = Files.readAllBytes(file);
        if (file.getFileName().toString().matches("log_.*|snapshot.*\\d")) {
          bytes[600] ^= 1;
          Files.write(file, bytes);
        }
      }
    }

    String report = recover(1, "--from=" + old(1));

    assertTrue(report.contains("warning: " + old(1)), report);
    assertTrue(report.contains("comes from the disks"), report);
  }

  @Test
  void runningMastersForbidARecoveryUnlessTheirWholeLogIsRead() throws Exception {
    try (AshlarFileSystem fs = start(3, true)) {
      stopArchiving(fs);
      fs.mkdirs("/late", 0755);
    }
    int survivor = cluster.leader();
    String address = cluster.addresses().get(survivor - 1);
    try (RecoverySurvey survey = survey(List.of(), List.of(), cluster.addresses())) {
      assertTrue(
          assertThrows(FailedException.class, survey::run).getMessage().contains("A majority"));
    }
    IntStream.rangeClosed(1, 3).filter(i -> i != survivor).forEach(cluster::stopMaster);
    try (RunningMasters masters = new RunningMasters(null)) {
      InProcessCluster.await(
          "the leader to step down",
          () -> {
            try {
              masters.requireNoMajority(cluster.addresses());
              return true;
            } catch (FailedException e) {
              return false;
            }
          });
    }

    try (RecoverySurvey survey = survey(List.of(), List.of(), List.of())) {
      String refusal = assertThrows(FailedException.class, survey::run).getMessage();
      assertTrue(refusal.contains("still runs at " + address), refusal);
    }
    try (RecoverySurvey survey =
        survey(List.of(cluster.masterDir(survivor)), List.of(address), List.of())) {
      var _ = survey.run();
      for (int master = 1; master <= 3; master++) {
        survey.writeTo(dir.resolve("new/master-" + master), false);
      }
    }
    assertTrue(printed().contains("master master-" + (survivor % 3 + 1) + " at "), printed());
    loseMasters();
    Files.move(dir.resolve("new"), dir.resolve("masters"));
    complete();
    try (AshlarFileSystem fs = cluster.connect()) {
      assertTrue(fs.resolve("/late").attr().isDirectory());
    }
  }

  @Test
  void oldMajorityThatReturnsStopsBeforeItAcknowledgesAnything() throws Exception {
    try (AshlarFileSystem fs = start(3, true)) {
      FixtureFiles.put(fs, "file", FixtureFiles.bytes(1, 100_000), "");
      var _ = new ArchiveWaits(fs.admin()).awaitCurrent();
    }
    loseMasters();
    IntStream.rangeClosed(1, 3).forEach(this::recover);
    complete();
    // The archive of the new timeline exists, so the disks get its stamp with their next heartbeat.
    InProcessCluster.await("the new stamp", this::someDiskHasALaterTimeline);
    cluster.stopMasters();
    Files.move(dir.resolve("masters"), dir.resolve("new"));
    Files.move(dir.resolve("old"), dir.resolve("masters"));

    for (int master = 1; master <= 2; master++) {
      MasterServer returned = cluster.startMaster(master);
      AshlarException refusal =
          assertThrows(AshlarException.class, () -> returned.awaitStarted(Duration.ofSeconds(40)));
      assertTrue(refusal.getMessage().contains("ashlar join"), refusal.getMessage());
    }
    try (AshlarFileSystem fs =
        AshlarFileSystem.connect(
            ClientConfig.of(cluster.address()).withMasterDeadline(Duration.ofSeconds(3)))) {
      assertThrows(AshlarException.class, () -> fs.unlink(Attr.ROOT, "file"));
    }
    cluster.stopMasters();
    assertThrows(AshlarException.class, () -> cluster.startMaster(1), "without asking anybody");

    Files.move(dir.resolve("masters"), dir.resolve("old"));
    Files.move(dir.resolve("new"), dir.resolve("masters"));
    cluster.start();
    try (AshlarFileSystem fs = cluster.connect()) {
      FixtureFiles.expect(fs, "file", FixtureFiles.bytes(1, 100_000));
    }
  }

  @Test
  void oldMasterThatRunsThroughARecoveryStopsAndRejoinsUnderANewName() throws Exception {
    try (AshlarFileSystem fs = start(3, true)) {
      var _ = new ArchiveWaits(fs.admin()).awaitCurrent();
    }
    cluster.stopMasters();
    MasterConfig first = cluster.startMaster(1).config();
    cluster.stopMasters();
    MasterConfig third = cluster.startMaster(3).config();
    cluster.stopMasters();
    LocalCluster.deleteTree(first.dir());
    var _ = recover(1);
    CompletableFuture<String> stopped = new CompletableFuture<>();

    try (MasterServer old = MasterServer.start(third, (reason, _) -> stopped.complete(reason));
        MasterServer _ =
            MasterServer.start(
                MasterConfig.of(
                    "new", first.dir(), first.clientAddress(), first.raftAddress(), List.of()));
        AshlarFileSystem fs = cluster.connect()) {
      old.awaitStarted(Duration.ofSeconds(40));
      assertTrue(new RecoveryCompletion(fs, terminal).run(Confirmation.GIVEN), printed());
      InProcessCluster.await("the old master to stop", stopped::isDone);
      assertTrue(stopped.get().contains("recovered without"), stopped.get());
    }

    try (MasterServer recovered =
        MasterServer.start(
            MasterConfig.of(
                "new", first.dir(), first.clientAddress(), first.raftAddress(), List.of()))) {
      recovered.awaitStarted(Duration.ofSeconds(40));
      MasterConfig rejoining = Rejoin.configure(third);
      assertTrue(rejoining.join() && !rejoining.name().equals(third.name()));
      assertTrue(Files.exists(Path.of(third.dir() + ".before-recovery").resolve("raft")));
    }
  }

  private boolean someDiskHasALaterTimeline() throws AshlarException {
    try (RpcClient rpc = new RpcClient("test", Role.CHUNK_SERVER, null);
        RpcReply reply =
            rpc.call(
                cluster.serverAddress(1),
                new ChunkRequest.GetServerState(),
                Duration.ofSeconds(5))) {
      byte[] stamp =
          ((ChunkReply.ServerState) reply.message()).disks().getFirst().history().stamp();
      return HistoryTable.Stamp.parse(stamp).orElseThrow().timeline() > 0;
    }
  }

  private static VolumeService volumes(AshlarFileSystem fs) {
    return new VolumeService(fs, RealWorld.INSTANCE, "the test", Duration.ofSeconds(10));
  }

  private static void write(AttachedVolume device, int block, int seed) throws AshlarException {
    device.write((long) block * BLOCK, ByteBuffer.wrap(FixtureFiles.bytes(seed, BLOCK)));
    device.flush();
  }

  /** The backup stands for an archive that lacks the last seconds. */
  private void goBackTo(Path backup) throws Exception {
    loseMasters();
    long lostNs = System.nanoTime();
    RecoveredState.restore(backup, cluster.masterDir(1));
    cluster.start();
    InProcessCluster.await(
        "open journals to run out, as they do during any recovery with real processes",
        () -> System.nanoTime() - lostNs > JOURNAL_LIFE.toNanos());
    cluster.run("metadata", "accept", "--yes").mustSucceed();
  }

  @Test
  void recoveryGivesNothingUpWhileTheDisksHaveANewerState() throws Exception {
    try (AshlarFileSystem fs = start(1, true)) {
      Path backup = dir.resolve("backup");
      cluster.run("metadata", "backup", backup.toString()).mustSucceed();
      long later = fs.mkdirs("/later", 0755).inode();
      var _ = new ArchiveWaits(fs.admin()).awaitCurrent();
      loseMasters();
      RecoveredState.restore(backup, cluster.masterDir(1));
      cluster.start();
      assertFalse(new RecoveryCompletion(fs, terminal).run(Confirmation.GIVEN), printed());

      loseMasters();
      var _ = recover(1);
      complete();
      assertEquals(later, fs.lookup(Attr.ROOT, "later").inode());
    }
  }

  @Test
  void clientsThatRememberLostChangesCommitNothingOnTopOfTheRestoredState() throws Exception {
    Path backup = dir.resolve("backup");
    try (AshlarFileSystem fs = start(1, false);
        PosixFileSystem posix = new PosixFileSystem(fs)) {
      volumes(fs).create(VOLUME, 1 << 20, "");
      AttachedVolume device = volumes(fs).attach(VOLUME, () -> VolumeConfig.DEFAULT_MEMORY_BYTES);
      OpenFile log = posix.create(Attr.ROOT, "log", 0644, new Owner(0, 0), true);
      long inode = fs.lookup(Attr.ROOT, "log").inode();
      write(device, 0, 1);
      log.append(ByteBuffer.wrap(new byte[] {1}));
      log.sync();
      var _ = fs.resolve("/.volumes/disk"); // commits its journal
      cluster.run("metadata", "backup", backup.toString()).mustSucceed();
      for (int i = 2; i <= 4; i++) {
        write(device, i, i);
        log.append(ByteBuffer.wrap(new byte[] {(byte) i}));
        log.sync();
      }
      long lost = fs.mkdirs("/lost", 0755).inode();

      goBackTo(backup);

      assertThrows(AshlarException.class, () -> write(device, 5, 5));
      assertThrows(
          AshlarException.class,
          () -> {
            log.append(ByteBuffer.wrap(new byte[] {5}));
            log.sync();
          });
      // The client learns of the recovery when it next renews its lease.
      InProcessCluster.await("the recovered size", () -> posix.getattr(inode).size() == 1);
      try (OpenFile again = posix.open(inode, OpenMode.WRITE)) {

        again.append(ByteBuffer.wrap(new byte[] {6}));
      }
      assertTrue(fs.mkdirs("/new", 0755).inode() > lost + 65_536, "no inode number is reused");
      for (AutoCloseable stale : List.of(log, device)) {
        try {
          stale.close();
        } catch (AshlarException e) {
          assertEquals(ErrorCode.LEASE_LOST, e.code());
        }
      }
    }
    try (AshlarFileSystem fs = cluster.connect();
        AttachedVolume device =
            volumes(fs).attachReadOnly(VOLUME, () -> VolumeConfig.DEFAULT_MEMORY_BYTES)) {
      FixtureFiles.expect(fs, "log", new byte[] {1, 6});
      ByteBuffer content = ByteBuffer.allocate(6 * BLOCK);
      device.read(0, content);
      assertArrayEquals(Arrays.copyOf(FixtureFiles.bytes(1, BLOCK), 6 * BLOCK), content.array());
    }
  }

  @Test
  void volumeThatLosesNothingWaitsForTheRecoveryAndGoesOn() throws Exception {
    try (AshlarFileSystem fs = start(1, false)) {
      VolumeService volumes =
          new VolumeService(fs, RealWorld.INSTANCE, "the test", Duration.ofMinutes(2));
      volumes.create(VOLUME, 1 << 20, "");
      try (AttachedVolume device =
          volumes.attach(VOLUME, () -> VolumeConfig.DEFAULT_MEMORY_BYTES)) {
        for (int block = 0; block < 5; block++) {
          write(device, block, block);
        }
        loseMasters();
        try (RecoverySurvey survey = survey(List.of(old(1)), List.of(), List.of())) {
          var _ = survey.run();
          survey.writeTo(cluster.masterDir(1), true);
        }
        cluster.start();
        FutureTask<Void> writer =
            new FutureTask<>(() -> {
              for (int block = 5; block < 10; block++) {
                write(device, block, block);
              }
              return null;
            });
        Thread.ofVirtual().start(writer);
        complete();
        writer.get();
        for (int block = 0; block < 10; block++) {
          ByteBuffer content = ByteBuffer.allocate(BLOCK);
          device.read((long) block * BLOCK, content);
          assertArrayEquals(FixtureFiles.bytes(block, BLOCK), content.array());
        }
      }
    }
  }

  /** Returns the bytes of data that a round of the directory and one of the volume have sent. */
  private static long replicate(AshlarFileSystem from, AshlarFileSystem to, boolean force)
      throws IOException {
    AtomicLong sent = new AtomicLong();
    for (Function<AshlarFileSystem, Replica> side :
        List.<Function<AshlarFileSystem, Replica>>of(
            fs -> new DirectoryReplica(fs, RealWorld.INSTANCE, "/tree", _ -> {}),
            fs -> new VolumeReplica(volumes(fs), VOLUME, _ -> {}))) {
      Replicator job =
          new Replicator(
              RealWorld.INSTANCE,
              side.apply(from),
              side.apply(to),
              "site2",
              1,
              change ->
                  sent.addAndGet(change instanceof Change.Data data ? data.bytes().length : 0));
      var _ = job.round(force, true);
    }
    return sent.get();
  }

  private static void change(AshlarFileSystem fs, int seed, int blocks) throws IOException {
    FixtureFiles.put(fs, "new", FixtureFiles.bytes(seed, blocks * BLOCK), "");
    fs.rename(Attr.ROOT, "new", fs.mkdirs("/tree", 0755).inode(), "file-" + seed, true, false);
    try (AttachedVolume device =
        volumes(fs).attach(VOLUME, () -> VolumeConfig.DEFAULT_MEMORY_BYTES)) {
      device.write((long) seed * BLOCK, ByteBuffer.wrap(FixtureFiles.bytes(seed, blocks * BLOCK)));
    }
  }

  private static void assertSameContent(AshlarFileSystem first, AshlarFileSystem second)
      throws IOException {
    assertEquals(
        RandomTree.describe(first, first.resolve("/tree").attr().inode()),
        RandomTree.describe(second, second.resolve("/tree").attr().inode()));
    List<ByteBuffer> images = new ArrayList<>();
    for (AshlarFileSystem fs : List.of(first, second)) {
      try (AttachedVolume device =
          volumes(fs).attachReadOnly(VOLUME, () -> VolumeConfig.DEFAULT_MEMORY_BYTES)) {
        images.add(ByteBuffer.allocate((int) device.size()));
        device.read(0, images.getLast());
      }
    }
    assertArrayEquals(images.getFirst().array(), images.getLast().array());
  }

  @Test
  void replicationGoesOnWithChangesOnly() throws Exception {
    Path backup = dir.resolve("backup");
    try (AshlarFileSystem fs = start(1, true);
        InProcessCluster site = new InProcessCluster(dir.resolve("site2"), 1, 3).empty()) {
      site.start();
      try (AshlarFileSystem copy = site.connect()) {
        var _ = new ArchiveWaits(fs.admin()).awaitCurrent();
        volumes(fs).create(VOLUME, 2 << 20, "");
        change(fs, 1, 256);
        var _ = replicate(fs, copy, false);

        // The disks have a snapshot before the copy gets it, even if the masters die at once.
        change(fs, 2, 1);
        var _ = replicate(fs, copy, false);
        loseMasters();
        var _ = recover(1);
        complete();
        change(fs, 3, 1);
        assertEquals(2 * BLOCK, replicate(fs, copy, false));
        assertSameContent(fs, copy);

        // An older state lacks the last round, and the copy no longer has the one before it.
        cluster.run("metadata", "backup", backup.toString()).mustSucceed();
        change(fs, 4, 1);
        var _ = replicate(fs, copy, false);
        goBackTo(backup);
        change(fs, 5, 1);
        String refusal =
            assertThrows(AshlarException.class, () -> replicate(fs, copy, false)).getMessage();
        assertTrue(refusal.contains("may be newer"), refusal);
        assertTrue(replicate(fs, copy, true) <= 4 * BLOCK);
        assertSameContent(fs, copy);
      }
    }
  }
}
