package dev.ashlar.client.internal.session;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.FeatureReply;
import dev.ashlar.protocol.message.FeatureRequest;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.rpc.RpcReply;
import dev.ashlar.protocol.rpc.RpcSender;
import io.netty.buffer.Unpooled;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests how a client with one loopback address probes the next ports. In this in-memory network,
 * only port 23100 responds.
 */
final class NeighbouringPortTest {
  private static final String RUNNING = "127.0.0.1:23100";

  private final List<Message> served = new CopyOnWriteArrayList<>();

  private AshlarFileSystem connect(String given, String... listed) throws AshlarException {
    ClusterStatus status =
        new ClusterStatus(
            1,
            "rs-2-1",
            "m",
            "m",
            1,
            Stream.of(listed)
                .map(a -> new ClusterStatus.Master("m", a, "", false, true, 0))
                .toList(),
            List.of(),
            List.of(),
            List.of(),
            null,
            null,
            0,
            0,
            0);
    RpcSender network =
        (address, message, _, _) -> {
          if (!address.endsWith(":23100")) {
            return CompletableFuture.failedFuture(
                new AshlarException(ErrorCode.UNAVAILABLE, address + " refused"));
          }
          served.add(message);
          Message reply =
              switch (message) {
                case MasterRequest.GetStatus _ -> new MasterReply.StatusReply(status);
                case FeatureRequest.GetFeatures _ ->
                    new FeatureReply.Features(FeatureLevel.LATEST, FeatureLevel.LATEST, false, 0);
                default -> new MasterReply.Done();
              };
          return CompletableFuture.completedFuture(new RpcReply(reply, Unpooled.EMPTY_BUFFER));
        };
    return AshlarFileSystem.connect(
        ClientConfig.of(given).withMasterDeadline(Duration.ofSeconds(1)),
        RealWorld.INSTANCE,
        network,
        network);
  }

  @Test
  void anotherClusterIsNeverUsed() throws AshlarException {
    try (AshlarFileSystem fs = connect("127.0.0.1:23097", RUNNING, "127.0.0.2:23097", "")) {
      AshlarException e = assertThrows(AshlarException.class, () -> fs.unlink(1, "f"));
      assertEquals(ErrorCode.UNAVAILABLE, e.code());
      assertEquals(Optional.of("127.0.0.1:23097 refused"), fs.outage(Duration.ZERO));
      assertThrows(AshlarException.class, fs.admin()::status);
    }
    assertEquals(Set.of(new MasterRequest.GetStatus()), Set.copyOf(served));
  }

  @ParameterizedTest
  @ValueSource(strings = {"127.0.0.1:23099", "localhost:23099"})
  void clusterThatListsTheGivenAddressIsUsed(String given) throws AshlarException {
    try (AshlarFileSystem fs = connect(given, "127.0.0.1:23099", RUNNING)) {
      fs.unlink(1, "f");
      assertEquals(new Command.Unlink(1, "f"), ((MasterRequest.Submit) served.getLast()).command());
      assertEquals(Optional.empty(), fs.outage(Duration.ZERO));
    }
  }
}
