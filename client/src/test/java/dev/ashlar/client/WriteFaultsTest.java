package dev.ashlar.client;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ChunkRequest;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.rpc.Role;
import dev.ashlar.protocol.rpc.RpcClient;
import dev.ashlar.protocol.rpc.RpcReply;
import dev.ashlar.testing.Seed;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("extended")
class WriteFaultsTest {
  private static final Policy POLICY = Policy.parse("rs-3-2-16k");
  private static final int STRIPE = POLICY.stripeBytes();

  @ParameterizedTest
  @EnumSource(
      value = FakeChunkServer.Fault.class,
      names = {"REFUSE", "BUSY", "STALL", "NO_SEAL", "STALL_AFTER_FIRST_WRITE"})
  void oneBadServerDoesNotStopAPut(FakeChunkServer.Fault fault) throws Exception {
    for (int bad = 0; bad < POLICY.width(); bad += 2) {
      try (FakeCluster cluster = new FakeCluster(POLICY.width(), POLICY);
          AshlarFileSystem fs = cluster.connect()) {
        cluster.servers.get(bad).fault(fault);
        byte[] content = FakeCluster.bytes(bad, 20 * STRIPE + 99);
        Attr attr = FakeCluster.put(fs, "f", content);
        assertArrayEquals(content, FakeCluster.get(fs, attr.inode()));
        assertEquals(0b11111 & ~(1 << bad), cluster.state.present(attr.inode(), 0));
        cluster.servers.get(bad).fault(FakeChunkServer.Fault.NONE);
        FakeCluster.await("memory returned", () -> FakeCluster.heldBytes(fs) == 0);
      }
    }
  }

  /** Dropping the blocks would not help, because the same busy disks would have to rebuild them. */
  @Test
  void busyDisksMakeAPutSlowAndLoseNoBlock() throws Exception {
    try (FakeCluster cluster = new FakeCluster(POLICY.width(), POLICY);
        AshlarFileSystem fs = cluster.connect()) {
      cluster.servers.forEach(s -> s.fault(FakeChunkServer.Fault.BUSY));
      byte[] content = FakeCluster.bytes(1, 100 * STRIPE + 99);
      FutureTask<Attr> put = new FutureTask<>(() -> FakeCluster.put(fs, "f", content));
      Thread.ofPlatform().daemon().start(put);
      FakeCluster.await(
          "retries on all servers", () -> cluster.servers.stream().allMatch(s -> s.refusals() > 3));
      cluster.servers.forEach(s -> s.fault(FakeChunkServer.Fault.NONE));
      assertAllBlocksStored(cluster, fs, put.get(), content);
    }
  }

  /** Requests that follow a refused one are also refused, and are resent after it. */
  @Test
  void intermittentlyBusyDisksLoseNoBlock() throws Exception {
    long seed = Seed.value();
    try (FakeCluster cluster = new FakeCluster(POLICY.width(), POLICY);
        InstantNetwork network = new InstantNetwork();
        AshlarFileSystem fs = network.connect(cluster.config())) {
      cluster.servers.forEach(s -> s.oftenBusy(seed + s.disk()));
      byte[] content = FakeCluster.bytes(seed, 300 * STRIPE + 99);
      Attr attr = FakeCluster.put(fs, "f", content);
      assertAllBlocksStored(cluster, fs, attr, content);

      FileHandle handle = fs.open(attr.inode(), OpenMode.APPEND);
      fs.append(handle, ByteBuffer.wrap(content));
      fs.release(handle);
      byte[] twice = Arrays.copyOf(content, 2 * content.length);
      System.arraycopy(content, 0, twice, content.length, content.length);
      assertAllBlocksStored(cluster, fs, attr, twice);
    }
  }

  private static void assertAllBlocksStored(
      FakeCluster cluster, AshlarFileSystem fs, Attr attr, byte[] content) throws IOException {
    assertTrue(cluster.servers.stream().anyMatch(s -> s.refusals() > 0));
    assertEquals(0, fs.stats().givenUpBlocks());
    assertEquals(0, fs.stats().restartedChunks());
    assertEquals(0b11111, cluster.state.present(attr.inode(), 0));
    assertArrayEquals(content, FakeCluster.get(fs, attr.inode()));
    FakeCluster.awaitReleasedBuffers(fs);
  }

