package dev.ashlar.master.leader.liveness;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.state.MetadataState;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.table.SnapshotView;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.master.store.WriteTxn;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** When new chunks avoid a server that the leader cannot connect to. */
final class StoppedServersTest {
  private final List<CompletableFuture<?>> probes = new ArrayList<>();
  private final Topology topology = servers("s1", "s2");
  private long nowNs;
  private final StoppedServers stopped =
      new StoppedServers(
          _ -> {
            probes.add(new CompletableFuture<>());
            return probes.getLast();
          },
          () -> nowNs);

  private static Topology servers(String... names) {
    try (WriteTxn txn = new MemoryStore().write()) {
      for (String name : names) {
        new MetadataState().apply(txn, new LogCommand.RegisterServer(name, name + ":1", "", 0), 1);
      }
      return Topology.load(SnapshotView.tables(txn));
    }
  }

  private void check(String server) {
    stopped.check(topology.servers().get(server));
  }

  private void failProbe(String server, ErrorCode code) {
    nowNs += 1_000_000_000L;
    check(server);
    probes.getLast().completeExceptionally(new AshlarException(code, "probe"));
  }

  @Test
  void onlyAFailedConnectionCountsAndOnlyUntilTheNextHeartbeat() {
    failProbe("s1", ErrorCode.TIMEOUT);
    failProbe("s1", ErrorCode.RETRY);
    assertEquals(Set.of(), stopped.toAvoid(topology));
    failProbe("s1", ErrorCode.UNAVAILABLE);
    assertEquals(Set.of("s1"), stopped.toAvoid(topology));
    stopped.recordHeartbeat("s1");
    assertEquals(Set.of(), stopped.toAvoid(topology));
  }

  @Test
  void severalUnannouncedStopsAreWaitedFor() {
    failProbe("s1", ErrorCode.UNAVAILABLE);
    failProbe("s2", ErrorCode.UNAVAILABLE);
    assertEquals(Set.of(), stopped.toAvoid(topology));
    stopped.recordHeartbeat("s1");
    assertEquals(Set.of("s2"), stopped.toAvoid(topology));
  }

  @Test
  void manyWritersShareOneProbe() {
    check("s1");
    check("s1");
    probes.getLast().complete(null);
    check("s1");
    assertEquals(1, probes.size());
  }
}
