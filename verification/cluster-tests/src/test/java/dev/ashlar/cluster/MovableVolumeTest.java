package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.World;
import dev.ashlar.testing.Seed;
import dev.ashlar.volume.VolumeConnection;
import dev.ashlar.volume.VolumeHost;
import dev.ashlar.volume.VolumeName;
import dev.ashlar.volume.Volumes;
import dev.ashlar.volume.internal.attachment.Claim;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The hand-over between the gateways of movable mappings. */
@Tag("extended")
class MovableVolumeTest {
  @TempDir static Path home;
  private static InProcessCluster cluster;
  private static AshlarFileSystem fs;
  private final Deque<AutoCloseable> opened = new ArrayDeque<>();
  private VolumeName name;

  @BeforeAll
  static void start() throws IOException {
    cluster = new InProcessCluster(home, 1, 3);
    cluster.start();
    fs = cluster.connect();
  }

  @AfterAll
  static void stop() {
    try (var _ = cluster) {
      fs.close();
    }
  }

  @BeforeEach
  void createVolume() throws IOException {
    name = VolumeName.parse("disk" + volumes(fs, RealWorld.INSTANCE).names().size());
    volumes(fs, RealWorld.INSTANCE).create(name, 1 << 20, "");
  }

  @AfterEach
  void close() throws Exception {
    while (!opened.isEmpty()) {
      opened.pop().close();
    }
  }

  private static Volumes volumes(AshlarFileSystem client, World world) {
    return new Volumes(client, world, "test", Duration.ofSeconds(30));
  }

  /**
   * @param polls false for a gateway that does not notice by itself that the volume has moved
   */
  private VolumeConnection map(boolean polls) throws IOException {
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
    AshlarFileSystem client = cluster.connect();
    opened.push(client);
    Volumes volumes = volumes(client, world);
    long claim = Claim.issue(client, volumes.identity(name), Seed.random()).number();
    VolumeConnection connection =
        new VolumeHost(volumes, 32 << 20, true).connectMovable(name, claim, 0, "guest");
    opened.push(connection);
    return connection;
  }

  private static void write(VolumeConnection connection, int value) throws IOException {
    connection.beforeChange();
    connection.device().write(0, ByteBuffer.wrap(new byte[] {(byte) value}));
  }

  private static int read(VolumeConnection connection) throws IOException {
    ByteBuffer value = ByteBuffer.allocate(1);
    connection.device().read(0, value);
    return value.get(0);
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
    assertFenced(() -> read(source));
    opened.pop().close(); // the lease is free again
    assertFenced(() -> write(source, 4));
    assertEquals(3, read(map(true)));
  }

  @Test
  void sourceThatHasNeverWrittenCannotTakeTheVolumeBack() throws Exception {
    VolumeConnection source = map(false);
    VolumeConnection target = map(true);
    write(target, 1);
    assertFenced(() -> write(source, 2));
    write(target, 3);
  }

  @Test
  void failedMigrationChangesNothing() throws Exception {
    VolumeConnection source = map(true);
    write(source, 1);
    assertEquals(1, read(map(true)));
    opened.pop().close();
    write(source, 2);
    assertFalse(source.revoked().isDone());
  }

  @Test
  void growthReachesAGatewayThatDoesNotWrite() throws Exception {
    VolumeConnection idle = map(true);
    volumes(fs, RealWorld.INSTANCE).resize(name, 2 << 20, false);
    InProcessCluster.await("the new size", () -> idle.device().size() == 2 << 20);
  }
}