  @Test
  void unreachableServerDoesNotStopAPut() throws Exception {
    try (FakeCluster cluster = new FakeCluster(POLICY.width(), POLICY);
        AshlarFileSystem fs = cluster.connect()) {
      cluster.servers.get(3).die();
      for (int size : new int[] {1, STRIPE, 30 * STRIPE}) {
        byte[] content = FakeCluster.bytes(size, size);
        Attr attr = FakeCluster.put(fs, "f" + size, content);
        assertArrayEquals(content, FakeCluster.get(fs, attr.inode()));
      }
      FakeCluster.awaitReleasedBuffers(fs);
    }
  }

  /**
   * A machine that lost power does not respond at all. If its block is required, the chunk moves to
   * other servers long before the request times out, and later files avoid that server.
   */
  @Test
  void putDoesNotWaitForARequiredUnresponsiveServer() throws Exception {
    Policy policy = Policy.parse("rs-2-1-16k");
    try (FakeCluster cluster = new FakeCluster(4, policy);
        AshlarFileSystem fs =
            AshlarFileSystem.connect(cluster.config().withBlockTimeout(Duration.ofHours(1)))) {
      cluster.servers.getFirst().fault(FakeChunkServer.Fault.STALL);
      for (int size : new int[] {1 << 20, 1 << 19, 1 << 18}) {
        byte[] content = FakeCluster.bytes(size, size);
        FutureTask<Attr> put = new FutureTask<>(() -> FakeCluster.put(fs, "f" + size, content));
        Thread.ofPlatform().daemon().start(put);
        Attr attr = put.get(1, TimeUnit.MINUTES);
        assertArrayEquals(content, FakeCluster.get(fs, attr.inode()));
        assertEquals(0b111, cluster.state.present(attr.inode(), 0));
      }
      assertEquals(1, fs.stats().givenUpBlocks());
    }
  }

  @ParameterizedTest
  @EnumSource(
      value = FakeChunkServer.Fault.class,
      names = {"REFUSE", "NO_SEAL"})
  void chunkIsReallocatedAfterTooManyFailures(FakeChunkServer.Fault fault) throws Exception {
    try (FakeCluster cluster = new FakeCluster(POLICY.width() + 2, POLICY);
        AshlarFileSystem fs = cluster.connect()) {
      cluster.servers.get(0).fault(fault);
      cluster.servers.get(1).fault(fault);
      for (int size : new int[] {1, STRIPE + 1, 30 * STRIPE + 5}) {
        byte[] content = FakeCluster.bytes(size, size);
        Attr attr = FakeCluster.put(fs, "f" + size, content);
        assertArrayEquals(content, FakeCluster.get(fs, attr.inode()));
      }
      assertTrue(fs.stats().restartedChunks() > 0);
      FakeCluster.awaitReleasedBuffers(fs);
      FakeCluster.await("nothing staged", () -> cluster.state.stagedChunks() == 0);
    }
  }

  @Test
  void tooFewServersGiveAOneSentenceError() throws Exception {
    try (FakeCluster cluster = new FakeCluster(POLICY.width(), POLICY);
        AshlarFileSystem fs = cluster.connect()) {
      cluster.servers.get(0).fault(FakeChunkServer.Fault.REFUSE);
      cluster.servers.get(1).die();
      AshlarException e =
          assertThrows(
              AshlarException.class,
              () -> FakeCluster.put(fs, "f", FakeCluster.bytes(1, 10 * STRIPE)));
      assertEquals(ErrorCode.UNAVAILABLE, e.code());
      assertTrue(e.getMessage().contains("'f'"), e.getMessage());
      assertTrue(
          e.getMessage().contains("it needs " + POLICY.minimumBlocks() + " blocks"),
          e.getMessage());
      assertThrows(AshlarException.class, () -> fs.lookup(Attr.ROOT, "f"));
      FakeCluster.awaitReleasedBuffers(fs);
      FakeCluster.await("nothing staged", () -> cluster.state.stagedChunks() == 0);
    }
  }

