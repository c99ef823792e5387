package dev.ashlar.protocol.rpc;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;

import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.MasterRequest;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.Test;

class NewConnectionTest {
  private final Set<String> peers = ConcurrentHashMap.newKeySet();

  private void answerAsAFollower(RpcRequest request) {
    request.payload().release();
    peers.add(request.peer());
    request.fail(ErrorCode.NOT_LEADER, "");
  }

  @Test
  void eachCheckOfAPortConnectsAnew() throws Exception {
    InetSocketAddress any = new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
    try (RpcServer server = RpcServer.start(any, "master", Role.MASTER, this::answerAsAFollower);
        RpcClient client = new RpcClient("client", Role.MASTER);
        RpcClient ofServers = new RpcClient("client", Role.CHUNK_SERVER)) {
      String address = "127.0.0.1:" + server.address().getPort();
      client
          .send(address, new MasterRequest.GetStatus(), null, Duration.ofMinutes(1))
          .handle((_, _) -> true)
          .join();

      assertEquals("", PortCheck.callMaster(client, address).join().text());
      assertEquals("", PortCheck.callMaster(client, address).join().text());

      assertEquals(3, peers.size());
      assertNotEquals("", PortCheck.callMaster(ofServers, address).join().text());
    }
  }
}
