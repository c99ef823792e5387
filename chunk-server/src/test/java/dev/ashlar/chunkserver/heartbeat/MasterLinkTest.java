package dev.ashlar.chunkserver.heartbeat;

import static dev.ashlar.testing.Records.with;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.chunkserver.Damage;
import dev.ashlar.chunkserver.config.ChunkServerConfig;
import dev.ashlar.chunkserver.environment.RealChunkServerEnvironment;
import dev.ashlar.chunkserver.server.ChunkServer;
import dev.ashlar.chunkserver.server.Detour;
import dev.ashlar.chunkserver.server.FakeMaster;
import dev.ashlar.chunkserver.server.ServerFixture;
import dev.ashlar.chunkserver.server.TestClient;
import dev.ashlar.chunkserver.store.BlockStore;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.BlockToken;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.ChunkRequest;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterReply.Task;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.MasterRequest.BadBlock;
import dev.ashlar.protocol.message.MasterRequest.DiskReport;
import dev.ashlar.protocol.message.MasterRequest.DiskState;
import dev.ashlar.protocol.rpc.EventLoops;
import dev.ashlar.protocol.rpc.Role;
import dev.ashlar.protocol.rpc.RpcClient;
import dev.ashlar.protocol.rpc.RpcOptions;
import dev.ashlar.protocol.rpc.RpcSender;
import dev.ashlar.protocol.rpc.RpcServer;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A real chunk server's heartbeats, reports and tasks, against a fake master. */
@Tag("extended")
class MasterLinkTest {
  private static final int SLICE = BlockLayout.SLICE_BYTES;
  private static final long GROUP = 4;

  @TempDir private Path dir;
  private ServerFixture fixture;

  @BeforeEach
  void start() throws IOException {
    fixture = new ServerFixture(dir);
  }

  @AfterEach
  void stop() {
    fixture.close();
  }

  private void put(ChunkServer server, int disk, BlockKey block) throws AshlarException {
    BlockToken token = fixture.master.token(block.chunk(), block.version(), 7, GROUP);
    fixture.client.put(
        server, server.disks().get(disk).disk(), block, token, fixture.bytes(3 * SLICE + 5), SLICE);
  }

  @Test
  void heartbeatsReportTheServerAndItsDisks() throws Exception {
    ChunkServer server = fixture.start(with(fixture.config("s1", 2), "domain", "rack-1"));
    put(server, 0, new BlockKey(1, 1, 0));
    long disk = ServerFixture.disk(server);
    DiskReport report = fixture.master.disk("s1", disk, d -> d.blocks() == 1);
    assertEquals(DiskState.UP, report.state());
    assertTrue(report.freeBytes() > 0);
    MasterRequest.Heartbeat h = fixture.master.heartbeat("s1");
    assertEquals("rack-1", h.domain());
    assertEquals(server.advertised(), h.address());
    assertEquals(2, h.disks().size());
    assertTrue(h.freeSlots() >= 2);
  }

  @Test
  void followsTheLeader() throws Exception {
    try (FakeMaster second = new FakeMaster()) {
      ChunkServer server = fixture.start("s1");
      fixture.master.leader(second.address());
      second.heartbeat("s1");
      put(server, 0, new BlockKey(1, 1, 0));
    }
  }

  @Test
  void asksMoreOftenUntilAFirstLeaderAnswers() throws Exception {
    fixture.master.leader("127.0.0.1:1");
    ChunkServerConfig.Timing hourlyTiming =
        with(ChunkServerConfig.Timing.DEFAULT, "heartbeat", Duration.ofHours(1));
    try (ChunkServer server =
        ChunkServer.start(with(fixture.config("s1", 1), "timing", hourlyTiming))) {
      fixture.master.awaitRefusal();
      fixture.master.leader("");
      assertEquals(server.advertised(), fixture.master.heartbeat("s1").address());
    }
  }

  @Test
  void idleServerSendsAnEarlyHeartbeat() throws Exception {
    long task = fixture.master.taskId();
    fixture.master.order(
        "s1",
        new Task.Rebuild(
            task,
            new BlockKey(1, 1, 0),
            1,
            1,
            "mirror-2",
            1,
            List.of(),
            new int[0],
            fixture.master.readAll()));
    ChunkServerConfig.Timing hourly =
        with(ChunkServerConfig.Timing.DEFAULT, "heartbeat", Duration.ofHours(1));
    try (ChunkServer _ = ChunkServer.start(with(fixture.config("s1", 1), "timing", hourly))) {
      assertTrue(fixture.master.result(task).outcome().startsWith("INVALID"));
      assertEquals(0, fixture.master.heartbeat("s1", h -> h.beat() >= 6).tasks().length);
    }
  }

