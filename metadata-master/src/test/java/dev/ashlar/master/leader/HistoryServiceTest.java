package dev.ashlar.master.leader;

import static dev.ashlar.master.history.Points.START_MS;
import static dev.ashlar.master.history.Points.STEP_MS;
import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.master.config.Timing;
import dev.ashlar.master.leader.liveness.LivenessTracker;
import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.server.LocalReplicator;
import dev.ashlar.master.state.cluster.TimeSeriesTable;
import dev.ashlar.master.state.log.ContentLogCommand;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.store.KeyValueStore;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.capacity.HistoryPeriod;
import dev.ashlar.protocol.internal.capacity.HistoryPoint;
import dev.ashlar.protocol.message.ClusterStatus;
import java.lang.reflect.Proxy;
import java.util.List;
import org.junit.jupiter.api.Test;

class HistoryServiceTest {
  private final MemoryStore store = new MemoryStore();
  private String full = "";
  private final Metadata metadata =
      new Metadata(new LocalReplicator(store, 1), fillable(), RealWorld.INSTANCE, null);
  private long nowMs = START_MS;
  private long rebuiltBytes;

  private KeyValueStore fillable() {
    return (KeyValueStore)
        Proxy.newProxyInstance(
            getClass().getClassLoader(),
            new Class<?>[] {KeyValueStore.class},
            (_, method, arguments) ->
                method.getName().equals("full") ? full : method.invoke(store, arguments));
  }

  private HistoryService start(int level) throws AshlarException {
    metadata.proposeAndWait(
        new ContentLogCommand.InitAtLevel(
            new LogCommand.InitCluster(1, "mirror-1", 1, new byte[32]), level));
    return new HistoryService(
        metadata,
        new LivenessTracker(Timing.DEFAULT, metadata.reload(), () -> 0),
        () -> nowMs,
        () -> new ClusterStatus.Rebuild(false, 0, 0, 0, rebuiltBytes, 0, 0, 0, 0));
  }

  private void run(HistoryService history, int intervals) {
    for (int i = 0; i < intervals; i++) {
      nowMs += STEP_MS;
      history.run();
      history.run();
    }
  }

  private List<HistoryPoint> stored() {
    return metadata.read(t -> new TimeSeriesTable(t).points(HistoryPeriod.DAY, nowMs));
  }

  @Test
  void idleClusterShowsUnstoredPointsAndCausesNoCheckpoint() throws AshlarException {
    HistoryService history = start(FeatureLevel.LATEST);
    long changes = metadata.changes();
    run(history, 15);
    assertEquals(12, stored().size());
    assertEquals(16, history.history(HistoryPeriod.DAY).points().size());
    assertEquals(changes, metadata.changes());
  }

  @Test
  void eachRebuiltByteCountsOnce() throws AshlarException {
    HistoryService history = start(FeatureLevel.LATEST);
    rebuiltBytes = 100;
    run(history, 2);
    rebuiltBytes = 130;
    run(history, 1);
    rebuiltBytes = 137;
    assertEquals(
        List.of(100L, 0L, 30L), stored().stream().map(HistoryPoint::rebuiltBytes).toList());
    assertEquals(137, history.history(HistoryPeriod.YEAR).points().getFirst().rebuiltBytes());
  }

  @Test
  void fullStoreGetsNoPoints() throws AshlarException {
    HistoryService history = start(FeatureLevel.LATEST);
    full = "The store is full";
    run(history, 30);
    assertEquals(List.of(), stored());
    assertEquals(31, history.history(HistoryPeriod.DAY).points().size());
  }
}
