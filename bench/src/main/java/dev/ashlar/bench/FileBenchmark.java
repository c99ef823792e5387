package dev.ashlar.bench;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.FileReader;
import dev.ashlar.client.FileWriter;
import dev.ashlar.client.StageOptions;
import dev.ashlar.protocol.message.Attr;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.NullMarked;
import org.openjdk.jmh.annotations.Benchmark;
import org.openjdk.jmh.annotations.Fork;
import org.openjdk.jmh.annotations.Level;
import org.openjdk.jmh.annotations.Measurement;
import org.openjdk.jmh.annotations.OutputTimeUnit;
import org.openjdk.jmh.annotations.Param;
import org.openjdk.jmh.annotations.Scope;
import org.openjdk.jmh.annotations.Setup;
import org.openjdk.jmh.annotations.State;
import org.openjdk.jmh.annotations.Warmup;

/**
 * Durable puts and verified gets of whole files through the client library. Each thread has its own
 * file. Gets come from the servers' page cache.
 *
 * <p>{@code bin/ashlar bench jmh FileBenchmark -p bytes=16384 -t 8}
 */
@NullMarked
@State(Scope.Thread)
@OutputTimeUnit(TimeUnit.SECONDS)
@Warmup(iterations = 3, time = 2)
@Measurement(iterations = 5, time = 2)
@Fork(1)
@SuppressWarnings("NullAway.Init") // JMH calls setUp first
public class FileBenchmark {
  @Param({"16384", "67108864"})
  public int bytes;

  private final String name = UUID.randomUUID().toString();
  private AshlarFileSystem files;
  private ByteBuffer buffer;

  @Setup(Level.Trial)
  public void setUp(ClusterState cluster) throws IOException {
    files = cluster.files();
    buffer = ClusterState.randomBytes(bytes);
    put(new Transferred());
  }

  @Benchmark
  public void put(Transferred transferred) throws IOException {
    try (FileWriter writer =
        files.stage(Attr.ROOT, name, StageOptions.DEFAULT.withExpectedSize(bytes))) {
      var _ = writer.write(buffer.clear());
      transferred.add(writer.commit().size());
    }
  }

  @Benchmark
  public void get(Transferred transferred) throws IOException {
    try (FileReader reader = files.reader("/" + name)) {
      transferred.add(reader.read(0, buffer.clear()));
    }
  }
}
