package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Mappings on the kernel's NBD driver. The commands, the supervisor and the gateway run in an
 * emulated guest. JVMs start slowly there, so the tests share the guest and its mapping processes,
 * and run all other commands outside.
 */
@Tag("slow")
class NbdDriverTest {
  /** Longer than the 30 s after which the kernel looks at a request. */
  private static final String SHORT_TIMEOUT = "--io-timeout 45s";

  @TempDir static Path dir;
  private static LocalCluster cluster;
  private static VolumeRig rig;
  private static GuestHost guest;

  @BeforeAll
  static void boot() throws IOException {
    Guest.require();
    VolumeRig.require("root, FUSE and loop devices", "[ -w /dev/fuse ] && losetup -f");
    cluster = LocalCluster.start(1, 3, "rs-2-1", "--capacity", "128m");
    rig = VolumeShell.rig(cluster, dir);
    rig.sh("head -c 1M /dev/urandom > data");
    rig.volume("import ./data idle");
    guest = new GuestHost(cluster, rig, dir);
    guest.sh("cp '%s/data' .; cmp data $(volume map idle)".formatted(dir));
  }

  @AfterAll
  static void stop() throws IOException {
    try (LocalCluster _ = cluster;
        VolumeRig started = rig) {
      if (started != null) {
        VolumeShell.unmapAll(started, ".");
      }
    }
  }

  /** Without the flags, the kernel can make a thread wait for writes to its own device. */
  @Test
  void allThreadsOfAMappingAreIoFlushers() throws IOException {
    guest.sh(
        """
        flusher=$((0x80000 | 0x100000)) # PF_MEMALLOC_NOIO and PF_LOCAL_THROTTLE
        set -- $(mapped idle '.pid, .gatewayPid')
        flags=$({ cat /proc/{$1,$2}/task/*/stat || true; } | sed 's/.*) //' | cut -d ' ' -f 7)
        [ $(wc -l <<<"$flags") -gt 10 ]
        for thread in $flags; do [ $((thread & flusher)) = $flusher ]; done
        """);
  }

  /** The cluster is far smaller than the zeroed range. */
  @Test
  void zeroingGibibytesWritesNoData() throws IOException {
    rig.volume("create zeroed 10g");
    guest.sh(
        """
        device=$(volume map zeroed)
        [ $(cat /sys/block/${device#/dev/}/queue/write_zeroes_max_bytes) != 0 ]
        for mib in 0 5000 9216; do dd if=data of=$device bs=1M seek=$mib oflag=direct; done
        blkdiscard --force --zeroout --length 9G $device
        for mib in 0 5000; do dd if=$device bs=1M skip=$mib count=1 iflag=direct | cmp -n 1M - /dev/zero; done
        dd if=$device bs=1M skip=9216 count=1 iflag=direct | cmp - data
        volume unmap zeroed
        """);
    assertEquals(1 << 20, rig.info("zeroed", "usedBytes"));
  }

  @Test
  void waitingReadStopsNoOtherAndFailsAfterTheTimeout() throws IOException {
    rig.volume("create away 8m");
    guest.sh("volume map away --link away " + SHORT_TIMEOUT);
    // The first open scans for partitions, and holds up all other opens while those reads wait.
    guest.sh("dd if=data of=away bs=1M oflag=direct conv=nocreat; dmesg --clear");
    List<String> servers = List.of("server-1", "server-2", "server-3");
    servers.forEach(server -> cluster.signal(server, "STOP"));
    try {
      guest.sh(
          """
          dd if=away of=/dev/null bs=4k count=1 skip=100 iflag=direct 2>error & reader=$!
          noticed() { dmesg | grep -E 'stuck request|timed out'; }
          await noticed
          dd if=away bs=4k count=1 skip=1000 iflag=direct | cmp -n 4k - /dev/zero
          in_flight $(readlink -f away)
          refused wait $reader; grep 'Input/output error' error
          refused grep 'reconnected socket' <(dmesg)
          """);
    } finally {
      servers.forEach(server -> cluster.signal(server, "CONT"));
    }
    guest.sh("dd if=away bs=1M count=1 iflag=direct | cmp - data");

    // A request that a dead gateway has taken with it, while no other gateway can start.
    guest.sh(
        """
        set -- $(mapped away '.pid, .gatewayPid'); device=$(readlink -f away)
        kill -STOP $2
        dd if=away of=/dev/null bs=4k count=1 iflag=direct 2>error & reader=$!
        await in_flight $device
        mount --bind /bin/false $JAVA_HOME/bin/java; trap 'umount $JAVA_HOME/bin/java' EXIT
        kill -KILL $2
        refused wait $reader; grep 'Input/output error' error
        kill -KILL $1
        """);
    guest.sh("volume unmap away");
  }

