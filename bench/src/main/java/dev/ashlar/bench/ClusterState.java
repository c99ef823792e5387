package dev.ashlar.bench;

import dev.ashlar.cli.process.NettyDefaults;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.volume.attachment.AttachedVolume;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CopyOnWriteArrayList;
import org.jspecify.annotations.NullMarked;
import org.openjdk.jmh.annotations.Level;
import org.openjdk.jmh.annotations.Param;
import org.openjdk.jmh.annotations.Scope;
import org.openjdk.jmh.annotations.Setup;
import org.openjdk.jmh.annotations.State;
import org.openjdk.jmh.annotations.TearDown;

/** A temporary cluster of separate processes, with a client, for one JMH trial. */
@NullMarked
@State(Scope.Benchmark)
@SuppressWarnings("NullAway.Init") // JMH calls start first
public class ClusterState {
  @Param("rs-4-2")
  public String policy;

  @Param("3")
  public int masters;

  @Param("6")
  public int servers;

  @Param("7920")
  public int port;

  private final List<AttachedVolume> volumes = new CopyOnWriteArrayList<>();

  private BenchCluster cluster;
  private AshlarFileSystem files;

  @Setup(Level.Trial)
  public void start() throws IOException {
    NettyDefaults.apply();
    Path directory = Files.createTempDirectory("ashlar-bench");
    directory.toFile().deleteOnExit();
    String program = System.getProperty("ashlar.program", "bin/ashlar");
    cluster =
        BenchCluster.start(
            Settings.ofCluster(
                program, directory.resolve("cluster"), masters, servers, policy, port));

    files = cluster.connect();
  }

  AshlarFileSystem files() {
    return files;
  }

  /** JMH may tear this state down before that of another thread, so the volumes are closed here. */
  void closeAtEnd(AttachedVolume volume) {
    volumes.add(volume);
  }

  @TearDown(Level.Trial)
  public void stop() throws IOException {
    for (AttachedVolume volume : volumes) {
      volume.close();
    }
    files.close();
    cluster.close();
  }

  static ByteBuffer randomBytes(int count) {
    byte[] bytes = new byte[count];
    new Random(1).nextBytes(bytes);
    return ByteBuffer.allocateDirect(count).put(bytes).flip();
  }
}
