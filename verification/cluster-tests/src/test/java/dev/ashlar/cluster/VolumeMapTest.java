package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;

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

/** Volumes as local block devices, on the loop driver. */
@Tag("extended")
class VolumeMapTest {
  private static LocalCluster cluster;
  private VolumeRig rig;

  @BeforeAll
  static void startCluster() throws IOException {
    VolumeRig.require(
        "root, FUSE, loop devices, e2fsprogs and jq",
        "[ $(id -u) = 0 -a -w /dev/fuse ] && losetup -f && type mkfs.ext4 jq");
    cluster = LocalCluster.start(1, 3, "rs-2-1");
  }

  @AfterAll
  static void stopCluster() throws IOException {
    if (cluster != null) {
      cluster.close();
    }
  }

  @BeforeEach
  void createRig(@TempDir Path dir) throws IOException {
    rig = VolumeShell.rig(cluster, dir);
    rig.sh("mkdir mnt; head -c 4M /dev/urandom > data");
  }

  @AfterEach
  void unmapAll() {
    rig.sh(
        """
        umount -l mnt || true
        for mapping in $(./ashlar volume mapped --json | jq -r '.[] | .device // .name'); do ./ashlar volume unmap --force $mapping; done
        """);
    rig.close();
  }

  private String map(String arguments) {
    return rig.sh("./ashlar volume map --driver loop " + arguments).strip();
  }

  private String mapped(String field) {
    return rig.sh("./ashlar volume mapped --json | jq -r '.[]." + field + "'").strip();
  }

  @Test
  void aFileSystemOutlivesItsGateway() throws IOException {
    rig.volume("create ext4 256m");
    String device = map("ext4 --link link");
    assertEquals(device, map("ext4"));
    rig.sh("mkfs.ext4 -q " + device + "; mount -o errors=remount-ro " + device + " mnt");
    rig.mustFail("./ashlar volume unmap ext4", "mounted on");
    String gateway = mapped("gatewayPid");
    VolumeRig.Job writer =
        rig.background(
            """
            write() { seq $1 90000 > mnt/$1; sync mnt/$1; echo synced $1; }
            i=1; until [ -e killed ]; do write $((i++)); done
            write $i; echo $i > count
            """);
    writer.awaitOutput("synced 5");
    rig.sh("kill -9 " + gateway + "; touch killed");
    writer.mustSucceed();
    assertEquals("active", mapped("state"));
    String processes = mapped("pid") + " " + mapped("gatewayPid");
    rig.sh("umount mnt; [ $(realpath link) = " + device + " ]");
    rig.sh("./ashlar volume unmap " + device + "; [ ! -e link ]");
    assertEquals("", mapped("name"));
    rig.sh(
        "for pid in "
            + processes
            + "; do if grep -qs Main /proc/$pid/cmdline; then exit 1; fi; done");
    rig.volume("export ext4 ./copy");
    rig.sh(
        """
        e2fsck -fn copy; mount -o loop,ro copy mnt
        for i in $(seq $(cat count)); do seq $i 90000 | cmp - mnt/$i; done
        """);
  }

  @Test
  void sizeDiscardAndReadOnlyReachTheDevice() {
    rig.volume("create odd 8389120");
    String device = map("odd");
    assertEquals("8389120", rig.sh("blockdev --getsize64 " + device).strip());
    rig.sh("dd if=data of=" + device + " bs=1M conv=fsync");
    rig.volume("snapshot odd@s");
    rig.sh("blkdiscard -l 3M " + device + "; cmp -n 3M /dev/zero " + device);
    assertEquals(1 << 20, rig.info("odd", "usedBytes"));
    rig.mustFail("exec 5< " + device + "; ./ashlar volume unmap odd", "open in process");

    String snapshot = map("odd@s");
    String view = map("odd --read-only");
    rig.sh("cmp -n 4M data " + snapshot + "; cmp " + device + " " + view);
    for (String readOnly : List.of(snapshot, view)) {
      assertEquals("1", rig.sh("blockdev --getro " + readOnly).strip());
    }
    rig.mustFail("./ashlar volume unmap odd", "more than once");
  }