  @Test
  void heartbeatsContinueWhenNoThreadCanBeStarted() throws Exception {
    AtomicInteger beats = new AtomicInteger();
    CountDownLatch ordersReceived = new CountDownLatch(3);
    var environment = new RealChunkServerEnvironment(null, false);
    Function<HeartbeatOutbox.Batch, MasterRequest.Heartbeat> heartbeat =
        batch -> {
          if (beats.getAndIncrement() == 1) {
            throw new OutOfMemoryError("unable to create native thread");
          }
          return new MasterRequest.Heartbeat(
              "s1",
              "",
              "",
              1,
              List.of(),
              batch.results(),
              batch.bad(),
              0,
              1,
              new long[0],
              0,
              0,
              "",
              List.of(),
              List.of(),
              0,
              false,
              "");
        };
    Consumer<MasterReply.Orders> orders =
        _ -> {
          ordersReceived.countDown();
          throw new OutOfMemoryError("unable to create native thread");
        };
    try (var masters = environment.masters("s1");
        MasterLink link =
            new MasterLink(
                environment.world(),
                fixture.config("s1", 1),
                masters,
                new HeartbeatOutbox(() -> {}),
                heartbeat,
                orders)) {
      link.start();
      assertTrue(ordersReceived.await(30, TimeUnit.SECONDS), "The heartbeats have ended");
    }
  }

  @Test
  void hungNewDiskDoesNotBlockOtherDisks() throws Exception {
    CountDownLatch hung = new CountDownLatch(1);
    AtomicBoolean first = new AtomicBoolean(true);
    try {
      ChunkServer server =
          fixture.start(
              fixture.config("s1", 2),
              store -> first.getAndSet(false) ? hangingOnJoin(store, hung) : store);
      long beat = fixture.master.heartbeat("s1").beat();
      fixture.master.heartbeat("s1", h -> h.beat() > beat && h.disks().size() == 2);
      put(server, 0, new BlockKey(1, 1, 0));
      put(server, 1, new BlockKey(2, 1, 0));
    } finally {
      hung.countDown();
    }
  }

  /** A store that blocks until the latch opens, and then fails to join the cluster. */
  private static BlockStore hangingOnJoin(BlockStore store, CountDownLatch hung) {
    return Detour.of(
        store,
        (method, _) -> {
          if (method.equals("adopt")) {
            hung.await();
            throw new IOException("simulated: the identity cannot be written");
          }
        });
  }

  @Test
  void heartbeatsContinueWhileEventLoopsAreBlocked() throws Exception {
    var _ = fixture.start("s1");
    int threads =
        Integer.getInteger(
            "ashlar.io.threads", Math.min(4, Runtime.getRuntime().availableProcessors()));
    AtomicBoolean holding = new AtomicBoolean();
    Semaphore held = new Semaphore(0);
    Semaphore free = new Semaphore(0);
    List<RpcClient> clients = new ArrayList<>();
    try (EventLoops own = EventLoops.create("test", 1);
        RpcServer holder =
            RpcServer.start(
                new InetSocketAddress(InetAddress.getLoopbackAddress(), 0),
                "holder",
                Role.MASTER,
                request -> {
                  request.payload().release();
                  if (holding.get()) {
                    held.release();
                    free.acquireUninterruptibly();
                  }
                  request.reply(new MasterReply.Done());
                })) {
      String address = "127.0.0.1:" + holder.address().getPort();
      try {
        for (int i = 0; i < 2 * threads; i++) { // assigned to threads round-robin
          RpcClient client = new RpcClient("test", Role.MASTER, own.retain(), RpcOptions.DEFAULT);
          clients.add(client);
          client.call(address, new MasterRequest.StatFs(), TestClient.LIMIT).close();
        }
        holding.set(true);
        for (RpcClient c : clients) {
          RpcSender.discard(c.send(address, new MasterRequest.StatFs(), null, TestClient.LIMIT));
        }
        assertTrue(held.tryAcquire(threads, 30, TimeUnit.SECONDS));
        fixture.master.forget();
        assertEquals("s1", fixture.master.heartbeat("s1").server());
      } finally {
        free.release(1_000);
        clients.forEach(RpcClient::close);
      }
    }
  }

  @Test
  void keepsServingWithoutAnyMaster() throws Exception {
    ChunkServer server = fixture.start("s1");
    long disk = ServerFixture.disk(server);
    fixture.master.close();
    put(server, 0, new BlockKey(1, 1, 0));
    BlockToken token = fixture.master.token(1, 1, 7, GROUP);
    assertEquals(
        3 * SLICE + 5,
        fixture.client.read(server, disk, new BlockKey(1, 1, 0), token, 0, 4 * SLICE).length);
  }