  @Test
  void fullClusterHoldsWritesUntilTheFileSystemHasTrimmed() throws IOException {
    FullClusterMappingTest.createVolume(rig);
    guest.sh(
        "cp '%s/new' .; mount -o errors=remount-ro $(volume map full) mnt; dmesg --clear"
            .formatted(dir));
    try {
      FullClusterMappingTest.fillCluster(rig);
      guest.sh(FullClusterMappingTest.TRIM_OUT + "refused grep -i error <(dmesg)");
    } finally {
      rig.sh("./ashlar rm -r --no-snapshot --yes /filler");
    }
    FullClusterMappingTest.verifyVolume(rig);
  }

  @Test
  void fileSystemOutlivesBothProcessesAndGrows() throws IOException {
    rig.sh("mkfs.ext4 -q -E lazy_itable_init=0 small 64m");
    rig.volume("import ./small ext4");
    String write = "write() { seq 100000 | dd of=mnt/$1 bs=64k conv=fsync; }\n";
    guest.sh(
        write
            + """
            device=$(volume map ext4 --link ext4 --no-recall); device=$(readlink -f $device)
            [[ $device = /dev/nbd* && $(cat /sys/block/${device#/dev/}/queue/write_cache) = 'write back' ]]
            mount -o errors=remount-ro $device mnt; write first
            gateway=$(mapped ext4 .gatewayPid)
            kill -STOP $gateway; write second & writer=$!
            await in_flight $device; kill -KILL $gateway; wait $writer
            """);
    guest.sh(
        write
            + """
            kill -KILL $(mapped ext4 '.pid, .gatewayPid'); write third & writer=$!
            volume resume --cluster 127.0.0.1:1; wait $writer
            """);
    rig.volume("resize ext4 128m");
    guest.sh(
        """
        device=$(readlink -f ext4)
        [ $(volume map ext4) = $device ]; [ $(blockdev --getsize64 $device) = 134217728 ]
        resize2fs $device; refused volume unmap ext4
        fstrim mnt; umount mnt; volume unmap $device; [ $(cat /sys/block/${device#/dev/}/size) = 0 ]
        """);
    rig.volume("export ext4 ./grown");
    rig.sh(
        "e2fsck -fn grown; for file in first second third; do debugfs -R \"cat $file\" grown | cmp - <(seq 100000); done");
  }

  /** The other host is this machine, with a loop device. */
  @Test
  void movableMappingMovesThereAndBackAndFencesItsSource() throws IOException {
    rig.volume("create moving 1m");
    String put =
        "put() { dd if=data of=$1 bs=256k skip=$2 seek=$2 count=1 oflag=direct conv=notrunc,nocreat; }\n";
    guest.sh(
        put
            + """
            volume map moving --movable > first; put $(<first) 0
            sleep infinity < $(<first) & echo $! > holder
            """);
    String there = rig.sh("./ashlar volume map moving --movable --driver loop").strip();
    guest.sh(put + "put $(<first) 1");
    rig.sh(put + "put " + there + " 2");
    guest.sh(
        put
            + """
            refused dd if=/dev/zero of=$(<first) bs=4k count=1 oflag=direct conv=notrunc,nocreat
            kill $(<holder)
            second=$(volume map moving --movable); put $second 3
            dd if=$second bs=1M iflag=direct | cmp - data
            """);
    rig.mustFail(
        "dd if=/dev/zero of=" + there + " bs=4k count=1 oflag=direct conv=notrunc,nocreat", "dd: ");

    rig.volume("export moving ./moved");
    rig.sh("cmp data moved");
  }

  /** The guest opens the device through another node, so only its kernel knows of that user. */
  @Test
  void deviceIsRecalledOnlyWhileItIsClosed() throws IOException {
    rig.volume("create linked 1m");
    guest.sh(
        """
        cp -a $(readlink -f $(volume map linked --link linked)) /dev/other
        sleep infinity < /dev/other & echo $! > holder
        """);
    rig.volumeFails("rename linked renamed", 1, "attached");
    guest.sh("kill $(<holder); dd if=data of=linked bs=1M conv=fsync,nocreat");
    // The emulated host may need longer than one command waits.
    rig.sh("for i in $(seq 10); do ./ashlar volume rename linked renamed && exit; done; exit 1");
    guest.sh("await test ! -e linked");
    rig.volume("export renamed ./recalled");
    rig.sh("cmp data recalled");
  }
}