  @Test
  void fullServersAreReportedAsNoSpace() throws Exception {
    try (FakeCluster cluster = new FakeCluster(POLICY.width(), POLICY);
        AshlarFileSystem fs = cluster.connect()) {
      cluster.servers.get(1).fault(FakeChunkServer.Fault.FULL);
      byte[] content = FakeCluster.bytes(1, 10 * STRIPE);
      Attr attr = FakeCluster.put(fs, "fits", content);
      assertArrayEquals(content, FakeCluster.get(fs, attr.inode()));
      cluster.servers.get(2).fault(FakeChunkServer.Fault.FULL);
      AshlarException e =
          assertThrows(AshlarException.class, () -> FakeCluster.put(fs, "f", content));
      assertEquals(ErrorCode.NO_SPACE, e.code());
      assertTrue(e.getMessage().endsWith("is full: delete files or add disks"), e.getMessage());
      assertThrows(AshlarException.class, () -> fs.lookup(Attr.ROOT, "f"));
      FakeCluster.await("nothing staged", () -> cluster.state.stagedChunks() == 0);
      FakeCluster.awaitReleasedBuffers(fs);
    }
  }

  /** Sent data is not kept in memory, but a caller that still has it can retry on other disks. */
  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void putContinuesWhenServersFillUpMidChunk(boolean otherDisksFree) throws Exception {
    try (FakeCluster cluster = new FakeCluster(POLICY.width(), POLICY);
        AshlarFileSystem fs = AshlarFileSystem.connect(cluster.config().withMemoryBytes(16 << 20));
        FileWriter writer =
            fs.stage(Attr.ROOT, "f", StageOptions.DEFAULT.withExpectedSize(POLICY.chunkBytes()))) {
      writer.write(ByteBuffer.wrap(FakeCluster.bytes(1, 20 << 20)));
      cluster.servers.forEach(s -> s.fault(FakeChunkServer.Fault.FULL));
      if (otherDisksFree) {
        freeDisksAtNextAllocation(cluster);
      } else {
        takeAllDisks(cluster);
      }
      // Whether the start of the chunk can be read back depends on the order of the refusals.
      try {
        writer.write(ByteBuffer.wrap(FakeCluster.bytes(1, 2 << 20)));
        byte[] stored = FakeCluster.get(fs, writer.commit().inode());
        assertTrue(otherDisksFree);
        assertArrayEquals(
            ByteBuffer.allocate(22 << 20)
                .put(FakeCluster.bytes(1, 20 << 20))
                .put(FakeCluster.bytes(1, 2 << 20))
                .array(),
            stored);
      } catch (AshlarException e) {
        assertEquals(
            otherDisksFree ? ErrorCode.CONFLICT : ErrorCode.NO_SPACE, e.code(), e.getMessage());
      }
    }
  }

  /** Between two heartbeats, a master may choose disks that turn out to be full or lost. */
  @ParameterizedTest
  @CsvSource({"0,1", "3,1", "0,3", "3,4"})
  void chunkWithoutDisksIsReallocated(long placed, int times) throws Exception {
    try (FakeCluster cluster = new FakeCluster(POLICY.width() + 2, POLICY);
        AshlarFileSystem fs = cluster.connect()) {
      AtomicInteger allocations = new AtomicInteger();
      cluster.state.placed(
          index -> index >= 1 && allocations.incrementAndGet() <= times ? placed : -1L);
      byte[] content = FakeCluster.bytes(1, (int) POLICY.chunkBytes() + 200 * STRIPE);
      Attr attr = FakeCluster.put(fs, "f", content);
      assertArrayEquals(content, FakeCluster.get(fs, attr.inode()));
      long extra = fs.stats().restartedChunks() - times; // a lagging server moves a chunk too
      assertTrue(extra >= 0 && extra <= 2, () -> extra + " extra moves");
      FakeCluster.awaitReleasedBuffers(fs);
    }
  }

