package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.testing.JavaProcess;
import dev.ashlar.testing.Ports;
import dev.ashlar.testing.SourceTree;
import dev.ashlar.torture.Await;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs a Linux guest on a volume, kills the gateway and the servers, and migrates it. */
@Tag("slow")
class VolumeGuestTest {
  private static final Path MANUAL = SourceTree.ROOT.resolve("docs/use/VIRTUAL-MACHINES.md");
  private static final Pattern SYNCED = Pattern.compile("synced ([0-9a-f]{32}) (\\S+) end");
  private static final Duration JAVA_IN_GUEST = Duration.ofMinutes(35);
  private static final int GATEWAY_KILLS = 3;
  private static final int FILES_PER_PHASE = 9;

  /** The ports of a local cluster that clients use: the masters' and the first chunk servers'. */
  private static final int CLIENT_PORTS = 13;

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

  @Test
  void mapUsesTheKernelsNbdDriverAndOutlivesItsGateway() throws IOException {
    try (LocalCluster cluster = LocalCluster.start(1, 3, "rs-2-1");
        VolumeRig rig = VolumeShell.rig(cluster, dir)) {
      rig.sh("mkfs.ext4 -q -E lazy_itable_init=0 image 64m");
      rig.volume("import ./image vm1");
      VolumeRig.Job guest =
          bootWithAshlar(
              cluster,
              rig,
              """
              device=$(volume map vm1); echo "mapped $device $(blockdev --getsize64 $device) $(cat /sys/block/${device#/dev/}/queue/write_cache)"
              mount -t ext4 -o errors=remount-ro $device /mnt
              write() { seq 100000 | dd of=/mnt/$1 bs=64k conv=fsync; echo "wrote $1"; }
              write first
              kill -STOP $(pid gateway); write second & writer=$!
              until [ "$(awk '{ print $1 + $2 }' /sys/block/${device#/dev/}/inflight)" != 0 ]; do sleep 0.1; done
              kill -9 $(pid gateway); wait $writer
              kill -9 $(pid supervisor) $(pid gateway); write third & writer=$!
              [ "$(volume map vm1)" = $device ]; wait $writer
              kill -9 $(pid supervisor); volume resume --cluster 127.0.0.1:1; write fourth
              volume resize vm1 128m; volume map vm1; echo "grown $(blockdev --getsize64 $device)"
              mount --bind /mnt /host/mnt; chroot /host /sbin/resize2fs $device; umount /host/mnt
              if volume unmap vm1; then exit 1; fi
              fstrim /mnt; umount /mnt; volume unmap $device
              [ "$(ls /host/run/ashlar-mappings)" = lock ]; [ $(cat /sys/block/${device#/dev/}/size) = 0 ]; echo unmapped
              """);
      Await.until("the guest powers off", JAVA_IN_GUEST, () -> !guest.process().isAlive());
      for (String step :
          List.of(
              "mapped /dev/nbd0 67108864 write back",
              "grown 134217728",
              "is now 131072",
              "is in use",
              "unmapped")) {
        assertTrue(guest.output().contains(step), guest.output());
      }
      rig.volume("export vm1 ./copy");
      rig.sh(
          "e2fsck -fn copy; for file in first second third fourth; do debugfs -R \"cat $file\" copy | cmp - <(seq 100000); done");
    }
  }

  /** The guest opens the device through another node, so only its kernel knows of that user. */
  @Test
  void anNbdDeviceIsRecalledOnlyWhileItIsClosed() throws IOException {
    try (LocalCluster cluster = LocalCluster.start(1, 3, "rs-2-1");
        VolumeRig rig = VolumeShell.rig(cluster, dir)) {
      rig.volume("create vm1 8m");
      VolumeRig.Job guest =
          bootWithAshlar(
              cluster,
              rig,
              """
              device=$(readlink -f $(volume map vm1 --link /dev/vm1)); cp -a $device /dev/other; exec 5< /dev/other
              echo "holding $device"; read -r line; exec 5<&-
              seq 1000 | dd of=$device bs=4k conv=fsync; echo "wrote after the last close"
              until [ "$(ls /host/run/ashlar-mappings)" = lock ]; do sleep 1; done; echo recalled
              """);
      Await.until(
          "the guest has mapped the volume",
          JAVA_IN_GUEST,
          () -> !guest.process().isAlive() || outputOf(guest).contains("holding /dev/nbd0"));
      rig.volumeFails("rename vm1 vm2", 1, "is attached by");
      guest.process().getOutputStream().write('\n');
      guest.process().getOutputStream().flush();
      guest.awaitOutput("wrote after the last close");
      // The emulated host may need longer than one command waits.
      rig.sh("for i in $(seq 10); do ./ashlar volume rename vm1 vm2 && exit; done; exit 1");
      guest.awaitOutput("recalled");
      rig.volume("export vm2 ./copy");
      rig.sh("seq 1000 | cmp -n 3000 - copy");
    }
  }

  private static String outputOf(VolumeRig.Job guest) {
    try {
      return guest.output();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /**
   * The guest runs this build from the host's read-only root. Its only network is a relay from its
   * own loopback ports to those of the cluster. Each emulated JVM needs a minute to start.
   */
  private VolumeRig.Job bootWithAshlar(LocalCluster cluster, VolumeRig rig, String script)
      throws IOException {
    int first = Integer.parseInt(cluster.address().split(":", -1)[1]);
    String relays =
        IntStream.range(first, first + CLIENT_PORTS)
            .mapToObj(port ->
                ",guestfwd=tcp:10.0.2.100:%d-cmd:busybox nc 127.0.0.1 %d".formatted(port, port))
            .collect(Collectors.joining());
    String program =
        "'" + String.join("' '", JavaProcess.command("dev.ashlar.launcher.Main")) + "'";
    String setup =
        """
        mkdir /host; mount -t 9p -o ro,trans=virtio,cache=loose,msize=512000 host /host
        for d in dev proc sys; do mount --bind /$d /host/$d; done; mount -t tmpfs run /host/run
        ip link set lo up; ip link set eth0 up; ip address add 10.0.2.15/24 dev eth0
        for port in $(seq %d %d); do nc -ll -p $port -e nc 10.0.2.100 $port & done
        export ASHLAR_CLUSTER=%s HOME=/run
        export JAVA_TOOL_OPTIONS='-XX:TieredStopAtLevel=1 -XX:+UnlockDiagnosticVMOptions -XX:-BytecodeVerificationRemote -XX:-UsePerfData -Djava.io.tmpdir=/run -Dashlar.erasure.kernel=scalar'
        volume() { chroot /host %s volume "$@"; }
        pid() { cat /host/run/ashlar-mappings/*/$1.pid; }
        trap 'dmesg | tail; cat /host/run/.local/state/ashlar/*' EXIT
        """
            .formatted(first, first + CLIENT_PORTS - 1, cluster.address(), program);
    return Guest.boot(
        rig,
        dir,
        setup + script,
        "-m 1536 -virtfs local,path=/,mount_tag=host,security_model=none,readonly=on,multidevs=remap -device virtio-net-pci,netdev=relay,romfile= -netdev 'user,id=relay,restrict=on"
            + relays
            + "'");
  }
}
