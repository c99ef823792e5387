package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.torture.Await;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Real NBD clients and ext4 on volumes while gateways, chunk servers and masters die. */
@Tag("slow")
class VolumeFaultsTest {
  private static LocalCluster cluster;
  private VolumeRig rig;

  @BeforeAll
  static void startCluster() throws IOException {
    VolumeRig.requireClients();
    cluster = LocalCluster.start(3, 5, "rs-2-2");
  }

  @AfterAll
  static void stopCluster() throws IOException {
    if (cluster != null) {
      cluster.close();
    }
  }

  @BeforeEach
  void restartServers(@TempDir Path dir) {
    rig = new VolumeRig(cluster, dir);
    cluster.up();
    cluster.awaitHealthy();
  }

  @AfterEach
  void stopProcesses() {
    rig.close();
  }

  @Test
  void fioVerifiesWhileServersAndTheLeaderAreKilled() throws IOException {
    rig.volume("create fio 48m");
    rig.gateway("a");
    String leader = cluster.leader();
    VolumeRig.Job fio =
        rig.background(
            """
            pass() {
              fio --name=verify --ioengine=nbd --uri=$(uri a fio) --rw=randwrite --bsrange=512-64k --iodepth=16 \
                --fsync=64 --verify=crc32c --verify_fatal=1 --randseed=$1
            }
            seed=1
            until [ -e killed ]; do pass $((seed++)); done
            pass $seed
            """);
    Await.until("fio writes", VolumeRig.LIMIT, () -> rig.info("fio", "usedBytes") > 4 << 20);
    List.of("server-1", leader, "server-2").forEach(cluster::kill);
    rig.sh("touch killed");
    fio.mustSucceed();
  }

  /** With so many writers, groups are uploaded while others commit, also into new segments. */
  @Test
  void streamOfLargeWritesReadsBack() throws IOException {
    rig.volume("create stream 96m");
    rig.gateway("a");
    rig.sh(
        """
        fio --name=verify --ioengine=nbd --uri=$(uri a stream) --rw=write --bs=1m --iodepth=24 \
          --loops=2 --verify=crc32c --verify_fatal=1
        """);
  }

  @Test
  void aPausedGatewayIsFencedOnlyFromVolumesThatWereTakenOver() throws IOException {
    rig.volume("create taken 16m");
    rig.volume("create kept 16m");
    VolumeRig.Job paused = rig.gateway("a");
    VolumeRig.Job taken = rig.background("exec qemu-io -t writeback -f raw $(uri a taken)");
    VolumeRig.Job kept = rig.background("exec qemu-io -t writeback -f raw $(uri a kept)");
    taken.type("write -f -P 1 0 8192", "wrote 8192");
    kept.type("write -P 5 0 256", "wrote 256");
    taken.type("write -P 2 0 512", "wrote 512");
    kept.type("write -P 5 0 512", "wrote 512");
    paused.signal("STOP");

    rig.gateway("b");
    rig.sh("qemu-io -f raw -c 'read -P 1 4k 4k' -c 'write -P 3 0 8k' $(uri b taken)");
    Await.until(
        "both leases have expired",
        VolumeRig.LIMIT,
        () -> !rig.volume("info kept").contains("ashlar nbd"));
    paused.signal("CONT");

    taken.type("read 0 4k", "read failed: Input/output error");
    taken.type("write -f -P 4 0 4k", "write failed: Input/output error");
    rig.sh("qemu-io -f raw -c 'read -P 3 0 8k' $(uri a taken)");
    kept.type("write -f -P 5 512 1024", "wrote 1024");
    kept.mustSucceed();
    rig.sh("qemu-io -f raw -c 'read -P 5 0 1536' $(uri b kept)");
  }

  @Test
  void ext4KeepsSyncedFilesWhenTheGatewayAndTwoServersAreKilled() throws IOException {
    VolumeRig.require(
        "root, FUSE, loop devices and e2fsprogs",
        "[ $(id -u) = 0 -a -w /dev/fuse ] && losetup -f && type nbdfuse e2fsck");
    rig.volume("create ext4 1g");
    VolumeRig.Job gateway = rig.gateway("a");
    rig.sh("mkdir fuse mnt");
    try {
      VolumeRig.Job fuse = nbdfuse();
      rig.sh("mkfs.ext4 -q fuse/disk; mount -o loop,discard,errors=remount-ro fuse/disk mnt");
      VolumeRig.Job writer =
          rig.background(
              """
              for ((i = 1; ; i++)); do
                seq $i 90000 > mnt/unsynced-$((i % 5))
                seq $i 30000 > mnt/file-$i
                sync mnt/file-$i mnt
                echo $i >> synced
                echo synced $i
              done
              """);
      writer.awaitOutput("synced 40");
      gateway.signal("KILL");
      List.of("server-3", "server-4").forEach(cluster::kill);
      assertNotEquals(0, writer.awaitExit());
      unmount();
      fuse.awaitExit();

      rig.gateway("a");
      nbdfuse();
      rig.sh(
          """
          dumpe2fs -h fuse/disk | grep needs_recovery
          e2fsck -p -E journal_only fuse/disk
          e2fsck -f -n fuse/disk
          mount -o loop fuse/disk mnt
          for i in $(cat synced); do seq $i 30000 | cmp mnt/file-$i; done
          seq 100000 > mnt/degraded
          umount mnt
          e2fsck -f -n fuse/disk
          """);
    } finally {
      unmount();
    }
  }

  private VolumeRig.Job nbdfuse() throws IOException {
    VolumeRig.Job fuse = rig.background("exec nbdfuse fuse/disk $(uri a ext4)");
    Await.until(
        "nbdfuse is mounted",
        VolumeRig.LIMIT,
        () -> !fuse.process().isAlive() || rig.attempt("[ -e fuse/disk ]").exit() == 0);
    assertTrue(fuse.process().isAlive(), fuse.output());
    return fuse;
  }

  private void unmount() {
    rig.attempt("umount -l $PWD/mnt || true; umount -l $PWD/fuse");
  }
}
