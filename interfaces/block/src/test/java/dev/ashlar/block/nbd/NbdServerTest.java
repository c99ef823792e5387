package dev.ashlar.block.nbd;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.volume.engine.BlockDevice;
import dev.ashlar.volume.engine.MemoryLog;
import dev.ashlar.volume.engine.Volume;
import dev.ashlar.volume.engine.VolumeConfig;
import dev.ashlar.volume.engine.WriteThrough;
import dev.ashlar.volume.hosting.Client;
import java.io.EOFException;
import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(120)
final class NbdServerTest {
  private static final long SIZE = 8L << 30;
  private static final VolumeConfig CONFIG =
      VolumeConfig.standard(RealWorld.INSTANCE, 1L << 40, () -> 16 << 20, () -> {});

  @TempDir Path dir;
  private final MemoryLog log = new MemoryLog();
  private final AtomicInteger openExports = new AtomicInteger();
  private final BlockingQueue<Boolean> releases = new LinkedBlockingQueue<>();
  private Volume volume;
  private BlockDevice exported;
  private NbdServer server;
  private volatile Exports.Check beforeChange = () -> {};
  private long memoryBytes = 160 << 20;
  private final CompletableFuture<Void> revoked = new CompletableFuture<>();

  private final Exports exports =
      new Exports() {
        @Override
        public List<String> names() {
          return List.of("v", "v@committed");
        }

        @Override
        public Description describe(String name) throws AshlarException {
          if (name.equals("stuck")) {
            throw new AshlarException(ErrorCode.DATA_AWAY, name);
          }
          if (!names().contains(name)) {
            throw new AshlarException(ErrorCode.NOT_FOUND, name);
          }
          return new Description(SIZE, name.contains("@"));
        }

        @Override
        public Use open(String name, boolean readOnly, Client client) throws AshlarException {
          BlockDevice device =
              describe(name).readOnly() ? Volume.openReadOnly(log.committed(), CONFIG) : exported;
          openExports.incrementAndGet();
          return new Use(device, this::release, revoked, () -> beforeChange.run());
        }

        private void release(boolean byClient) {
          releases.add(byClient);
          openExports.decrementAndGet();
        }

        @Override
        public long memoryBytes() {
          return memoryBytes;
        }
      };

  @BeforeEach
  void start() throws IOException {
    volume = Volume.create(log, SIZE, CONFIG);
    exported = volume;
    server = listen("socket", NbdServer.STALL_TIMEOUT);
  }

  @AfterEach
  void stop() throws IOException {
    server.close();
    assertEquals(0, openExports.get());
  }

  private NbdServer listen(String file, Duration stallTimeout) throws IOException {
    return NbdServer.start(UnixDomainSocketAddress.of(dir.resolve(file)), exports, stallTimeout);
  }

  private RawClient connect() throws IOException {
    return new RawClient(server.address());
  }

  private int committedByte(long offset) throws IOException {
    try (RawClient client = connect().go("v@committed", false)) {
      return client.call(Nbd.CMD_READ, 0, offset, 1).data().get();
    }
  }

  @Test
  void unavailableVolumeIsNotCalledUnknown() throws IOException {
    try (RawClient client = connect()) {
      assertEquals(Nbd.REP_ERR_POLICY, client.option(Nbd.OPT_GO, "stuck", (short) 0));
    }
  }

  @Test
  void malformedOptionsAreRefusedAndNegotiationContinues() throws IOException {
    try (RawClient client = connect()) {
      assertEquals(Nbd.REP_ERR_UNSUP, client.option(99, "data"));
      assertEquals(Nbd.REP_ERR_TOO_BIG, client.option(Nbd.OPT_GO, new byte[100_000], 0));
      assertEquals(Nbd.REP_ERR_INVALID, client.option(Nbd.OPT_LIST, 1));
      assertEquals(Nbd.REP_ERR_INVALID, client.option(Nbd.OPT_GO));
      assertEquals(Nbd.REP_ERR_INVALID, client.option(Nbd.OPT_GO, -1, (short) 0));
      assertEquals(Nbd.REP_ERR_INVALID, client.option(Nbd.OPT_GO, "v", (short) 3));
      assertEquals(Nbd.REP_ERR_INVALID, client.option(Nbd.OPT_SET_META_CONTEXT, "v", 0));
      assertEquals(Nbd.REP_ERR_INVALID, client.option(Nbd.OPT_LIST_META_CONTEXT, "v", -1));
      assertEquals(Nbd.REP_ERR_UNKNOWN, client.option(Nbd.OPT_GO, "missing", (short) 0));
      assertEquals(Nbd.REP_ACK, client.option(Nbd.OPT_INFO, "v", (short) 0));
      assertEquals(0, openExports.get());
      client.send(Nbd.OPTION_MAGIC, Nbd.OPT_EXPORT_NAME, "v");
      assertEquals(SIZE, client.receive(134).getLong());
      assertEquals(Nbd.EINVAL, client.call(Nbd.CMD_BLOCK_STATUS, 0, 0, 1).error());
    }
  }

