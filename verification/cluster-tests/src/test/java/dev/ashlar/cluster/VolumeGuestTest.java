package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.testing.Ports;
import dev.ashlar.testing.SourceTree;
import dev.ashlar.torture.Await;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs a Linux guest on a volume, kills the gateway and the servers, and migrates it. */
@Tag("slow")
class VolumeGuestTest {
  private static final Path MANUAL = SourceTree.ROOT.resolve("docs/use/VIRTUAL-MACHINES.md");
  private static final Pattern SYNCED = Pattern.compile("synced ([0-9a-f]{32}) (\\S+) end");
  private static final int GATEWAY_KILLS = 3;
  private static final int FILES_PER_PHASE = 9;

  private static final String WRITE_FUNCTION =
      """
      mount -t ext4 -o errors=remount-ro,discard /dev/vda /mnt
      head -c 4194304 /dev/urandom > /tmp/random
      write() { # NAME BYTES FLAGS...
        name=$1 bytes=$2; shift 2
        for i in $(seq 100000); do
          { echo $name-$i; tail -c +$((i * 37)) /tmp/random; } | head -c $bytes > /tmp/$name
          sum=$(md5sum < /tmp/$name | cut -c 1-32)
          dd if=/tmp/$name of=/mnt/$name-$i conv=fsync "$@" 2>/dev/null || { echo "FAILED $name-$i"; return; }
          echo "synced $sum $name-$i end"
        done
      }
      """;

  /** The direct writer keeps acknowledged writes unflushed for most of the time. */
  private static final String WRITERS =
      WRITE_FUNCTION
          + """
          write small 5000 &
          write buffered 300000 bs=64k &
          write direct 1048576 bs=4k oflag=direct &
          wait
          """;

  @TempDir Path dir;

  @BeforeAll
  static void requireQemu() {
    Guest.require();
  }

  @Test
  void syncedFilesSurviveTheGatewayAChunkServerAndTheLeader() throws IOException {
    try (LocalCluster cluster = LocalCluster.start(3, 4, "rs-2-1");
        VolumeRig rig = VolumeShell.rig(cluster, dir)) {
      rig.sh("mkfs.ext4 -q -E lazy_itable_init=0 image 1g");
      rig.volume("import ./image vm1");
      int port = Ports.free();
      VolumeRig.Job gateway = gateway(rig, port);
      VolumeRig.Job guest = Guest.boot(rig, dir, WRITERS, "-m 256 " + diskFromTheManual(port));
      awaitMoreFiles(guest);
      for (int i = 0; i < GATEWAY_KILLS; i++) {
        gateway.signal("KILL");
        gateway.awaitExit();
        gateway = gateway(rig, port);
        awaitMoreFiles(guest);
      }
      cluster.kill("server-1");
      awaitMoreFiles(guest);
      cluster.kill(cluster.leader());
      awaitMoreFiles(guest);
      guest.signal("KILL");
      guest.awaitExit();

      assertFalse(guest.output().contains("FAILED"), guest.output());
      requireSyncedFiles(rig, List.of(guest));
    }
  }

