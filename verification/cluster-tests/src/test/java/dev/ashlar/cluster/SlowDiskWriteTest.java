package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.client.FileHandle;
import dev.ashlar.client.FileReader;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ChunkRequest;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.CommittedChunk;
import dev.ashlar.protocol.message.ExtentCommand;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A write beside a slow disk is acknowledged with all of its blocks, if a disk is free. */
@Tag("extended")
class SlowDiskWriteTest {
  private static InProcessCluster cluster;

  @BeforeAll
  static void start(@TempDir Path dir) throws IOException {
    cluster = new InProcessCluster(dir, 1, 3).empty(); // other clients would not see the slow disks
    cluster.layout(3, "rs-4-2");
    cluster.start();
  }

  @AfterAll
  static void stop() {
    cluster.close();
  }

  /** The disks stall only at the last request of a block, when the first bytes may be evicted. */
  @ParameterizedTest
  @CsvSource({"put, 1, 1", "put, 24, 1", "fsync, 24, 1", "put, 1, 2", "fsync, 1, 2"})
  void everyCommittedChunkHasAllItsBlocks(String way, int mebibytes, int slowDisks)
      throws IOException {
    Set<Long> slow = ConcurrentHashMap.newKeySet();
    Queue<CommittedChunk> committed = new ConcurrentLinkedQueue<>();
    Set<Long> lastReported = ConcurrentHashMap.newKeySet();
    String name = way + mebibytes + slowDisks;
    byte[] content = FixtureFiles.bytes(mebibytes, mebibytes << 20);
    ClientConfig config = ClientConfig.of(cluster.address()).withMemoryBytes(16 << 20);
    try (var client = new InterceptedClient(config, null, RealWorld.INSTANCE)) {
      client.intercept((request, forward) -> {
        if (request instanceof CommitFiles commit) {
          committed.addAll(commit.chunks());
        }
        if (request instanceof ExtentCommand.AllocateChunks allocate && allocate.detour() != null) {
          lastReported.clear();
          Arrays.stream(allocate.detour().slowDisks()).forEach(lastReported::add);
        }
        if (request instanceof ChunkRequest.WriteBlock write && write.seal()
            || request instanceof ChunkRequest.SealBlock) {
          long disk =
              request instanceof ChunkRequest.WriteBlock w
                  ? w.disk()
                  : ((ChunkRequest.SealBlock) request).disk();
          // The second one is met on the detour, so that neither chunk has too few blocks.
          if (slow.isEmpty()
              || (slow.size() < slowDisks && client.files().stats().restartedChunks() > 0)) {
            slow.add(disk);
          }
          if (slow.contains(disk)) {
            return new CompletableFuture<>();
          }
        }
        return forward.get();
      });
      AshlarFileSystem fs = client.files();
      if (way.equals("put")) {
        FixtureFiles.put(fs, name, content, "");
      } else {
        FileHandle file = fs.create(Attr.ROOT, name, 0644, true, "");
        fs.write(file, 0, ByteBuffer.wrap(content));
        fs.release(file);
      }
      assertEquals(slowDisks, slow.size());
      assertFalse(committed.isEmpty());
      if (slowDisks > 1) {
        assertTrue(lastReported.containsAll(slow), lastReported + " lacks one of " + slow);
      }
      // On a busy machine, so many other disks can be slow that none is free.
      boolean wereOthersSlow = !slow.containsAll(lastReported);
      for (CommittedChunk chunk : List.copyOf(committed)) {
        int stored = Long.bitCount(chunk.onMember() | chunk.onReplacement());
        assertTrue(stored == chunk.roots().length || wereOthersSlow, stored + " blocks");
      }
      ByteBuffer read = ByteBuffer.allocate(content.length);
      try (FileReader reader = fs.reader("/" + name)) {
        reader.read(0, read);
      }
      assertArrayEquals(content, read.array());
    }
  }
}
