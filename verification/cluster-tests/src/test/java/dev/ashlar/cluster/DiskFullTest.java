package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.testing.Seed;
import dev.ashlar.torture.Await;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Fills one disk, and then all of them. Stored files stay readable, writes that do not fit fail
 * with one clear error (P7 in CONSISTENCY.md), and deleting files frees space.
 */
@Tag("slow")
class DiskFullTest {
  private static final int FILE_BYTES = 6 << 20;
  private static final int TOO_BIG_BYTES = 160 << 20;
  private static final int MAX_FILES = 60;
  private static final Duration LIMIT = Duration.ofMinutes(2);

  @Test
  void aFullClusterRefusesCleanlyAndRecovers(@TempDir Path dir) throws IOException {
    Random random = Seed.random();
    try (LocalCluster cluster = LocalCluster.start(1, 4, "rs-2-1")) {
      Corpus kept = Corpus.make(dir.resolve("kept"), random, 8, 6 << 20);
      cluster.run("put", "-r", kept.root().toString(), "/kept").mustSucceed();
      checkWithOneFullServer(cluster, kept, dir);

      cluster.down();
      cluster.up(List.of("--capacity", "56m"));
      cluster.awaitHealthy();
      Path file = dir.resolve("file");
      byte[] bytes = new byte[FILE_BYTES];
      random.nextBytes(bytes);
      Files.write(file, bytes);
      Path tooBig = dir.resolve("too-big");
      Files.write(tooBig, new byte[TOO_BIG_BYTES]);
      assertRefused(cluster, cluster.run("put", tooBig.toString(), "/too-big"), "/too-big");
      Await.until(
          "the partial upload is garbage-collected",
          LIMIT,
          () -> cluster.run("put", file.toString(), "/first").exit() == 0);
      List<String> stored = fill(cluster, file);
      assertReadsBack(cluster, "/kept", kept, dir.resolve("while-full"));
      for (String path : stored) {
        assertReadsBack(cluster, path, file, dir.resolve("back"));
      }

      stored
          .subList(0, (stored.size() + 1) / 2)
          .forEach(path -> cluster.run("rm", path).mustSucceed());
      Await.until(
          "space is free again",
          LIMIT,
          () -> cluster.run("put", file.toString(), "/again").exit() == 0);
      assertReadsBack(cluster, "/again", file, dir.resolve("back"));
      cluster.awaitHealthy();
      Await.until(
          "the refused uploads are garbage-collected",
          LIMIT,
          () -> cluster.run("fsck", "--verify").exit() == 0);
    }
  }

  /** Checks that reads and writes work while only one server is full. */
  private static void checkWithOneFullServer(LocalCluster cluster, Corpus kept, Path dir)
      throws IOException {
    cluster.kill("server-1");
    cluster.up(List.of("--capacity", "1m"));
    Await.until(
        "the disk is full",
        LIMIT,
        () -> cluster.run("status", "--json").out().contains("\"full\""));
    assertReadsBack(cluster, "/kept", kept, dir.resolve("one-full"));
    cluster.run("put", "-r", kept.root().toString(), "/more").mustSucceed();
    assertReadsBack(cluster, "/more", kept, dir.resolve("more"));
    cluster.run("rm", "-r", "/more").mustSucceed();
  }

  /** Stores files until the cluster is full, and returns the paths of those that fit. */
  private static List<String> fill(LocalCluster cluster, Path file) {
    List<String> stored = new ArrayList<>();
    while (true) {
      String path = "/fill-" + stored.size();
      Shell.Result put = cluster.run("put", file.toString(), path);
      if (put.exit() != 0) {
        assertRefused(cluster, put, path);
        return stored;
      }
      stored.add(path);
      assertTrue(stored.size() < MAX_FILES, "The cluster never filled up");
    }
  }

  private static void assertRefused(LocalCluster cluster, Shell.Result put, String path) {
    assertEquals(1, put.exit(), put::err);
    List<String> errors = put.err().lines().filter(l -> l.startsWith("ashlar put: ")).toList();
    assertEquals(1, errors.size(), put::err);
    String message = errors.getFirst();
    System.out.println("DiskFullTest: " + path + ": " + message);
    assertTrue(message.contains("add disks") && message.contains("delete files"), message);
    assertNotEquals(0, cluster.run("stat", path).exit());
    assertFalse(cluster.run("ls", "/").mustSucceed().out().contains(path.substring(1)));
  }

  private static void assertReadsBack(LocalCluster cluster, String path, Corpus expected, Path to)
      throws IOException {
    cluster.run("get", "-r", path, to.toString()).mustSucceed();
    expected.mustEqual(to);
  }

  private static void assertReadsBack(LocalCluster cluster, String path, Path expected, Path to)
      throws IOException {
    cluster.run("get", path, to.toString()).mustSucceed();
    assertEquals(-1, Files.mismatch(expected, to), path);
  }
}
