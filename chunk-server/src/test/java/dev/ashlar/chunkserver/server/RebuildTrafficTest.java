package dev.ashlar.chunkserver.server;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.BlockToken;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.MasterReply.Task;
import dev.ashlar.protocol.rpc.RpcSender;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Counts the bytes that a rebuild receives from other hosts. */
@Tag("extended")
class RebuildTrafficTest {
  private static final int BLOCK_BYTES = 600 << 10;
  private static final int CHUNKS = 6;

  @TempDir Path dir;
  private final AtomicLong receivedBytes = new AtomicLong();

  @ParameterizedTest
  @CsvSource({"rs-4-2, 6, 2", "rs-6-3, 6, 2", "rs-4-2, 5, 3"})
  void eachOtherHostSendsOneBlock(String policy, int featureLevel, int blocks) throws Exception {
    try (ServerFixture f = new ServerFixture(dir)) {
      f.master.featureLevel = featureLevel;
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

  private List<ChunkServer> start(ServerFixture f) throws Exception {
    UnaryOperator<RpcSender> counting =
        network ->
            (to, message, payload, timeout) ->
                network
                    .send(to, message, payload, timeout)
                    .whenComplete((reply, _) ->
                        receivedBytes.addAndGet(
                            reply == null ? 0 : reply.payload().readableBytes()));
    List<ChunkServer> hosts = new ArrayList<>();
    for (int i = 0; i < 3; i++) {
      hosts.add(f.start(f.config("host-" + i, 1), store -> store, counting));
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
      long disk = ServerFixture.disk(at);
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
