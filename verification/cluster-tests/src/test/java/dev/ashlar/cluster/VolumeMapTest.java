package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.message.AttachmentCommand;
import dev.ashlar.protocol.message.VolumeRow;
import dev.ashlar.testing.Ports;
import dev.ashlar.torture.Await;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.hosting.Tickets;
import dev.ashlar.volume.lease.Holder;
import dev.ashlar.volume.lease.RowAttachment;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Volumes as local block devices, on the loop driver. */
@Tag("extended")
@ExtendWith(SharedCluster.class)
class VolumeMapTest {
  private static LocalCluster cluster;
  private VolumeRig rig;

  @BeforeAll
  static void startCluster(LocalCluster shared) throws IOException {
    VolumeRig.require(
        "root, FUSE, loop devices, e2fsprogs and jq",
        "[ $(id -u) = 0 -a -w /dev/fuse ] && losetup -f && type mkfs.ext4 jq");
    cluster = shared;
  }

  @BeforeEach
  void createRig(@TempDir Path dir) throws IOException {
    rig = VolumeShell.rig(cluster, dir);
    rig.sh("mkdir mnt; head -c 4M /dev/urandom > data");
  }

  @AfterEach
  void unmapAll() {
    rig.sh(
        """
        umount -l mnt || true
        for mapping in $(./ashlar volume mapped --json | jq -r '.[] | .device // .name'); do ./ashlar volume unmap --force $mapping; done
        """);
    rig.close();
  }

  private String map(String arguments) {
    return rig.sh("./ashlar volume map --driver loop " + arguments).strip();
  }

  private String mapped(String field) {
    return rig.sh("./ashlar volume mapped --json | jq -r '.[]." + field + "'").strip();
  }

  @Test
  void aFileSystemOutlivesItsGateway() throws IOException {
    rig.volume("create ext4 256m");
    assertEquals(rig.sh("echo $(pwd -P)/link").strip(), map("ext4 --link link"));
    String device = map("ext4");
    assertEquals(device, rig.sh("readlink -f link").strip());
    rig.sh("mkfs.ext4 -q " + device + "; mount -o errors=remount-ro " + device + " mnt");
    rig.mustFail("./ashlar volume unmap ext4", "mounted on");
    String gateway = mapped("gatewayPid");
    VolumeRig.Job writer =
        rig.background(
            """
            write() { seq $1 90000 > mnt/$1; sync mnt/$1; echo synced $1; }
            i=1; until [ -e killed ]; do write $((i++)); done
            write $i; echo $i > count
            """);
    writer.awaitOutput("synced 5");
    rig.sh("kill -9 " + gateway + "; touch killed");
    writer.mustSucceed();
    assertEquals("active", mapped("state"));
    String processes = mapped("pid") + " " + mapped("gatewayPid");
    rig.sh("umount mnt; [ $(realpath link) = " + device + " ]");
    rig.sh("./ashlar volume unmap " + device + "; [ ! -e link ]");
    assertEquals("", mapped("name"));
    rig.sh(
        "for pid in "
            + processes
            + "; do if grep -qs Main /proc/$pid/cmdline; then exit 1; fi; done");
    rig.volume("export ext4 ./copy");
    rig.sh(
        """
        e2fsck -fn copy; mount -o loop,ro copy mnt
        for i in $(seq $(cat count)); do seq $i 90000 | cmp - mnt/$i; done
        """);
  }

  @Test
  @Tag("slow")
  void sizeDiscardAndReadOnlyReachTheDevice() {
    rig.volume("create odd 8389120");
    String device = map("odd");
    assertEquals("8389120", rig.sh("blockdev --getsize64 " + device).strip());
    rig.sh("dd if=data of=" + device + " bs=1M conv=fsync");
    rig.volume("snapshot odd@s");
    rig.sh("blkdiscard -l 3M " + device + "; cmp -n 3M /dev/zero " + device);
    assertEquals(1 << 20, rig.info("odd", "usedBytes"));
    rig.mustFail("exec 5< " + device + "; ./ashlar volume unmap odd", "open in process");

    String snapshot = map("odd@s");
    String view = map("odd --read-only");
    rig.sh("cmp -n 4M data " + snapshot + "; cmp " + device + " " + view);
    for (String readOnly : List.of(snapshot, view)) {
      assertEquals("1", rig.sh("blockdev --getro " + readOnly).strip());
    }
    rig.mustFail("./ashlar volume unmap odd", "more than once");
  }

