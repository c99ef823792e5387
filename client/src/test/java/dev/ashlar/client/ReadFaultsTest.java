package dev.ashlar.client;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ChunkRequest;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.rpc.Role;
import dev.ashlar.protocol.rpc.RpcClient;
import dev.ashlar.protocol.rpc.RpcServer;
import dev.ashlar.testing.Seed;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("extended")
class ReadFaultsTest {
  private static final Policy POLICY = Policy.parse("rs-3-2-16k");
  private static final int STRIPE = POLICY.stripeBytes();

  enum Loss {
    REFUSED,
    CORRUPT,
    STALLED,
    GONE
  }

  private static void injectLoss(FakeCluster cluster, Loss loss, int server) {
    FakeChunkServer victim = cluster.servers.get(server);
    switch (loss) {
      case REFUSED -> victim.fault(FakeChunkServer.Fault.REFUSE);
      case CORRUPT -> victim.fault(FakeChunkServer.Fault.CORRUPT);
      case STALLED -> victim.fault(FakeChunkServer.Fault.STALL);
      case GONE -> victim.keys().forEach(victim::drop);
    }
  }

  @ParameterizedTest
  @EnumSource(Loss.class)
  void readsSurviveEveryPatternOfLossesWithinThePolicy(Loss loss) throws Exception {
    long seed = Seed.value();
    System.out.println("seed " + seed);
    Random random = new Random(seed);
    int[] sizes = {1, 16 << 10, (16 << 10) + 1, STRIPE - 1, STRIPE + 20_000, 5 * STRIPE + 40_000};
    for (int pattern = 1; pattern < 1 << POLICY.width(); pattern++) {
      if (Integer.bitCount(pattern) > POLICY.m()
          || (loss == Loss.STALLED && random.nextInt(3) > 0)) {
        continue;
      }
      try (FakeCluster cluster = new FakeCluster(POLICY.width(), POLICY);
          AshlarFileSystem fs = cluster.connect()) {
        List<byte[]> contents = new ArrayList<>();
        List<Attr> attrs = new ArrayList<>();
        for (int size : sizes) {
          contents.add(FakeCluster.bytes(seed + size, size));
          attrs.add(FakeCluster.put(fs, "f" + size, contents.getLast()));
        }
        for (int i = 0; i < POLICY.width(); i++) {
          if ((pattern >> i & 1) == 1) {
            injectLoss(cluster, loss, i);
          }
        }
        for (int f = 0; f < sizes.length; f++) {
          String what = loss + " pattern " + Integer.toBinaryString(pattern) + " size " + sizes[f];
          assertArrayEquals(contents.get(f), FakeCluster.get(fs, attrs.get(f).inode()), what);
          int from = random.nextInt(sizes[f]);
          int to = from + 1 + random.nextInt(sizes[f] - from);
          assertArrayEquals(
              Arrays.copyOfRange(contents.get(f), from, to),
              FakeCluster.get(fs, attrs.get(f).inode(), from, to - from),
              what + " from " + from + " to " + to);
        }
        FakeCluster.awaitReleasedBuffers(fs);
      }
    }
  }

  @Test
  void corruptBlocksAreReported() throws Exception {
    try (FakeCluster cluster = new FakeCluster(POLICY.width(), POLICY);
        AshlarFileSystem fs = cluster.connect()) {
      byte[] content = FakeCluster.bytes(1, 3 * STRIPE);
      Attr attr = FakeCluster.put(fs, "f", content);
      cluster.servers.get(1).fault(FakeChunkServer.Fault.CORRUPT);
      assertArrayEquals(content, FakeCluster.get(fs, attr.inode()));
      FakeCluster.await("a report", () -> !cluster.state.reportedBlocks().isEmpty());
      assertEquals(new BlockKey(1, 1, 1), cluster.state.reportedBlocks().getFirst());
      assertTrue(fs.stats().corruptBlocks() > 0);
    }
  }

  /**
   * More blocks are damaged than the policy tolerates, but each in a different slice, so every byte
   * is recoverable.
   */
  @ParameterizedTest
  @ValueSource(strings = {"mirror-2", "rs-2-1", "xor-2-1", "rs-3-2-16k"})
  void blocksWithDifferentBadSlicesAreReadTogether(String text) throws Exception {
    Policy policy = Policy.parse(text);
    try (FakeCluster cluster = new FakeCluster(policy.width(), policy);
        AshlarFileSystem fs = cluster.connect()) {
      byte[] content = FakeCluster.bytes(1, 3 * policy.stripeBytes() + 1000);
      Attr attr = FakeCluster.put(fs, "f", content);
      for (int i = 0; i <= policy.m(); i++) {
        cluster.servers.get(i).badSlice(i);
      }
      assertArrayEquals(content, FakeCluster.get(fs, attr.inode()));
      FakeCluster.awaitReleasedBuffers(fs);
    }
  }

