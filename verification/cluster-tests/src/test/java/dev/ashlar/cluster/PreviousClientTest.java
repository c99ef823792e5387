package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.FeatureLevel;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A rolling upgrade needs the client of the previous release to work with the new servers. */
@Tag("extended")
final class PreviousClientTest {
  @TempDir Path dir;

  @Test
  void worksBeforeAndAfterTheUpgrade() throws IOException {
    String jars = Releases.jars("0.7.0");
    StoredCluster.unpack("level-7", dir, false);
    try (InProcessCluster cluster = new InProcessCluster(dir, 1, 3).empty();
        AshlarFileSystem fs = cluster.connect()) {
      cluster.start();
      writeAndRead(jars, cluster, fs, FeatureLevel.PREVIOUS);
      StoredCluster.run(cluster, "upgrade");
      writeAndRead(jars, cluster, fs, FeatureLevel.LATEST);
    }
  }

  private void writeAndRead(String jars, InProcessCluster cluster, AshlarFileSystem fs, int level)
      throws IOException {
    assertEquals(level, fs.featureLevel());
    byte[] content = FixtureFiles.bytes(level, 1 << 20);
    Path local = Files.createDirectory(dir.resolve("local" + level));
    Files.write(local.resolve("in"), content);
    fs.mkdirs("/n" + level, 0755);
    String script =
        """
        put LOCAL/in /NAME/file
        snapshot create /NAME@s
        get /NAME/.snapshots/s/file LOCAL/file
        volume import LOCAL/in NAME
        volume snapshot NAME@s
        volume export NAME@s LOCAL/image
        """;
    for (String line : script.lines().toList()) {
      String command =
          line.replace("NAME", "n" + level).replace("LOCAL", local.toString())
              + " --cluster="
              + cluster.address();
      Releases.java(jars, Releases.MAIN, command.split(" ", -1)).mustSucceed();
    }
    assertArrayEquals(content, Files.readAllBytes(local.resolve("file")));
    assertArrayEquals(content, Files.readAllBytes(local.resolve("image")));
    FixtureFiles.expect(fs, "n" + level + "/file", content);
  }
}
