package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;

import dev.ashlar.testing.Seed;
import dev.ashlar.torture.Await;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;

/**
 * Corrupts files on the servers' disks. Reads must never return wrong bytes, and all damage must be
 * repaired automatically (P3 and P6 in CONSISTENCY.md). The damage hits a large file, so a read
 * finds part of it. The scrub or {@code fsck --verify} finds the rest.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Tag("extended")
class DamageTest {
  private static final Duration REPAIR_LIMIT = Duration.ofMinutes(2);
  private static final Map<String, String> FAST_SCRUB = Map.of("scrub-period", "6s");

  private final Random random = Seed.random();
  private LocalCluster cluster;
  private Corpus corpus;

  @BeforeAll
  void start(@TempDir Path dir) throws IOException {
    cluster = LocalCluster.start(1, 6, "rs-3-2");
    corpus = Corpus.make(dir.resolve("corpus"), random, 15, 25 << 20);
    cluster.run("put", "-r", corpus.root().toString(), "/corpus").mustSucceed();
  }

  @AfterAll
  void stop() throws IOException {
    cluster.close();
  }

  @Test
  void flippedBitsAreNeverReturnedAndAreRepaired(@TempDir Path dir) throws IOException {
    int victim = cluster.holder("/corpus/big", 0);
    flipBits(largestFile(cluster.disk(victim)), 60);
    assertReadableAndRepaired(dir);
    assertCleanAfterRestart(victim);
  }

  @Test
  @Tag("slow")
  void aTruncatedSegmentIsRepaired(@TempDir Path dir) throws IOException {
    int victim = cluster.holder("/corpus/big", 1);
    Path segment = largestFile(cluster.disk(victim));
    try (RandomAccessFile file = new RandomAccessFile(segment.toFile(), "rw")) {
      file.setLength(file.length() / 2);
    }
    assertReadableAndRepaired(dir);
    assertCleanAfterRestart(victim);
  }

  @Test
  @Tag("slow")
  void aDeletedSegmentIsRepaired(@TempDir Path dir) throws IOException {
    int victim = cluster.holder("/corpus/big", 2);
    Files.delete(largestFile(cluster.disk(victim)));
    cluster.kill("server-" + victim);
    cluster.up();
    assertReadableAndRepaired(dir);
  }

  /** One damaged block starts no scrub, so only the report of fsck leads to its repair. */
  @Test
  void damageThatOnlyFsckReadsIsRepaired(@TempDir Path dir) throws IOException {
    byte[] content = new byte[1 << 20];
    random.nextBytes(content);
    try (LocalCluster mirrored = LocalCluster.embedded(2, "mirror-2")) {
      Path file = Files.write(dir.resolve("file"), content);
      mirrored.run("put", file.toString(), "/file").mustSucceed();
      flipBit(largestFile(mirrored.disk(2)), Arrays.copyOfRange(content, 4_096, 4_160));
      awaitRepair(mirrored);
    }
  }

  /** Uses its own small cluster with a short scrub period. */
  @Test
  void scrubFindsDamageInUnreadData(@TempDir Path dir) throws IOException {
    try (LocalCluster scrubbed = LocalCluster.embedded(3, "rs-2-1", FAST_SCRUB)) {
      Corpus files = Corpus.make(dir.resolve("files"), random, 5, 5 << 20);
      scrubbed.run("put", "-r", files.root().toString(), "/files").mustSucceed();
      flipBits(largestFile(scrubbed.disk(scrubbed.holder("/files/big", 2))), 60);
      awaitRepair(scrubbed);
    }
  }

  /**
   * More blocks are damaged than the policy tolerates, but every byte is intact in some replica.
   */
  @Test
  @Tag("slow")
  void replicasDamagedAtDifferentOffsetsRepairEachOther(@TempDir Path dir) throws IOException {
    try (LocalCluster mirrored = LocalCluster.embedded(2, "mirror-2", FAST_SCRUB)) {
      byte[] content = new byte[5 << 20];
      random.nextBytes(content);
      Path file = Files.write(dir.resolve("file"), content);
      mirrored.run("put", file.toString(), "/file").mustSucceed();
      for (int server = 1; server <= 2; server++) {
        flipBit(
            largestFile(mirrored.disk(server)),
            Arrays.copyOfRange(content, server << 20, (server << 20) + 64));
      }
      awaitRepair(mirrored);
      mirrored.run("get", "/file", dir.resolve("again").toString()).mustSucceed();
      assertArrayEquals(content, Files.readAllBytes(dir.resolve("again")));
    }
  }

  /** Only a backup uses the chunks. One can be repaired, and the other is lost. */
  @Test
  @Tag("slow")
  void pinnedChunksOfDeletedFilesAreRepairedAndDoNotDegradeTheCluster(@TempDir Path dir)
      throws IOException {
    try (LocalCluster mirrored = LocalCluster.embedded(2, "mirror-2", Map.of())) {
      byte[][] contents = new byte[2][5 << 20];
      for (int i = 0; i < 2; i++) {
        random.nextBytes(contents[i]);
        Path file = Files.write(dir.resolve("file"), contents[i]);
        mirrored.run("put", file.toString(), "/" + i).mustSucceed();
      }
      mirrored.run("metadata", "backup", dir.resolve("backup").toString()).mustSucceed();
      mirrored.run("rm", "/0", "/1").mustSucceed();
      for (int server = 1; server <= 2; server++) {
        Path segment = largestFile(mirrored.disk(server));
        flipBit(segment, Arrays.copyOfRange(contents[0], server << 20, (server << 20) + 64));
        flipBit(segment, Arrays.copyOfRange(contents[1], 1 << 20, (1 << 20) + 64));
      }

      Await.until(
          "only the replicas of the second chunk are damaged",
          REPAIR_LIMIT,
          () -> mirrored.run("scrub", "start", "--wait").out().contains("Damaged blocks: 2."));
      mirrored.awaitHealthy();
    }
  }

  @Test
  @Tag("slow")
  void theScrubRepairsParityThatAWriterGotWrong(@TempDir Path dir) throws IOException {
    try (LocalCluster small = LocalCluster.start(1, 4, "rs-2-2");
        FaultyWriter writer = new FaultyWriter(small.address(), random)) {
      byte[][] both = writer.put("both", 2, 3);
      byte[][] dataLost = writer.put("data-lost", 2);
      byte[][] parityLost = writer.put("parity-lost", 3);
      flipBit(largestFile(small.disk(small.holder("/data-lost", 0))), dataLost[0]);
      flipBit(largestFile(small.disk(small.holder("/parity-lost", 3))), parityLost[3]);

      small.run("scrub", "start", "--wait").mustSucceed();
      awaitRepair(small);

      for (int server : new int[] {small.holder("/both", 0), small.holder("/both", 1)}) {
        small.kill("server-" + server);
      }
      small.run("get", "/both", dir.resolve("both").toString()).mustSucceed();
      assertArrayEquals(
          ByteBuffer.allocate(2 * both[0].length).put(both[0]).put(both[1]).array(),
          Files.readAllBytes(dir.resolve("both")));
    }
  }

  /** Finds these bytes in the file, and flips a bit in the first one. */
  private static void flipBit(Path path, byte[] bytes) throws IOException {
    byte[] all = Files.readAllBytes(path);
    int at = 0;
    while (!Arrays.equals(all, at, at + bytes.length, bytes, 0, bytes.length)) {
      at++;
    }
    try (RandomAccessFile file = new RandomAccessFile(path.toFile(), "rw")) {
      file.seek(at);
      file.write(bytes[0] ^ 1);
    }
  }

  /** Checks that leftover damage in unused parts of the disk does not break recovery. */
  private void assertCleanAfterRestart(int server) {
    cluster.kill("server-" + server);
    cluster.up();
    awaitRepair(cluster);
  }

  /** Checks that reads are correct immediately, and that the damage is repaired automatically. */
  private void assertReadableAndRepaired(Path dir) throws IOException {
    cluster.run("get", "-r", "/corpus", dir.resolve("at-once").toString()).mustSucceed();
    corpus.mustEqual(dir.resolve("at-once"));
    awaitRepair(cluster);
    cluster.run("get", "-r", "/corpus", dir.resolve("healed").toString()).mustSucceed();
    corpus.mustEqual(dir.resolve("healed"));
  }

  private static void awaitRepair(LocalCluster cluster) {
    Await.until(
        "all damage is repaired", REPAIR_LIMIT, () -> cluster.run("fsck", "--verify").exit() == 0);
    cluster.awaitHealthy();
    cluster.mustBeClean();
  }

  private void flipBits(Path path, int bits) throws IOException {
    try (RandomAccessFile file = new RandomAccessFile(path.toFile(), "rw")) {
      for (int i = 0; i < bits; i++) {
        long at = (long) (random.nextDouble() * file.length());
        file.seek(at);
        int old = file.read();
        file.seek(at);
        file.write(old ^ 1 << random.nextInt(8));
      }
    }
  }

  private static Path largestFile(Path disk) throws IOException {
    try (Stream<Path> files = Files.walk(disk)) {
      List<Path> segments =
          files.filter(f -> Files.isRegularFile(f) && !f.toString().endsWith(".mdb")).toList();
      return segments.stream()
          .max(Comparator.comparingLong(f -> f.toFile().length()))
          .orElseThrow();
    }
  }
}
