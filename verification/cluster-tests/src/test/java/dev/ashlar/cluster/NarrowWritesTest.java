package dev.ashlar.cluster;

import static dev.ashlar.cluster.FixtureOutage.awaitReportedFill;
import static dev.ashlar.cluster.FixtureOutage.healthCodes;
import static dev.ashlar.cluster.FixtureOutage.reclaim;
import static dev.ashlar.cluster.FixtureOutage.resumeAndReencode;
import static dev.ashlar.cluster.FixtureOutage.startSmall;
import static dev.ashlar.cluster.FixtureOutage.stopForMaintenance;
import static dev.ashlar.cluster.FixtureOutage.storedBytes;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.client.Compactor;
import dev.ashlar.client.FileBatch;
import dev.ashlar.client.FileHandle;
import dev.ashlar.client.FileWriter;
import dev.ashlar.client.OpenFile;
import dev.ashlar.client.OpenMode;
import dev.ashlar.client.Owner;
import dev.ashlar.client.PosixFileSystem;
import dev.ashlar.client.StageOptions;
import dev.ashlar.master.placement.Placement;
import dev.ashlar.master.placement.SpaceReserve;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.RiskPage;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Writes continue with a narrower code when too few servers are up for the policy, such as two of
 * three for rs-2-1.
 */
@Tag("extended")
class NarrowWritesTest {
  private static final int MIB = 1 << 20;

  @TempDir Path dir;

  /** With little memory the stream cannot keep a whole chunk, and must read it back. */
  @ParameterizedTest
  @ValueSource(ints = {16, 96})
  void streamContinuesWhenAServerStopsInMidChunk(int memoryMib) throws IOException {
    byte[] content = FixtureFiles.bytes(1, 40 * MIB + 12_345);
    try (InProcessCluster cluster = start();
        AshlarFileSystem fs =
            AshlarFileSystem.connect(
                ClientConfig.of(cluster.address()).withMemoryBytes((long) memoryMib * MIB))) {
      try (FileWriter writer = fs.stage(Attr.ROOT, "stream", StageOptions.DEFAULT)) {
        writer.write(ByteBuffer.wrap(content, 0, 31 * MIB));
        stopForMaintenance(cluster, 3);
        writer.transferFrom(
            Channels.newChannel(new ByteArrayInputStream(content, 31 * MIB, content.length)),
            Long.MAX_VALUE);
        assertEquals("rs-2-1", writer.commit().policy());
      }
      FixtureFiles.expect(fs, "stream", content);
    }
  }

  @Test
  void everyKindOfWriterContinuesAndIsReencodedLater() throws Exception {
    Map<String, byte[]> files = new TreeMap<>();
    // The cluster starts empty, so that health reports only this test's narrow data.
    try (InProcessCluster cluster = new InProcessCluster(dir, 1, 3).empty();
        AshlarFileSystem fs = cluster.connect();
        ExecutorService threads = Executors.newCachedThreadPool()) {
      cluster.start();
      cluster.stopServer(3);
      files.put("large", FixtureFiles.bytes(1, 9 * MIB));
      FixtureFiles.put(fs, "large", files.get("large"), "");
      List<Future<Attr>> puts = new ArrayList<>();
      for (int i = 0; i < 30; i++) {
        String name = "small" + i;
        byte[] bytes = FixtureFiles.bytes(i, 1_000);
        files.put(name, bytes);
        puts.add(threads.submit(() -> FixtureFiles.put(fs, name, bytes, "")));
      }
      for (Future<Attr> put : puts) {
        assertEquals("rs-2-1", put.get(1, TimeUnit.MINUTES).policy());
      }
      files.put("batched", FixtureFiles.bytes(2, 500));
      FileBatch batch = new FileBatch(fs, Attr.ROOT, 0644);
      batch.add("batched", files.get("batched"));
      assertNull(batch.commit().getFirst().refusal());
      files.put("shared", FixtureFiles.bytes(3, 700));
      try (PosixFileSystem posix = new PosixFileSystem(fs);
          OpenFile file = posix.create(Attr.ROOT, "shared", 0644, new Owner(0, 0), true)) {
        file.write(0, ByteBuffer.wrap(files.get("shared")));
      }
      InProcessCluster.await(
          "the stopped server to be reported", () -> healthCodes(fs).contains("SERVER_DOWN"));
      assertEquals(
          List.of("DATA_NARROW", "MASTERS_NOT_REDUNDANT", "SERVER_DOWN", "WRITES_NARROW"),
          healthCodes(fs));
      assertEquals(1, fs.admin().health().tolerance().disks());
      assertTrue(fs.statfs().usableFreeBytes() > 0);
      Compactor compactor = new Compactor(fs);
      assertThrows(AshlarException.class, () -> compactor.restorePolicies(() -> true));

      cluster.start();
      InProcessCluster.await(
          "wait-healthy to name the narrow data",
          () -> cluster.run("wait-healthy", "--timeout=1s").err().contains("to re-encode"));
      assertTrue(compactor.restorePolicies(() -> true) > 0);
      for (Map.Entry<String, byte[]> file : files.entrySet()) {
        FixtureFiles.expect(fs, file.getKey(), file.getValue());
      }
      InProcessCluster.await(
          "all narrow data to be re-encoded",
          () -> healthCodes(fs).equals(List.of("MASTERS_NOT_REDUNDANT")));
      cluster.run("wait-healthy").mustSucceed();
    }
  }

