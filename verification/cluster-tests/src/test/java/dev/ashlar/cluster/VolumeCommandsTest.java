package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.torture.Await;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The volume commands and the gateway on a small cluster without faults. */
@Tag("extended")
class VolumeCommandsTest {
  private static LocalCluster cluster;
  private VolumeRig rig;

  @BeforeAll
  static void startCluster() throws IOException {
    cluster = LocalCluster.embedded(3, "rs-2-1", Map.of("capacity", "96m"));
  }

  @AfterAll
  static void stopCluster() throws IOException {
    cluster.close();
  }

  @BeforeEach
  void createImage(@TempDir Path dir) {
    rig = new VolumeRig(cluster, dir);
    rig.sh("seq 400000 > image; truncate -s 40M image; seq 300000 >> image; truncate -s 64M image");
  }

  @AfterEach
  void stopProcesses() {
    rig.close();
  }

  @Test
  void importAndExportKeepContentAndHoles() {
    rig.volume("import ./image sparse --policy mirror-2");
    assertTrue(rig.info("sparse", "usedBytes") < 5 << 20);
    assertTrue(
        rig.volume("list")
            .lines()
            .anyMatch(line -> line.matches("sparse +64.0 MiB .* mirror-2 +0 +-")));
    rig.volume("export sparse ./copy");
    rig.sh("cmp image copy; [ $(du -k copy | cut -f1) -lt 6000 ]");

    String oddSized = "start" + "\0".repeat(3 << 20) + "end";
    rig.tryVolume("import - piped", oddSized.getBytes(StandardCharsets.UTF_8)).mustSucceed();
    assertEquals(8192, rig.info("piped", "usedBytes"));
    assertTrue(oddSized.equals(rig.volume("export piped -")));
    rig.volume("resize piped 512 --force");
    rig.volume("resize piped 4m");
    assertTrue(("start" + "\0".repeat((4 << 20) - 5)).equals(rig.volume("export piped -")));
  }

  @Test
  void badInputIsRefusedAndLeavesNothingBehind() {
    rig.volume("create largest 64t");
    rig.volume("snapshot largest@s");
    rig.volumeFails("create largest 1g", 1, "already exists");
    rig.volumeFails("snapshot largest@s", 1, "already exists");
    rig.volumeFails("clone largest@s largest", 1, "already exists");
    rig.volumeFails("resize largest 1g", 1, "--force");
    rig.volumeFails("rm largest", 1, "largest@s");
    rig.volumeFails("rollback largest@none", 1, "does not exist");
    rig.volumeFails("snapshot largest", 2, "NAME@SNAP");
    rig.volumeFails("create bad 65t", 2, "64 TiB");
    rig.volumeFails("create bad 1000", 2, "512");
    rig.volumeFails("create bad/name 1g", 2, "not a valid");
    rig.volumeFails("create bad 1g --force", 2, "does not apply");
    rig.volumeFails("import ./missing bad", 1, "no such file");
    rig.volumeFails("import - bad", 1, "larger than 0");
    rig.volumeFails("export bad ./image", 1, "does not exist");
    rig.sh("[ -s image ]");
    assertEquals(64L << 40, rig.info("largest", "sizeBytes"));
    String files = cluster.run("ls", "/.volumes").mustSucceed().out();
    assertFalse(files.contains("bad") || files.contains("unfinished"), files);
  }

  @Test
  void snapshotsClonesAndRollbackThroughRealClients() throws IOException {
    VolumeRig.requireClients();
    rig.volume("create vm 64m");
    VolumeRig.Job gateway = rig.gateway("a");
    rig.sh(
        """
        nbdcopy --flush image $(uri a vm)
        qemu-img compare -f raw -F raw image $(uri a vm)
        nbdcopy $(uri a vm) copy; cmp image copy
        for feature in flush fua trim zero multi-conn; do nbdinfo --can $feature $(uri a vm); done
        nbdinfo --map $(uri a vm) | grep hole,zero
        """);
    VolumeRig.Job client = rig.background("exec qemu-io -t writeback -f raw $(uri a vm)");
    client.type("length", "64 MiB");
    rig.volume("snapshot vm@old");
    client.type("write -f -P 5 1000 9000", "wrote 9000");
    rig.volume("snapshot vm@new");
    assertTrue(rig.volume("info vm").contains("pid " + gateway.process().pid()));
    rig.volumeFails("rm vm", 1, "is attached by ashlar nbd");
    rig.volume("resize vm 128m");
    rig.volume("clone vm@old twin");
    rig.sh(
        """
        qemu-io -f raw -c 'write 100M 4k' $(uri a vm)
        qemu-io -f raw -c 'write -P 6 0 1M' $(uri a twin)
        qemu-img compare -f raw -F raw image $(uri a vm@old)
        nbdinfo --is read-only $(uri a vm@old)
        nbdinfo --list $(uri a '') | grep vm@new
        """);
    client.type("write -P 8 0 100", "wrote 100");
    gateway.signal("TERM");
    gateway.mustSucceed();

    rig.gateway("a", "--read-only");
    rig.sh(
        "nbdinfo --is read-only $(uri a vm); qemu-io -r -f raw -c 'read -P 8 0 100' $(uri a vm)");
    String kept = rig.volume("snapshot restore vm@old").split(" ", -1)[2];
    rig.sh("qemu-io -r -f raw -c 'read -P 8 0 100' $(uri a " + kept + ")");
    rig.volume("rm " + kept);
    rig.volume("rollback vm@old");
    rig.sh(
        "nbdcopy $(uri a vm) - | cmp image; qemu-io -r -f raw -c 'read -P 5 1000 9000' $(uri a vm@new)");
    List.of("vm@old", "vm@new", "vm").forEach(name -> rig.volume("rm " + name));
    rig.sh("qemu-io -f raw -c 'write -P 6 0 1M' image; nbdcopy $(uri a twin) - | cmp image");
  }

  @Test
  @Tag("slow")
  void aFullClusterGivesEnospcAndTrimFreesSpace() throws IOException {
    VolumeRig.requireClients();
    rig.volume("create filler 2g");
    rig.gateway("a");
    VolumeRig.Job client = rig.background("exec qemu-io -d unmap -f raw $(uri a filler)");
    client.type("write -P 1 0 1M", "wrote");
    rig.mustFail(
        "fio --name=fill --ioengine=nbd --uri=$(uri a filler) --rw=write --bs=1m --offset=1m",
        "No space left");
    rig.sh("qemu-io -d unmap -f raw -c 'discard 1M 1G' -c flush $(uri a filler)");
    Await.until(
        "trimmed space can be written again",
        VolumeRig.LIMIT,
        () -> rig.attempt("qemu-io -f raw -c 'write -P 2 1M 32M' $(uri a filler)").exit() == 0);
    rig.sh("qemu-io -f raw -c 'read -P 1 0 1M' -c 'read -P 2 1M 32M' $(uri a filler)");
  }
}
