package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.cli.fill.UsedData;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.FileHandle;
import dev.ashlar.client.OpenMode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.ExtentRequest;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests {@code up --used} and {@code fill}. */
class UsedClusterTest {
  @TempDir private Path dir;

  @Test
  @Tag("extended")
  void usedClusterHasEveryKindOfContentAndDetectsAChangedByte() throws IOException {
    try (LocalCluster cluster = LocalCluster.startUsed(3, 2, "rs-4-2");
        AshlarFileSystem fs = cluster.connect()) {
      assertEquals(UsedData.PERCENT, UsedData.percentFull(fs.statfs()), 2);
      List<ClusterStatus.Disk> disks = fs.admin().status().disks();
      assertEquals(6, disks.size());
      assertEquals(3, disks.stream().map(ClusterStatus.Disk::capacityBytes).distinct().count());
      assertTrue(disks.stream().allMatch(disk -> disk.blocks() > 0), disks::toString);
      List<ExtentReply.FileContent> small =
          fs.admin().scanContent(ExtentRequest.ScanContent.all(1_000)).files().stream()
              .filter(file -> file.path().startsWith("/used/small/"))
              .toList();
      long chunks =
          small.stream().map(file -> file.chunks().getFirst().place().chunk()).distinct().count();
      assertTrue(2 * chunks < small.size(), chunks + " chunks hold " + small.size() + " files");
      cluster.run("stat", "/.volumes/used-1@round-5").mustSucceed();
      assertEquals(1, cluster.run("stat", "/.volumes/used-1@round-2").exit());
      cluster.run("fill", "--verify").mustSucceed();

      FileHandle file = fs.open(fs.resolve("/used/large/0/7").attr().inode(), OpenMode.WRITE);
      var _ = fs.write(file, 1_000, ByteBuffer.allocate(8));
      fs.release(file);
      Shell.Result changed = cluster.run("fill", "--verify");
      assertEquals(1, changed.exit());
      assertTrue(changed.err().contains("/used/large/0/7 differs"), changed::err);

      assertEquals(2, cluster.run("fill", "--verify", "--remove").exit());
      cluster.run("fill", "--remove").mustSucceed();
      assertEquals(1, cluster.run("fill", "--verify").exit());
      cluster.run("mkdir", "/buckets/used").mustSucceed();
      assertTrue(cluster.run("fill", "--force").err().contains("/buckets/used exists"));
      cluster.run("rm", "-r", "/buckets/used").mustSucceed();
      cluster.run("fill", "--percent", "10", "--seed", "2", "--force").mustSucceed();
      UsedData.open(fs, RealWorld.INSTANCE).verify();
    }
  }

  /** The smallest disks limit a code that needs all of them, but not one with less parity. */
  @Test
  @Tag("slow")
  void usedClusterWithoutASpareDiskIsNotOverfilled() throws IOException {
    try (LocalCluster cluster = LocalCluster.startUsed(6, 1, "rs-4-2", "--capacity", "256m");
        AshlarFileSystem fs = cluster.connect()) {
      assertEquals(UsedData.PERCENT, UsedData.percentFull(fs.statfs()), 2);
    }
  }

  @Test
  @Tag("slow")
  void fillSparesOtherDataAndAnInterruptedFillCanBeRemoved() throws IOException {
    try (LocalCluster cluster = LocalCluster.start(1, 3, "rs-2-1", "--capacity", "64m");
        AshlarFileSystem fs = cluster.connect()) {
      var _ = fs.mkdirs("/buckets", 0755);
      String file = Files.writeString(dir.resolve("file"), "the only copy").toString();
      cluster.run("put", file, "/buckets/mine").mustSucceed();
      Shell.Result refused = cluster.run("fill", "--percent", "1");
      assertEquals(1, refused.exit());
      assertTrue(refused.err().contains("which is not from 'ashlar fill'"), refused::err);
      assertEquals(1, cluster.run("stat", "/used").exit());

      cluster.run("quota", "set", "/buckets", "--files", "8").mustSucceed();
      assertTrue(cluster.run("fill", "--percent", "1", "--force").err().contains("quota"));
      assertTrue(cluster.run("fill", "--force").err().contains("'ashlar fill --remove'"));

      cluster.run("put", file, "/used/mine").mustSucceed();
      assertTrue(cluster.run("fill", "--remove").err().contains("/used/mine"));
      cluster.run("fill", "--remove", "--force").mustSucceed();
      assertEquals(1, cluster.run("stat", "/used").exit());
      assertEquals(1, cluster.run("stat", "/buckets/used").exit());
      cluster.run("stat", "/buckets/mine").mustSucceed();
    }
  }
}