  @ParameterizedTest
  @EnumSource(Loss.class)
  void lossesBeyondThePolicyAreReported(Loss last) throws Exception {
    try (FakeCluster cluster = new FakeCluster(POLICY.width(), POLICY);
        AshlarFileSystem fs =
            AshlarFileSystem.connect(cluster.config().withBlockTimeout(Duration.ofMillis(300)))) {
      Attr attr = FakeCluster.put(fs, "f", FakeCluster.bytes(1, 3 * STRIPE));
      for (int i = 0; i < POLICY.m(); i++) {
        injectLoss(cluster, Loss.GONE, i);
      }
      injectLoss(cluster, last, POLICY.m());
      AshlarException e =
          assertThrows(AshlarException.class, () -> FakeCluster.get(fs, attr.inode()));
      // A disk that its server lacks may return, as long as the masters have not given it up.
      boolean away = last == Loss.STALLED || last == Loss.REFUSED;
      assertEquals(away ? ErrorCode.DATA_AWAY : ErrorCode.DATA_LOST, e.code());
      assertTrue(e.getMessage().contains("file " + attr.inode()), e.getMessage());
      assertTrue(e.getMessage().contains("chunk 1"), e.getMessage());
      for (int i = 0; i <= POLICY.m(); i++) {
        assertEquals(2, e.getMessage().split("block " + i + " ", -1).length, e.getMessage());
      }
      FakeCluster.awaitReleasedBuffers(fs);
    }
  }

  /** The blocks may have moved while a slow first attempt used up the deadline. */
  @Test
  void locationsAreRefreshedBeforeALossIsReported() throws Exception {
    AtomicLong passedNs = new AtomicLong();
    StillWorld world =
        new StillWorld() {
          @Override
          public long nanoTime() {
            return super.nanoTime() + passedNs.get();
          }

          @Override
          public void sleep(long ns) {
            passedNs.addAndGet(ns);
          }
        };
    try (FakeCluster cluster = new FakeCluster(POLICY.width(), POLICY);
        RpcClient toMasters = new RpcClient("to-masters", Role.MASTER);
        RpcClient toServers = new RpcClient("to-servers", Role.CHUNK_SERVER);
        AshlarFileSystem fs =
            AshlarFileSystem.connect(
                cluster.config(),
                world,
                toMasters,
                (address, message, payload, timeout) -> {
                  if (message instanceof ChunkRequest.ReadBlock) {
                    passedNs.addAndGet(Duration.ofSeconds(10).toNanos());
                  }
                  return toServers.send(address, message, payload, timeout);
                })) {
      byte[] content = FakeCluster.bytes(1, 3 * STRIPE);
      Attr attr = FakeCluster.put(fs, "f", content);
      try (FileReader reader = fs.reader(attr.inode())) {
        List<FakeChunkServer> moved = cluster.servers.subList(0, POLICY.m() + 1);
        moved.forEach(server -> server.fault(FakeChunkServer.Fault.REFUSE));
        cluster.masterFault =
            request -> {
              if (request instanceof ExtentRequest.GetExtents) {
                moved.forEach(server -> server.fault(FakeChunkServer.Fault.NONE));
              }
              return null;
            };
        ByteBuffer target = ByteBuffer.allocate(content.length);
        assertEquals(content.length, reader.read(0, target));
        assertArrayEquals(content, target.array());
      }
    }
  }

