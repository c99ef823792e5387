package dev.ashlar.launcher;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs {@code ashlar-generator} on a table of its own. It mounts nothing. */
final class GeneratorTest {
  private static final String PROTECT = "../bin/ashlar-mount-point";

  @TempDir Path dir;
  private Path normal;
  private Path early;

  @BeforeEach
  void createDirectories() throws IOException {
    normal = Files.createDirectory(dir.resolve("normal"));
    early = Files.createDirectory(dir.resolve("early"));
  }

  @Test
  void bootDependsOnNoLineOfAshlar() throws Exception {
    assumeTrue(Files.exists(Path.of("/lib/systemd/system-generators/systemd-fstab-generator")));
    generate(
        """
        :/ /mnt/files ashlar defaults 0 0
        /run/ashlar-volumes/v /mnt/volume ext4 _netdev 0 0
        :/ /mnt/complete ashlar _netdev,nofail 0 0
        tmpfs /mnt/other tmpfs defaults 0 0
        """);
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

  @Test
  void mountPointOfVolumeIsProtectedBeforeTheMountWaits() throws Exception {
    assumeTrue(Files.exists(Path.of("/lib/systemd/system-generators/systemd-fstab-generator")));
    generate("/run/ashlar-volumes/v /srv/a/v ext4 _netdev,nofail 0 0\n");
    String service = "ashlar-mount-point@srv-a-v.service";
    assertTrue(
        Files.readAllLines(normal.resolve("srv-a-v.mount.d/ashlar.conf"))
            .containsAll(List.of("Wants=" + service, "After=" + service)));
    assertTrue(
        Files.readAllLines(normal.resolve(service))
            .containsAll(
                List.of(
                    "After=systemd-remount-fs.service srv-a.mount srv.mount",
                    "ExecStart=-:\"" + Path.of(PROTECT).toRealPath() + "\" %f")));
  }

  @Test
  void mountPointOfDirectoryIsProtectedUnlessUsersMountIt() throws Exception {
    assumeTrue(Files.exists(Path.of("/lib/systemd/system-generators/systemd-fstab-generator")));
    generate(
        ":/ /srv/a ashlar _netdev,nofail 0 0\n:/ /srv/b ashlar _netdev,nofail,noauto,user 0 0\n");
    assertTrue(Files.exists(normal.resolve("ashlar-mount-point@srv-a.service")));
    assertFalse(Files.exists(normal.resolve("ashlar-mount-point@srv-b.service")));
  }

  /** Entering such a directory waits for the mount, which would wait for the service. */
  @Test
  void mountWithAutomountDoesNotWaitForProtection() throws Exception {
    assumeTrue(Files.exists(Path.of("/lib/systemd/system-generators/systemd-fstab-generator")));
    generate(
        """
        :/ /srv/a ashlar noauto,x-systemd.automount 0 0
        /run/ashlar-volumes/v /srv/v ext4 _netdev,nofail,x-systemd.automount 0 0
        """);
    for (String unit : List.of("srv-a.mount", "srv-v.mount")) {
      String dropIn = Files.readString(normal.resolve(unit + ".d/ashlar.conf"));
      assertFalse(dropIn.contains("ashlar-mount-point@"), dropIn);
    }
  }

  @Test
  void onlyEmptyOrMissingMountPointsBecomeImmutable() throws Exception {
    Path empty = Files.createDirectory(dir.resolve("empty"));
    Path missing = dir.resolve("missing/mount point");
    Path used = Files.createDirectory(dir.resolve("used"));
    Files.createFile(used.resolve(".hidden"));
    boolean hasFlag = run("chattr", "+i", empty.toString()) == 0;
    assumeTrue(hasFlag && run("chattr", "-i", empty.toString()) == 0);
    try {
      for (Path mountPoint : List.of(empty, missing, used)) {
        assertEquals(0, run(PROTECT, mountPoint.toString()));
      }
      assertThrows(IOException.class, () -> Files.createFile(empty.resolve("file")));
      assertThrows(IOException.class, () -> Files.createFile(missing.resolve("file")));
      assertTrue(Files.isDirectory(missing));
      Files.createFile(used.resolve("file"));
    } finally {
      var _ = run("chattr", "-i", empty.toString(), missing.toString(), used.toString());
    }
  }

  private void generate(String fstab) throws Exception {
    Files.writeString(dir.resolve("fstab"), fstab);
    int status = run("../bin/ashlar-generator", normal.toString(), early.toString());
    assertEquals(0, status, Files.readString(dir.resolve("log")));
  }

  private int run(String... command) throws Exception {
    ProcessBuilder builder =
        new ProcessBuilder(command)
            .redirectErrorStream(true)
            .redirectOutput(dir.resolve("log").toFile());
    builder.environment().put("SYSTEMD_FSTAB", dir.resolve("fstab").toString());
    Process process = builder.start();
    assertTrue(process.waitFor(Duration.ofMinutes(1)));
    return process.exitValue();
  }
}