  /** As under Proxmox, the source of a migration ends only after the target has resumed. */
  @Test
  void aGuestMigratesThereAndBackAndItsFrozenCopyIsFenced() throws IOException {
    VolumeRig.require("root, FUSE and loop devices", "[ -w /dev/fuse ] && losetup -f");
    String writer =
        WRITE_FUNCTION + "write $(head -c 8 /proc/sys/kernel/random/uuid) 20000 bs=4k oflag=direct";
    try (LocalCluster cluster = LocalCluster.startOneProcess(3, "rs-2-1");
        VolumeRig rig = VolumeShell.rig(cluster, dir)) {
      VolumeShell.addHosts(rig, "a", "b");
      rig.sh("mkfs.ext4 -q -E lazy_itable_init=0 image 1g; mkfifo {a,b}/monitor.{in,out}");
      rig.volume("import ./image vm1");
      List<VolumeRig.Job> guests = new ArrayList<>();
      try {
        guests.add(Guest.boot(rig, dir, writer, mapOn(rig, "a")));
        awaitMoreFiles(guests.getLast());
        for (String source : List.of("a", "b")) {
          VolumeRig.Job before = guests.getLast();
          String socket = "from-" + source;
          String devices = mapOn(rig, source.equals("a") ? "b" : "a");
          guests.add(Guest.bootAnother(rig, devices + " -incoming unix:" + socket));
          Await.until("qemu listens", VolumeRig.LIMIT, () -> Files.exists(dir.resolve(socket)));
          rig.sh("echo migrate -d unix:%s > %s/monitor.in".formatted(socket, source));
          awaitMoreFiles(guests.getLast());
          assertFalse(before.output().contains("FAILED"), before.output());
          before.signal("KILL");
          before.awaitExit();
          rig.sh(source + "/ashlar volume unmap vm1");
        }

        VolumeRig.Job frozen = guests.getLast();
        String host =
            rig.sh("a/ashlar volume mapped --json | jq -j '.[] | .pid, \" \", .gatewayPid'")
                + " "
                + frozen.process().pid();
        rig.sh("kill -STOP " + host);
        guests.add(Guest.bootAnother(rig, mapOn(rig, "b")));
        awaitMoreFiles(guests.getLast());
        rig.sh("kill -CONT " + host);
        frozen.awaitOutput("FAILED");
        awaitMoreFiles(guests.getLast());
      } finally {
        guests.forEach(guest -> guest.process().destroyForcibly());
        VolumeShell.unmapAll(rig, "a", "b");
      }
      requireSyncedFiles(rig, guests);
    }
  }

  /** Returns the arguments for a qemu on this host. */
  private static String mapOn(VolumeRig rig, String host) {
    String device = rig.sh(host + "/ashlar volume map vm1 --movable").strip();
    return "-m 192 -monitor pipe:%s/monitor -drive file=%s,format=raw,cache=none,if=virtio"
        .formatted(host, device);
  }

  private void requireSyncedFiles(VolumeRig rig, List<VolumeRig.Job> guests) throws IOException {
    List<String> sums = new ArrayList<>();
    for (VolumeRig.Job guest : guests) {
      sums.addAll(syncedFiles(guest));
    }
    Files.write(dir.resolve("sums"), sums);
    rig.volume("export vm1 ./copy");
    rig.sh(
        """
        e2fsck -p -E journal_only copy; e2fsck -fn copy
        mkdir files; debugfs -R 'rdump / files' copy
        cd files; md5sum --quiet --strict -c ../sums
        """);
  }

  private static String diskFromTheManual(int port) throws IOException {
    return Files.readAllLines(MANUAL).stream()
        .dropWhile(line -> !line.startsWith("  -blockdev"))
        .takeWhile(line -> !line.startsWith("```"))
        .collect(Collectors.joining("\n"))
        .replace("10809", String.valueOf(port));
  }

  private static VolumeRig.Job gateway(VolumeRig rig, int port) throws IOException {
    VolumeRig.Job gateway = rig.background("exec ./ashlar nbd --listen 127.0.0.1:" + port);
    gateway.awaitOutput("Serving volumes");
    return gateway;
  }

  /** The files that the guest has reported as synced, in the format of md5sum. */
  private static List<String> syncedFiles(VolumeRig.Job guest) throws IOException {
    return SYNCED
        .matcher(guest.output())
        .results()
        .map(file -> file.group(1) + "  " + file.group(2))
        .toList();
  }

  private static void awaitMoreFiles(VolumeRig.Job guest) throws IOException {
    int wanted = syncedFiles(guest).size() + FILES_PER_PHASE;
    Await.until(
        "the guest has synced " + wanted + " files",
        VolumeRig.LIMIT,
        () -> {
          try {
            assertTrue(
                guest.process().isAlive() && !guest.output().contains("FAILED"), guest.output());
            return syncedFiles(guest).size() >= wanted;
          } catch (IOException e) {
            throw new UncheckedIOException(e);
          }
        });
  }
}
