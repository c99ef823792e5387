package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * A file system on a loop device in a full cluster. {@link NbdDriverTest} uses the other driver.
 */
@Tag("slow")
class FullClusterMappingTest {
  /** Writes to the file system on mnt, and makes room for that write once it waits. */
  static final String TRIM_OUT =
      """
      dd if=new of=mnt/new bs=1M conv=fsync & writer=$!
      until mapped full .problem | grep 'is full'; do kill -0 $writer; done
      kill -0 $writer
      rm mnt/old; sync mnt; fstrim mnt
      wait $writer; umount mnt
      """;

  /** Creates the volume "full" with the file old, and the smaller local file new. */
  static void createVolume(VolumeRig rig) {
    rig.sh(
        """
        mkdir files; head -c 64M /dev/urandom > files/old; head -c 8M /dev/urandom > new
        mkfs.ext4 -q -b 4096 -E lazy_itable_init=0 -d files image 256m
        """);
    rig.volume("import ./image full");
  }

  static void fillCluster(VolumeRig rig) {
    rig.tryCommand("mkdir /filler", new byte[0]).mustSucceed();
    for (int i = 0; rig.tryCommand("put ./new /filler/" + i, new byte[0]).exit() == 0; i++) {
      assertTrue(i < 100, "the cluster does not fill");
    }
  }

  static void verifyVolume(VolumeRig rig) {
    rig.volume("export full ./copy");
    rig.sh("e2fsck -fn copy; debugfs -R 'cat new' copy | cmp - new");
  }

  @Test
  void writesWaitUntilTheFileSystemHasTrimmed(@TempDir Path dir) throws IOException {
    VolumeRig.require("root, FUSE and loop devices", "[ -w /dev/fuse ] && losetup -f");
    try (LocalCluster cluster = LocalCluster.embedded(3, "rs-2-1", Map.of("capacity", "128m"));
        VolumeRig rig = VolumeShell.rig(cluster, dir)) {
      createVolume(rig);
      try {
        rig.sh(
            "mkdir mnt; mount -o errors=remount-ro $(./ashlar volume map full --driver loop) mnt");
        fillCluster(rig);
        rig.sh("mapped() { ./ashlar volume mapped --json | jq -r \".[]$2\"; }\n" + TRIM_OUT);
      } finally {
        rig.attempt("./ashlar volume unmap --force full; umount -l mnt");
      }
      verifyVolume(rig);
    }
  }
}
