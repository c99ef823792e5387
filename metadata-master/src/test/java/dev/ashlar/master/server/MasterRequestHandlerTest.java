package dev.ashlar.master.server;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;

import dev.ashlar.master.config.MasterConfig;
import dev.ashlar.master.config.MasterConfig.Peer;
import dev.ashlar.master.config.MasterIdentity;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.rpc.FileSlice;
import dev.ashlar.protocol.rpc.RpcRequest;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/** Slow requests of one kind must not delay those of another. */
final class MasterRequestHandlerTest {
  private static final int MORE_THAN_THREADS = 100;

  /** A request whose answer completes a future. */
  record Request(Message message, CompletableFuture<Message> answer) implements RpcRequest {
    Request(Message message) {
      this(message, new CompletableFuture<>());
    }

    @Override
    public ByteBuf payload() {
      return Unpooled.EMPTY_BUFFER;
    }

    @Override
    public String peer() {
      return "a test";
    }

    @Override
    public void reply(Message reply) {
      answer.complete(reply);
    }

    @Override
    public void reply(Message reply, ByteBuf payload) {
      throw new UnsupportedOperationException();
    }

    @Override
    public void reply(
        Message reply, List<FileSlice> payload, Consumer<@Nullable Throwable> onSent) {
      throw new UnsupportedOperationException();
    }

    @Override
    public void fail(ErrorCode code, String detail) {
      answer.completeExceptionally(new AshlarException(code, detail));
    }
  }

  /** After an election, all disks are compared at once, and leases expire within seconds. */
  @Test
  void diskComparisonsDoNotDelayLeaseRenewals() throws Exception {
    MemoryStore store = new MemoryStore();
    MasterConfig config =
        MasterConfig.of(
            "m1", Path.of("unused"), "c:1", "r:1", List.of(new Peer("m1", "r:1", "c:1")));
    MasterIdentity identity = new MasterIdentity("m1", 1, "", List.of(), false, false);
    CountDownLatch slow = new CountDownLatch(1);
    try (RequestPools pools = RequestPools.of("m1", RealWorld.INSTANCE);
        MasterNode node =
            MasterNode.of(
                config,
                identity,
                new LocalReplicator(store, 1_000_000_000L),
                store,
                (address, incarnation) -> {
                  throw new AshlarException(ErrorCode.UNAVAILABLE, "there is no other");
                },
                new NoChunkServers(),
                new NoChunkServers(),
                () -> {
                  throw new UnsupportedOperationException();
                },
                RealWorld.INSTANCE,
                null)) {
      TestCluster.await("a leader", () -> node.leadership().leader() != null);
      MasterRequestHandler handler =
          new MasterRequestHandler(
              config, pools, new IdentityService(identity, "", false, () -> false), () -> node);
      Request digests = new Request(new MasterRequest.BlockDigests("s1", 1, List.of()));
      for (int i = 0; i < MORE_THAN_THREADS; i++) {
        pools.poolFor(digests.message()).execute(() -> await(slow));
      }
      handler.handle(digests);
      Request alive = new Request(new ExtentRequest.Renew(7, new long[0], List.of()));
      handler.handle(alive);
      assertInstanceOf(MasterReply.Alive.class, alive.answer.get(30, TimeUnit.SECONDS));
      assertFalse(digests.answer.isDone());
      slow.countDown();
      assertInstanceOf(MasterReply.ReportWanted.class, digests.answer.get(30, TimeUnit.SECONDS));
    }
  }

  private static void await(CountDownLatch latch) {
    try {
      latch.await();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