  @Test
  void malformedRequestsGetTheirErrorAndChangeNothing() throws IOException {
    for (boolean structured : new boolean[] {false, true}) {
      try (RawClient client = connect().go("v", structured)) {
        assertEquals(Nbd.EINVAL, client.call(77, 0, 0, 512).error());
        assertEquals(Nbd.EINVAL, client.call(Nbd.CMD_READ, 0, SIZE - 1, 2).error());
        assertEquals(Nbd.EINVAL, client.call(Nbd.CMD_READ, 0, 0, -1).error());
        assertEquals(Nbd.EINVAL, client.call(Nbd.CMD_READ, 0, 0, 0).error());
        assertEquals(Nbd.EINVAL, client.call(Nbd.CMD_TRIM, 0, Long.MAX_VALUE, 2).error());
        assertEquals(Nbd.EINVAL, client.call(Nbd.CMD_WRITE, 0x4000, 0, 512).error());
        assertEquals(
            Nbd.EINVAL, client.call(Nbd.CMD_WRITE, 0, 0, Nbd.MAX_PAYLOAD_BYTES + 1).error());
        assertEquals(Nbd.ENOSPC, client.call(Nbd.CMD_WRITE, 0, SIZE - 1, 2).error());
        assertEquals(Nbd.ENOSPC, client.call(Nbd.CMD_WRITE_ZEROES, 0, -1, 2).error());

        client.send(0, new byte[24]);
        assertThrows(EOFException.class, () -> client.receive(1));
      }
    }
    assertEquals(new BlockDevice.Allocation(SIZE, false), volume.allocation(0, SIZE));
  }

  @Test
  void aReadOnlyExportRefusesEveryChange() throws IOException {
    try (RawClient client = connect().go("v@committed", true)) {
      for (int type : new int[] {Nbd.CMD_WRITE, Nbd.CMD_TRIM, Nbd.CMD_WRITE_ZEROES}) {
        assertEquals(Nbd.EPERM, client.call(type, 0, 0, 512).error());
      }
      assertEquals(0, client.call(Nbd.CMD_FLUSH, 0, 0, 0).error());
    }
  }

  @Test
  void fuaAndAFlushOnAnyConnectionMakeWritesDurable() throws IOException {
    try (RawClient first = connect().go("v", true);
        RawClient second = connect().go("v", false)) {
      first.call(Nbd.CMD_WRITE, 0, 0, 512);
      assertEquals(0, committedByte(0));
      second.call(Nbd.CMD_FLUSH, 0, 0, 0);
      assertEquals(7, committedByte(0));
      first.call(Nbd.CMD_WRITE, Nbd.CMD_FLAG_FUA, 1, Nbd.MAX_PAYLOAD_BYTES);
      assertEquals(7, committedByte(Nbd.MAX_PAYLOAD_BYTES));
      first.call(Nbd.CMD_TRIM, Nbd.CMD_FLAG_FUA, 0, -1);
      assertEquals(0, committedByte(0));
    }
  }

  @Test
  void writeThroughAnswersEveryChangeOnlyOnceItIsDurable() throws IOException {
    exported = new WriteThrough(volume);
    try (RawClient client = connect().go("v", true)) {
      client.call(Nbd.CMD_WRITE, 0, 0, 3 << 20);
      assertEquals(7, committedByte((3 << 20) - 1));
      client.call(Nbd.CMD_TRIM, 0, 0, 4096);
      assertEquals(0, committedByte(0));
      client.call(Nbd.CMD_WRITE_ZEROES, Nbd.CMD_FLAG_NO_HOLE, 4096, 512);
      assertEquals(0, committedByte(4096));
    }
  }

