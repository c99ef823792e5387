package dev.ashlar.launcher;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs {@code ashlar-generator} on a table of its own. It mounts nothing. */
final class GeneratorTest {
  @Test
  void bootDependsOnNoLineOfAshlar(@TempDir Path dir) throws Exception {
    assumeTrue(Files.exists(Path.of("/lib/systemd/system-generators/systemd-fstab-generator")));
    Path normal = Files.createDirectory(dir.resolve("normal"));
    Path early = Files.createDirectory(dir.resolve("early"));
    Path fstab =
        Files.writeString(
            dir.resolve("fstab"),
            """
            :/ /mnt/files ashlar defaults 0 0
            /run/ashlar-volumes/v /mnt/volume ext4 _netdev 0 0
            :/ /mnt/complete ashlar _netdev,nofail 0 0
            tmpfs /mnt/other tmpfs defaults 0 0
            """);
    ProcessBuilder generator =
        new ProcessBuilder("../bin/ashlar-generator", normal.toString(), early.toString())
            .redirectErrorStream(true)
            .redirectOutput(dir.resolve("log").toFile());
    generator.environment().put("SYSTEMD_FSTAB", fstab.toString());
    Process process = generator.start();
    assertTrue(process.waitFor(Duration.ofMinutes(1)));
    assertEquals(0, process.exitValue(), Files.readString(dir.resolve("log")));
    for (String unit : new String[] {"mnt-files.mount", "mnt-volume.mount"}) {
      assertTrue(Files.readString(early.resolve(unit)).contains("_netdev,nofail"));
      assertTrue(Files.isSymbolicLink(early.resolve("remote-fs.target.wants").resolve(unit)));
      for (String links : new String[] {"local-fs.target.requires", "remote-fs.target.requires"}) {
        assertEquals(
            Path.of("/dev/null"), Files.readSymbolicLink(early.resolve(links).resolve(unit)));
      }
    }
    assertTrue(
        Files.readString(normal.resolve("mnt-files.mount.d/ashlar.conf")).contains("infinity"));
    assertFalse(Files.exists(early.resolve("mnt-complete.mount")));
    assertFalse(Files.exists(early.resolve("mnt-other.mount")));
  }
}
