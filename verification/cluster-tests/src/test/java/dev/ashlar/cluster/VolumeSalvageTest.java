package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.torture.Await;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.NullMarked;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Two disks fail: one volume loses the end of its log, another a part of every stripe. */
@NullMarked
@Tag("slow")
class VolumeSalvageTest {
  @Test
  void lossAffectsOnlyTheLostBlocks(@TempDir Path dir) throws IOException {
    VolumeRig.requireClients();
    try (LocalCluster cluster = LocalCluster.start(1, 4, "mirror-3");
        AshlarFileSystem fs =
            AshlarFileSystem.connect(ClientConfig.of(List.of(cluster.address())));
        VolumeRig rig = new VolumeRig(cluster, dir)) {
      rig.sh("head -c 8M /dev/urandom > image");
      rig.volume("import ./image striped --policy rs-3-1");
      rig.volume("import ./image disk");
      assertTrue(rig.volume("salvage disk --yes").contains("lost nothing"));
      fs.setPolicy(fs.resolve("/.volumes/disk").attr().inode(), "mirror-2");
      rig.volume("resize disk 9m");
      // A snapshot of the volume itself would be absorbed, which changes the end of the log.
      cluster.run("snapshot", "create", "/.volumes@old").mustSucceed();
      failDisksOfLastChunk(cluster, fs, fs.resolve("/.volumes/disk").attr());

      Await.until(
          "fsck describes the volumes",
          VolumeRig.LIMIT,
          () -> {
            String found = cluster.run("fsck").out();
            return found.contains("volume disk: Recent writes are lost")
                && found.contains("volume disk@old: Recent writes are lost")
                && found.contains("volume striped: ");
          });
      assertEquals(3, rig.volume("list").lines().filter(l -> !l.startsWith("busy")).count());
      assertTrue(rig.volume("info disk").contains("Damage:"));
      rig.sh("echo previous > earlier");
      rig.volumeFails("export disk ./earlier", 1, "--earlier-state");
      rig.sh("echo previous | cmp - earlier");
      Shell.Result export =
          rig.tryVolume("export --earlier-state disk ./earlier", new byte[0]).mustSucceed();
      assertTrue(export.err().contains("earlier consistent state"), export.err());
      rig.volumeFails("export --skip-errors striped ./readable", 1, "lost");
      VolumeRig.Job gateway = rig.gateway("a");
      rig.sh(
          """
          cmp -n 8M image earlier
          nbdcopy $(uri a disk) - | cmp - earlier
          [ $(stat -c %s readable) -le $((8 << 20)) ]
          { cmp -l image readable || true; } | awk '$3 != 0 { exit 1 }'
          """);
      gateway.awaitOutput("Volume disk is damaged");

      fs.setPolicy(fs.resolve("/.volumes/striped").attr().inode(), "mirror-2");
      rig.volumeFails("salvage disk", 1, "--yes");
      assertTrue(rig.volume("salvage disk --yes").contains("writable again"));
      assertTrue(rig.volume("salvage striped --yes").contains("writable again"));
      cluster.run("snapshot", "rm", "/.volumes@old").mustSucceed();
      assertFalse(cluster.run("fsck").out().contains("lost"));
      rig.sh(
          """
          nbdcopy $(uri a disk) - | cmp - earlier
          nbdcopy $(uri a striped) - | cmp - readable
          qemu-io -f raw -c 'write -P 3 0 8k' -c 'read -P 3 0 8k' $(uri a disk)
          """);
    }
  }

  private static void failDisksOfLastChunk(LocalCluster cluster, AshlarFileSystem fs, Attr log)
      throws IOException {
    var end = new ExtentRequest.GetExtents(log.inode(), log.version(), log.size() - 1, 1, 1, 0);
    List<Long> disks =
        fs.internal().extents(end).chunks().getFirst().place().blocks().stream()
            .map(BlockPlace::disk)
            .toList();
    // Kill both servers first, so that the first disk is not rebuilt from the second.
    fs.admin().status().disks().stream()
        .filter(disk -> disks.contains(disk.id()))
        .forEach(disk -> cluster.kill(disk.server()));
    for (long disk : disks) {
      cluster.run("disk", "fail", "%016x".formatted(disk), "--force").mustSucceed();
    }
  }
}