  /** Servers fill up while a chunk is written, before the master learns of it. */
  @ParameterizedTest
  @ValueSource(ints = {2, 100})
  void chunkOnFullServersWaitsForOtherServers(int times) throws Exception {
    try (FakeCluster cluster = new FakeCluster(POLICY.width() + 2, POLICY);
        AshlarFileSystem fs = cluster.connect()) {
      cluster.servers.get(0).fault(FakeChunkServer.Fault.FULL);
      cluster.servers.get(1).fault(FakeChunkServer.Fault.FULL);
      AtomicInteger allocations = new AtomicInteger();
      cluster.state.placed(
          index -> allocations.incrementAndGet() > 1 && allocations.get() <= times + 1 ? 0L : -1L);
      byte[] content = FakeCluster.bytes(1, 200 * STRIPE);
      StageOptions options = StageOptions.DEFAULT.withExpectedSize(content.length);
      if (times == 2) {
        Attr attr = FakeCluster.put(fs, "f", content, options);
        assertArrayEquals(content, FakeCluster.get(fs, attr.inode()));
      } else {
        AshlarException e =
            assertThrows(AshlarException.class, () -> FakeCluster.put(fs, "f", content, options));
        assertEquals(ErrorCode.NO_SPACE, e.code(), e.getMessage());
      }
      FakeCluster.awaitReleasedBuffers(fs);
    }
  }

  /** No buffer may leak if memory runs out in the middle of a chunk move. */
  @Test
  void chunkMoveReleasesItsBuffersWhenOutOfMemory() throws Exception {
    try (FakeCluster cluster = new FakeCluster(POLICY.width() + 2, POLICY);
        RpcClient toMasters = new RpcClient("to-masters", Role.MASTER);
        RpcClient toServers = new RpcClient("to-servers", Role.CHUNK_SERVER);
        AshlarFileSystem fs =
            AshlarFileSystem.connect(
                cluster.config(),
                RealWorld.INSTANCE,
                toMasters,
                (address, message, payload, timeout) -> {
                  if (message instanceof ChunkRequest.WriteBlock w && w.token().chunk() > 1) {
                    Objects.requireNonNull(payload).release();
                    throw new OutOfMemoryError("simulated");
                  }
                  return toServers.send(address, message, payload, timeout);
                })) {
      cluster.servers.get(0).fault(FakeChunkServer.Fault.NO_SEAL);
      cluster.servers.get(1).fault(FakeChunkServer.Fault.NO_SEAL);
      assertThrows(
          OutOfMemoryError.class,
          () -> FakeCluster.put(fs, "f", FakeCluster.bytes(1, 100 * STRIPE)));
      FakeCluster.awaitReleasedBuffers(fs);
    }
  }

  @Test
  void masterErrorIsReportedWhenNoDiskIsLeft() throws Exception {
    try (FakeCluster cluster = new FakeCluster(POLICY.width(), POLICY);
        AshlarFileSystem fs = cluster.connect()) {
      takeAllDisks(cluster);
      AshlarException e =
          assertThrows(
              AshlarException.class,
              () -> FakeCluster.put(fs, "f", FakeCluster.bytes(1, 200 * STRIPE)));
      assertEquals(ErrorCode.NO_SPACE, e.code());
      assertTrue(e.getMessage().contains("add disks or delete files"), e.getMessage());
      FakeCluster.awaitReleasedBuffers(fs);
    }
  }

  private static void freeDisksAtNextAllocation(FakeCluster cluster) {
    cluster.masterFault =
        request -> {
          if (request instanceof MasterRequest.Submit s
              && s.command() instanceof ExtentCommand.AllocateChunks) {
            cluster.servers.forEach(server -> server.fault(FakeChunkServer.Fault.NONE));
          }
          return null;
        };
  }

