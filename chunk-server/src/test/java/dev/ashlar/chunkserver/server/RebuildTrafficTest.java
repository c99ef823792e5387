package dev.ashlar.chunkserver.server;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.chunkserver.store.BlockStore;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.BlockToken;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ChunkRequest;
import dev.ashlar.protocol.message.MasterReply.Task;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.rpc.RpcSender;
import io.netty.buffer.ByteBuf;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Counts the bytes that a rebuild receives from other hosts. */
@Tag("extended")
class RebuildTrafficTest {
  private static final int BLOCK_BYTES = 600 << 10;
  private static final int CHUNKS = 6;

  @TempDir Path dir;
  private final AtomicLong receivedBytes = new AtomicLong();
  private final List<Message> sent = new CopyOnWriteArrayList<>();

  private UnaryOperator<BlockStore> ownStore = store -> store;
  private UnaryOperator<BlockStore> otherStores = store -> store;
  private int disksPerHost = 1;
  private Consumer<ByteBuf> sumDamage = _ -> {};

  /** The error with which the network answers a request, if any. */
  private volatile Function<Message, ErrorCode> fault = _ -> null;

  @ParameterizedTest
  @CsvSource({"rs-4-2, 2", "rs-6-3, 2"})
  void eachOtherHostSendsOneBlock(String policy, int blocks) throws Exception {
    try (ServerFixture f = new ServerFixture(dir)) {
      List<ChunkServer> hosts = start(f);
      long rebuilt = 0;
      for (int id = 1; id <= CHUNKS; id++) {
        rebuilt += rebuild(f, hosts, id, Policy.parse(policy), _ -> {});
      }
      assertEquals(blocks, (double) receivedBytes.get() / rebuilt, 0.1);
      assertEquals(List.of(), f.master.allBad());
    }
  }