  @Test
  void aKilledMappingFailsLoudlyAndKeepsAcknowledgedWrites() {
    rig.volume("create killed 8m");
    String device = map("killed");
    String processes = mapped("pid") + " " + mapped("gatewayPid");
    rig.sh("dd if=data of=" + device + " bs=64k oflag=direct; kill -9 " + processes);
    Await.until(
        "the mapping is listed as stopped",
        VolumeRig.LIMIT,
        () -> mapped("state").equals("stopped"));
    rig.mustFail("dd if=/dev/zero of=" + device + " bs=4k count=1 conv=fsync", "error");
    rig.sh("cmp -n 4M data " + map("killed"));
    rig.sh("kill -9 " + mapped("pid") + "; ./ashlar volume unmap killed; [ \"$(ls m)\" = lock ]");
  }

  @Test
  void sigtermToBothProcessesFlushesAMountedFileSystem() {
    rig.volume("create signalled 32m");
    String device = map("signalled");
    rig.sh("mkfs.ext4 -q " + device + "; mount " + device + " mnt; cp data mnt/");
    rig.sh("kill " + mapped("pid, .[].gatewayPid").replace('\n', ' '));
    Await.until(
        "the mapping has stopped", VolumeRig.LIMIT, () -> mapped("state").equals("stopped"));
    rig.volume("export signalled ./copy");
    rig.sh("umount mnt; mount -o loop copy mnt; cmp data mnt/data");
  }

  @Test
  void aForcedDetachEndsTheMapping() {
    rig.volume("create taken 8m");
    String device = map("taken");
    rig.sh(
        """
        exec 5< %1$s
        dd if=data of=%1$s bs=1M oflag=direct
        ./ashlar volume detach --force taken
        if dd if=/dev/zero of=%1$s bs=4k count=1 oflag=direct conv=notrunc,nocreat; then exit 1; fi
        """
            .formatted(device));
    rig.sh("cmp -n 4M data " + map("taken"));
  }

  @Test
  void aMappingEndsIfAnotherProcessWroteWhileItsGatewayWasDown() throws IOException {
    rig.volume("create overtaken 8m");
    String device = map("overtaken");
    rig.sh("dd if=data of=" + device + " bs=1M oflag=direct");
    rig.gateway("other");
    rig.sh(
        """
        exec 5< %1$s
        kill -STOP %2$s; kill %3$s
        qemu-io -f raw -c 'write 4M 4k' $(uri other overtaken)
        kill -CONT %2$s
        if dd if=/dev/zero of=%1$s bs=4k count=1 oflag=direct conv=notrunc,nocreat; then exit 1; fi
        """
            .formatted(device, mapped("pid"), mapped("gatewayPid")));
    rig.sh("cmp -n 4M data " + map("overtaken"));
  }

  @Test
  void aSecondMappingIsRefusedBeforeTheFirstHasWritten() {
    rig.volume("create twice 8m");
    map("twice");
    rig.sh("sed 's|$d/m |$d/n |' ashlar > elsewhere");
    try {
      rig.mustFail("sh elsewhere volume map --driver loop twice", "is attached by");
    } finally {
      rig.attempt("sh elsewhere volume unmap --force twice");
    }
  }

  @Test
  void badInputLeavesNoMapping() {
    rig.tryVolume("import - short", new byte[] {1}).mustSucceed();
    rig.mustFail("./ashlar volume map missing", "does not exist");
    rig.mustFail("./ashlar volume map short", "ashlar volume resize short 512");
    rig.mustFail("./ashlar volume map short --link data", "--link must name");
    rig.mustFail("./ashlar volume unmap short", "is not mapped");
    assertEquals("", mapped("name"));
  }
}