  private static void takeAllDisks(FakeCluster cluster) {
    cluster.state.placed(index -> 0L);
    cluster.masterFault =
        request ->
            request instanceof MasterRequest.Submit s
                    && s.command() instanceof ExtentCommand.AllocateChunks
                ? new AshlarException(ErrorCode.NO_SPACE, "add disks or delete files")
                : null;
  }

  /** A file must not be committed without the data that it accepted earlier. */
  @Test
  void smallPutRejectsWritesAfterFailingToGrow() throws Exception {
    try (FakeCluster cluster = new FakeCluster(POLICY.width(), POLICY);
        AshlarFileSystem fs = cluster.connect();
        FileWriter writer = fs.stage(Attr.ROOT, "f", StageOptions.DEFAULT)) {
      ByteBuffer third = ByteBuffer.wrap(FakeCluster.bytes(1, 60 << 10));
      writer.write(third.duplicate());
      writer.write(third.duplicate());
      takeAllDisks(cluster);
      AshlarException e = assertThrows(AshlarException.class, () -> writer.write(third));
      assertEquals(ErrorCode.NO_SPACE, e.code());
      cluster.state.placed(index -> -1L);
      cluster.masterFault = request -> null;
      assertThrows(AshlarException.class, () -> writer.write(third));
      assertThrows(AshlarException.class, writer::commit);
      assertThrows(AshlarException.class, () -> fs.lookup(Attr.ROOT, "f"));
      FakeCluster.await("nothing staged", () -> cluster.state.stagedChunks() == 0);
      FakeCluster.awaitReleasedBuffers(fs);
    }
  }

  /** A slow writer finds its token expired before every batch. */
  @Test
  void putSurvivesRepeatedTokenExpiry() throws Exception {
    Policy policy = Policy.parse("mirror-2-16k");
    AtomicLong newest = new AtomicLong();
    AtomicLong expired = new AtomicLong();
    AtomicInteger inFlight = new AtomicInteger();
    try (FakeCluster cluster = new FakeCluster(policy.width(), policy);
        RpcClient toMasters = new RpcClient("to-masters", Role.MASTER);
        RpcClient toServers = new RpcClient("to-servers", Role.CHUNK_SERVER);
        AshlarFileSystem fs =
            AshlarFileSystem.connect(
                cluster.config().withPacking(0, 2),
                RealWorld.INSTANCE,
                toMasters,
                (address, message, payload, timeout) -> {
                  if (message instanceof ChunkRequest.WriteBlock w) {
                    if (w.token().chunk() <= expired.get()) {
                      Objects.requireNonNull(payload).release();
                      return CompletableFuture.failedFuture(
                          new AshlarException(ErrorCode.BAD_TOKEN, "the token has expired"));
                    }
                    newest.set(w.token().chunk());
                  }
                  inFlight.incrementAndGet();
                  CompletableFuture<RpcReply> answer =
                      toServers.send(address, message, payload, timeout);
                  var _ = answer.whenComplete((reply, error) -> inFlight.decrementAndGet());
                  return answer;
                })) {
      byte[] content = FakeCluster.bytes(1, (int) policy.chunkBytes());
      Attr attr;
      try (FileWriter writer =
          fs.stage(Attr.ROOT, "f", StageOptions.DEFAULT)) { // no size, so batches grow
        int batch = policy.stripeBytes();
        for (int at = 0; at < content.length; at += batch) {
          batch = Math.min(content.length - at, Math.min(1 << 20, at + policy.stripeBytes()));
          writer.write(ByteBuffer.wrap(content, at, batch));
          FakeCluster.await("all replies", () -> inFlight.get() == 0);
          expired.set(newest.get());
        }
        attr = writer.commit();
      }
      assertTrue(fs.stats().restartedChunks() > 10, "moved " + fs.stats().restartedChunks());
      assertArrayEquals(content, FakeCluster.get(fs, attr.inode()));
      FakeCluster.awaitReleasedBuffers(fs);
    }
  }

