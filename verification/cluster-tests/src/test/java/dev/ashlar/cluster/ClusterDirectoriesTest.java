package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.replication.Restorer;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Restoring a snapshot of the root does not touch the system directories of CSI, volumes and S3.
 */
@Tag("extended")
class ClusterDirectoriesTest {
  private static final List<String> SYSTEM_DIRECTORIES =
      List.of("/.csi/directories", "/.volumes", "/buckets/.s3-uploads");

  @TempDir Path dir;
  private InProcessCluster cluster;
  private AshlarFileSystem fs;

  @BeforeEach
  void start() throws IOException {
    cluster = new InProcessCluster(dir, 1, 3).empty(); // the test lists the root and the volumes
    cluster.start();
    fs = cluster.connect();
  }

  @AfterEach
  void stop() {
    fs.close();
    cluster.close();
  }

  private long mkdirs(String path) throws AshlarException {
    return fs.mkdirs(path, 0755).inode();
  }

  private List<String> list(String path) throws AshlarException {
    return fs.stream(fs.resolve(path).attr().inode()).map(MasterReply.Entry::name).toList();
  }

  private void restore(TreeReply.Snapshot snapshot, String... path) throws IOException {
    Restorer.restore(fs, RealWorld.INSTANCE, snapshot, List.of(path), _ -> {});
  }

  @Test
  void restoringTheRootSkipsSystemDirectories() throws IOException {
    for (String directory : SYSTEM_DIRECTORIES) {
      mkdirs(directory + "/old");
    }
    mkdirs("/moved/inner");
    mkdirs("/.csi/directories/claim/lost");
    TreeReply.Snapshot snapshot = fs.snapshots().create(Attr.ROOT, "s");
    for (String directory : SYSTEM_DIRECTORIES) {
      fs.rmdir(mkdirs(directory), "old");
      fs.snapshots().create(mkdirs(directory + "/new"), "own");
    }
    long claim = mkdirs("/.csi/directories/claim");
    fs.rmdir(claim, "lost");
    fs.rename(Attr.ROOT, "moved", claim, "moved", true, false);
    mkdirs("/added");

    restore(snapshot);
    assertEquals(List.of(".csi", ".volumes", "buckets", "moved"), list("/"));
    assertEquals(List.of("inner"), list("/moved"));
    assertEquals(List.of("claim", "new"), list("/.csi/directories"));
    assertEquals(List.of("moved"), list("/.csi/directories/claim"));
    assertEquals(List.of("new"), list("/.volumes"));
    assertEquals(List.of("new"), list("/buckets/.s3-uploads"));

    assertEquals(
        ErrorCode.INVALID,
        assertThrows(AshlarException.class, () -> restore(snapshot, ".csi")).code());
    restore(snapshot, ".csi", "directories", "claim");
    assertEquals(List.of("lost"), list("/.csi/directories/claim"));
  }
}
