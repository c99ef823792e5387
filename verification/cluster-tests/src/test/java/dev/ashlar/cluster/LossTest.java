package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.testing.Seed;
import dev.ashlar.torture.Await;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;

/**
 * Files survive the loss of servers and disks (P1 and P6 in CONSISTENCY.md). The cluster uses
 * rs-3-2 on six servers, so any two may fail.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Tag("extended")
class LossTest {
  private static final int SERVERS = 6;
  private static final int TOLERATED = 2;

  private final Random random = Seed.random();
  private LocalCluster cluster;
  private Corpus corpus;

  @BeforeAll
  void start(@TempDir Path dir) throws IOException {
    cluster = LocalCluster.start(3, SERVERS, "rs-3-2", "--down-after", "4s");
    corpus = Corpus.make(dir.resolve("corpus"), random, 30, 30 << 20);
    cluster.run("put", "-r", corpus.root().toString(), "/corpus").mustSucceed();
  }

  @AfterAll
  void stop() throws IOException {
    cluster.close();
  }

  @Test
  void anyToleratedNumberOfKilledServersLeavesAllReadableAndWritable(@TempDir Path dir)
      throws IOException {
    List<Integer> killed = randomServers(TOLERATED);
    killed.forEach(s -> cluster.kill("server-" + s));
    assertReadsBack(dir.resolve("degraded"));
    cluster.run("put", "-r", corpus.root().toString(), "/written-degraded").mustSucceed();
    cluster.up();
    cluster.awaitHealthy();
    cluster.run("get", "-r", "/written-degraded", dir.resolve("again").toString()).mustSucceed();
    corpus.mustEqual(dir.resolve("again"));
    cluster.mustBeClean();
  }

  /**
   * Once {@code wait-healthy} succeeds after a kill, the cluster must tolerate two more failures.
   */
  @Test
  @Tag("slow")
  void healthyAfterAKillMeansFullToleranceIsRestored(@TempDir Path dir) throws IOException {
    List<Integer> killed = randomServers(1 + TOLERATED);
    cluster.kill("server-" + killed.getFirst());
    cluster.awaitHealthy();
    killed.subList(1, killed.size()).forEach(s -> cluster.kill("server-" + s));
    assertReadsBack(dir.resolve("minimal"));
    cluster.up();
    cluster.awaitHealthy();
    cluster.mustBeClean();
  }

  @Test
  void destroyedDiskOfARunningServerIsRebuiltAutomatically(@TempDir Path dir) throws IOException {
    int victim = randomServers(1).getFirst();
    LocalCluster.deleteTree(cluster.disk(victim));
    Await.until(
        "the loss is noticed",
        Duration.ofSeconds(30),
        () -> cluster.run("status", "--json").out().contains("\"failed\""));
    cluster.awaitHealthy();
    cluster.mustBeClean();
    assertReadsBack(dir.resolve("after"));
    cluster.kill("server-" + victim);
    cluster.up();
    cluster.awaitHealthy();
  }

  @Test
  @Tag("slow")
  void aDiskDestroyedWhileItsServerIsDownIsRebuilt(@TempDir Path dir) throws IOException {
    int victim = randomServers(1).getFirst();
    cluster.kill("server-" + victim);
    LocalCluster.deleteTree(cluster.disk(victim));
    cluster.up();
    cluster.awaitHealthy();
    cluster.mustBeClean();
    assertReadsBack(dir.resolve("after"));
  }

  /** The replacement has the same address, gets the whole log, and counts towards the quorum. */
  @Test
  @Tag("slow")
  void aMasterWhoseDirectoryIsGoneIsReplaced(@TempDir Path dir) throws IOException {
    String lost = cluster.leader();
    cluster.kill(lost);
    LocalCluster.deleteTree(cluster.dir().resolve("masters").resolve(lost));
    cluster.up();
    cluster.kill(
        lost.equals("master-1") ? "master-2" : "master-1"); // the quorum now needs the new one
    assertReadsBack(dir.resolve("after"));
    cluster.run("mkdir", "/after-" + lost).mustSucceed();
    cluster.up();
  }

  /** The other servers suffice to serve all data, so {@code up} must start them anyway. */
  @Test
  @Tag("slow")
  void serverThatCannotStartDoesNotBlockTheOthers(@TempDir Path dir) throws IOException {
    int victim = randomServers(1).getFirst();
    Path identity = cluster.disk(victim).resolve("disk.identity");
    cluster.down();
    byte[] good = Files.readAllBytes(identity);
    Files.write(identity, new byte[] {1, 2, 3});
    Shell.Result up = cluster.tryUp(List.of());
    assertEquals(1, up.exit(), up.out());
    assertTrue(up.err().contains("server-" + victim), up.err());
    assertReadsBack(dir.resolve("without"));
    Files.write(identity, good);
    cluster.up();
    cluster.awaitHealthy();
  }

  /**
   * A signal kills the whole pipeline, and {@code put} must not mistake the death of its source for
   * end of file.
   */
  @Test
  void putFromAKilledPipelineKeepsTheOldFile(@TempDir Path dir) throws Exception {
    byte[] content = new byte[4_000_000];
    random.nextBytes(content);
    Path source = Files.write(dir.resolve("source"), content);
    cluster.run("put", source.toString(), "/backup").mustSucceed();
    for (int i = 0; i < 3; i++) {
      Path sent = dir.resolve("sent-" + i);
      List<String> command = new ArrayList<>(List.of("setsid", "bash", "-c"));
      command.add("(head -c 3000000 /dev/zero; touch \"$0\"; exec sleep 100) | \"$@\"");
      command.add(sent.toString());
      command.addAll(Shell.command("put", "--cluster", cluster.address(), "-", "/backup"));
      Process pipeline =
          new ProcessBuilder(command)
              .redirectErrorStream(true)
              .redirectOutput(dir.resolve("out-" + i).toFile())
              .start();
      Await.until("all is sent", Duration.ofSeconds(60), () -> Files.exists(sent));
      Shell.run(Duration.ofSeconds(10), List.of("kill", "-TERM", "--", "-" + pipeline.pid()))
          .mustSucceed();
      assertTrue(pipeline.waitFor(60, TimeUnit.SECONDS));
      Path copy = dir.resolve("copy-" + i);
      cluster.run("get", "/backup", copy.toString()).mustSucceed();
      assertEquals(-1, Files.mismatch(source, copy), Files.readString(dir.resolve("out-" + i)));
    }
  }

  private List<Integer> randomServers(int count) {
    List<Integer> all = new ArrayList<>();
    for (int s = 1; s <= SERVERS; s++) {
      all.add(s);
    }
    Collections.shuffle(all, random);
    System.out.println("LossTest: servers " + all.subList(0, count));
    return all.subList(0, count);
  }

  private void assertReadsBack(Path to) throws IOException {
    cluster.run("get", "-r", "/corpus", to.toString()).mustSucceed();
    corpus.mustEqual(to);
  }
}
