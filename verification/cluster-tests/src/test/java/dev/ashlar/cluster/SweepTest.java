package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.testing.Seed;
import dev.ashlar.torture.Await;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;

/**
 * Damages each file of a stopped process in several ways (P1, P3 and P6 in CONSISTENCY.md). Reads
 * must stay correct, no acknowledged data may be lost, and repair must be automatic. A master that
 * lost state must refuse to start with a clear error, and is then replaced.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Tag("slow")
class SweepTest {
  private static final int SERVERS = 4;
  private static final Duration REPAIR_LIMIT = Duration.ofMinutes(2);

  private final Random random = Seed.random();
  private LocalCluster cluster;
  private Corpus corpus;
  private int writes;

  private enum Damage {
    FLIP,
    ZERO_SECTOR,
    ZERO_TO_END,
    CUT,
    FOLDER,
    REMOVE
  }

  /** The kind of damage that the seed chooses, or those in {@code -Dashlar.ways=CUT,REMOVE}. */
  private static List<Damage> damages() {
    String named = System.getProperty("ashlar.ways");
    return named == null
        ? List.of(Damage.values()[Math.floorMod(Seed.value(), Damage.values().length)])
        : Stream.of(named.split(",", -1)).map(Damage::valueOf).toList();
  }

  @BeforeAll
  void start(@TempDir Path dir) throws IOException {
    cluster = LocalCluster.start(3, SERVERS, "xor-2-1", "--down-after", "4s");
    corpus = Corpus.make(dir.resolve("corpus"), random, 8, 3 << 20);
    cluster.run("put", "-r", corpus.root().toString(), "/corpus").mustSucceed();
  }

  @AfterAll
  void stop() throws IOException {
    if (cluster != null) { // null if the start failed, which is reported already
      cluster.close();
    }
  }

  @Test
  void masterThatLostLogEntriesIsReplacedWhileAServerIsRepaired(@TempDir Path dir)
      throws IOException {
    int server = 1 + random.nextInt(SERVERS);
    String master = follower();
    Path log = openLog(master);
    cluster.kill(master);
    zeroUsedEnd(log);
    cluster.kill("server-" + server);
    corrupt(cluster.disk(server).resolve("index/data.mdb"), Damage.ZERO_TO_END);
    corrupt(cluster.disk(server).resolve("log/00000001.seg"), Damage.FLIP);
    assertRefusesToStartAndReplace(master, dir);
    assertReadableAndRepaired(dir);
  }

  @Test
  void survivesDamageToEveryFileOfAServer(@TempDir Path dir) throws IOException {
    for (int round = 0; round < Integer.getInteger("ashlar.rounds", 1); round++) {
      for (Damage damage : damages()) {
        List<Path> files = files(cluster.disk(1));
        for (int i = 0; i < files.size(); i++) {
          int server = 1 + random.nextInt(SERVERS);
          List<Path> all = files(cluster.disk(server));
          Path file = all.get(Math.min(i, all.size() - 1));
          System.out.println("SweepTest: server-" + server + " " + file + " " + damage);
          Map<Path, Long> others = segmentsOfOtherServers(server);
          cluster.kill("server-" + server);
          corrupt(file, damage);
          startServer(server);
          assertReadableAndRepaired(dir.resolve(damage + "-" + round + "-" + i));
          assertFilesExist(others);
        }
      }
    }
  }

  /**
   * Damages one file of each kind, or of the kinds that match {@code -Dashlar.files=snapshot.*}.
   * Damaging every file would never end, because the logs keep growing.
   */
  @Test
  void survivesDamageToEveryKindOfMasterFile(@TempDir Path dir) throws IOException {
    for (int round = 0; round < Integer.getInteger("ashlar.rounds", 1); round++) {
      for (Damage damage : damages()) {
        cluster.run("masters", "snapshot").mustSucceed(); // the leader writes one
        SortedSet<String> kinds = new TreeSet<>(kinds(cluster.leader()).keySet());
        kinds.addAll(kinds(follower()).keySet());
        for (String kind : kinds) {
          if (!kind.matches(System.getProperty("ashlar.files", ".*"))) {
            continue;
          }
          cluster.run("masters", "snapshot").mustSucceed(); // the leader may have changed
          String master = random.nextInt(3) == 0 ? cluster.leader() : follower();
          if (!kinds(master).containsKey(kind)) {
            master = cluster.leader();
          }
          List<Path> files = kinds(master).get(kind);
          if (files == null) { // A master that was replaced has no closed log segment yet.
            System.out.println("SweepTest: " + master + " has no " + kind);
            continue;
          }
          Path file = files.get(random.nextInt(files.size()));
          System.out.println("SweepTest: " + master + " " + file + " " + damage);
          cluster.kill(master);
          corrupt(file, damage);
          Path at = dir.resolve(damage + "-" + round + "-" + kind);
          Files.createDirectories(at);
          if (cluster.tryUp(List.of()).exit() != 0) {
            assertRefusesToStartAndReplace(master, at);
          }
          assertReadableAndRepaired(at);
        }
      }
    }
  }

  /** Groups a master's files by name, ignoring digits. */
  private SortedMap<String, List<Path>> kinds(String master) throws IOException {
    SortedMap<String, List<Path>> kinds = new TreeMap<>();
    for (Path file : files(masterDir(master))) {
      String kind = file.getFileName().toString().replaceAll("[0-9]+", "N");
      kinds.computeIfAbsent(kind, _ -> new ArrayList<>()).add(file);
    }
    return kinds;
  }

  /**
   * Restarts the server. If it exits because its only disk cannot be opened, replaces the disk with
   * an empty one.
   */
  private void startServer(int server) throws IOException {
    Shell.Result up = cluster.tryUp(List.of());
    if (up.exit() != 0) {
      assertTrue(up.err().contains("disk-1"), up.err());
      cluster.awaitHealthy();
      LocalCluster.deleteTree(cluster.disk(server));
      cluster.up();
    }
  }

  private void assertRefusesToStartAndReplace(String master, Path dir) throws IOException {
    Shell.Result up = cluster.tryUp(List.of());
    assertTrue(up.exit() != 0, "The master started although it lost state");
    String log = Files.readString(cluster.dir().resolve("logs").resolve(master + ".log"));
    assertTrue(log.contains("masters replace " + master), () -> up.err() + log);
    assertTrue(!cluster.runs(master), "A master that refuses to start must exit");
    write();
    assertReadsBack(dir.resolve("meanwhile"));
    LocalCluster.deleteTree(masterDir(master));
    Await.until(
        "another master takes its place", REPAIR_LIMIT, () -> cluster.tryUp(List.of()).exit() == 0);
  }

  /** Checks that reads are correct immediately, and that the damage is repaired automatically. */
  private void assertReadableAndRepaired(Path dir) throws IOException {
    assertReadsBack(dir.resolve("at-once"));
    write();
    Await.until(
        "all damage is repaired", REPAIR_LIMIT, () -> cluster.run("fsck", "--verify").exit() == 0);
    cluster.awaitHealthy();
    cluster.mustBeClean();
    assertReadsBack(dir.resolve("healed"));
    LocalCluster.deleteTree(dir.resolve("at-once"));
    LocalCluster.deleteTree(dir.resolve("healed"));
  }

  private void write() {
    String name = "/more-" + ++writes;
    cluster.run("put", corpus.root().resolve("big").toString(), name).mustSucceed();
  }

  /** Checks that all acknowledged files exist, and compares the corpus and the newest of them. */
  private void assertReadsBack(Path to) throws IOException {
    Files.createDirectories(to);
    Path files = to.resolve("corpus");
    cluster.run("get", "-r", "/corpus", files.toString()).mustSucceed();
    corpus.mustEqual(files);
    for (int i = Math.max(1, writes - 3); i <= writes; i++) {
      Path copy = to.resolve("more-" + i);
      cluster.run("get", "/more-" + i, copy.toString()).mustSucceed();
      assertTrue(Files.mismatch(corpus.root().resolve("big"), copy) < 0, "/more-" + i);
    }
    String names = cluster.run("ls", "/").mustSucceed().out();
    for (int i = 1; i <= writes; i++) {
      assertTrue(names.lines().toList().contains("more-" + i), "more-" + i + " is lost: " + names);
    }
  }

  private Map<Path, Long> segmentsOfOtherServers(int server) throws IOException {
    Map<Path, Long> found = new TreeMap<>();
    for (int s = 1; s <= SERVERS; s++) {
      if (s != server) {
        for (Path file : files(cluster.disk(s).resolve("log"))) {
          found.put(file, Files.size(file));
        }
      }
    }
    return found;
  }

  private static void assertFilesExist(Map<Path, Long> others) throws IOException {
    for (Map.Entry<Path, Long> file : others.entrySet()) {
      assertTrue(Files.isRegularFile(file.getKey()), () -> file.getKey() + " is gone");
    }
  }

  private String follower() {
    String status = cluster.run("status", "--json").mustSucceed().out();
    String leader = cluster.leader();
    List<String> names = new ArrayList<>();
    java.util.regex.Matcher m =
        java.util.regex.Pattern.compile("\"name\" *: *\"(master-\\d+)\"").matcher(status);
    while (m.find()) {
      names.add(m.group(1));
    }
    names.remove(leader);
    Collections.shuffle(names, random);
    return names.getFirst();
  }

  private Path masterDir(String master) {
    return cluster.dir().resolve("masters").resolve(master);
  }

  private Path openLog(String master) throws IOException {
    return files(masterDir(master)).stream()
        .filter(f -> f.getFileName().toString().startsWith("log_inprogress"))
        .findFirst()
        .orElseThrow();
  }

  private static List<Path> files(Path dir) throws IOException {
    try (Stream<Path> all = Files.walk(dir)) {
      return all.filter(Files::isRegularFile).sorted().toList();
    }
  }

  /** Zeroes the last log entry, as if it had never been written. */
  private static void zeroUsedEnd(Path file) throws IOException {
    byte[] bytes = Files.readAllBytes(file);
    int end = bytes.length;
    while (bytes[end - 1] == 0) {
      end--;
    }
    try (RandomAccessFile f = new RandomAccessFile(file.toFile(), "rw")) {
      f.seek(end - 400);
      f.write(new byte[400]);
    }
  }

  private void corrupt(Path file, Damage damage) throws IOException {
    try (RandomAccessFile f = new RandomAccessFile(file.toFile(), "rw")) {
      long size = f.length();
      long at = size == 0 ? 0 : random.nextLong(size);
      switch (damage) {
        case FLIP -> {
          f.seek(at);
          int old = f.read();
          f.seek(at);
          f.write(old ^ 1 << random.nextInt(8));
        }
        case ZERO_SECTOR -> {
          f.seek(at / 512 * 512);
          f.write(new byte[(int) Math.min(512, size - at / 512 * 512)]);
        }
        case ZERO_TO_END -> {
          f.setLength(at);
          f.setLength(size);
        }
        case CUT -> f.setLength(at);
        case FOLDER, REMOVE -> {}
      }
    }
    if (damage == Damage.FOLDER || damage == Damage.REMOVE) {
      Files.delete(file);
    }
    if (damage == Damage.FOLDER) {
      Files.createDirectory(file);
    }
  }
}
