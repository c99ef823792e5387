package dev.ashlar.master.leader.content;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.server.LocalReplicator;
import dev.ashlar.master.state.MetadataState;
import dev.ashlar.master.state.RecordedLog;
import dev.ashlar.master.state.log.ContentLogCommand;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.migration.Migration;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.UsageLedger;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.master.store.ReadTxn;
import dev.ashlar.master.store.WriteTxn;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.RealWorld;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class MigratorTest {
  private static MemoryStore replayed(String log) throws Exception {
    MemoryStore store = new MemoryStore();
    try (WriteTxn txn = store.write()) {
      RecordedLog.replay(log, new MetadataState(), txn);
      txn.commit();
    }
    return store;
  }

  private static Metadata leaderOf(MemoryStore store) {
    return new Metadata(new LocalReplicator(store, 1), store, RealWorld.INSTANCE, null);
  }

  /** It dies once its first entry is applied. */
  private static Metadata dyingLeaderOf(MemoryStore store) {
    LocalReplicator log =
        new LocalReplicator(store, 1) {
          @Override
          public CompletableFuture<byte[]> propose(byte[] command) {
            return super.propose(command)
                .thenCompose(_ ->
                    CompletableFuture.failedFuture(new AshlarException(ErrorCode.RETRY, "killed")));
          }
        };
    return new Metadata(log, store, RealWorld.INSTANCE, null);
  }

  private static boolean migrate(Metadata metadata) throws AshlarException {
    return new Migrator(metadata, _ -> FeatureLevel.LATEST).advance();
  }

  private static List<String> rows(MemoryStore store) {
    List<String> rows = new ArrayList<>();
    try (ReadTxn txn = store.read()) {
      txn.scan(
          new byte[] {0},
          null,
          (key, value) ->
              rows.add(HexFormat.of().formatHex(key) + "=" + HexFormat.of().formatHex(value)));
    }
    return rows;
  }

  @ParameterizedTest
  @ValueSource(strings = {"1", "5-lock", "6-versions"})
  void leadersThatDieAtEveryStepReachTheSameState(String log) throws Exception {
    try (MemoryStore calm = replayed(log);
        MemoryStore troubled = replayed(log)) {
      Metadata metadata = leaderOf(calm);
      assertTrue(migrate(metadata));
      assertEquals(FeatureLevel.LATEST, metadata.level());
      assertEquals(0, (int) metadata.read(t -> t.unmigratedChunks(1)));
      assertEquals(UsageLedger.COUNTED, (long) metadata.read(UsageLedger::cursor));

      for (int i = 0; i < 100 && leaderOf(troubled).read(Migration::next).isPresent(); i++) {
        assertThrows(AshlarException.class, () -> migrate(dyingLeaderOf(troubled)));
      }
      assertEquals(rows(calm), rows(troubled));
    }
  }

  @Test
  void unfinishedDeletionOfTheFirstReleaseEnds() throws Exception {
    try (MemoryStore store = replayed("1")) {
      byte[] orphan = Table.ORPHANS.key(1_000_000);
      try (WriteTxn txn = store.write()) {
        txn.put(orphan, new byte[0]);
        txn.commit();
      }
      Metadata metadata = leaderOf(store);
      assertTrue(migrate(metadata));
      assertEquals(List.of(), metadata.read(t -> t.keys(orphan, 1)));
    }
  }

  @Test
  void nothingChangesUntilAllMastersAreUpdated() throws Exception {
    try (MemoryStore store = replayed("6-versions")) {
      List<String> before = rows(store);
      Migrator migrator = new Migrator(leaderOf(store), _ -> FeatureLevel.PREVIOUS);
      assertFalse(migrator.advance());
      String reason = migrator.refusal().orElseThrow().getMessage();
      assertTrue(reason.contains("master m1 runs an older version"), reason);
      assertEquals(before, rows(store));
    }
  }

  @Test
  void clusterOfThePreviousReleaseKeepsItsLevelSoThatItCanGoBack() throws Exception {
    try (MemoryStore store = new MemoryStore()) {
      Metadata metadata = leaderOf(store);
      metadata.proposeAndWait(
          new ContentLogCommand.InitAtLevel(
              new LogCommand.InitCluster(1, "mirror-1", 1, new byte[32]), FeatureLevel.PREVIOUS));
      Migrator migrator = new Migrator(metadata, _ -> FeatureLevel.LATEST);
      assertTrue(migrator.advance());
      assertEquals(Optional.empty(), migrator.refusal());
      assertEquals(FeatureLevel.PREVIOUS, metadata.level());
    }
  }
}
