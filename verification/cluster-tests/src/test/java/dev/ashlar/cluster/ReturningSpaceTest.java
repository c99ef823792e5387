package dev.ashlar.cluster;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.FileWriter;
import dev.ashlar.client.StageOptions;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ClusterStatus;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The space of abandoned and deleted chunks is available to the writes that follow. */
@Tag("slow")
class ReturningSpaceTest {
  private static final int MIB = 1 << 20;

  @TempDir Path dir;

  @Test
  void aWriteWaitsForTheSpaceOfADeletedFile() throws Exception {
    try (InProcessCluster cluster = new InProcessCluster(dir, 1, 1).empty();
        AshlarFileSystem fs = cluster.connect()) {
      cluster.layout(1, "mirror-1");
      cluster.diskBytes(128 * MIB);
      cluster.start();
      // The leader allocates the last chunk while it still sees room, so nothing is refused yet.
      FixtureFiles.put(fs, "old", FixtureFiles.bytes(1, (int) freeBytes(fs) - 22 * MIB), "");
      FixtureFiles.put(fs, "last", FixtureFiles.bytes(2, 7 * MIB), "");
      InProcessCluster.await("the disk to be full", () -> freeBytes(fs) < 16 * MIB);

      byte[] content = FixtureFiles.bytes(3, 24 * MIB);
      fs.unlink(Attr.ROOT, "old");
      FixtureFiles.put(fs, "new", content, "");

      FixtureFiles.expect(fs, "new", content);
    }
  }

  @Test
  void aStreamThatChangesItsCodeFreesItsAbandonedChunkBeforeItEnds() throws Exception {
    try (InProcessCluster cluster = new InProcessCluster(dir, 1, 3).empty();
        AshlarFileSystem fs = cluster.connect()) {
      cluster.start();
      byte[] content = FixtureFiles.bytes(1, 11 * MIB); // fits into a write buffer
      int first = 10 * MIB;
      try (FileWriter writer = fs.stage(Attr.ROOT, "file", StageOptions.DEFAULT)) {
        writer.write(ByteBuffer.wrap(content, 0, first));
        writer.pause();
        InProcessCluster.await("a block of the chunk", () -> firstDisk(fs).usedBytes() > 4 * MIB);

        cluster.stopServer(3);
        InProcessCluster.await(
            "the leader to miss the server, so that it offers no other group",
            () -> fs.admin().status().disks().stream().anyMatch(d -> !d.state().equals("up")));
        writer.write(ByteBuffer.wrap(content).position(first));
        writer.pause(); // notices the failure, and takes the data back into memory

        InProcessCluster.await("the block's deletion", () -> firstDisk(fs).usedBytes() < 2 * MIB);
        var _ = writer.commit();
      }
      FixtureFiles.expect(fs, "file", content);
    }
  }

  private static long freeBytes(AshlarFileSystem fs) throws AshlarException {
    return firstDisk(fs).freeBytes();
  }

  private static ClusterStatus.Disk firstDisk(AshlarFileSystem fs) throws AshlarException {
    return fs.admin().status().disks().stream()
        .filter(disk -> disk.server().equals("server-1"))
        .findFirst()
        .orElseThrow();
  }
}