  @Test
  void reportsAMissingDiskAtOnceAndServesTheOthers() throws Exception {
    ChunkServer server = fixture.start(fixture.config("s1", 2));
    long lost = server.disks().get(0).disk();
    put(server, 0, new BlockKey(1, 1, 0));
    put(server, 1, new BlockKey(2, 1, 0));
    delete(fixture.disk("s1", 0));
    DiskReport report = fixture.master.disk("s1", lost, d -> d.state() == DiskState.FAILED);
    assertFalse(report.error().isEmpty());
    AshlarException e =
        assertThrows(AshlarException.class, () -> put(server, 0, new BlockKey(3, 1, 0)));
    assertEquals(ErrorCode.DISK_FAILED, e.code());
    put(server, 1, new BlockKey(4, 1, 0));
    assertFalse(
        Files.exists(fixture.disk("s1", 0)),
        "a directory must not come back by itself while the server runs");
    fixture.stop(server);
    ChunkServer again = fixture.start(fixture.config("s1", 2));
    assertTrue(again.disks().stream().noneMatch(d -> d.disk() == lost));
    put(again, 0, new BlockKey(5, 1, 0));
  }

  @Test
  void freshDisksJoinTheClusterAndDisksOfAnotherAreNotServed() throws Exception {
    ChunkServer server = fixture.start(fixture.config("s1", 1));
    long disk = ServerFixture.disk(server);
    put(server, 0, new BlockKey(1, 1, 0));
    long barrier = fixture.master.taskId(); // queued behind the disk's join
    fixture.master.order("s1", new Task.Verify(barrier, disk, List.of()));
    fixture.master.result(barrier);
    fixture.stop(server);
    fixture.master.cluster(0x9999);
    fixture.master.forget();
    ChunkServer other = fixture.start(fixture.config("s1", 2));
    fixture.master.heartbeat("s1", h -> h.disks().stream().noneMatch(d -> d.disk() == disk));
    assertEquals(DiskState.FAILED, other.disks().getFirst().state());
    assertThrows(AshlarException.class, () -> put(other, 0, new BlockKey(2, 1, 0)));
    put(other, 1, new BlockKey(2, 1, 0));
  }

  @Test
  void heartbeatsAreNumberedAndListATaskUntilItsResultIsDelivered() throws Exception {
    ChunkServer server = fixture.start("s1");
    MasterRequest.Heartbeat before = fixture.master.heartbeat("s1");
    assertTrue(before.beat() > 0);
    assertEquals(0, before.tasks().length);
    long task = fixture.master.taskId();
    fixture.master.order("s1", new Task.Verify(task, ServerFixture.disk(server), List.of()));
    fixture.master.result(task);
    fixture.master.heartbeat("s1", h -> h.beat() > before.beat() && h.tasks().length == 0);
    assertEquals(List.of(), fixture.master.unlisted());
  }

  @Test
  void executesDeleteTasks() throws Exception {
    ChunkServer server = fixture.start("s1");
    long disk = ServerFixture.disk(server);
    put(server, 0, new BlockKey(1, 1, 0));
    put(server, 0, new BlockKey(2, 1, 0));
    long task = fixture.master.taskId();
    fixture.master.order(
        "s1", new Task.Delete(task, disk, List.of(new BlockKey(1, 1, 0), new BlockKey(77, 1, 0))));
    assertEquals("", fixture.master.result(task).outcome());
    assertDeleted(server, disk, new BlockKey(1, 1, 0));
    fixture.client.call(
        server,
        new ChunkRequest.StatBlock(new BlockKey(2, 1, 0), disk, fixture.master.readAll()),
        null);
  }

  @Test
  void reportsBlocksAndDeletesThoseInTheVerdict() throws Exception {
    ChunkServer server = fixture.start("s1");
    long disk = ServerFixture.disk(server);
    put(server, 0, new BlockKey(1, 1, 0));
    put(server, 0, new BlockKey(2, 1, 0));
    fixture.master.disk("s1", disk, d -> d.blocks() == 2); // an earlier heartbeat may count one
    fixture.master.garbage(b -> b.chunk() == 2);
    fixture.master.want(disk);
    assertEquals(2, fixture.master.report(disk, GROUP).blocks().size());
    fixture.master.disk("s1", disk, d -> d.blocks() == 1);
    assertDeleted(server, disk, new BlockKey(2, 1, 0));
  }

