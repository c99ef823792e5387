package dev.ashlar.client.internal.session;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import dev.ashlar.client.FakeCluster;
import dev.ashlar.client.StillWorld;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.rpc.LeaderFinder;
import dev.ashlar.protocol.rpc.RpcReply;
import dev.ashlar.protocol.rpc.RpcSender;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class KeepAliveTest {
  /** Fake masters that never expire a lease. The first request throws an OutOfMemoryError. */
  private static final class Masters implements RpcSender {
    final AtomicInteger requests = new AtomicInteger();
    volatile ExtentRequest.@Nullable Renew renewed;

    @Override
    public CompletableFuture<RpcReply> send(
        String address, Message message, @Nullable ByteBuf payload, Duration timeout) {
      if (requests.incrementAndGet() == 1) {
        throw new OutOfMemoryError("simulated");
      }
      renewed = (ExtentRequest.Renew) message;
      return CompletableFuture.completedFuture(
          new RpcReply(
              new MasterReply.Alive(new long[0], new long[0], new long[0]), Unpooled.EMPTY_BUFFER));
    }
  }

  private static MasterClient client(Masters masters) {
    return client(masters, RealWorld.INSTANCE);
  }

  private static MasterClient client(Masters masters, World world) {
    Duration deadline = Duration.ofSeconds(10);
    return new MasterClient(
        world, masters, new LeaderFinder(List.of("master:1")), deadline, deadline, "test");
  }

  /**
   * The caller does not release a lease or pin whose registration failed, so it would be renewed
   * forever.
   */
  @Test
  void claimThatFailedToStartAThreadIsNotRenewed() {
    AtomicInteger starts = new AtomicInteger();
    World world =
        new StillWorld() {
          @Override
          public Running start(String name, Runnable task) {
            if (starts.incrementAndGet() <= 2) {
              throw new OutOfMemoryError("simulated");
            }
            return super.start(name, task);
          }
        };
    Masters masters = new Masters();
    try (MasterClient client = client(masters);
        KeepAlive keepAlive =
            new KeepAlive(world, client, Duration.ofMillis(1), new ServerHealth(() -> 0))) {
      assertThrows(OutOfMemoryError.class, () -> keepAlive.holdLease(1));
      assertThrows(OutOfMemoryError.class, () -> keepAlive.pin(new ExtentRequest.Pin(2, 1)));
      keepAlive.holdLease(3);
      FakeCluster.await("a renewal", () -> masters.renewed != null);
      ExtentRequest.Renew renewed = Objects.requireNonNull(masters.renewed);
      assertArrayEquals(new long[] {3}, renewed.epochs());
      assertEquals(List.of(), renewed.pins());
    }
  }

  @Test
  void leasesAreRenewedAgainAfterMemoryRanOut() {
    Masters masters = new Masters();
    try (MasterClient client = client(masters);
        KeepAlive keepAlive =
            new KeepAlive(
                RealWorld.INSTANCE, client, Duration.ofMillis(1), new ServerHealth(() -> 0))) {
      keepAlive.holdLease(1);
      FakeCluster.await("a second renewal", () -> masters.requests.get() > 1);
    }
  }
}