  @Test
  void lastSpaceGetsOneParityBlockForStreamsPacksAndCompaction() throws Exception {
    String lean = "rs-3-1-64k-8128k";
    try (InProcessCluster cluster = startSmall(dir, 2, 100);
        AshlarFileSystem fs = cluster.connect()) {
      byte[] filler = FixtureFiles.bytes(0, 4 * MIB);
      int files = 0;
      for (long left = fs.statfs().usableFreeBytes() / 100 * 78; left > 0; left -= filler.length) {
        FixtureFiles.put(fs, "old" + files++, filler, "");
      }
      stopForMaintenance(cluster, 3);
      FixtureFiles.put(fs, "early", filler, "");
      assertEquals(0, chunks(fs, lean));
      InProcessCluster.await("WRITES_NARROW", () -> healthCodes(fs).contains("WRITES_NARROW"));
      while (chunks(fs, lean) < 12) {
        awaitReportedFill(cluster, fs);
        FixtureFiles.put(fs, "new" + files++, FixtureFiles.bytes(files, MIB), "");
      }

      byte[] small = FixtureFiles.bytes(1, 500);
      FileBatch batch = new FileBatch(fs, Attr.ROOT, 0644);
      batch.add("packed", small);
      assertNull(batch.commit().getFirst().refusal());
      Compactor compactor = new Compactor(fs);
      long leanChunks = chunks(fs, lean);
      reclaimAllButTheFirstMib(fs, compactor, "early");
      assertEquals(leanChunks, chunks(fs, lean), "Data with two spare blocks keeps them");
      reclaimAllButTheFirstMib(fs, compactor, "old0");

      resumeAndReencode(cluster, 3, fs, compactor);
      FixtureFiles.expect(fs, "packed", small);
      FixtureFiles.expect(fs, "old0", Arrays.copyOf(Arrays.copyOf(filler, MIB), 4 * MIB));
    }
  }

  @Test
  void compactionKeepsTheSpareBlocksOfOldDataWhenSpaceIsShort() throws Exception {
    try (InProcessCluster cluster = startSmall(dir, 3, 100);
        AshlarFileSystem fs = cluster.connect()) {
      byte[] old = FixtureFiles.bytes(0, 4 * MIB);
      FixtureFiles.put(fs, "old", old, "");
      FixtureOutage.putFragmented(fs, "fragmented", old);
      long dead = fs.admin().status().disks().getFirst().id();
      cluster.run("disk", "fail", DiskName.id(dead)).mustSucceed();
      cluster.run("wait-healthy", "--data-only").mustSucceed();
      for (int files = 0; leanChunks(fs).isEmpty(); files++) {
        awaitReportedFill(cluster, fs);
        FixtureFiles.put(fs, "new" + files, FixtureFiles.bytes(files, 2 * MIB), "");
      }

      Map<String, Long> leanChunks = leanChunks(fs);
      // Groups are chosen at random, so some disks may be full before space is short.
      assertTrue(
          leanChunks.containsKey("rs-4-1-64k-8128k") || writableDisks(fs) < 5,
          leanChunks.toString());

      reclaimAllButTheFirstMib(fs, new Compactor(fs), "old");

      assertEquals(leanChunks, leanChunks(fs));
      FixtureFiles.expect(fs, "old", Arrays.copyOf(Arrays.copyOf(old, MIB), 4 * MIB));
    }
  }

  /** The number of chunks under each Reed-Solomon code with one parity block. */
  private static Map<String, Long> leanChunks(AshlarFileSystem fs) throws IOException {
    return fs.admin().status().groups().stream()
        .filter(group -> group.chunks() > 0 && group.policy().matches("rs-\\d+-1-.*"))
        .collect(
            Collectors.toMap(ClusterStatus.Group::policy, ClusterStatus.Group::chunks, Long::sum));
  }

  private static long writableDisks(AshlarFileSystem fs) throws IOException {
    return fs.admin().status().disks().stream()
        .filter(disk -> disk.state().equals("up"))
        .filter(disk ->
            disk.freeBytes() - SpaceReserve.bytes(disk.capacityBytes()) >= Placement.MIN_FREE_BYTES)
        .count();
  }

  private static void reclaimAllButTheFirstMib(
      AshlarFileSystem fs, Compactor compactor, String name) throws Exception {
    FileHandle handle = fs.open(fs.lookup(Attr.ROOT, name).inode(), OpenMode.WRITE);
    fs.punchHole(handle, MIB, 3 * MIB);
    fs.release(handle);
    long stored = storedBytes(fs);
    InProcessCluster.await(
        "the mostly dead chunk of " + name + " to be reclaimed",
        () -> {
          reclaim(compactor);
          return storedBytes(fs) < stored;
        });
  }