  @Test
  void serversThatFailInTheMiddleOfAChunkAreReplacedFromMemory() throws Exception {
    try (FakeCluster cluster = new FakeCluster(POLICY.width() + 2, POLICY);
        AshlarFileSystem fs = cluster.connect()) {
      byte[] content = FakeCluster.bytes(7, 100 * STRIPE);
      Attr attr;
      try (FileWriter writer = fs.stage(Attr.ROOT, "f", StageOptions.DEFAULT)) {
        writer.write(ByteBuffer.wrap(content, 0, 60 * STRIPE));
        cluster.servers.get(2).fault(FakeChunkServer.Fault.REFUSE);
        cluster.servers.get(4).die();
        writer.write(ByteBuffer.wrap(content, 60 * STRIPE, 40 * STRIPE));
        attr = writer.commit();
      }
      assertArrayEquals(content, FakeCluster.get(fs, attr.inode()));
      assertTrue(fs.stats().restartedChunks() > 0);
      FakeCluster.awaitReleasedBuffers(fs);
    }
  }

  @Test
  void uncommittedFileLeavesNoTrace() throws Exception {
    try (FakeCluster cluster = new FakeCluster(POLICY.width(), POLICY);
        AshlarFileSystem fs = cluster.connect()) {
      try (FileWriter writer = fs.stage(Attr.ROOT, "f", StageOptions.DEFAULT)) {
        writer.write(ByteBuffer.wrap(FakeCluster.bytes(7, 10 * STRIPE)));
      }
      assertEquals(
          ErrorCode.NOT_FOUND,
          assertThrows(AshlarException.class, () -> fs.lookup(Attr.ROOT, "f")).code());
      FakeCluster.await("nothing staged", () -> cluster.state.stagedChunks() == 0);
      FakeCluster.awaitReleasedBuffers(fs);
    }
  }

  @Test
  void memoryStaysWithinItsBound() throws Exception {
    Policy policy = Policy.parse("rs-3-2");
    try (FakeCluster cluster = new FakeCluster(policy.width(), policy);
        AshlarFileSystem fs =
            AshlarFileSystem.connect(cluster.config().withMemoryBytes(16 << 20))) {
      byte[] content = FakeCluster.bytes(9, 30 << 20);
      long peak = 0;
      Attr attr;
      try (FileWriter writer = fs.stage(Attr.ROOT, "f", StageOptions.DEFAULT)) {
        for (int at = 0; at < content.length; at += 1 << 18) {
          writer.write(ByteBuffer.wrap(content, at, Math.min(1 << 18, content.length - at)));
          peak = Math.max(peak, FakeCluster.heldBytes(fs));
        }
        attr = writer.commit();
      }
      assertTrue(peak <= 16 << 20, "held " + peak);
      assertArrayEquals(content, FakeCluster.get(fs, attr.inode()));
      FakeCluster.awaitReleasedBuffers(fs);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"rs-3-2", "rs-10-4-256k"})
  void manyWritersShareTheMemory(String text) throws Exception {
    Policy policy = Policy.parse(text);
    try (FakeCluster cluster = new FakeCluster(policy.width(), policy);
        AshlarFileSystem fs =
            AshlarFileSystem.connect(cluster.config().withMemoryBytes(16 << 20))) {
      var threads = new ArrayList<Thread>();
      var failures = new java.util.concurrent.ConcurrentLinkedQueue<Throwable>();
      for (int t = 0; t < 12; t++) {
        int id = t;
        threads.add(
            Thread.ofVirtual()
                .start(() -> {
                  try {
                    byte[] content = FakeCluster.bytes(id, (2 << 20) + id);
                    Attr attr = FakeCluster.put(fs, "f" + id, content);
                    assertArrayEquals(content, FakeCluster.get(fs, attr.inode()));
                  } catch (Throwable e) {
                    failures.add(e);
                  }
                }));
      }
      for (Thread thread : threads) {
        assertTrue(thread.join(Duration.ofSeconds(60)));
      }
      assertTrue(failures.isEmpty(), () -> failures.toString());
      FakeCluster.awaitReleasedBuffers(fs);
    }
  }

