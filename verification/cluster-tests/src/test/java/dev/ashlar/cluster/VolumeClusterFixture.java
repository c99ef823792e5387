package dev.ashlar.cluster;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.volume.hosting.VolumeConnection;
import dev.ashlar.volume.lifecycle.VolumeService;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;

/** Gives a test class a cluster of its own, with a client and its volumes. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
abstract class VolumeClusterFixture {
  InProcessCluster cluster;
  AshlarFileSystem fs;
  VolumeService volumes;

  private final Deque<AutoCloseable> opened = new ArrayDeque<>();

  /** Changes the cluster before it starts. */
  void configure() throws IOException {}

  @BeforeAll
  void startCluster(@TempDir Path home) throws IOException {
    cluster = new InProcessCluster(home, 1, 3);
    configure();
    cluster.start();
    fs = cluster.connect();
    volumes = new VolumeService(fs, RealWorld.INSTANCE, "test", Duration.ofSeconds(30));
  }

  @AfterAll
  void stopCluster() {
    try (var _ = cluster) {
      if (fs != null) {
        fs.close();
      }
    }
  }

  /** Closes a resource after the test. */
  <T extends AutoCloseable> T own(T resource) {
    opened.push(resource);
    return resource;
  }

  void closeNewest() throws Exception {
    opened.pop().close();
  }

  @AfterEach
  void closeOwned() throws Exception {
    while (!opened.isEmpty()) {
      closeNewest();
    }
  }

  /** Sets the first byte of a volume. */
  static void write(VolumeConnection connection, int value) throws AshlarException {
    connection.beforeChange();
    connection.device().write(0, ByteBuffer.wrap(new byte[] {(byte) value}));
  }

  static int read(VolumeConnection connection) throws AshlarException {
    ByteBuffer value = ByteBuffer.allocate(1);
    connection.device().read(0, value);
    return value.get(0);
  }
}
