package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.client.FileWriter;
import dev.ashlar.client.StageOptions;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.CommitFiles;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.NullMarked;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A host that returns ends the work of its stand-ins, whose uncommitted blocks no longer count. */
@NullMarked
@Tag("extended")
class ReturningHostTest {
  /** More than one chunk of rs-4-2. */
  private static final int LARGE = (33 << 20) + 12_345;

  @TempDir Path dir;

  @Test
  void streamsThatWereWrittenToStandInsAreCommitted() throws IOException {
    byte[] small = FixtureFiles.bytes(1, 256 << 10);
    byte[] large = FixtureFiles.bytes(2, LARGE);
    try (InProcessCluster cluster = new InProcessCluster(dir, 1, 3).empty();
        AshlarFileSystem fs = cluster.connect()) {
      cluster.layout(3, "rs-4-2");
      cluster.suspectAfter(Duration.ofSeconds(2));
      cluster.start();
      cluster.stopServer(3);
      InProcessCluster.await("a group with two stand-ins", () -> standInsPerGroup(fs).contains(2L));
      try (FileWriter smallWriter = write(fs, "small", small);
          FileWriter largeWriter = write(fs, "large", large);
          FileWriter sparseWriter = write(fs, "sparse", small)) {
        cluster.start();
        InProcessCluster.await(
            "the end of all stand-ins", () -> standInsPerGroup(fs).equals(List.of(0L)));
        smallWriter.commit();
        largeWriter.commit();
        sparseWriter.skip(1_000); // commits the bytes before the hole
        sparseWriter.commit();
      }
      FixtureFiles.expect(fs, "small", small);
      FixtureFiles.expect(fs, "large", large);
      FixtureFiles.expect(fs, "sparse", Arrays.copyOf(small, small.length + 1_000));
      cluster.run("fsck", "--verify").mustSucceed();
    }
  }

  @Test
  void streamFailsIfItsChunkIsRejectedAgainAndAgain() throws IOException {
    try (InProcessCluster cluster = new InProcessCluster(dir, 1, 3).empty();
        InterceptedClient client = new InterceptedClient(ClientConfig.of(cluster.address()))) {
      cluster.start();
      AtomicInteger commits = new AtomicInteger();
      client.intercept((request, forward) -> {
        if (!(request instanceof CommitFiles commit)) {
          return forward.get();
        }
        commits.incrementAndGet();
        String slot = Integer.toString(commit.chunks().getFirst().index());
        return CompletableFuture.failedFuture(
            new AshlarException(ErrorCode.CONFLICT, "injected", ErrorReason.CHUNK_REJECTED, slot));
      });
      try (FileWriter writer = write(client.files(), "f", FixtureFiles.bytes(1, 256 << 10))) {
        assertEquals(
            ErrorCode.CONFLICT, assertThrows(AshlarException.class, writer::commit).code());
      }
      assertEquals(4, commits.get());
    }
  }

  private static FileWriter write(AshlarFileSystem fs, String name, byte[] content)
      throws AshlarException {
    FileWriter writer =
        fs.stage(Attr.ROOT, name, StageOptions.DEFAULT.withExpectedSize(content.length));
    writer.write(ByteBuffer.wrap(content));
    return writer;
  }

  /** The distinct numbers of stand-ins that the placement groups have. */
  private static List<Long> standInsPerGroup(AshlarFileSystem fs) throws AshlarException {
    return fs.admin().status().groups().stream()
        .map(group -> Arrays.stream(group.replacements()).filter(disk -> disk != 0).count())
        .distinct()
        .toList();
  }
}