  @Test
  @Tag("slow")
  void aKilledMappingFailsLoudlyAndKeepsAcknowledgedWrites() {
    rig.volume("create killed 8m");
    String device = map("killed");
    String processes = mapped("pid") + " " + mapped("gatewayPid");
    rig.sh("dd if=data of=" + device + " bs=64k oflag=direct; kill -9 " + processes);
    Await.until(
        "the mapping is listed as stopped",
        VolumeRig.LIMIT,
        () -> mapped("state").equals("stopped"));
    rig.mustFail("dd if=/dev/zero of=" + device + " bs=4k count=1 conv=fsync", "error");
    rig.sh("cmp -n 4M data " + map("killed"));
    rig.sh("kill -9 " + mapped("pid") + "; ./ashlar volume unmap killed; [ \"$(ls m)\" = lock ]");
  }

  @Test
  @Tag("slow")
  void unmapReportsTheLostCacheOfARawDevice() {
    rig.volume("create rawdev 8m");
    String device = map("rawdev");
    // The open descriptor keeps the write in the cache.
    rig.mustFail(
        "exec 5< %s; kill -9 %s %s; dd if=data of=%1$s bs=4k count=1; ./ashlar volume unmap rawdev --unmount=mnt"
            .formatted(device, mapped("pid"), mapped("gatewayPid")),
        "cached writes may be lost");
    assertEquals("", mapped("name"));
  }

  @Test
  @Tag("slow")
  void sigtermToBothProcessesFlushesAMountedFileSystem() {
    rig.volume("create signalled 32m");
    String device = map("signalled");
    rig.sh("mkfs.ext4 -q " + device + "; mount " + device + " mnt; cp data mnt/");
    rig.sh("kill " + mapped("pid, .[].gatewayPid").replace('\n', ' '));
    Await.until(
        "the mapping has stopped", VolumeRig.LIMIT, () -> mapped("state").equals("stopped"));
    rig.volume("export signalled ./copy");
    rig.sh("umount mnt; mount -o loop copy mnt; cmp data mnt/data");
  }

  @Test
  @Tag("slow")
  void aForcedDetachEndsTheMapping() {
    rig.volume("create taken 8m");
    String device = rig.sh("readlink -f " + map("taken --link link")).strip();
    rig.sh(
        """
        exec 5< %1$s
        dd if=data of=%1$s bs=1M oflag=direct
        ./ashlar volume detach --force taken
        if dd if=/dev/zero of=%1$s bs=4k count=1 oflag=direct conv=notrunc,nocreat; then exit 1; fi
        until ./ashlar volume mapped | grep stopped; do :; done
        [ ! -e link ] # the next volume may get the same device
        """
            .formatted(device));
    rig.sh("cmp -n 4M data " + map("taken"));
  }

  @Test
  @Tag("slow")
  void aMappingEndsIfAnotherProcessWroteWhileItsGatewayWasDown() throws IOException {
    rig.volume("create overtaken 8m");
    String device = map("overtaken");
    rig.sh("dd if=data of=" + device + " bs=1M oflag=direct");
    rig.gateway("other");
    rig.sh(
        """
        exec 5< %1$s
        kill -STOP %2$s; kill %3$s
        qemu-io -f raw -c 'write 4M 4k' $(uri other overtaken)
        kill -CONT %2$s
        if dd if=/dev/zero of=%1$s bs=4k count=1 oflag=direct conv=notrunc,nocreat; then exit 1; fi
        """
            .formatted(device, mapped("pid"), mapped("gatewayPid")));
    rig.sh("cmp -n 4M data " + map("overtaken"));
  }

  @Test
  @Tag("slow")
  void aSecondMappingIsRefusedBeforeTheFirstHasWritten() {
    rig.volume("create twice 8m");
    map("twice --no-recall");
    rig.sh("sed 's|$d/m |$d/n |' ashlar > elsewhere");
    try {
      rig.mustFail("sh elsewhere volume map --driver loop twice", "is attached by");
    } finally {
      rig.attempt("sh elsewhere volume unmap --force twice");
    }
  }

