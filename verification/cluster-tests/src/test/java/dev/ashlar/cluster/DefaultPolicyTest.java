package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.files.AshlarFiles;
import dev.ashlar.files.FileOption;
import dev.ashlar.torture.Await;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Data follows a default that has grown, and loses its redundancy only by force. */
@Tag("extended")
class DefaultPolicyTest {
  @TempDir Path dir;

  private Shell.Result run(LocalCluster cluster, String line) throws IOException {
    return cluster.run(line.replace("DIR", dir.toString()).split(" ", -1));
  }

  @Test
  void onlyTheDataWithoutAChosenPolicyFollows() throws Exception {
    byte[] content = FixtureFiles.bytes(1, 1 << 20);
    Files.write(dir.resolve("file"), content);
    try (LocalCluster cluster = LocalCluster.embedded(3, "mirror-2", Map.of());
        AshlarFileSystem fs = cluster.connect()) {
      run(cluster, "policy default mirror-1 --force").mustSucceed();
      run(cluster, "mkdir -p /a/b").mustSucceed();
      try (AshlarFiles files = AshlarFiles.connect(cluster.address())) {
        var _ = files.create("/a/api", content, FileOption.policy("mirror-1"));
      }
      for (String line :
          List.of(
              "put DIR/file /a/b/plain",
              "put DIR/file /a/put --policy mirror-1",
              "put DIR/file /a/set",
              "policy set /a/set mirror-1",
              "mkdir --policy mirror-1 /scratch",
              "put DIR/file /scratch/below",
              "volume import DIR/file plain --format raw",
              "volume snapshot plain@s",
              "volume import DIR/file chosen --format raw --policy mirror-1",
              "policy default mirror-2 --reencode",
              "policy default rs-2-1 --reencode",
              "put DIR/file /z")) {
        run(cluster, line).mustSucceed();
      }
      for (String path : List.of("/a/b/plain", "/.volumes/plain", "/.volumes/plain@s")) {
        Await.until(
            path + " to follow",
            Duration.ofMinutes(3),
            () -> {
              var file = fs.internal().usage(fs.resolve(path).attr().inode());
              return file.attr().policy().equals("rs-2-1") && file.usage().foreignBytes() == 0;
            });
      }
      for (String path :
          List.of("/a/api", "/a/put", "/a/set", "/scratch/below", "/.volumes/chosen")) {
        assertEquals("mirror-1", fs.resolve(path).attr().policy(), path);
      }
      run(cluster, "volume export plain@s DIR/back").mustSucceed();
      assertArrayEquals(content, Files.readAllBytes(dir.resolve("back")));

      for (String target : List.of("-r /a", "/a/b/plain")) {
        Shell.Result refused = run(cluster, "policy set " + target + " mirror-1");
        assertTrue(refused.exit() == 1 && refused.err().contains("--force"), refused::toString);
      }
      assertEquals("rs-2-1", fs.resolve("/a/b/plain").attr().policy());
      run(cluster, "policy set -r /a mirror-1 --force").mustSucceed();
    }
  }
}
