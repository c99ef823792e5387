package dev.ashlar.bench;

import dev.ashlar.protocol.RealWorld;
import dev.ashlar.volume.attachment.AttachedVolume;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.engine.VolumeConfig;
import dev.ashlar.volume.lifecycle.VolumeService;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Random;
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
 * Aligned I/O at random offsets of a fully written volume, without NBD. Each thread has its own
 * volume.
 *
 * <p>{@code bin/ashlar bench jmh VolumeBenchmark -p bytes=4096}
 */
@NullMarked
@State(Scope.Thread)
@OutputTimeUnit(TimeUnit.SECONDS)
@Warmup(iterations = 3, time = 2)
@Measurement(iterations = 5, time = 2)
@Fork(1)
@SuppressWarnings("NullAway.Init") // JMH calls setUp first
public class VolumeBenchmark {
  private static final int MIB = 1 << 20;

  @Param({"4096", "1048576"})
  public int bytes;

  @Param("256")
  public int volumeMib;

  private final Random random = new Random(1);
  private AttachedVolume volume;
  private ByteBuffer buffer;

  @Setup(Level.Trial)
  public void setUp(ClusterState cluster) throws IOException {
    VolumeService volumes =
        new VolumeService(
            cluster.files(), RealWorld.INSTANCE, "ashlar bench", Duration.ofMinutes(1));
    VolumeRef name = VolumeRef.parse(UUID.randomUUID().toString());
    volumes.create(name, (long) volumeMib * MIB, cluster.policy);
    try (AttachedVolume filling = volumes.attach(name, () -> VolumeConfig.DEFAULT_MEMORY_BYTES)) {
      ByteBuffer content = ClusterState.randomBytes(MIB);
      for (long offset = 0; offset < filling.size(); offset += MIB) {
        filling.write(offset, content.clear());
      }
      filling.flush();
    }
    // Attached again, so that no read is served from the write buffer.
    volume = volumes.attach(name, () -> VolumeConfig.DEFAULT_MEMORY_BYTES);
    cluster.closeAtEnd(volume);
    buffer = ClusterState.randomBytes(bytes);
  }

  @Benchmark
  public void read(Transferred transferred) throws IOException {
    volume.read(nextOffset(), buffer.clear());
    transferred.add(bytes);
  }

  /** Buffered writes: the volume writes back when its memory is full. */
  @Benchmark
  public void write(Transferred transferred) throws IOException {
    volume.write(nextOffset(), buffer.clear());
    transferred.add(bytes);
  }

  @Benchmark
  public void writeAndFlush(Transferred transferred) throws IOException {
    write(transferred);
    volume.flush();
  }

  private long nextOffset() {
    return random.nextLong(volume.size() / bytes) * bytes;
  }
}