  @Test
  @Tag("slow")
  void aNewMappingFencesAFrozenOneBeforeEitherHasWritten() {
    rig.volume("create silent 8m");
    String device = map("silent");
    rig.sh("sed 's|$d/m |$d/n |' ashlar > elsewhere");
    try {
      rig.sh(
          """
          exec 5< %1$s
          kill -STOP %2$s; trap 'kill -CONT %2$s' EXIT
          new=$(sh elsewhere volume map --driver loop silent)
          kill -CONT %2$s
          if dd if=data of=%1$s bs=4k count=1 oflag=direct conv=notrunc,nocreat; then exit 1; fi
          dd if=data of=$new bs=4k count=1 oflag=direct
          """
              .formatted(device, mapped("gatewayPid")));
    } finally {
      rig.attempt("sh elsewhere volume unmap --force silent");
    }
  }

  @Test
  @Tag("slow")
  void mappingsShareTheirProcessesAndEndOneByOne() {
    rig.sh("for v in one two three; do ./ashlar volume create $v 8m; done");
    String one = map("one");
    String two = map("two");
    String view = map("three --read-only");
    String processes = mapped("pid, .[].gatewayPid");
    assertEquals(2, processes.lines().distinct().count(), processes);
    rig.sh(
        """
        exec 5< %1$s
        ./ashlar volume detach --force one
        if dd if=data of=%1$s bs=1M oflag=direct conv=notrunc,nocreat; then exit 1; fi
        ./ashlar volume unmap --force one
        dd if=data of=$(./ashlar volume map --driver loop one) bs=1M oflag=direct
        if dd if=%1$s of=/dev/null count=1 iflag=direct; then exit 1; fi
        dd if=data of=%2$s bs=1M oflag=direct
        ./ashlar volume unmap two
        cmp -n 4M /dev/zero %3$s
        """
            .formatted(one, two, view));
    assertEquals(
        processes.lines().distinct().toList(),
        mapped("pid, .[].gatewayPid").lines().distinct().toList());
    rig.sh("./ashlar volume unmap one; ./ashlar volume unmap three; [ \"$(ls m)\" = lock ]");
  }

  @Test
  @Tag("slow")
  void unmountWritesTheCacheOfAPartitionAndSparesOtherMounts() {
    rig.volume("create parted 64m");
    String device = map("parted");
    rig.sh(
        """
        addpart %1$s 1 2048 100000; mkfs.ext4 -q %1$sp1
        mkdir other; mount %1$sp1 mnt; mount %1$sp1 other; cp data other/
        if ./ashlar volume unmap parted --unmount other; then exit 1; fi
        cp data mnt/last; ./ashlar volume unmap parted --unmount mnt
        ./ashlar volume export parted ./copy; mount -o loop,offset=1M copy mnt; cmp data mnt/last
        """
            .formatted(device));
    rig.volume("create unshared 8m");
    map("unshared");
    rig.mustFail("./ashlar volume map unshared --shared", "unmap it first");
  }

  @Test
  @Tag("slow")
  void unmountThatLosesTheCacheRemovesTheDeviceAndFails() {
    rig.volume("create cached 64m");
    rig.sh("mkfs.ext4 -q %1$s; mount %1$s mnt; cp data mnt/".formatted(map("cached")));
    rig.sh("kill -9 " + mapped("pid"));
    rig.mustFail("./ashlar volume unmap cached --unmount mnt", "cached writes may be lost");
    assertEquals("", mapped("name"));
  }

  @Test
  @Tag("slow")
  void foregroundMappingNeedsNoLogDirectory() {
    rig.volume("create plain 8m");
    rig.sh(
        """
        touch .local; mkfifo device; ./ashlar volume map plain --driver loop --foreground >device & job=$!
        read -r path <device; dd if=data of=$path bs=1M oflag=direct
        ./ashlar volume unmap plain; wait $job || true
        """);
  }

