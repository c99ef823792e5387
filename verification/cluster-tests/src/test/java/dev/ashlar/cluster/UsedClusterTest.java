package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.FileHandle;
import dev.ashlar.client.OpenMode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.volume.internal.used.UsedData;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests {@code up --used} and {@code fill}. */
class UsedClusterTest {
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
      assertTrue(cluster.run("fill").err().contains("/buckets/used exists"));
      cluster.run("rm", "-r", "/buckets/used").mustSucceed();
      cluster.run("fill", "--percent", "10", "--seed", "2").mustSucceed();
      UsedData.open(fs, RealWorld.INSTANCE).verify();
    }
  }
}
