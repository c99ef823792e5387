package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.torture.Await;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import org.jspecify.annotations.NullMarked;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Volumes on a small cluster that runs out of space. */
@NullMarked
@Tag("extended")
class VolumeFullClusterTest {
  @BeforeAll
  static void requireClients() {
    VolumeRig.requireClients();
  }

  /** Starts a cluster with about 340 MiB of usable capacity. */
  private static LocalCluster smallCluster() throws IOException {
    return LocalCluster.embedded(3, "rs-2-1", Map.of("capacity", "192m"));
  }

  @Test
  @Tag("slow")
  void overwritesSucceedAtNinetyPercentAndHealthWarns(@TempDir Path dir) throws IOException {
    try (LocalCluster cluster = smallCluster();
        VolumeRig rig = new VolumeRig(cluster, dir)) {
      rig.volume("create a 1g");
      rig.volume("create b 1g");
      rig.gateway("through");
      rig.gateway("back", "--cache", "writeback");
      rig.sh(
          """
          run() {
            fio --ioengine=nbd --size=154m --iodepth=16 --end_fsync=1 "$@" \
              --name=a --uri=$(uri through a) --name=b --uri=$(uri back b)
          }
          run --rw=write --bs=1m
          run --rw=randwrite --bs=64k --io_size=40m --verify=crc32c --verify_fatal=1
          """);
      Await.until(
          "health warns",
          VolumeRig.LIMIT,
          () -> {
            String health = cluster.run("health").out();
            return health.contains("CLUSTER_NEARLY_FULL")
                && health.contains("MiB are in volumes")
                && health.contains("VOLUMES_OVERCOMMITTED")
                && health.contains("overcommitted by 1.");
          });
    }
  }

  @Test
  @Tag("slow")
  void ext4CanDeleteFilesAndTrimOnAFullCluster(@TempDir Path dir) throws IOException {
    VolumeRig.require(
        "root, FUSE, loop devices and e2fsprogs",
        "[ $(id -u) = 0 -a -w /dev/fuse ] && losetup -f && type nbdfuse e2fsck");
    try (LocalCluster cluster = smallCluster();
        VolumeRig rig = new VolumeRig(cluster, dir)) {
      rig.volume("create disk 1g");
      rig.gateway("a");
      rig.sh("mkdir fuse mnt");
      try {
        rig.background("exec nbdfuse fuse/disk $(uri a disk)");
        Await.until("nbdfuse", VolumeRig.LIMIT, () -> rig.attempt("[ -e fuse/disk ]").exit() == 0);
        rig.sh(
            """
            mkfs.ext4 -q -E lazy_journal_init fuse/disk
            mount -o loop,noinit_itable fuse/disk mnt
            for ((i = 0; i < 60; i++)); do
              dd if=/dev/urandom of=mnt/file-$i bs=1M count=10 conv=fsync status=none || break
            done
            [ $i -gt 25 -a $i -lt 60 ]
            umount mnt
            """);
        rig.sh(
            """
            mount -o loop,noinit_itable fuse/disk mnt
            rm mnt/file-1?
            sync -f mnt
            fstrim mnt
            dd if=/dev/urandom of=mnt/new bs=1M count=50 conv=fsync status=none
            umount mnt
            """);
      } finally {
        rig.attempt("umount -l $PWD/mnt || true; umount -l $PWD/fuse");
      }
    }
  }

  @Test
  @Tag("slow")
  void removedVolumeGivesWayAndAFullClusterPromisesNothing(@TempDir Path dir) throws IOException {
    try (LocalCluster cluster = LocalCluster.embedded(3, "rs-2-1", Map.of("capacity", "96m"));
        VolumeRig rig = new VolumeRig(cluster, dir)) {
      rig.sh("head -c 100M /dev/urandom > image; head -c 2M image > piece");
      rig.volume("create small 1m");
      rig.volume("snapshot small@old");
      rig.volume("import ./image disk --format raw");
      rig.volume("rm disk");
      cluster.run("put", dir.resolve("image").toString(), "/image").mustSucceed();
      assertFalse(rig.volume("list --removed").contains("disk"));

      int pieces = 0;
      while (cluster.run("put", dir.resolve("piece").toString(), "/piece" + pieces).exit() == 0) {
        pieces++;
      }
      rig.volumeFails("rollback small@old", 1, "add --discard");
      rig.volumeFails("rm small --with-snapshots", 1, "add --discard");
      rig.volume("rm small --with-snapshots --discard");
    }
  }

  @Test
  void removingASnapshotFreesTheSpaceOfADetachedVolume(@TempDir Path dir) throws IOException {
    try (LocalCluster cluster = smallCluster();
        VolumeRig rig = new VolumeRig(cluster, dir)) {
      rig.sh("head -c 64M /dev/urandom > image");
      rig.volume("import ./image disk");
      rig.volume("snapshot disk@old");
      assertTrue(rig.info("disk", "freesBytes") < 1 << 20);
      rig.gateway("a");
      rig.sh(
          """
          for ((i = 0; i < 64; i++)); do echo "discard ${i}M 512k"; done > trims
          qemu-io -f raw -d unmap $(uri a disk) < trims
          qemu-io -f raw -d unmap image < trims
          """);
      Await.until(
          "the figure to follow the trims",
          VolumeRig.LIMIT,
          () -> {
            long frees = rig.info("disk", "freesBytes");
            return frees > 24 << 20 && frees < 34 << 20;
          });
      Await.until(
          "the gateway detaches",
          VolumeRig.LIMIT,
          () -> !rig.volume("info disk").contains("ashlar nbd"));
      rig.volume("rm disk@old");
      Await.until(
          "the garbage is reclaimed",
          VolumeRig.LIMIT,
          () -> {
            assertFalse(rig.volume("list").contains("cleaner"));
            return rig.info("disk", "storedBytes") < 38 << 20;
          });
      rig.volume("export disk ./back");
      rig.sh("cmp image back");
    }
  }
}