  @Test
  @Tag("slow")
  void stalledMappingDelaysNoOther() throws IOException {
    rig.sh("./ashlar volume create stalled 256m; ./ashlar volume create quick 8m");
    String stalled = map("stalled --shared");
    String quick = map("quick");
    try (AshlarFileSystem fs = AshlarFileSystem.connect(ClientConfig.of(cluster.address()))) {
      Catalog catalog = new Catalog(fs, RealWorld.INSTANCE);
      VolumeRow row =
          catalog.row(catalog.get(VolumeRef.parse("stalled")).inode()).orElseThrow().row();
      // It shares the volume, but never hands it over.
      RowAttachment holder =
          new RowAttachment(
              new Holder(catalog, "holder"),
              row.id(),
              row.log(),
              Tickets.terms(false, true, false, 0),
              0);
      var _ = holder.acquire(AttachmentCommand.Purpose.WRITE);
      rig.background("exec dd if=/dev/zero of=" + stalled + " bs=200M count=1 oflag=direct");
      String waiting =
          "[ $(awk '{ print $2 }' /sys/block/"
              + stalled.substring("/dev/".length())
              + "/inflight) != 0 ]";
      Await.until(
          "a request in flight",
          VolumeRig.LIMIT,
          () -> rig.sh(waiting + " && echo yes || echo no").strip().equals("yes"));
      rig.sh(
          "dd if=data of="
              + quick
              + " bs=1M oflag=direct; ./ashlar volume unmap quick; "
              + waiting);
      holder.close(true);
    }
  }

  @Test
  @Tag("slow")
  void sharedMappingsWriteInTurnsUntilTheirFileIsRemoved() {
    rig.volume("create turns 8m");
    rig.sh("sed 's|$d/m |$d/n |' ashlar > elsewhere; ./ashlar put data /right");
    String here = map("turns --shared");
    try {
      String there =
          rig.sh("sh elsewhere volume map --driver loop turns --shared --while /right").strip();
      rig.sh(
          """
          exec 5< %2$s
          put() { dd if=data of=$1 bs=64k skip=$2 seek=$2 count=$3 oflag=direct conv=notrunc,nocreat; }
          put %1$s 0 1; put %2$s 1 1; put %1$s 2 1
          put %1$s 3 30 & put %2$s 33 31; wait $!
          for device in %1$s %2$s; do dd if=$device bs=1M count=4 iflag=direct | cmp - data; done
          put %1$s 0 1; ./ashlar rm /right
          if put %2$s 0 1; then exit 1; fi
          put %1$s 0 1
          """
              .formatted(here, there));
    } finally {
      rig.attempt("sh elsewhere volume unmap --force turns");
    }
  }

  @Test
  @Tag("slow")
  void movableMappingMovesThereAndBackAndFencesAFrozenHost() {
    rig.volume("create moving 8m");
    rig.sh("sed 's|$d/m |$d/n |' ashlar > elsewhere");
    String here = map("moving --movable --no-recall");
    try {
      rig.mustFail("sh elsewhere volume map --json --driver loop moving --shared", "in-use");
      rig.sh(
          """
          put() { dd if=data of=$1 bs=64k skip=$2 seek=$2 count=$3 oflag=direct conv=notrunc,nocreat; }
          here=%s; exec 5< $here; put $here 0 1
          there=$(sh elsewhere volume map --driver loop moving --movable); exec 6< $there
          put $here 1 1; put $there 2 1
          if put $here 3 1; then exit 1; fi
          exec 5<&-
          here=$(./ashlar volume map --driver loop moving --movable)
          frozen=$(sh elsewhere volume mapped --json | jq -r '.[] | .pid, .gatewayPid')
          trap 'kill -CONT $frozen' EXIT; kill -STOP $frozen
          put $here 3 61
          kill -CONT $frozen
          if dd if=/dev/zero of=$there bs=4k count=1 oflag=direct conv=notrunc,nocreat; then exit 1; fi
          dd if=$here bs=1M count=4 iflag=direct | cmp - data
          """
              .formatted(here));
    } finally {
      rig.attempt("sh elsewhere volume unmap --force moving");
    }
  }

  @Test
  @Tag("slow")
  void mappedShowsAFrozenProcess() {
    rig.volume("create frozen 8m");
    var _ = map("frozen");
    for (String pid : List.of(mapped("pid"), mapped("gatewayPid"))) {
      rig.sh("kill -STOP " + pid);
      try {
        assertEquals("hung", mapped("state"));
        assertTrue(mapped("problem").contains(pid));
      } finally {
        rig.sh("kill -CONT " + pid);
      }
    }
    assertEquals("active", mapped("state"));
  }