  @Test
  void onlyAnOverlappingReadWaitsForAWriteThatIsNotDurable() throws IOException {
    exported = new WriteThrough(volume);
    try (RawClient client = connect().go("v", true)) {
      CompletableFuture<Void> resume = startBlockedWrite(client);
      client.request(Nbd.CMD_READ, 0, 0, 1);
      assertEquals(0, client.call(Nbd.CMD_FLUSH, 0, 0, 0).error());
      assertEquals(0, client.call(Nbd.CMD_READ, 0, 4096, 1).data().get());
      resume.complete(null);
      assertEquals(0, client.reply(0).error() + client.reply(0).error());
    }
  }

  @Test
  void aDelayedWriteIsNotOvertakenByChangesOfItsRange() throws IOException {
    exported = new WriteThrough(volume);
    try (RawClient old = connect().go("v", true);
        RawClient reconnected = connect().go("v", true)) {
      CompletableFuture<Void> resume = startDelayedWrite(old);
      reconnected.request(Nbd.CMD_TRIM, 0, 0, 4096);
      try {
        for (int i = 1; i < 50; i++) { // other ranges are not held up
          assertEquals(0, reconnected.call(Nbd.CMD_WRITE, 0, i * 4096L, 4096).error());
        }
      } finally {
        resume.complete(null);
      }
      assertEquals(0, old.reply(0).error() + reconnected.reply(0).error());
      assertEquals(0, committedByte(0));
    }
  }

  @Test
  void aDelayedWriteIsDroppedOnceItsClientHasDied() throws IOException {
    exported = new WriteThrough(volume);
    try (RawClient client = connect().go("v", true)) {
      CompletableFuture<Void> resume = startDelayedWrite(client);
      client.shutdownOutput();
      try (RawClient other = connect().go("v", true)) {
        for (int i = 1; i < 50; i++) {
          other.call(Nbd.CMD_WRITE, 0, i * 4096L, 4096);
        }
      } finally {
        resume.complete(null);
      }
      assertThrows(EOFException.class, () -> client.receive(1));
      assertEquals(0, committedByte(0));
    }
  }

  /** Sends a write that waits for the returned future, as it would for a lease. */
  private CompletableFuture<Void> startDelayedWrite(RawClient client) throws IOException {
    CompletableFuture<Void> blocked = new CompletableFuture<>();
    CompletableFuture<Void> resume = new CompletableFuture<>();
    beforeChange =
        () -> {
          if (blocked.complete(null)) {
            resume.join();
          }
        };
    client.request(Nbd.CMD_WRITE, 0, 0, 4096);
    blocked.join();
    return resume;
  }

  /** Sends a write whose commit waits for the returned future. */
  private CompletableFuture<Void> startBlockedWrite(RawClient client) throws IOException {
    client.call(Nbd.CMD_WRITE, Nbd.CMD_FLAG_FUA, 1 << 20, 4096);
    CompletableFuture<Void> blocked = new CompletableFuture<>();
    CompletableFuture<Void> resume = new CompletableFuture<>();
    log.hook =
        operation -> {
          if (operation.equals("sync")) {
            blocked.complete(null);
            resume.join();
          }
        };
    client.request(Nbd.CMD_WRITE, Nbd.CMD_FLAG_FUA, 0, 4096);
    blocked.join();
    return resume;
  }

  @Test
  void closingAnswersTheRequestsInFlight() throws Exception {
    try (RawClient idle = connect().go("v", true);
        RawClient client = connect().go("v", true)) {
      CompletableFuture<Void> resume = startBlockedWrite(client);
      FutureTask<Boolean> closing =
          new FutureTask<>(() -> {
            server.close();
            return true;
          });
      Thread.startVirtualThread(closing);
      assertThrows(EOFException.class, () -> idle.receive(1));
      resume.complete(null);
      assertEquals(0, client.reply(0).error());
      assertThrows(EOFException.class, () -> client.receive(1));
      closing.get();
    }
    assertEquals(List.of(false, false), List.copyOf(releases), "the clients have not left");
  }

