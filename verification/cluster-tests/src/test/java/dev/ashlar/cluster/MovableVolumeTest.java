package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.message.AttachmentRow;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.hosting.VolumeConnection;
import dev.ashlar.volume.hosting.VolumeHost;
import dev.ashlar.volume.lifecycle.VolumeService;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.time.Duration;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The hand-over between the gateways of movable mappings. */
@Tag("extended")
class MovableVolumeTest extends VolumeClusterFixture {
  private VolumeRef name;

  @BeforeEach
  void createVolume() throws IOException {
    name = VolumeRef.parse("disk" + volumes.names().size());
    volumes.create(name, 1 << 20, "");
  }

  /**
   * @param polls false for a gateway that does not notice by itself that the volume has moved
   */
  private VolumeConnection map(boolean polls) throws Exception {
    World world =
        (World)
            Proxy.newProxyInstance(
                getClass().getClassLoader(),
                new Class<?>[] {World.class},
                (_, method, arguments) ->
                    !polls
                            && method.getName().equals("startLight")
                            && arguments[0].toString().startsWith("volume-watch")
                        ? null
                        : method.invoke(RealWorld.INSTANCE, arguments));
    VolumeService gateway =
        new VolumeService(own(cluster.connect()), world, "test", Duration.ofSeconds(30));
    return own(
        VolumeClients.map(
            gateway, new VolumeHost(gateway, 32 << 20, true), name, AttachmentRow.Mode.MOVABLE, 0));
  }

  private static void assertFenced(Executable call) {
    assertEquals(ErrorCode.LEASE_LOST, assertThrows(AshlarException.class, call).code());
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void firstWriteOfTheTargetFencesTheSourceForGood(boolean sourcePolls) throws Exception {
    VolumeConnection source = map(sourcePolls);
    VolumeConnection target = map(true);
    write(source, 1);
    assertEquals(1, read(target));
    write(source, 2);
    assertEquals(2, read(target));
    write(target, 3);
    if (sourcePolls) {
      InProcessCluster.await("the source's end", source.revoked()::isDone);
      assertFenced(() -> read(source));
    }
    closeNewest(); // the lease is free again
    assertFenced(() -> write(source, 4));
    assertEquals(3, read(map(true)));
  }

  @Test
  void sourceThatHasNeverWrittenCannotTakeTheVolumeBack() throws Exception {
    VolumeConnection source = map(false);
    VolumeConnection target = map(true);
    write(target, 1);
    assertThrows(AshlarException.class, () -> write(source, 2));
    assertFenced(() -> read(source));
    write(target, 3);
  }

  @Test
  void failedMigrationChangesNothing() throws Exception {
    VolumeConnection source = map(true);
    write(source, 1);
    assertEquals(1, read(map(true)));
    closeNewest();
    write(source, 2);
    assertFalse(source.revoked().isDone());
  }

  @Test
  void growthReachesAGatewayThatDoesNotWrite() throws Exception {
    VolumeConnection idle = map(true);
    volumes.resize(name, 2 << 20, false);
    InProcessCluster.await("the new size", () -> idle.device().size() == 2 << 20);
  }
}
