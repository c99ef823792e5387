package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.cli.status.DiskDetailsQuery;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.client.FileHandle;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.disk.DiskDetails;
import dev.ashlar.protocol.internal.health.HealthReason;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.message.JournalReply;
import dev.ashlar.protocol.message.ReplicaRequest;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Disks that acknowledge writes and drop them, and an SSD that fails together with a hard disk. */
@Tag("extended")
class LyingDiskTest {
  private static final int DAMAGED_BLOCKS = 12;

  @TempDir Path dir;
  private final Random random = new Random(94);
  private final List<byte[]> files = new ArrayList<>();
  private InProcessCluster cluster;
  private AshlarFileSystem fs;

  @AfterEach
  void stop() {
    fs.close();
    cluster.close();
  }

  private void start(int servers, int disks, String policy, boolean ssds) throws IOException {
    cluster = new InProcessCluster(dir, 1, servers).empty();
    cluster.layout(disks, policy);
    if (ssds) {
      cluster.addSsds();
    }
    cluster.start();
    fs = cluster.connect();
  }

  private ClusterStatus.Disk disk(Predicate<ClusterStatus.Disk> wanted) throws AshlarException {
    return fs.admin().status().disks().stream().filter(wanted).findFirst().orElseThrow();
  }

  private DiskDetails details(long disk) throws AshlarException {
    return DiskDetailsQuery.fetch(fs.admin()).get(DiskName.id(disk));
  }

  private List<String> health() throws AshlarException {
    return fs.admin().health().reasons().stream().map(HealthReason::code).toList();
  }

  /** Writes a file, and returns the disks of its blocks. */
  private List<Long> put() throws IOException {
    byte[] content = new byte[300_000];
    random.nextBytes(content);
    long inode = FixtureFiles.put(fs, "f" + files.size(), content, "").inode();
    files.add(content);
    return fs
        .internal()
        .extents(new ExtentRequest.GetExtents(inode, ExtentCommand.LATEST, 0, 1 << 20, 100, 0))
        .chunks()
        .getFirst()
        .place()
        .blocks()
        .stream()
        .map(BlockPlace::disk)
        .toList();
  }

  private void putUntilItHasManyBlocks(long disk) throws IOException {
    for (int blocks = 0; blocks < DAMAGED_BLOCKS; ) {
      assertTrue(files.size() < 200, "the disk gets no data");
      blocks += put().contains(disk) ? 1 : 0;
    }
  }

  private void expectAllFiles() throws IOException {
    for (int i = 0; i < files.size(); i++) {
      FixtureFiles.expect(fs, "f" + i, files.get(i));
    }
  }

  private void awaitRepair() {
    InProcessCluster.await("the repair", () -> cluster.run("fsck", "--verify").exit() == 0);
  }

  private static List<Path> filesIn(Path directory) throws IOException {
    try (Stream<Path> all = Files.walk(directory)) {
      return all.filter(Files::isRegularFile).map(directory::relativize).toList();
    }
  }

  private static void copy(Path from, Path to, Predicate<Path> chosen) throws IOException {
    for (Path file : filesIn(from).stream().filter(chosen).toList()) {
      Files.createDirectories(to.resolve(file).getParent());
      Files.copy(from.resolve(file), to.resolve(file));
    }
  }

  /** Zeroes what follows each occurrence of these bytes in a disk's log, and counts them. */
  private static int drop(Path disk, byte[] start) throws IOException {
    int found = 0;
    for (Path name : filesIn(disk.resolve("log"))) {
      Path segment = disk.resolve("log").resolve(name);
      String bytes = Files.readString(segment, StandardCharsets.ISO_8859_1);
      String wanted = new String(start, StandardCharsets.ISO_8859_1);
      try (RandomAccessFile file = new RandomAccessFile(segment.toFile(), "rw")) {
        for (int at = bytes.indexOf(wanted); at >= 0; at = bytes.indexOf(wanted, at + 1)) {
          file.seek(at);
          file.write(new byte[Math.min(4096, bytes.length() - at)]);
          found++;
        }
      }
    }
    return found;
  }

  /** The writes were only in a cache, which a restart has emptied. */
  @ParameterizedTest
  @ValueSource(strings = {"everything", "log", "index"})
  void writesThatAreGoneAfterARestartAreRebuilt(String dropped) throws IOException {
    start(4, 1, "rs-2-1", false);
    long holder = put().getFirst();
    ClusterStatus.Disk liar = disk(d -> d.id() == holder);
    int server = Integer.parseInt(liar.server().substring("server-".length()));
    Path home = Path.of(liar.path());
    Predicate<Path> lost =
        file -> dropped.equals("everything") || file.startsWith("log") == dropped.equals("log");
    cluster.stopServer(server);
    copy(home, dir.resolve("before"), lost);
    cluster.start();
    putUntilItHasManyBlocks(liar.id());
    cluster.stopServer(server);
    for (Path file : filesIn(home).stream().filter(lost).toList()) {
      Files.delete(home.resolve(file));
    }
    copy(dir.resolve("before"), home, lost);
    cluster.start();

    expectAllFiles();
    var _ = cluster.run("scrub", "start", "--wait");
    awaitRepair();
    // The log suffices to bring the index up to date.
    assertEquals(!dropped.equals("index"), health().contains("DISK_ERRORS_RECUR"), () -> dropped);
    cluster.stopServer(server % 4 + 1);
    expectAllFiles();
  }