  /**
   * After one slow reply, a server only gets probes in parallel with reads from others, until it
   * responds.
   */
  @Test
  @Timeout(60)
  void unresponsiveServerDelaysOnlyOneRead() throws Exception {
    AtomicLong passedNs = new AtomicLong();
    AtomicInteger requests = new AtomicInteger();
    StillWorld world =
        new StillWorld() {
          @Override
          public long nanoTime() {
            return super.nanoTime() + passedNs.get();
          }
        };
    try (FakeCluster cluster = new FakeCluster(POLICY.width(), POLICY);
        RpcClient toMasters = new RpcClient("to-masters", Role.MASTER);
        RpcClient toServers = new RpcClient("to-servers", Role.CHUNK_SERVER)) {
      FakeChunkServer silent = cluster.servers.getFirst();
      try (AshlarFileSystem fs =
          AshlarFileSystem.connect(
              cluster.config().withBlockTimeout(Duration.ofHours(1)),
              world,
              toMasters,
              (address, message, payload, timeout) -> {
                if (message instanceof ChunkRequest.ReadBlock
                    && address.equals(silent.address())
                    && requests.incrementAndGet() == 1) {
                  passedNs.addAndGet(
                      Duration.ofSeconds(1).toNanos()); // only the first request is slow
                }
                return toServers.send(address, message, payload, timeout);
              })) {
        byte[] content = FakeCluster.bytes(1, STRIPE);
        long inode = FakeCluster.put(fs, "f", content).inode();
        silent.fault(FakeChunkServer.Fault.STALL);
        for (int expected : new int[] {1, 1, 2, 2}) {
          assertArrayEquals(content, FakeCluster.get(fs, inode));
          assertEquals(expected, requests.get());
          if (expected == 1) {
            passedNs.addAndGet(Duration.ofMillis(200).toNanos());
          }
        }
        silent.fault(FakeChunkServer.Fault.NONE);
      }
    }
  }

  /** Refreshing the block locations helps only later reads, so this read must not wait for it. */
  @Test
  void bufferedDataIsReadWithoutAMaster() throws Exception {
    try (FakeCluster cluster = new FakeCluster(POLICY.width(), POLICY);
        AshlarFileSystem fs = cluster.connect()) {
      byte[] content = FakeCluster.bytes(1, 3 * STRIPE);
      Attr attr = FakeCluster.put(fs, "f", content);
      try (FileReader reader = fs.reader(attr.inode())) {
        injectLoss(cluster, Loss.GONE, 0);
        cluster.masters.forEach(RpcServer::close);
        ByteBuffer target = ByteBuffer.allocate(content.length);
        assertEquals(content.length, reader.read(0, target));
        assertArrayEquals(content, target.array());
      }
    }
  }

  @Test
  void aReaderGetsOneVersionOrAConflict() throws Exception {
    try (FakeCluster cluster = new FakeCluster(POLICY.width(), POLICY);
        AshlarFileSystem fs = cluster.connect()) {
      Attr attr = FakeCluster.put(fs, "f", FakeCluster.bytes(1, 3 * STRIPE));
      try (FileReader reader = fs.reader(attr.inode())) {
        FileHandle handle = fs.open(attr.inode(), OpenMode.WRITE);
        fs.append(handle, ByteBuffer.wrap(FakeCluster.bytes(2, 100)));
        fs.release(handle);
        for (FakeChunkServer server : cluster.servers) {
          server.keys().stream().filter(k -> k.version() == 1).forEach(server::drop);
        }
        AshlarException e =
            assertThrows(
                AshlarException.class, () -> reader.read(0, ByteBuffer.allocate(3 * STRIPE)));
        assertEquals(ErrorCode.CONFLICT, e.code());
      }
    }
  }

  @Test
  void sequentialReadsOfAnySizeSeeTheSameBytes() throws Exception {
    long seed = Seed.value();
    System.out.println("seed " + seed);
    Random random = new Random(seed);
    try (FakeCluster cluster = new FakeCluster(POLICY.width(), POLICY);
        AshlarFileSystem fs = cluster.connect()) {
      byte[] content = FakeCluster.bytes(seed, 40 * STRIPE + 777);
      Attr attr = FakeCluster.put(fs, "f", content);
      try (FileReader reader = fs.reader(attr.inode())) {
        for (int round = 0; round < 5; round++) {
          int at = random.nextInt(content.length);
          while (at < content.length) {
            ByteBuffer target = ByteBuffer.allocate(1 + random.nextInt(200_000));
            int count = reader.read(at, target);
            assertEquals(Math.min(target.capacity(), content.length - at), count);
            assertArrayEquals(
                Arrays.copyOfRange(content, at, at + count), Arrays.copyOf(target.array(), count));
            at += count;
          }
          assertEquals(-1, reader.read(content.length, ByteBuffer.allocate(1)));
        }
      }
      FakeCluster.awaitReleasedBuffers(fs);
    }
  }
}
