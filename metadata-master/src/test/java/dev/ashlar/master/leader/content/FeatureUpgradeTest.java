package dev.ashlar.master.leader.content;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.server.LocalReplicator;
import dev.ashlar.master.state.log.ContentLogCommand;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.message.Command;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

final class FeatureUpgradeTest {
  private static final FeatureUpgrade.Masters UPDATED = _ -> FeatureLevel.LATEST;

  private final MemoryStore store = new MemoryStore();
  private final Metadata metadata =
      new Metadata(new LocalReplicator(store, 1), store, RealWorld.INSTANCE, null);
  private long now;
  private final FeatureUpgrade upgrade = new FeatureUpgrade(metadata, () -> now);

  @BeforeEach
  void clusterOfThePreviousRelease() throws AshlarException {
    metadata.proposeAndWait(
        new ContentLogCommand.InitAtLevel(
            new LogCommand.InitCluster(1, "mirror-1", 1, new byte[32]), FeatureLevel.PREVIOUS));
    metadata.proposeAndWait(new LogCommand.RegisterServer("s1", "s1:1", "", 0));
  }

  private void refused(String reason, FeatureUpgrade.Masters masters, String... ignored) {
    String message =
        assertThrows(AshlarException.class, () -> upgrade.raise(List.of(ignored), masters))
            .getMessage();
    assertTrue(message.contains(reason), message);
    assertEquals(FeatureLevel.PREVIOUS, metadata.level());
  }

  @Test
  void theLevelRisesOnlyOnceEveryServerSupportsIt() throws AshlarException {
    refused("not heard from s1", UPDATED);
    upgrade.reported("s1", FeatureLevel.PREVIOUS);
    refused("s1 runs an older version", UPDATED, "s1");
    upgrade.reported("s1", FeatureLevel.LATEST);
    refused("m1 runs an older version", _ -> FeatureLevel.PREVIOUS);
    refused(
        "m1 is unreachable",
        _ -> {
          throw new AshlarException(ErrorCode.UNAVAILABLE, "down");
        });
    upgrade.raise(List.of(), UPDATED);
    assertEquals(FeatureLevel.LATEST, metadata.level());
  }

  @Test
  void aChunkServerBeforeThePreviousReleaseIsRefusedAndNamed() {
    AshlarException e =
        assertThrows(
            AshlarException.class, () -> upgrade.reported("s1", FeatureLevel.PREVIOUS - 1));
    assertTrue(e.getMessage().startsWith("Chunk server s1 runs a release before"), e::getMessage);
    assertEquals("SERVER_OUTDATED", upgrade.healthReasons().getFirst().code());
  }

  @Test
  void aSilentChunkServerMustBeIgnoredByName() throws AshlarException {
    upgrade.reported("s1", FeatureLevel.LATEST);
    now += TimeUnit.MINUTES.toNanos(1);
    refused("s1 is not reporting", UPDATED);
    refused("no chunk server named 's2'", UPDATED, "s2");
    upgrade.raise(List.of("s1"), UPDATED);
    assertEquals(FeatureLevel.LATEST, metadata.level());
  }

  @Test
  void healthNamesAServerThatReturnsWithAnOlderVersion() throws AshlarException {
    upgrade.reported("s1", FeatureLevel.PREVIOUS);
    assertEquals(List.of(), upgrade.healthReasons());
    upgrade.reported("s1", FeatureLevel.LATEST);
    upgrade.raise(List.of(), UPDATED);
    assertEquals(List.of(), upgrade.healthReasons());
    upgrade.reported("s1", FeatureLevel.LATEST - 1);
    assertEquals("SERVER_OUTDATED", upgrade.healthReasons().getFirst().code());
    now += TimeUnit.MINUTES.toNanos(1);
    assertEquals(List.of(), upgrade.healthReasons());
  }

  @Test
  void newCommandsStayOutOfTheLogUntilTheLevelRises() {
    var guarded = new Command.Guarded(List.of(), new Command.Unlink(1, "a"));
    AshlarException e =
        assertThrows(
            AshlarException.class,
            () -> metadata.proposeAndWait(new LogCommand.ClientCommand(1, 1, 0, guarded, "")));
    assertTrue(e.getMessage().contains("ashlar upgrade"), e::getMessage);
  }
}