  @Test
  void diskThatDropsWritesIsNamedAndAvoidedUntilItIsCleared() throws IOException {
    start(4, 1, "mirror-2", false);
    long holder = put().getFirst();
    ClusterStatus.Disk liar = disk(d -> d.id() == holder);
    putUntilItHasManyBlocks(liar.id());
    int dropped = 0;
    for (byte[] content : files) {
      dropped += drop(Path.of(liar.path()), Arrays.copyOf(content, 32));
    }
    expectAllFiles();
    var _ = cluster.run("scrub", "start", "--wait");
    awaitRepair();
    assertEquals(dropped, details(liar.id()).checksumErrors());

    cluster.stopMasters();
    cluster.start();
    DiskDetails record = details(liar.id());
    assertEquals(
        List.of(dropped, dropped, 0),
        Stream.of(record.checksumErrors(), record.repairs(), record.readErrors())
            .map(Long::intValue)
            .toList());
    assertTrue(cluster.run("disk", "list").out().contains(dropped + ", last 2"));
    assertTrue(cluster.run("events").out().contains("had an error"));
    InProcessCluster.await(
        "the verdict", () -> cluster.run("health").out().contains("It gets no new data"));
    for (int i = 0; i < 20; i++) {
      assertFalse(put().contains(liar.id()));
    }

    assertTrue(cluster.run("disk", "clear", "nowhere").err().contains("nowhere"));
    cluster.run("disk", "clear", liar.server()).mustSucceed();
    assertFalse(health().contains("DISK_ERRORS_RECUR"));
    assertEquals(0, details(liar.id()).repairs());
  }

  /** What happens to the SSDs of a journal, whose last record begins with these bytes. */
  private interface Fault {
    void strike(List<Long> replicas, byte[] record) throws IOException;
  }

  /** A writer dies after fsyncs that only its journal has. They must survive the fault. */
  private void expectFsyncsToSurvive(Fault fault) throws IOException {
    ByteArrayOutputStream synced = new ByteArrayOutputStream();
    AtomicReference<JournalReply.JournalOpened> opened = new AtomicReference<>();
    AtomicInteger appends = new AtomicInteger();
    ClientConfig config = ClientConfig.of(cluster.address());
    try (InterceptedClient writer = new InterceptedClient(config)) {
      writer.intercept((request, forward) -> {
        appends.addAndGet(request instanceof ReplicaRequest.AppendJournal ? 1 : 0);
        return forward
            .get()
            .thenApply(reply -> {
              if (reply.message() instanceof JournalReply.JournalOpened journal) {
                opened.set(journal);
              }
              return reply;
            });
      });
      FileHandle file = writer.files().create(Attr.ROOT, "synced", 0644, true, "");
      byte[] record = new byte[8192];
      while (appends.get() < 9) {
        assertTrue(synced.size() < 300 * record.length, "no journal is used");
        random.nextBytes(record);
        writer.files().append(file, ByteBuffer.wrap(record));
        writer.files().force(file);
        synced.write(record);
      }
      writer.intercept(
          (_, _) -> InterceptedClient.failure(ErrorCode.PERMISSION, "The writer is dead"));
      assertTrue(opened.get().ssd());
      fault.strike(
          opened.get().place().blocks().stream().map(BlockPlace::disk).toList(),
          Arrays.copyOf(record, 32));
      FixtureFiles.expect(fs, "synced", synced.toByteArray());
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1})
  void fsyncSurvivesAnSsdThatDropsIt(int replica) throws IOException {
    start(3, 1, "rs-2-1", true);
    List<Long> liars = new ArrayList<>();
    expectFsyncsToSurvive((replicas, record) -> {
      liars.add(replicas.get(replica));
      assertEquals(1, drop(Path.of(disk(d -> d.id() == liars.getFirst()).path()), record));
    });
    InProcessCluster.await("the count", () -> details(liars.getFirst()).checksumErrors() == 1);
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void ssdFailsTogetherWithAHardDisk(boolean sameHost) throws IOException {
    start(3, 3, "rs-4-2", true);
    List<Long> holders = put();
    expectFsyncsToSurvive((replicas, _) -> {
      ClusterStatus.Disk ssd = disk(d -> d.id() == replicas.getFirst());
      ClusterStatus.Disk hardDisk =
          disk(d -> holders.contains(d.id()) && d.server().equals(ssd.server()) == sameHost);
      for (ClusterStatus.Disk victim : List.of(ssd, hardDisk)) {
        for (Path file : filesIn(Path.of(victim.path()))) {
          Path path = Path.of(victim.path()).resolve(file);
          if (file.startsWith("log")) {
            Files.write(path, new byte[0]); // the server has it open
          }
          Files.deleteIfExists(path);
        }
      }
    });
    var _ = put();
    expectAllFiles();
    InProcessCluster.await(
        "both failures", () -> Collections.frequency(health(), "DISK_FAILED") == 2);
    awaitRepair();
    cluster.stopServer(3);
    expectAllFiles();
  }
}
