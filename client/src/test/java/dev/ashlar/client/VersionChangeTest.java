package dev.ashlar.client;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.Policy;
import java.io.IOException;
import java.lang.invoke.VarHandle;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** A handle's version loses its last chunk, as after a long pause. No read may mix two versions. */
class VersionChangeTest {
  private static final Policy POLICY = Policy.parse("mirror-2-16k-64k");
  private static final int SIZE = (int) POLICY.chunkBytes() + 1000;
  private static final byte[] NEW = FakeCluster.bytes(2, SIZE);

  private static FileHandle openOutdated(FakeCluster cluster, AshlarFileSystem fs)
      throws IOException {
    long inode = FakeCluster.put(fs, "f", FakeCluster.bytes(1, SIZE)).inode();
    FileHandle reading = fs.open(inode, OpenMode.READ);
    long last =
        cluster.servers.getFirst().keys().stream().mapToLong(BlockKey::chunk).max().orElseThrow();
    try (FileHandle writing = fs.open(inode, OpenMode.WRITE)) {
      fs.write(writing, 0, ByteBuffer.wrap(NEW));
    }
    for (FakeChunkServer server : cluster.servers) {
      server.keys().stream().filter(key -> key.chunk() == last).forEach(server::drop);
    }
    return reading;
  }

  @Test
  void readStartsOverWithTheNewVersion() throws Exception {
    try (FakeCluster cluster = new FakeCluster(2, POLICY);
        AshlarFileSystem fs = cluster.connect();
        FileHandle reading = openOutdated(cluster, fs)) {
      ByteBuffer target = ByteBuffer.allocate(7 + SIZE).position(7);
      cluster.servers.forEach(s -> s.fault(FakeChunkServer.Fault.STALL_GONE));
      CompletableFuture<Integer> read =
          CompletableFuture.supplyAsync(
              () -> assertDoesNotThrow(() -> fs.read(reading, 100, target)));
      FakeCluster.await(
          "bytes of the first version",
          () -> {
            VarHandle.acquireFence();
            return target.position() > 7;
          });
      cluster.servers.forEach(s -> s.fault(FakeChunkServer.Fault.NONE));
      assertEquals(SIZE - 100, read.get(60, TimeUnit.SECONDS));
      assertArrayEquals(
          Arrays.copyOfRange(NEW, 100, SIZE),
          Arrays.copyOfRange(target.array(), 7, target.position()));
    }
  }

  @Test
  void readOfSeveralRangesShowsOneVersion() throws Exception {
    try (FakeCluster cluster = new FakeCluster(2, POLICY);
        AshlarFileSystem fs = cluster.connect();
        FileHandle reading = openOutdated(cluster, fs)) {
      ByteBuffer[] targets = {ByteBuffer.allocate(1000), ByteBuffer.allocate(1000)};
      fs.read(reading, new long[] {0, SIZE - 1000}, targets);
      assertArrayEquals(Arrays.copyOf(NEW, 1000), targets[0].array());
      assertArrayEquals(Arrays.copyOfRange(NEW, SIZE - 1000, SIZE), targets[1].array());
    }
  }
}