  @Test
  void aWrongSumFallsBackToReadsThatFindTheDamagedBlock() throws Exception {
    try (ServerFixture f = new ServerFixture(dir)) {
      List<ChunkServer> hosts = start(f);
      int fallbacks = 0;
      for (int id = 1; id <= CHUNKS; id++) {
        int damaged = (id + 1) % 6; // on the second host, but not always among the sources
        long length =
            rebuild(f, hosts, id, Policy.parse("rs-4-2"), chunk -> chunk.blocks[damaged][70_000]++);
        if (receivedBytes.getAndSet(0) > 3 * length) {
          fallbacks++;
          assertEquals(
              ServerFixture.disk(hosts.get(1)), f.master.bad(new BlockKey(id, 1, damaged)).disk());
        }
      }
      assertTrue(fallbacks > 0);
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aSumThatIsDamagedOnItsWayBlamesNoDisk(boolean truncated) throws Exception {
    sumDamage =
        truncated
            ? sum -> sum.writerIndex(sum.writerIndex() - 1)
            : sum -> sum.setByte(sum.readerIndex(), ~sum.getByte(sum.readerIndex()));
    try (ServerFixture f = new ServerFixture(dir)) {
      var _ = rebuild(f, start(f), 1, Policy.parse("rs-4-2"), _ -> {});
      assertTrue(sent.stream().anyMatch(ChunkRequest.StatBlock.class::isInstance));
      assertEquals(List.of(), f.master.allBad());
    }
  }

  /** The host adds up the blocks of two disks, one of which never answers. */
  @Test
  void aFrozenSourceOfASumIsLeftOut() throws Exception {
    CountDownLatch ended = new CountDownLatch(1);
    AtomicInteger frozen = new AtomicInteger(-1);
    disksPerHost = 2;
    otherStores =
        store ->
            freezing(
                store,
                block -> {
                  sent.stream()
                      .filter(ChunkRequest.SumBlocks.class::isInstance)
                      .findFirst()
                      .ifPresent(sum -> frozen.set(((ChunkRequest.SumBlocks) sum).summed()[0]));
                  return block.index() == frozen.get();
                },
                ended);
    try (ServerFixture f = new ServerFixture(dir);
        AutoCloseable _ = ended::countDown) {
      var _ = rebuild(f, start(f), 1, Policy.parse("rs-4-2"), _ -> {});
      assertTrue(sent.stream().anyMatch(ChunkRequest.StatBlock.class::isInstance));
      assertEquals(List.of(), f.master.allBad());
    }
  }

  @Test
  void aHostThatNeverSendsItsSumIsReadInstead() throws Exception {
    fault = message -> message instanceof ChunkRequest.SumBlocks ? ErrorCode.TIMEOUT : null;
    try (ServerFixture f = new ServerFixture(dir)) {
      var _ = rebuild(f, start(f), 1, Policy.parse("rs-4-2"), _ -> {});
      assertEquals(List.of(), f.master.allBad());
    }
  }

  @Test
  void aServerThatIsTooBusyForSumsIsReadWithoutVerification() throws Exception {
    fault = message -> message instanceof ChunkRequest.SumBlocks ? ErrorCode.RETRY : null;
    try (ServerFixture f = new ServerFixture(dir)) {
      var _ = rebuild(f, start(f), 1, Policy.parse("rs-4-2"), _ -> {});
      assertTrue(sent.stream().anyMatch(ChunkRequest.SumBlocks.class::isInstance));
      assertTrue(sent.stream().noneMatch(ChunkRequest.StatBlock.class::isInstance));
    }
  }

  @Test
  void aSourceThatHasTimedOutIsNotAskedAgain() throws Exception {
    AtomicReference<BlockKey> silent = new AtomicReference<>();
    fault =
        message ->
            switch (message) {
              case ChunkRequest.SumBlocks _ -> ErrorCode.RETRY;
              case ChunkRequest.ReadBlock read
                  when silent.compareAndSet(null, read.block())
                      || silent.get().equals(read.block()) ->
                  ErrorCode.TIMEOUT;
              default -> null;
            };
    try (ServerFixture f = new ServerFixture(dir)) {
      var _ = rebuild(f, start(f), 1, Policy.parse("rs-4-2"), _ -> {});
      List<BlockKey> verified =
          sent.stream()
              .filter(ChunkRequest.StatBlock.class::isInstance)
              .map(message -> ((ChunkRequest.StatBlock) message).block())
              .toList();
      assertEquals(4, verified.size());
      assertFalse(verified.contains(silent.get()));
    }
  }

  @Test
  void aReadOfTheServersOwnDiskTimesOutToo() throws Exception {
    CountDownLatch ended = new CountDownLatch(1);
    ownStore = store -> freezing(store, _ -> true, ended);
    try (ServerFixture f = new ServerFixture(dir);
        AutoCloseable _ = ended::countDown) {
      List<ChunkServer> hosts = start(f);
      var _ = rebuild(f, hosts, 1, Policy.parse("rs-4-2"), _ -> {});
      long own = ServerFixture.disk(hosts.getFirst());
      assertTrue(
          sent.stream()
              .noneMatch(m -> m instanceof ChunkRequest.StatBlock stat && stat.disk() == own));
    }
  }

  /** A store whose reads of some blocks hang until the end of the test. */
  private static BlockStore freezing(
      BlockStore store, Predicate<BlockKey> frozen, CountDownLatch ended) {
    return (BlockStore)
        Proxy.newProxyInstance(
            BlockStore.class.getClassLoader(),
            new Class<?>[] {BlockStore.class},
            (_, method, arguments) -> {
              if (List.of("locate", "readUncached").contains(method.getName())
                  && frozen.test((BlockKey) arguments[0])) {
                ended.await();
              }
              try {
                return method.invoke(store, arguments);
              } catch (InvocationTargetException e) {
                throw e.getCause();
              }
            });
  }

  private List<ChunkServer> start(ServerFixture f) throws Exception {
    UnaryOperator<RpcSender> counting =
        network ->
            (to, message, payload, timeout) -> {
              sent.add(message);
              ErrorCode error = fault.apply(message);
              return error != null
                  ? CompletableFuture.failedFuture(new AshlarException(error, "planted"))
                  : network
                      .send(to, message, payload, timeout)
                      .thenApply(reply -> {
                        receivedBytes.addAndGet(reply.payload().readableBytes());
                        if (message instanceof ChunkRequest.SumBlocks) {
                          sumDamage.accept(reply.payload());
                        }
                        return reply;
                      });
            };
    List<ChunkServer> hosts = new ArrayList<>();
    for (int i = 0; i < 3; i++) {
      hosts.add(
          f.start(f.config("host-" + i, disksPerHost), i == 0 ? ownStore : otherStores, counting));
    }
    return hosts;
  }

  /** Spreads a chunk over the hosts, and rebuilds one block on the first. Returns its length. */
  private static long rebuild(
      ServerFixture f, List<ChunkServer> hosts, int id, Policy policy, Consumer<TestChunk> damage)
      throws Exception {
    TestChunk chunk = new TestChunk(policy, policy.k() * BLOCK_BYTES + 77, f.random);
    damage.accept(chunk);
    int lost = id % policy.width();
    List<BlockPlace> places = new ArrayList<>();
    for (int i = 0; i < policy.width(); i++) {
      ChunkServer at = hosts.get(Math.floorMod(i - lost, 3));
      long disk =
          at.disks().get(Math.floorMod(i - lost, policy.width()) / 3 % at.disks().size()).disk();
      places.add(i == lost ? BlockPlace.NOWHERE : new BlockPlace(at.advertised(), disk, false));
      if (i != lost) {
        BlockToken token = f.master.token(id, 1, 1, 1);
        f.client.put(at, disk, new BlockKey(id, 1, i), token, chunk.blocks[i], 1 << 20);
      }
    }
    long task = f.master.taskId();
    f.master.order(
        "host-0",
        new Task.Rebuild(
            task,
            new BlockKey(id, 1, lost),
            1,
            ServerFixture.disk(hosts.getFirst()),
            policy.toString(),
            chunk.length,
            places,
            chunk.roots,
            f.master.readAll()));
    assertEquals("", f.master.result(task).outcome());
    return chunk.blocks[lost].length;
  }
}
