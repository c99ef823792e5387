package dev.ashlar.client.internal.session;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import dev.ashlar.client.FakeCluster;
import dev.ashlar.client.StillWorld;
import dev.ashlar.client.internal.level1.Compatibility;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.message.FileType;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.rpc.LeaderFinder;
import dev.ashlar.protocol.rpc.RpcReply;
import dev.ashlar.protocol.rpc.RpcSender;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class KeepAliveTest {
  /** Fake masters that never expire a lease. The first request throws an OutOfMemoryError. */
  private static final class Masters implements RpcSender {
    final AtomicInteger requests = new AtomicInteger();
    final AtomicInteger versions = new AtomicInteger();
    volatile MasterRequest.@Nullable KeepAlive renewed;

    @Override
    public CompletableFuture<RpcReply> send(
        String address, Message message, @Nullable ByteBuf payload, Duration timeout) {
      if (requests.incrementAndGet() == 1) {
        throw new OutOfMemoryError("simulated");
      }
      if (message instanceof MasterRequest.GetLayout) {
        Attr attr =
            new Attr(
                5, FileType.FILE, 0, 0, 0, 1, 0, versions.incrementAndGet(), 0, 0, 0, "rs-2-1");
        return CompletableFuture.completedFuture(
            new RpcReply(new MasterReply.Layout(attr, List.of(), null), Unpooled.EMPTY_BUFFER));
      }
      if (message instanceof ExtentRequest) {
        return CompletableFuture.failedFuture(
            new AshlarException(ErrorCode.UNSUPPORTED_VERSION, "an older master"));
      }
      renewed = (MasterRequest.KeepAlive) message;
      return CompletableFuture.completedFuture(
          new RpcReply(new MasterReply.Alive(new long[0]), Unpooled.EMPTY_BUFFER));
    }
  }

  private static MasterClient client(Masters masters) {
    return client(masters, RealWorld.INSTANCE);
  }

  private static MasterClient client(Masters masters, World world) {
    Duration deadline = Duration.ofSeconds(10);
    return new MasterClient(
        world,
        masters,
        new LeaderFinder(List.of("master:1")),
        deadline,
        deadline,
        "test",
        Compatibility.queries());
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
      MasterRequest.KeepAlive renewed = Objects.requireNonNull(masters.renewed);
      assertArrayEquals(new long[] {3}, renewed.epochs());
      assertArrayEquals(new long[0], renewed.pins());
    }
  }

  /** The masters keep only the data that was replaced since the oldest reader opened the file. */
  @Test
  void pinFollowsTheOldestOpenReader() throws Exception {
    AtomicLong clock = new AtomicLong(1);
    World world =
        new StillWorld() {
          @Override
          public long nanoTime() {
            return clock.get();
          }
        };
    Masters masters = new Masters();
    masters.requests.incrementAndGet();
    try (MasterClient client = client(masters, world);
        KeepAlive keepAlive =
            new KeepAlive(world, client, Duration.ofMillis(1), new ServerHealth(() -> 0))) {
      ExtentRequest.Pin first = open(client);
      keepAlive.pin(first);
      clock.addAndGet(TimeUnit.SECONDS.toNanos(7));
      keepAlive.pin(open(client));
      clock.addAndGet(TimeUnit.SECONDS.toNanos(2));
      FakeCluster.await("the age of the first", () -> isAge(masters, 9_000));
      keepAlive.unpin(first);
      FakeCluster.await("the age of the second", () -> isAge(masters, 2_000));
    }
  }

  private static ExtentRequest.Pin open(MasterClient client) throws AshlarException {
    MasterRequest request =
        new ExtentRequest.GetExtents(5, -1, 0, Long.MAX_VALUE, 1, client.clientId());
    return new ExtentRequest.Pin(5, client.query(request, ExtentReply.Extents.class).version());
  }

  private static boolean isAge(Masters masters, long ageMs) {
    MasterRequest.KeepAlive renewed = masters.renewed;
    return renewed != null && Arrays.equals(new long[] {ageMs}, renewed.agesMs());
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