  @Test
  void aRevokedExportClosesItsSocketsWithoutFailingRequests() throws IOException {
    try (RawClient idle = connect().go("v", true);
        RawClient client = connect().go("v", true)) {
      log.hook =
          _ -> {
            revoked.complete(null);
            throw new AshlarException(ErrorCode.LEASE_LOST, "fenced");
          };
      client.request(Nbd.CMD_WRITE, Nbd.CMD_FLAG_FUA, 0, 4096);
      assertThrows(EOFException.class, () -> client.receive(1));
      assertThrows(EOFException.class, () -> idle.receive(1));
    }
  }

  @Test
  void stalledReadersAndWritersDoNotBlockOtherClients() throws IOException {
    List<RawClient> stalled = new ArrayList<>();
    try (RawClient client = connect().go("v", true)) {
      for (int i = 0; i < 24; i++) {
        RawClient other = connect().go(i % 2 == 0 ? "v" : "v@committed", true);
        stalled.add(other);
        if (i % 2 == 0) {
          other.send(Nbd.REQUEST_MAGIC, Nbd.CMD_WRITE, 1L, 1L << 30, 16 << 20, new byte[1 << 20]);
        } else {
          other.request(Nbd.CMD_READ, 0, 0, 16 << 20);
          other.receive(1);
        }
      }
      for (int length : new int[] {512, 64 << 10, Nbd.MAX_PAYLOAD_BYTES}) {
        assertEquals(0, client.call(Nbd.CMD_WRITE, 0, 0, length).error());
        assertEquals(7, client.call(Nbd.CMD_READ, 0, 0, length).data().get(length - 1));
      }
    } finally {
      stalled.forEach(RawClient::close);
    }
  }

  @Test
  void largeRequestsStreamWhenNoBuffersAreFree() throws IOException {
    memoryBytes = 0;
    exported = new WriteThrough(volume);
    byte[] expected = new byte[1 << 20];
    Arrays.fill(expected, 100, 900_100, (byte) 7);
    try (NbdServer small = listen("small", NbdServer.STALL_TIMEOUT);
        RawClient structured = new RawClient(small.address()).go("v", true);
        RawClient simple = new RawClient(small.address()).go("v", false)) {
      assertEquals(0, simple.call(Nbd.CMD_WRITE, 0, 100, 900_000).error());
      assertEquals(7, committedByte(900_099));
      ByteBuffer wanted = ByteBuffer.wrap(expected, 1, expected.length - 1);
      int length = wanted.remaining();
      assertEquals(wanted, simple.call(Nbd.CMD_READ, 0, 1, length).data());
      assertEquals(wanted, structured.call(Nbd.CMD_READ, 0, 1, length).data());
      assertEquals(wanted, structured.call(Nbd.CMD_READ, Nbd.CMD_FLAG_DF, 1, length).data());

      log.hook =
          _ -> {
            throw new AshlarException(ErrorCode.DATA_LOST, "injected");
          };
      assertEquals(Nbd.EIO, simple.call(Nbd.CMD_WRITE, 0, 200, 1 << 20).error());
      assertEquals(Nbd.EIO, simple.call(Nbd.CMD_READ, 0, 0, 1 << 20).error());
    }
  }

  @Test
  void blockStatusFollowsWritesAndZeroing() throws IOException {
    try (RawClient client = connect().go("v", true)) {
      client.call(Nbd.CMD_WRITE, 0, 0, 12288);
      client.call(Nbd.CMD_WRITE_ZEROES, 0, 4096, 4096);
      client.call(Nbd.CMD_WRITE_ZEROES, Nbd.CMD_FLAG_NO_HOLE, 8192, 8192);
      assertEquals(ByteBuffer.allocate(12288), client.call(Nbd.CMD_READ, 0, 4096, 12288).data());
      assertEquals(
          ByteBuffer.wrap(RawClient.pack(4000, 0, 12300, 3)),
          client.call(Nbd.CMD_BLOCK_STATUS, 0, 96, 16300).data());
      assertEquals(
          ByteBuffer.wrap(RawClient.pack(4096, 0)),
          client.call(Nbd.CMD_BLOCK_STATUS, Nbd.CMD_FLAG_REQ_ONE, 0, -1).data());
    }
  }

