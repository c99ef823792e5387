package dev.ashlar.mount.linux;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.ashlar.linux.Libc;
import dev.ashlar.linux.MountEntry;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("extended")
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

  @Test
  void usersAreFoundByMountAndNotByPath(@TempDir Path dir) throws Exception {
    assumeTrue(Libc.isRoot() || "true".equals(System.getenv("CI")), "needs root");
    Path data = Files.createDirectory(dir.resolve("data"));
    Files.createDirectory(dir.resolve("other"));
    Path source = dir.resolve("source");
    Libc.mount(source.toString(), data, "tmpfs", 0, "size=1m");
    try {
      MountSet set = new MountSet(List.of(source), Set.of());
      assertTrue(isUser(set, dir, "env", "cd data"));
      assertTrue(isUser(set, dir, "env", "exec 3>data/file"));
      assertFalse(isUser(set, dir, "unshare -m", "umount data; exec 3>data/file; cd data"));
      assertTrue(isUser(set, dir, "unshare -m", "mount --bind data other; cd other"));
    } finally {
      Libc.unmount(data, Libc.MNT_DETACH);
    }
  }

  private static boolean isUser(MountSet set, Path dir, String launcher, String script)
      throws IOException, InterruptedException {
    String command = "exec %s sh -ec '%s; echo; exec cat'".formatted(launcher, script);
    Process process = new ProcessBuilder("sh", "-c", command).directory(dir.toFile()).start();
    try {
      assertEquals('\n', process.getInputStream().read());
      return set.users().contains(process.toHandle());
    } finally {
      process.destroyForcibly().waitFor();
    }
  }
}