  /** The leader's failure detection is set to take longer than the client's deadline. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void writersDoNotWaitForAServerWhosePortIsClosed(boolean newLeader) throws IOException {
    try (InProcessCluster cluster = new InProcessCluster(dir, 1, 3)) {
      cluster.suspectAfter(Duration.ofMinutes(9));
      cluster.start();
      cluster.stopServer(3);
      if (newLeader) {
        cluster.stopMaster(1);
        cluster.startMaster(1);
      }
      try (AshlarFileSystem fs = cluster.connect()) {
        for (int size : new int[] {500, 9 * MIB}) {
          byte[] content = FixtureFiles.bytes(size, size);
          FixtureFiles.put(fs, "file" + size, content, "");
          FixtureFiles.expect(fs, "file" + size, content);
        }
      }
    }
  }

  /** Eight of the nine blocks of rs-6-3 would survive only two more losses. */
  @Test
  @Tag("slow")
  void writesStayNarrowDespiteReplacementDisksOnTheRemainingHosts() throws IOException {
    try (InProcessCluster cluster = new InProcessCluster(dir, 1, 3)) {
      cluster.layout(4, "rs-6-3");
      cluster.start();
      try (AshlarFileSystem fs = cluster.connect()) {
        long others = chunks(fs, "rs-6-3");
        FixtureFiles.put(fs, "before", FixtureFiles.bytes(1, 2 * MIB), "");
        stopForMaintenance(cluster, 3);
        InProcessCluster.await(
            "a group with seven reachable disks",
            () ->
                fs.admin().status().groups().stream()
                    .filter(g -> g.policy().equals("rs-6-3"))
                    .anyMatch(g -> Arrays.stream(g.replacements()).anyMatch(d -> d != 0)));
        FixtureFiles.put(fs, "large", FixtureFiles.bytes(2, 2 * MIB), "");
        FixtureFiles.put(fs, "small", FixtureFiles.bytes(3, 500), "");
        FileHandle file = fs.create(Attr.ROOT, "handle", 0644, true, "");
        fs.write(file, 0, ByteBuffer.wrap(FixtureFiles.bytes(4, 9 * MIB)));
        fs.release(file);
        assertEquals(others + 1, chunks(fs, "rs-6-3"));
        assertTrue(chunks(fs, "rs-3-3-64k-8128k") >= 3);
        InProcessCluster.await("WRITES_NARROW", () -> healthCodes(fs).contains("WRITES_NARROW"));
      }
    }
  }

  /** The live bytes fill more than one narrow chunk, so one move is split. */
  @Test
  @Tag("slow")
  void spaceIsReclaimedWhileAServerIsDown() throws IOException {
    byte[] content = FixtureFiles.bytes(1, 16 * MIB);
    try (InProcessCluster cluster = start();
        AshlarFileSystem fs = cluster.connect()) {
      long others = chunks(fs, "rs-2-1");
      Attr file = FixtureFiles.put(fs, "file", content, "");
      fs.cloneFile(file.inode(), Attr.ROOT, "clone", StageOptions.DEFAULT);
      stopForMaintenance(cluster, 3);
      int kept = 8 * MIB - 1_000;
      for (String name : List.of("file", "clone")) {
        FileHandle handle = fs.open(fs.lookup(Attr.ROOT, name).inode(), OpenMode.WRITE);
        fs.punchHole(handle, kept, content.length - kept);
        fs.release(handle);
      }
      Arrays.fill(content, kept, content.length, (byte) 0);
      Compactor compactor = new Compactor(fs);
      InProcessCluster.await(
          "the mostly dead chunk to be reclaimed",
          () -> {
            compactor.round(() -> true);
            return chunks(fs, "rs-2-1") == others;
          });
      FixtureFiles.expect(fs, "file", content);
      FixtureFiles.expect(fs, "clone", content);
    }
  }

  @Test
  void journalsContinueAndCountInRisk() throws IOException {
    try (InProcessCluster cluster = new InProcessCluster(dir, 1, 5)) {
      cluster.start();
      try (AshlarFileSystem fs = cluster.connect()) {
        FixtureFiles.put(fs, "first", new byte[1], "rs-4-1");
        stopForMaintenance(cluster, 5);
        FileHandle file = fs.create(Attr.ROOT, "log", 0644, true, "rs-4-1");
        FixtureJournal.write(fs, file, fs);
        long[] replicas = fs.admin().journals().getFirst().disks();
        assertEquals(2, replicas.length);
        assertTrue(
            fs.admin()
                .risk(replicas, new RiskPage.Cursor(Long.MAX_VALUE, 0, 0))
                .files()
                .contains(new RiskPage.File("/log", false)));
        fs.abort(file);
      }
    }
  }

  private static long chunks(AshlarFileSystem fs, String policy) throws IOException {
    return fs.admin().status().groups().stream()
        .filter(g -> g.policy().equals(policy))
        .mapToLong(ClusterStatus.Group::chunks)
        .sum();
  }

  private InProcessCluster start() throws IOException {
    InProcessCluster cluster = new InProcessCluster(dir, 1, 3);
    cluster.start();
    return cluster;
  }
}
