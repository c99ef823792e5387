package dev.ashlar.cluster;

import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Gives each test the hosts a and b, which map volumes of the shared cluster. */
@ExtendWith(SharedCluster.class)
abstract class MappingHostsFixture {
  VolumeRig rig;

  private final String unmount;

  /**
   * @param unmount a script that releases the devices which a test may have left in use
   */
  MappingHostsFixture(String unmount) {
    this.unmount = unmount;
  }

  @BeforeEach
  void createHosts(LocalCluster cluster, @TempDir Path dir) throws IOException {
    VolumeRig.require(
        "root, FUSE, loop devices, e2fsprogs and jq",
        "[ $(id -u) = 0 -a -w /dev/fuse ] && losetup -f && type mkfs.ext4 jq");
    rig = VolumeShell.rig(cluster, dir);
    VolumeShell.addHosts(rig, "a", "b");
  }

  @AfterEach
  void unmapAll() {
    if (rig != null) {
      rig.attempt(unmount);
      VolumeShell.unmapAll(rig, "a", "b");
      rig.close();
    }
  }
}
