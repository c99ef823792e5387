package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.block.nbd.NbdClient;
import dev.ashlar.block.nbd.NbdServer;
import dev.ashlar.block.nbd.OpenExport;
import dev.ashlar.block.nbd.VolumeExports;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.message.AttachmentCommand;
import dev.ashlar.volume.catalog.VolumeInfo;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.lifecycle.VolumeService;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** NBD clients at different addresses, of which one at a time may write a volume. */
@Tag("extended")
class OneWriterTest extends VolumeClusterFixture {
  private static final Duration LIMIT = Duration.ofMinutes(1);
  private static final String FIRST = "127.0.0.2";
  private static final String SECOND = "127.0.0.3";

  private VolumeRef name;

  @BeforeEach
  void createVolume() throws IOException {
    name = VolumeRef.parse("disk" + volumes.names().size());
    volumes.create(name, 1 << 20, "");
  }

  private final class Gateway {
    final AtomicInteger leaseRequests = new AtomicInteger();
    final NbdServer server;

    Gateway() throws IOException {
      InterceptedClient client = own(new InterceptedClient(ClientConfig.of(cluster.address())));
      client.intercept((request, forward) -> {
        leaseRequests.addAndGet(request instanceof AttachmentCommand.LeaseVolume ? 1 : 0);
        return forward.get();
      });
      VolumeService served =
          new VolumeService(client.files(), RealWorld.INSTANCE, "gateway", LIMIT);
      server =
          own(
              NbdServer.start(
                  new InetSocketAddress(InetAddress.getLoopbackAddress(), 0),
                  new VolumeExports(served, false, 32 << 20),
                  NbdServer.STALL_TIMEOUT));
    }

    Guest connect(String source) throws IOException {
      SocketChannel socket = own(SocketChannel.open().bind(new InetSocketAddress(source, 0)));
      socket.connect(server.address());
      OpenExport export = OpenExport.negotiate(socket, name.toString());
      NbdClient client = new NbdClient(LIMIT);
      Thread.ofVirtual()
          .start(() -> {
            assertThrows(IOException.class, () -> client.serve(export));
            client.giveUp();
          });
      return new Guest(socket, client);
    }

    /** Starts a write, and returns once the masters have made it wait. */
    Future<?> startWaitingWrite(Guest guest, int value) {
      int before = leaseRequests.get();
      FutureTask<?> write =
          new FutureTask<>(() -> {
            guest.write(value);
            return true;
          });
      Thread.ofVirtual().start(write);
      InProcessCluster.await(
          "its attempts", () -> write.isDone() || leaseRequests.get() > before + 3);
      assertFalse(write.isDone());
      return write;
    }
  }

  private record Guest(SocketChannel socket, NbdClient client) {
    void write(int value) throws IOException {
      client.write(0, ByteBuffer.wrap(new byte[] {(byte) value}));
    }

    int read() throws IOException {
      ByteBuffer value = ByteBuffer.allocate(1);
      client.read(0, value);
      return value.get(0);
    }

    void assertFenced() {
      String failure = assertThrows(IOException.class, () -> write(99)).getMessage();
      assertTrue(failure.contains("error 1 "), failure); // EPERM
    }
  }

  private List<String> fenced() throws AshlarException {
    return volumes.info(name).fenced().stream().map(VolumeInfo.Fence::client).toList();
  }

  private void awaitConnections(int count) {
    InProcessCluster.await(
        count + " connections", () -> volumes.info(name).clients().size() == count);
  }

  @Test
  void guestMigratesThereAndBackThroughOneGateway() throws Exception {
    Gateway gateway = new Gateway();
    Guest source = gateway.connect(FIRST);
    source.write(1);
    for (String host : List.of(SECOND, FIRST)) {
      Guest target = gateway.connect(host);
      source.write(2);
      assertEquals(2, target.read());
      Future<?> waiting = gateway.startWaitingWrite(target, 4);
      source.write(3);
      assertEquals(3, source.read());

      source.socket.close();
      waiting.get();
      assertEquals(4, target.read());
      assertEquals(List.of(), fenced());
      source = target;
    }
  }

  @Test
  void connectionsOfOneClientAreOneWriterUntilTheLastCloses() throws Exception {
    Gateway gateway = new Gateway();
    Guest one = gateway.connect(FIRST);
    Guest two = gateway.connect(FIRST);
    Guest idle = gateway.connect(FIRST);
    one.write(1);
    two.write(2);
    assertEquals(2, one.read());
    one.socket.close();
    two.socket.close();
    awaitConnections(1);

    Future<?> waiting = gateway.startWaitingWrite(gateway.connect(SECOND), 4);
    idle.write(3);
    idle.socket.close();
    waiting.get();
    assertEquals(List.of(), fenced());
  }

  @Test
  void clientsOfASharedVolumeWriteThroughAnyGateway() throws Exception {
    cluster.run("volume", "share", name.toString()).mustSucceed();
    assertTrue(volumes.info(name).sharedWriting());
    Gateway gateway = new Gateway();
    List<Guest> guests =
        List.of(
            gateway.connect(FIRST), gateway.connect(SECOND), new Gateway().connect("127.0.0.4"));
    for (int turn = 0; turn < 4; turn++) {
      guests.get(turn % guests.size()).write(turn + 1);
      for (Guest guest : guests) {
        assertEquals(turn + 1, guest.read());
      }
    }
    assertEquals(List.of(), fenced());

    for (Guest guest : guests) {
      guest.socket.close();
    }
    cluster.run("volume", "unshare", name.toString()).mustSucceed();
    Guest first = gateway.connect(FIRST);
    first.write(5);
    Future<?> waiting = gateway.startWaitingWrite(gateway.connect(SECOND), 6);
    first.socket.close();
    waiting.get();
  }

  @Test
  void clientFollowsTheVolumeToAnotherGateway() throws Exception {
    for (int value = 1; value <= 2; value++) {
      Gateway gateway = new Gateway();
      gateway.connect(FIRST).write(value);
      gateway.server.close();
    }
    assertEquals(2, new Gateway().connect(FIRST).read());
    assertEquals(List.of(), fenced());
  }

  @Test
  void displacedClientWritesThroughNoGatewayUntilItIsUnfenced() throws Exception {
    Gateway stopped = new Gateway();
    stopped.connect(FIRST).write(1);
    stopped.server.close();
    Gateway gateway = new Gateway();
    Guest successor = gateway.connect(SECOND);
    successor.write(2);
    gateway.connect(FIRST).assertFenced();
    successor.socket.close();
    awaitConnections(1);

    Guest returned = new Gateway().connect(FIRST);
    returned.assertFenced();
    assertEquals(2, returned.read());
    String client = fenced().getFirst();
    assertTrue(client.startsWith(FIRST), client);
    assertTrue(cluster.run("volume", "info", name.toString()).out().contains(client));

    cluster.run("volume", "unfence", name.toString(), client).mustSucceed();
    returned.write(3);
    assertEquals(List.of(), fenced());
  }
}
