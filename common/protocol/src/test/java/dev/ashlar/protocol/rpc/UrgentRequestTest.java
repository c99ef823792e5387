package dev.ashlar.protocol.rpc;

import static org.junit.jupiter.api.Assertions.assertInstanceOf;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

@ExtendWith(LeakCheck.class)
class UrgentRequestTest {
  private final Queue<RpcRequest> unanswered = new ConcurrentLinkedQueue<>();

  @AfterEach
  void answerTheRest() {
    unanswered.forEach(request -> request.reply(new MasterReply.Done()));
  }

  private void answerOnlyRenewals(RpcRequest request) {
    request.payload().release();
    if (request.message() instanceof ExtentRequest.Renew) {
      request.reply(new MasterReply.Alive(new long[0], new long[0], new long[0]));
    } else {
      unanswered.add(request);
    }
  }

  @Test
  void renewalPassesRequestsThatFillTheConnection() throws AshlarException {
    InetSocketAddress any = new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
    try (RpcServer server = RpcServer.start(any, "master", Role.MASTER, this::answerOnlyRenewals);
        RpcClient client = new RpcClient("client", Role.MASTER)) {
      String address = "127.0.0.1:" + server.address().getPort();
      for (int i = 0; i <= RpcOptions.DEFAULT.requestsPerConnection(); i++) {
        var _ = client.send(address, new MasterRequest.GetAttr(i), null, Duration.ofHours(1));
      }
      ExtentRequest.Renew renewal = new ExtentRequest.Renew(1, new long[] {2}, List.of());
      try (RpcReply reply = client.call(address, renewal, Duration.ofSeconds(20))) {
        assertInstanceOf(MasterReply.Alive.class, reply.message());
      }
    }
  }
}
