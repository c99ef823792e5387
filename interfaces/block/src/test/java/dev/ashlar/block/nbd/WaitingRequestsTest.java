package dev.ashlar.block.nbd;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.cli.Description;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.ExtentCommand.Allocation;
import dev.ashlar.volume.engine.BlockDevice;
import dev.ashlar.volume.engine.WriteThrough;
import dev.ashlar.volume.hosting.Client;
import java.io.EOFException;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Semaphore;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** The requests of a mapped device that wait for space or for data. */
@Timeout(30)
final class WaitingRequestsTest {
  private static final int MIB = 1 << 20;

  /** The kernel's NBD driver has 128 requests in flight. */
  private static final int WAITING = 127;

  private final StubDevice device = new StubDevice();
  private final SpaceWaiters waiters = new SpaceWaiters();
  private final CompletableFuture<Boolean> released = new CompletableFuture<>();
  private NbdServer server;
  private RawClient client;

  /** Only its first MiB is available. The rest gets space with a trim, and its data later. */
  private static final class StubDevice implements BlockDevice {
    final CompletableFuture<Boolean> dataReturns = new CompletableFuture<>();
    final Semaphore refusals = new Semaphore(0);
    final Queue<Long> written = new ConcurrentLinkedQueue<>();
    volatile boolean full = true;
    volatile boolean flushFails;

    @Override
    public long size() {
      return 1L << 30;
    }

    @Override
    public boolean isReadOnly() {
      return false;
    }

    @Override
    public void read(long offset, ByteBuffer target) {
      if (offset >= MIB) {
        var _ = dataReturns.join();
      }
    }

    @Override
    public void write(long offset, ByteBuffer source) throws AshlarException {
      refuseIf(full && offset >= MIB);
      written.add(offset);
    }

    @Override
    public void trim(long offset, long length) {
      full = false;
    }

    @Override
    public void flush() throws AshlarException {
      refuseIf(flushFails);
    }

    private void refuseIf(boolean refused) throws AshlarException {
      if (refused) {
        refusals.release();
        throw new AshlarException(ErrorCode.NO_SPACE, "The cluster is full");
      }
    }

    @Override
    public Allocation allocation(long offset, long length) {
      return new Allocation(length, true);
    }
  }

  @BeforeEach
  void connect(@TempDir Path dir) throws IOException {
    Exports exports =
        new Exports() {
          @Override
          public List<String> names() {
            return List.of("v");
          }

          @Override
          public Description describe(String name) {
            return new Description(device.size(), false);
          }

          @Override
          public Use open(String name, boolean readOnly, Client client) {
            return new Use(new WriteThrough(device), () -> released.complete(true));
          }
        };
    server =
        NbdServer.startForMappings(
            UnixDomainSocketAddress.of(dir.resolve("socket")), exports, waiters);
    client = new RawClient(server.address()).go("v", true);
  }

  @AfterEach
  void stop() throws IOException {
    device.dataReturns.complete(true);
    client.close();
    server.close();
  }

  /** Together they exceed the connection's budget and its share of the buffers. */
  private void sendLargeRequests(int type) throws IOException {
    for (int i = 1; i <= WAITING; i++) {
      client.request(type, 0, (long) i * MIB, 512 << 10);
    }
  }

  private void assertSuccesses(int count) throws IOException {
    for (int i = 0; i < count; i++) {
      assertEquals(0, client.reply(0).error());
    }
  }

  @Test
  void writesWaitForSpaceWhileReadsOverwritesAndTrimsGoOn() throws IOException {
    sendLargeRequests(Nbd.CMD_WRITE);
    assertEquals(0, client.call(Nbd.CMD_READ, 0, 0, MIB).error());
    assertEquals(0, client.call(Nbd.CMD_WRITE, 0, 0, MIB).error());
    assertTrue(waiters.isWaiting("v"));

    client.request(Nbd.CMD_TRIM, 0, 0, 200 * MIB); // overlaps all of them
    assertSuccesses(1 + WAITING);
    assertEquals(1 + WAITING, device.written.size());
    assertFalse(waiters.isWaiting("v"));
  }

  @Test
  void readsThatWaitForDataStopNoOtherRequest() throws IOException {
    sendLargeRequests(Nbd.CMD_READ);
    assertEquals(0, client.call(Nbd.CMD_READ, 0, 0, MIB).error());
    device.dataReturns.complete(true);
    assertSuccesses(WAITING);
  }

  /** Each repetition would use up more of the cluster's reserve. */
  @Test
  void retriesRepeatNoPartThatWasWritten() throws Exception {
    device.flushFails = true;
    client.request(Nbd.CMD_WRITE, 0, 0, 2 * MIB);
    device.refusals.acquire(2);
    device.full = false;
    device.refusals.acquire(2);
    device.flushFails = false;
    assertSuccesses(1);
    assertEquals(List.of(0L, (long) MIB), List.copyOf(device.written));
  }

  @Test
  void disconnectEndsTheWait() throws Exception {
    client.request(Nbd.CMD_WRITE, 0, MIB, 4096);
    device.refusals.acquire();
    client.request(Nbd.CMD_DISC, 0, 0, 0);
    assertThrows(EOFException.class, () -> client.receive(1));
    assertTrue(released.get());
  }

  /** The device repeats the write at the next gateway. */
  @Test
  void stoppingGatewayLeavesAWaitingWriteUnanswered() throws Exception {
    client.request(Nbd.CMD_WRITE, 0, MIB, 4096);
    device.refusals.acquire();
    server.close();
    assertThrows(EOFException.class, () -> client.receive(1));
  }
}