  /** Writers that each hold part of the memory that they need would deadlock. */
  @Test
  void noWriterWaitsForMemoryWithHalfABatch() throws Exception {
    Policy policy = Policy.parse("rs-4-2-1024k");
    int writers = 4; // their data alone fills the memory
    byte[] content = FakeCluster.bytes(1, policy.stripeBytes() - 1);
    try (FakeCluster cluster = new FakeCluster(policy.width(), policy);
        AshlarFileSystem fs =
            AshlarFileSystem.connect(cluster.config().withMemoryBytes(16 << 20))) {
      CountDownLatch go = new CountDownLatch(1);
      AtomicInteger wrote = new AtomicInteger();
      List<FutureTask<Attr>> puts = new ArrayList<>();
      List<Thread> threads = new ArrayList<>();
      for (int i = 0; i < writers; i++) {
        FileWriter writer =
            fs.stage(Attr.ROOT, "f" + i, StageOptions.DEFAULT.withExpectedSize(content.length));
        puts.add(
            new FutureTask<>(() -> {
              try (writer) {
                writer.write(ByteBuffer.wrap(content));
                wrote.incrementAndGet();
                go.await();
                return writer.commit();
              }
            }));
        threads.add(Thread.ofPlatform().start(puts.getLast()));
      }
      FakeCluster.await(
          "all wrote or wait for memory",
          () ->
              wrote.get()
                      + threads.stream()
                          .filter(t -> t.getState() == Thread.State.TIMED_WAITING)
                          .count()
                  >= writers);
      go.countDown();
      for (FutureTask<Attr> put : puts) {
        assertArrayEquals(content, FakeCluster.get(fs, put.get().inode()));
      }
      FakeCluster.awaitReleasedBuffers(fs);
    }
  }

  /**
   * Uses the widest stripes that fit into the minimum memory, with a power-of-two cell size and
   * another.
   */
  @ParameterizedTest
  @ValueSource(strings = {"rs-28-4-256k", "rs-12-2-528k"})
  void minimumMemorySufficesForOneWriter(String text) throws Exception {
    Policy policy = Policy.parse(text);
    try (FakeCluster cluster = new FakeCluster(policy.width(), policy);
        AshlarFileSystem fs =
            AshlarFileSystem.connect(
                cluster.config().withMemoryBytes(ClientConfig.MIN_MEMORY_BYTES))) {
      byte[] content = FakeCluster.bytes(1, 3 * policy.stripeBytes() + 12345);
      Attr attr = FakeCluster.put(fs, "f", content);
      assertArrayEquals(content, FakeCluster.get(fs, attr.inode()));
      FakeCluster.awaitReleasedBuffers(fs);
    }
  }

  /** A short file releases its unused memory while it is being sent. */
  @Test
  void shortFileHoldsOnlyTheMemoryItNeeds() throws Exception {
    try (FakeCluster cluster = new FakeCluster(POLICY.width(), POLICY);
        AshlarFileSystem fs = cluster.connect()) {
      FileHandle handle = fs.create(Attr.ROOT, "f", 0644, true, "");
      cluster.servers.forEach(s -> s.fault(FakeChunkServer.Fault.STALL));
      fs.append(handle, ByteBuffer.wrap(new byte[1]));
      long buffered = FakeCluster.heldBytes(fs);
      assertEquals(64 << 10, buffered, "one page of the write-back buffer");
      Thread sync =
          Thread.ofVirtual()
              .start(() -> {
                try {
                  fs.fsync(handle);
                } catch (AshlarException e) {
                  throw new AssertionError(e);
                }
              });
      FakeCluster.await(
          "sent", () -> cluster.servers.stream().filter(FakeChunkServer::stalling).count() == 3);
      assertEquals(
          buffered + 3L * POLICY.cellBytes(),
          FakeCluster.heldBytes(fs),
          "one block and its parity");
      cluster.servers.forEach(s -> s.fault(FakeChunkServer.Fault.NONE));
      sync.join();
      fs.release(handle);
      FakeCluster.awaitReleasedBuffers(fs);
    }
  }
}