  @Test
  void verifyReportsBlocksThatAreDamagedOrMissing() throws Exception {
    ChunkServer server = fixture.start("s1");
    long disk = ServerFixture.disk(server);
    put(server, 0, new BlockKey(1, 1, 0));
    put(server, 0, new BlockKey(2, 1, 0));
    damage(fixture.disk("s1", 0), server, disk, new BlockKey(1, 1, 0));
    long task = fixture.master.taskId();
    fixture.master.order(
        "s1",
        new Task.Verify(
            task,
            disk,
            List.of(new BlockKey(1, 1, 0), new BlockKey(2, 1, 0), new BlockKey(3, 1, 0))));
    assertTrue(fixture.master.result(task).outcome().startsWith("CORRUPT: 2 of 3 blocks"));
    assertEquals(disk, fixture.master.bad(new BlockKey(1, 1, 0)).disk());
    fixture.master.bad(new BlockKey(3, 1, 0));
    assertEquals(
        List.of(1L, 3L),
        fixture.master.allBad().stream()
            .map(BadBlock::block)
            .map(BlockKey::chunk)
            .distinct()
            .sorted()
            .toList());
    long good = fixture.master.taskId();
    fixture.master.order("s1", new Task.Verify(good, disk, List.of(new BlockKey(2, 1, 0))));
    assertEquals("", fixture.master.result(good).outcome());
  }

  @Test
  void damageInTwoBlocksStartsAFullScrub() throws Exception {
    ChunkServer server = fixture.start("s1");
    long disk = ServerFixture.disk(server);
    for (int chunk = 1; chunk <= 6; chunk++) {
      put(server, 0, new BlockKey(chunk, 1, 0));
    }
    damage(fixture.disk("s1", 0), server, disk, new BlockKey(3, 1, 0));
    damage(fixture.disk("s1", 0), server, disk, new BlockKey(4, 1, 0));
    damage(fixture.disk("s1", 0), server, disk, new BlockKey(6, 1, 0));
    fixture.master.order(
        "s1",
        new Task.Verify(
            fixture.master.taskId(), disk, List.of(new BlockKey(3, 1, 0), new BlockKey(4, 1, 0))));
    assertEquals(disk, fixture.master.bad(new BlockKey(6, 1, 0)).disk());
  }

  @Test
  void failedReadReportsTheBlock() throws Exception {
    ChunkServer server = fixture.start("s1");
    long disk = ServerFixture.disk(server);
    put(server, 0, new BlockKey(1, 1, 0));
    try (Stream<Path> files = Files.list(fixture.disk("s1", 0).resolve("log"))) {
      for (Path file : files.toList()) {
        try (FileChannel c = FileChannel.open(file, StandardOpenOption.WRITE)) {
          c.truncate(Math.min(c.size(), 2_000));
        }
      }
    }
    BlockToken token = fixture.master.token(1, 1, 7, GROUP);
    assertThrows(
        AshlarException.class,
        () -> fixture.client.read(server, disk, new BlockKey(1, 1, 0), token, 0, SLICE));
    assertEquals(disk, fixture.master.bad(new BlockKey(1, 1, 0)).disk());
  }

  @Test
  void scrubFindsDamageByItselfRoundAfterRound() throws Exception {
    ChunkServerConfig c = fixture.config("s1", 1);
    ChunkServer server =
        fixture.start(with(c, "timing", with(c.timing(), "scrubPeriod", Duration.ofMillis(400))));
    long disk = ServerFixture.disk(server);
    put(server, 0, new BlockKey(1, 1, 0));
    put(server, 0, new BlockKey(2, 1, 0));
    damage(fixture.disk("s1", 0), server, disk, new BlockKey(2, 1, 0));
    fixture.master.bad(new BlockKey(2, 1, 0));
    fixture.master.forget();
    fixture.master.bad(new BlockKey(2, 1, 0));
    assertTrue(fixture.master.allBad().stream().noneMatch(b -> b.block().chunk() == 1));
  }

  private void assertDeleted(ChunkServer server, long disk, BlockKey block) {
    AshlarException e =
        assertThrows(
            AshlarException.class,
            () ->
                fixture.client.call(
                    server,
                    new ChunkRequest.StatBlock(block, disk, fixture.master.readAll()),
                    null));
    assertEquals(ErrorCode.VERSION_GONE, e.code());
  }

  /** Flips a bit of the block in the disk's files. */
  private void damage(Path directory, ChunkServer server, long disk, BlockKey block)
      throws IOException {
    Damage.flipBit(
        directory,
        fixture.client.read(server, disk, block, fixture.master.readAll(), 0, SLICE),
        100);
  }

  private static void delete(Path directory) throws IOException {
    try (Stream<Path> files = Files.walk(directory)) {
      for (Path p : files.sorted(Comparator.reverseOrder()).toList()) {
        Files.deleteIfExists(p);
      }
    }
  }
}