  @Test
  void zeroingStoresNoDataEvenWithNoHole() throws IOException {
    log.capacityBlocks = 1000;
    try (RawClient client = connect().go("v", true)) {
      for (int flag : new int[] {Nbd.CMD_FLAG_FUA, Nbd.CMD_FLAG_FAST_ZERO}) {
        client.call(Nbd.CMD_WRITE, 0, 1L << 30, 4096);
        int largest = -512; // as the kernel sends it
        assertEquals(
            0, client.call(Nbd.CMD_WRITE_ZEROES, Nbd.CMD_FLAG_NO_HOLE | flag, 0, largest).error());
        assertEquals(new BlockDevice.Allocation(SIZE, false), volume.allocation(0, SIZE));
      }
    }
  }

  @Test
  void requestsOvertakeASlowFlush() throws IOException {
    CompletableFuture<Void> resume = new CompletableFuture<>();
    log.hook = _ -> resume.join();
    try (RawClient client = connect().go("v", true)) {
      client.call(Nbd.CMD_WRITE, 0, 0, 4096);
      long flush = client.request(Nbd.CMD_FLUSH, 0, 0, 0);
      assertEquals(0, client.call(Nbd.CMD_WRITE, 0, 4096, 4096).error());
      assertEquals(7, client.call(Nbd.CMD_READ, 0, 0, 1).data().get());
      resume.complete(null);
      assertEquals(flush, client.reply(0).cookie());
    }
  }

  @Test
  void storageFailuresBecomeErrorNumbers() throws IOException {
    try (RawClient client = connect().go("v", true)) {
      client.call(Nbd.CMD_WRITE, Nbd.CMD_FLAG_FUA, 0, 4096);
      log.capacityBlocks = 0;
      assertEquals(Nbd.ENOSPC, client.call(Nbd.CMD_WRITE, Nbd.CMD_FLAG_FUA, 4096, 1 << 20).error());
      log.hook =
          _ -> {
            throw new AshlarException(ErrorCode.DATA_LOST, "injected");
          };
      assertEquals(Nbd.EIO, client.call(Nbd.CMD_READ, 0, 0, 1).error());
    }
  }

  @Test
  void writesThatAreCutOffLeakNoBuffersAndChangeNothing() throws IOException {
    for (int i = 0; i < 4; i++) {
      try (RawClient client = connect().go("v", false)) {
        client.send(
            Nbd.REQUEST_MAGIC, Nbd.CMD_WRITE, 1L, 0L, Nbd.MAX_PAYLOAD_BYTES, new byte[4 << 10]);
      }
    }
    assertFalse(volume.allocation(0, 1).allocated());
  }

  @Test
  void aStalledClientIsDisconnected() throws IOException {
    try (NbdServer impatient = listen("impatient", Duration.ofMillis(50));
        Wire client = new Wire(SocketChannel.open(impatient.address()))) {
      assertThrows(EOFException.class, () -> client.receive(19));
    }
  }

  @Test
  void onlyAClientThatEndsItsConnectionHasLeft() throws Exception {
    try (RawClient polite = connect().go("v", true)) {
      polite.request(Nbd.CMD_DISC, 0, 0, 0);
      assertTrue(releases.take());
    }
    connect().go("v", true).close();
    assertTrue(releases.take());
    try (NbdServer impatient = listen("impatient", Duration.ofSeconds(1));
        RawClient cutOff = new RawClient(impatient.address()).go("v", true)) {
      cutOff.send(Nbd.REQUEST_MAGIC);
      assertFalse(releases.take());
    }
  }

  @Test
  void replacesOnlyADeadSocket() throws IOException {
    Files.writeString(dir.resolve("file"), "keep");
    assertThrows(IOException.class, () -> listen("file", NbdServer.STALL_TIMEOUT));
    assertEquals("keep", Files.readString(dir.resolve("file")));
    assertThrows(IOException.class, () -> listen("socket", NbdServer.STALL_TIMEOUT));
    assertEquals(0, committedByte(0));
    ServerSocketChannel.open(StandardProtocolFamily.UNIX)
        .bind(UnixDomainSocketAddress.of(dir.resolve("dead")))
        .close();
    listen("dead", NbdServer.STALL_TIMEOUT).close();
    assertFalse(Files.exists(dir.resolve("dead")));
  }
}
