package dev.ashlar.client.internal.level1;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import dev.ashlar.client.internal.session.ClusterLevel;
import dev.ashlar.client.internal.session.MasterClient;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.FeatureReply;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.rpc.LeaderFinder;
import dev.ashlar.protocol.rpc.RpcReply;
import dev.ashlar.protocol.rpc.RpcSender;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class OldCommitsTest {
  /** Masters that only tell their feature level. */
  private static final class Masters implements RpcSender {
    int level = FeatureLevel.FILE_COMMITS - 1;
    int queries;

    @Override
    public CompletableFuture<RpcReply> send(
        String address, Message message, ByteBuf payload, Duration timeout) {
      queries++;
      var features = new FeatureReply.Features(level, FeatureLevel.LATEST, false, 0);
      return CompletableFuture.completedFuture(new RpcReply(features, Unpooled.EMPTY_BUFFER));
    }
  }

  @Test
  void mastersAreAskedOnlyUntilTheLevelIsSufficient() throws Exception {
    var name =
        new CommitFiles.Name(1, List.of("d"), 0755, "f", CommitFiles.Condition.ANY, List.of());
    Masters masters = new Masters();
    Duration deadline = Duration.ofSeconds(10);
    var finder = new LeaderFinder(List.of("master:1"));
    try (var client =
        new MasterClient(
            RealWorld.INSTANCE,
            masters,
            finder,
            deadline,
            deadline,
            "test",
            Compatibility.queries())) {
      ClusterLevel level = new ClusterLevel(client);
      assertEquals(
          ErrorCode.UNSUPPORTED_VERSION,
          assertThrows(AshlarException.class, () -> OldCommits.requireSupported(level, name))
              .code());
      masters.level = FeatureLevel.FILE_COMMITS;
      OldCommits.requireSupported(level, name);
      OldCommits.requireSupported(level, name);
      assertEquals(2, masters.queries);
    }
  }
}
