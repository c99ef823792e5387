package dev.ashlar.client;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.sun.management.ThreadMXBean;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.rpc.Role;
import dev.ashlar.protocol.rpc.RpcClient;
import io.netty.util.ResourceLeakDetector;
import java.lang.management.ManagementFactory;
import java.nio.ByteBuffer;
import java.nio.channels.WritableByteChannel;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * Measures operations in requests and allocated bytes, which do not depend on the machine's speed.
 * Treat any increase as a regression unless it can be justified.
 */
class WorkPerOperationTest {
  private static final Policy POLICY = Policy.parse("rs-6-3");
  private static final int SMALL = 16 << 10;
  private static final int LARGE = 12 << 20;

  private FakeCluster cluster;
  private RpcClient toMasters;
  private RpcClient toServers;
  private AshlarFileSystem fs;
  private int commands;
  private int queries;
  private int writes;
  private int reads;

  @BeforeEach
  void start() throws Exception {
    cluster = new FakeCluster(POLICY.width(), POLICY);
    toMasters = new RpcClient("client-to-master", Role.MASTER);
    toServers = new RpcClient("client-to-chunk-server", Role.CHUNK_SERVER);
    fs = AshlarFileSystem.connect(cluster.config(), new StillWorld(), toMasters, toServers);
    FakeCluster.put(fs, "opens the session", new byte[1]);
    resetCounts();
  }

  @AfterEach
  void stop() {
    fs.close();
    toMasters.close();
    toServers.close();
    cluster.close();
  }

  private void resetCounts() {
    commands = cluster.state.count("Submit");
    queries = cluster.state.count("GetExtents");
    writes = cluster.servers.stream().mapToInt(FakeChunkServer::writes).sum();
    reads = cluster.servers.stream().mapToInt(FakeChunkServer::reads).sum();
  }

  private int commands() {
    return cluster.state.count("Submit") - commands;
  }

  private int writes() {
    return cluster.servers.stream().mapToInt(FakeChunkServer::writes).sum() - writes;
  }

  private int reads() {
    return cluster.servers.stream().mapToInt(FakeChunkServer::reads).sum() - reads;
  }

  @Test
  void costOfOneSmallFile() throws Exception {
    StageOptions alone = StageOptions.DEFAULT.withExpectedSize(1 << 20);
    byte[] content = FakeCluster.bytes(1, SMALL);
    Attr attr = FakeCluster.put(fs, "f", content, alone);
    assertEquals(2, commands(), "stage and commit");
    assertEquals(4, writes(), "one block and its parity, sealed with the last bytes");
    resetCounts();
    assertArrayEquals(content, FakeCluster.get(fs, attr.inode()));
    assertEquals(1, cluster.state.count("GetExtents") - queries);
    assertEquals(1, reads(), "only the data block is read");
    try (FileReader reader = fs.reader("/f")) {
      assertEquals(SMALL, reader.attr().size());
    }
    assertEquals(
        1,
        cluster.state.count("OpenExtents"),
        "one request resolves the name and returns the locations");
    assertEquals(1, cluster.state.count("GetExtents") - queries);
  }

  /**
   * Each file takes one command. The first takes two, because no earlier commit has staged its
   * chunk.
   */
  @Test
  void costOfSequentialSmallFiles() throws Exception {
    int files = 60;
    for (int i = 0; i < files; i++) {
      FakeCluster.put(fs, "f" + i, FakeCluster.bytes(i, SMALL));
    }
    assertEquals(files + 1, commands());
    assertEquals(4 * files, writes());
  }

  @Test
  void costOfALargeFile() throws Exception {
    byte[] content = FakeCluster.bytes(1, LARGE);
    Attr attr = FakeCluster.put(fs, "f", content, StageOptions.DEFAULT.withExpectedSize(LARGE));
    assertEquals(2, commands());
    assertEquals(18, writes(), "two pieces of 1 MiB for each of 9 blocks");
    resetCounts();
    assertArrayEquals(content, FakeCluster.get(fs, attr.inode()));
    assertEquals(1, cluster.state.count("GetExtents") - queries);
    assertEquals(12, reads(), "two for each of 6 blocks");
    resetCounts();
    try (FileReader reader = fs.reader(attr.inode())) {
      assertEquals(LARGE / 2, reader.read(LARGE / 2, ByteBuffer.allocate(LARGE / 2)));
    }
    assertEquals(6, reads(), "also for one read into a buffer");
  }

  /** A volume's gateway has this memory, and its groups slightly exceed a power of two. */
  @Test
  void blocksOfJustOverAMebibyteTakeOneRequestEach() throws Exception {
    int bytes = (4 << 20) + SMALL;
    try (FakeCluster six = new FakeCluster(6, Policy.parse("rs-4-2"));
        AshlarFileSystem gateway =
            AshlarFileSystem.connect(
                six.config().withMemoryBytes(80 << 20), new StillWorld(), toMasters, toServers)) {
      FakeCluster.put(gateway, "f", new byte[bytes], StageOptions.DEFAULT.withExpectedSize(bytes));
      assertEquals(6, six.servers.stream().mapToInt(FakeChunkServer::writes).sum());
    }
  }

  /** Buffers come from a pool, so allocations must stay far below the file's size. */
  @Test
  void allocationsOnTheCallingThread() throws Exception {
    byte[] content = FakeCluster.bytes(1, LARGE);
    StageOptions options = StageOptions.DEFAULT.withExpectedSize(LARGE);
    for (int i = 0; i < 3; i++) {
      FakeCluster.put(fs, "warm" + i, content, options);
    }
    long put = allocated(() -> FakeCluster.put(fs, "f", content, options));
    assertTrue(put < LARGE / 50, "allocated by a put: " + put);
    long inode = fs.lookup(Attr.ROOT, "f").inode();
    for (int i = 0; i < 3; i++) {
      read(inode);
    }
    long get = allocated(() -> read(inode));
    assertTrue(get < LARGE / 20, "allocated by a get: " + get);
  }

  private void read(long inode) throws Exception {
    try (FileReader reader = fs.reader(inode)) {
      assertEquals(LARGE, reader.transferTo(new Sink()));
    }
  }

  /** Discards all bytes. */
  private static final class Sink implements WritableByteChannel {
    @Override
    public int write(ByteBuffer from) {
      int count = from.remaining();
      from.position(from.limit());
      return count;
    }

    @Override
    public boolean isOpen() {
      return true;
    }

    @Override
    public void close() {}
  }

  private interface Work {
    void run() throws Exception;
  }

  private static long allocated(Work work) throws Exception {
    ResourceLeakDetector.Level level = ResourceLeakDetector.getLevel();
    ResourceLeakDetector.setLevel(ResourceLeakDetector.Level.DISABLED); // leak detection allocates
    try {
      ThreadMXBean threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
      long before = threads.getCurrentThreadAllocatedBytes();
      work.run();
      return threads.getCurrentThreadAllocatedBytes() - before;
    } finally {
      ResourceLeakDetector.setLevel(level);
    }
  }
}
