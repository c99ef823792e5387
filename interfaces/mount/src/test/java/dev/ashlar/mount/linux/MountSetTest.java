package dev.ashlar.mount.linux;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.linux.MountEntry;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

class MountSetTest {
  @Test
  void includesBindMountsAndMountsOnTopButNotThoseBeneath() {
    List<MountEntry> table =
        MountEntry.parse(
            """
            1 0 0:1 / / rw - ext4 /dev/root rw
            2 1 0:2 / /mnt rw - ext4 /dev/beneath rw
            3 2 0:3 / /mnt rw - btrfs /dev/nbd1 rw
            4 3 0:4 / /mnt/tmp rw - tmpfs on-top rw
            5 1 0:5 / /mnt2 rw - ext4 /dev/nbd10 rw
            6 1 0:3 /sub /bound rw - btrfs /dev/nbd1 rw
            7 1 0:7 / /files rw - fuse.ashlar m:1:/ rw
            """);
    MountSet set = new MountSet(List.of(Path.of("/dev/nbd1")), Set.of("fuse.ashlar"));
    assertEquals(
        List.of("/dev/nbd1", "on-top", "/dev/nbd1", "m:1:/"),
        set.select(table).stream().map(MountEntry::source).toList());
  }
}
