package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.FileWriter;
import dev.ashlar.client.StageOptions;
import dev.ashlar.protocol.message.Attr;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Calls {@link FileWriter#pause} at random offsets of an upload. */
@Tag("extended")
class PausedWriterTest {
  @ParameterizedTest
  @ValueSource(strings = {"rs-2-1", "rs-2-1-1024k"})
  void pausesKeepTheContentIntactEvenIfAServerStops(String policy, @TempDir Path dir)
      throws IOException {
    Random random = new Random(1);
    byte[] data = FixtureFiles.bytes(1, 24 << 20);
    try (InProcessCluster cluster = new InProcessCluster(dir, 1, 4);
        AshlarFileSystem fs = cluster.connect()) {
      cluster.start();
      StageOptions options = StageOptions.DEFAULT.withPolicy(policy).withExpectedSize(data.length);
      try (FileWriter writer = fs.stage(Attr.ROOT, "file", options)) {
        for (int at = 0; at < data.length; ) {
          int step = random.nextBoolean() ? (1 + random.nextInt(8)) << 17 : random.nextInt(900_000);
          int end = Math.min(data.length, (at + step) & (random.nextBoolean() ? -1 : -(1 << 17)));
          if (end > at) {
            writer.write(ByteBuffer.wrap(data, at, end - at));
            if (at <= data.length / 2 && end > data.length / 2) {
              cluster.stopServer(1);
            }
            at = end;
          }
          writer.pause();
          assertEquals(at, writer.size());
        }
        writer.commit();
      }
      FixtureFiles.expect(fs, "file", data);
    }
  }
}