  @Test
  void mappingGrowsHoldsItsSnapshotAndBelongsToItsCluster() {
    rig.volume("create held 8m");
    rig.volume("snapshot held@a");
    rig.volume("snapshot held@b");
    String device = map("held");
    var _ = map("held@b --no-recall");
    rig.volume("resize held 16m");
    Await.until(
        "the device has grown",
        VolumeRig.LIMIT,
        () -> rig.sh("blockdev --getsize64 " + device).strip().equals("16777216"));
    rig.mustFail("./ashlar volume unmap held --force --json --cluster 127.0.0.1:1", "unreachable");
    rig.sh(
        "./ashlar volume unmap held --cluster "
            + cluster.address().replace("127.0.0.1", "localhost"));
    rig.volumeFails("rm held@b --json", 1, "\"reason\":\"in-use\"");
    rig.volumeFails("rm held --with-snapshots", 1, "is mapped");
    rig.volume("info held@a");
    rig.sh("./ashlar volume unmap held@b");
    rig.volume("rm held --with-snapshots");
    rig.volumeFails("info held@a --json", 1, "\"reason\":\"missing\"");
  }

  @Test
  void oneAddressExportsTheRequestsOfAllMappingProcesses() throws IOException {
    rig.volume("create counted 8m");
    rig.volume("snapshot counted@s");
    String device = map("counted");
    var _ = map("counted@s --io-timeout 5m"); // in other processes
    rig.mustFail("./ashlar volume metrics", "--http 127.0.0.1:7449");
    String address = "127.0.0.1:" + Ports.free();
    rig.background("exec ./ashlar volume metrics --http " + address).awaitOutput("Serving HTTP");
    String write = "dd if=data of=" + device + " bs=1M oflag=direct";
    String written =
        "ashlar_volume_bytes_total{mode=\"rw\",operation=\"write\",volume=\"counted\"} ";
    rig.sh(write);
    String metrics = awaitMetric(address, written + "4194304.0");
    for (String series :
        List.of(
            "ashlar_volume_request_duration_seconds_count{mode=\"rw\",operation=\"write\",volume=\"counted\"}",
            "ashlar_volume_errors_total{code=\"EIO\",mode=\"ro\",volume=\"counted@s\"} 0.0")) {
      assertTrue(metrics.contains(series), metrics);
    }

    rig.sh("kill -9 " + mapped("gatewayPid").lines().findFirst().orElseThrow() + "; " + write);
    var _ = awaitMetric(address, written + "8388608.0");
    rig.sh("./ashlar volume unmap counted");
    assertFalse(awaitMetric(address, "counted@s").contains("volume=\"counted\""));
  }

  private String awaitMetric(String address, String text) {
    String scrape = "curl -sf --noproxy '*' http://" + address + "/metrics";
    Await.until(text, Duration.ofMinutes(1), () -> rig.sh(scrape).contains(text));
    return rig.sh(scrape);
  }

  @Test
  void errorsHaveReasonsAndListingsAPrefix() throws IOException {
    for (String name : List.of("pre", "pre-1", "prd", "prf")) {
      rig.volume("create " + name + " 1m");
    }
    assertEquals(
        List.of("NAME", "pre", "pre-1"),
        rig.volume("list --prefix pre --timeout 2m")
            .lines()
            .map(line -> line.split(" ", 2)[0])
            .toList());
    rig.volumeFails("create pre 1m --json", 1, "\"reason\":\"exists\"");
    rig.volumeFails("create pre --json", 2, "\"reason\":\"usage\"");
    try (ServerSocket silent = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      rig.volumeFails(
          "list --json --timeout 200ms --cluster 127.0.0.1:" + silent.getLocalPort(),
          1,
          "\"reason\":\"unreachable\",\"message\":\"ashlar volume: No result within");
    }
  }

  @Test
  void badInputLeavesNoMapping() {
    rig.tryVolume("import - short", new byte[] {1}).mustSucceed();
    rig.mustFail("./ashlar volume map missing", "does not exist");
    rig.mustFail("./ashlar volume map short", "ashlar volume resize short 512");
    rig.mustFail("./ashlar volume map short --link data", "--link must name");
    rig.mustFail("./ashlar volume unmap short", "is not mapped");
    assertEquals("", mapped("name"));
  }
}
