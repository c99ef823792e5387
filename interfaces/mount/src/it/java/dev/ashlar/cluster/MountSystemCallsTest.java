package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Runs {@code system_calls.py} on two mounts. Each test has its own mount {@code a}. */
@Tag("extended")
class MountSystemCallsTest {
  private static LocalCluster cluster;
  private static VolumeRig rig;
  private static Path dir;

  @BeforeAll
  static void start() throws IOException {
    VolumeRig.require(
        "root, FUSE and Python 3.11",
        "[ $UID = 0 -a -w /dev/fuse ] && /usr/bin/python3 -c 'from contextlib import chdir'");
    cluster = LocalCluster.embedded(4, "rs-2-2");
    dir = Files.createTempDirectory("ashlar-system-calls");
    rig = new VolumeRig(cluster, dir);
    try (InputStream script =
        MountSystemCallsTest.class.getResourceAsStream("/mount/system_calls.py")) {
      Files.copy(script, dir.resolve("system_calls.py"));
    }
    rig.sh("chmod 755 .; mkdir all");
    mount("all", "--allow-other");
  }

  @AfterAll
  static void stop() throws IOException {
    if (rig == null) {
      return;
    }
    try (var _ = cluster;
        var _ = rig) {
      rig.attempt("umount -cfl $PWD/all");
      assertEquals("", rig.attempt("grep -A20 -E 'SEVERE|ERROR|kernel refused' mount.log").out());
    }
    LocalCluster.deleteTree(dir);
  }

  private static void mount(String name, String... options) {
    Stream<String> command =
        Stream.of("mount", dir.resolve(name).toString(), "--log=" + dir.resolve("mount.log"));
    cluster.run(Stream.concat(command, Stream.of(options)).toArray(String[]::new)).mustSucceed();
  }

  private static void runCases(String option, String cases) {
    String name = option.substring("--".length());
    rig.sh("mkdir -p all/%1$s %1$s/a; ln -s ../all/%1$s %1$s/b".formatted(name));
    mount(name + "/a", "--path=/" + name, "--allow-other", option);
    try {
      rig.sh("cd " + name + "; /usr/bin/python3 ../system_calls.py --failfast " + cases);
    } finally {
      rig.attempt("umount -cfl $PWD/" + name + "/a");
    }
  }

  @Test
  void defaultMode() {
    runCases("--allow-other", "");
  }

  @Test
  @Tag("slow")
  void writeBack() throws IOException {
    cluster.run("quota", "rm", "/").mustSucceed(); // nothing is delegated below a quota
    try {
      runCases("--writeback", "");
    } finally {
      cluster.makeBusy();
    }
  }

  @Test
  void cachedNames() {
    runCases(
        "--cache-names",
        "-k Rights -k MovedDirectories -k close_to_open -k each_job -k other_mount_has -k right_after");
  }
}
