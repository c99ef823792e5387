package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.client.Compactor;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.testing.Seed;
import dev.ashlar.torture.Await;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Small files share chunks, survive server failures, and free their space when deleted. */
@Tag("extended")
class SmallFilesTest {
  private static final int FILES = 600;
  private static final Duration LIMIT = Duration.ofMinutes(2);

  @Test
  void manySmallFilesShareFewChunks(@TempDir Path dir) throws IOException {
    Random random = Seed.random();
    Path tree = dir.resolve("tree");
    Files.createDirectories(tree.resolve("below"));
    for (int i = 0; i < FILES; i++) {
      byte[] content = new byte[random.nextInt(10) == 0 ? 0 : random.nextInt(12_000)];
      random.nextBytes(content);
      Files.write((i % 2 == 0 ? tree : tree.resolve("below")).resolve("f" + i), content);
    }
    try (InProcessCluster cluster = new InProcessCluster(dir, 1, 5);
        AshlarFileSystem files = cluster.connect()) {
      cluster.layout(1, "rs-3-2");
      cluster.start();
      cluster.run("put", "-r", tree.toString(), "/tree").mustSucceed();
      long chunks = files.admin().status().redundancy().chunks();
      assertTrue(chunks < FILES / 5, "chunks of " + FILES + " files: " + chunks);
      cluster.run("stat", "/tree/f0").mustSucceed();
      assertReadsBack(cluster, tree, dir.resolve("first"));
      long before = files.admin().status().dataBytes(); // no pack has dead bytes yet

      for (int i = 0; i < FILES; i++) {
        if (i % 4 != 0) {
          String name = (i % 2 == 0 ? "" : "below/") + "f" + i;
          Files.delete(tree.resolve(name));
          files.unlink(files.resolve(i % 2 == 0 ? "/tree" : "/tree/below").attr().inode(), "f" + i);
        }
      }
      Compactor compactor = new Compactor(files);
      // Deleted files count as live until the pins of the last read expire.
      Await.until(
          "the packs shrink and compaction finishes",
          LIMIT,
          () -> compactor.round(() -> true) == 0 && packBytes(files) < before / 2);
      Await.until(
          "the old packs are deleted",
          LIMIT,
          () ->
              cluster.run("fsck", "--verify").mustSucceed().exit() == 0
                  && files.admin().status().rebuild().pendingDeletions() == 0);
      assertReadsBack(cluster, tree, dir.resolve("second"));

      cluster.stopServer(2);
      cluster.stopServer(5);
      assertReadsBack(cluster, tree, dir.resolve("third"));
    }
  }

  /** Two stripes must fit into the compactor's memory, and here they take 18 MiB. */
  @Test
  void packsOfLargeCellsAreRepackedToo(@TempDir Path dir) throws IOException {
    try (InProcessCluster cluster = new InProcessCluster(dir, 1, 9)) {
      cluster.start();
      try (AshlarFileSystem files =
          AshlarFileSystem.connect(
              ClientConfig.of(cluster.address()).withMemoryBytes(Compactor.MEMORY_BYTES))) {
        byte[] content = FixtureFiles.bytes(1, 4 << 20);
        try (AshlarFileSystem writer = cluster.connect()) {
          long inode = FixtureFiles.put(writer, "f", content, "rs-6-3-1024k").inode();
          var _ = writer.truncate(inode, 1_000);
        }
        Compactor compactor = new Compactor(files);
        Await.until(
            "the chunk is copied", Duration.ofSeconds(20), () -> compactor.round(() -> true) > 0);
        FixtureFiles.expect(files, "f", Arrays.copyOf(content, 1_000));
      }
    }
  }

  /** The size of the chunks that hold the files that are kept, including dead bytes. */
  private static long packBytes(AshlarFileSystem files) throws IOException {
    Map<Long, Long> byChunk = new HashMap<>();
    for (int i = 0; i < FILES; i += 4) {
      long inode = files.resolve("/tree/f" + i).attr().inode();
      files
          .internal()
          .extents(
              new ExtentRequest.GetExtents(inode, ExtentCommand.LATEST, 0, Long.MAX_VALUE, 1, 0))
          .chunks()
          .forEach(chunk -> byChunk.put(chunk.place().chunk(), chunk.place().storedLength()));
    }
    return byChunk.values().stream().mapToLong(Long::longValue).sum();
  }

  private static void assertReadsBack(InProcessCluster cluster, Path tree, Path to)
      throws IOException {
    cluster.run("get", "-r", "/tree", to.toString()).mustSucceed();
    try (var all = Files.walk(tree)) {
      for (Path file : all.filter(Files::isRegularFile).toList()) {
        assertEquals(
            -1, Files.mismatch(file, to.resolve(tree.relativize(file).toString())), file::toString);
      }
    }
    try (var all = Files.walk(tree);
        var got = Files.walk(to)) {
      assertEquals(all.count(), got.count());
    }
  }
}
