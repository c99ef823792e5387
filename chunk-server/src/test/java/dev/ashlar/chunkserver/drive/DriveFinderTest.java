package dev.ashlar.chunkserver.drive;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.linux.ProcFs;
import dev.ashlar.linux.Programs;
import dev.ashlar.protocol.internal.disk.Drive;
import dev.ashlar.testing.SourceTree;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Drives in a directory tree that imitates proc, sysfs and udev's database. */
final class DriveFinderTest {
  private static final Drive SATA = new Drive("/dev/sda", "ACME HD_4000 NAS", "A-17", null);
  private static final Drive NVME = new Drive("/dev/nvme0n1", "Fast 2TB", "N42", null);

  private static final Drive.Smart GOOD = new Drive.Smart(false, 0, 0, 0);

  @TempDir Path root;
  private String mounts = "";

  @BeforeEach
  void createDrives() throws IOException {
    device("sda", "8:0");
    write(
        "run/udev/data/b8:0",
        "E:ID_MODEL_ENC=ACME\\x20HD_4000\\x20NAS\\x20\nE:ID_SERIAL_SHORT=A-17");
    write("sys/block/sda/device/model", "ACME HD_4000 N");
    partition("sda/sda1", "8:1");
    partition("sda/sda2", "8:2");
    device("nvme0n1", "259:0");
    write("sys/block/nvme0n1/device/model", "Fast 2TB      \n");
    write("sys/block/nvme0n1/device/serial", "   N42 \n");
    partition("nvme0n1/nvme0n1p1", "259:1");
    mount("/", "259:1", "ext4", "/dev/root");
  }

  private void write(String file, String text) throws IOException {
    Files.createDirectories(root.resolve(file).getParent());
    Files.writeString(root.resolve(file), text, ISO_8859_1);
  }

  private void link(String link, String device) throws IOException {
    Files.createDirectories(root.resolve(link).getParent());
    Files.createSymbolicLink(root.resolve(link), root.resolve("sys/block/" + device));
  }

  private void device(String name, String number, String... lower) throws IOException {
    write("sys/block/" + name + "/dev", number + "\n");
    link("sys/dev/block/" + number, name);
    for (String each : lower) {
      link("sys/block/" + name + "/slaves/" + Path.of(each).getFileName(), each);
    }
  }

  private void partition(String name, String number) throws IOException {
    device(name, number);
    write("sys/block/" + name + "/partition", "1\n");
  }

  private void mount(String point, String number, String type, String source) throws IOException {
    mounts += "1 1 %s / %s rw - %s %s rw\n".formatted(number, point, type, source);
    write("proc/self/mountinfo", mounts);
  }

  private List<Drive> find(String directory) throws IOException {
    return withSmart(directory).stream().map(drive -> drive.withSmart(null, "")).toList();
  }

  private List<Drive> withSmart(String directory) throws IOException {
    return new DriveFinder(root).find(Path.of(directory), System.currentTimeMillis());
  }

  @Test
  void aDrivesWorkIsItsRequestsAndMebibytes() throws IOException {
    write("sys/block/sda/stat", "   10   99  4096   99   20   99  2048   99   0  99  99\n");
    assertEquals(33, new DriveFinder(root).work(SATA));
    assertEquals(0, new DriveFinder(root).work(NVME));
  }

  @Test
  void findsTheDriveOfTheTopmostMount() throws IOException {
    mount("/my\\040data", "8:1", "ext4", "/dev/sda1");
    assertEquals(List.of(SATA), find("/my data/1"));
    assertEquals(List.of(NVME), find("/my database"));
  }

  @Test
  void followsEncryptionLvmAndRaidToEachDriveOnce() throws IOException {
    device("md0", "9:0", "sda/sda1", "nvme0n1/nvme0n1p1");
    partition("md0/md0p1", "259:7");
    device("dm-0", "253:0", "md0/md0p1", "sda/sda2");
    device("dm-1", "253:1", "dm-0");
    mount("/d", "253:1", "xfs", "/dev/mapper/secret");
    assertEquals(List.of(NVME, SATA), find("/d"));
  }

  @Test
  void findsAllMembersOfBtrfs() throws IOException {
    device("dm-0", "253:0", "sda/sda2");
    write("sys/block/dm-0/dm/name", "secret\n");
    link("sys/fs/btrfs/one/devices/sda1", "sda/sda1");
    link("sys/fs/btrfs/two/devices/dm-0", "dm-0");
    link("sys/fs/btrfs/two/devices/nvme0n1p1", "nvme0n1/nvme0n1p1");
    mount("/one", "0:41", "btrfs", "/dev/sda1");
    mount("/two", "0:42", "btrfs", "/dev/mapper/secret");
    assertEquals(List.of(SATA), find("/one"));
    assertEquals(List.of(NVME, SATA), find("/two"));
  }

  @Test
  void readsSerialNumbersOfSasAndVirtio() throws IOException {
    device("sdb", "8:16");
    write("sys/block/sdb/device/vpd_pg80", "\0\u0080\0\n  S\u001b[2J9");
    mount("/sas", "8:16", "ext4", "/dev/sdb");
    assertEquals(List.of(new Drive("/dev/sdb", "", "S[2J9", null)), find("/sas"));
    write("run/udev/data/b8:16", "E:ID_SERIAL_SHORT=5000c500\nE:ID_SCSI_SERIAL=S9");
    assertEquals("S9", find("/sas").getFirst().serial());

    device("vdb", "254:16");
    write("sys/block/vdb/serial", "v".repeat(500));
    mount("/vm", "254:16", "ext4", "/dev/vdb");
    assertEquals(List.of(new Drive("/dev/vdb", "", "v".repeat(64), null)), find("/vm"));
  }

  @Test
  void unknownDriveIsNotTakenForThatOfTheParentMount() throws IOException {
    mount("/pool", "0:50", "zfs", "tank/a");
    mount("/pulled", "8:32", "ext4", "/dev/sdc");
    assertEquals(List.of(), find("/pool/1"));
    assertEquals(List.of(), find("/pulled"));
  }

  /**
   * Runs ashlar-smart with a smartctl that answers for sda as these cases of its arguments say.
   *
   * @return the device type of each call for sda
   */
  private List<String> collect(String cases) throws Exception {
    mount("/d", "8:1", "ext4", "/dev/sda1");
    write("calls", "");
    write(
        "bin/smartctl",
        """
        #!/bin/sh
        good() { echo '{"smart_status": {"passed": true}}'; }
        say() { echo "{\\"smartctl\\": {\\"messages\\": [{\\"string\\": \\"$1\\", \\"severity\\": \\"error\\"}]}}"; exit 2; }
        case "$*" in *--json*--nocheck=standby*) ;; *) exit 1 ;; esac
        case "$*" in */dev/sda) echo "$*" | sed 's/.*--device=//; s/ .*//' >>"${0%/*}/../calls" ;; *) good; exit ;; esac
        case "$*" in CASES ;; esac
        """
            .replace("CASES", cases));
    Files.setPosixFilePermissions(
        root.resolve("bin/smartctl"), PosixFilePermissions.fromString("rwx------"));
    Programs.run(
            List.of(
                "env",
                "PATH=" + root.resolve("bin") + ":" + System.getenv("PATH"),
                SourceTree.ROOT.resolve("bin/ashlar-smart").toString(),
                root.resolve("run/ashlar-smart").toString(),
                root.resolve("sys/block").toString()),
            Duration.ofMinutes(1))
        .checked("ashlar-smart");
    return Files.readAllLines(root.resolve("calls"));
  }

  private void expectSmart(Drive.Smart smart, String problem) throws IOException {
    assertEquals(List.of(SATA.withSmart(smart, problem)), withSmart("/d"));
  }

  @Test
  void readsTheScriptsFileUntilTheDriveIsSwapped() throws Exception {
    write("sys/block/sda/diskseq", "9\n");
    write("sys/block/sda/device/vendor", "ATA     \n");
    device("nvme0c0n1", "0:0");
    assertEquals(
        List.of("sat"), collect("*) echo '{\"smart_status\": {\"passed\": false}}'; exit 8"));

    assertEquals(
        Set.of("sda-9.json", "sda-9.json.asked", "nvme0n1-.json", "nvme0n1-.json.asked"),
        Set.copyOf(ProcFs.entries(root.resolve("run/ashlar-smart"))));
    expectSmart(new Drive.Smart(true, 0, 0, 0), "");
    assertEquals(GOOD, withSmart("/").getFirst().smart());
    write("sys/block/sda/diskseq", "10\n");
    expectSmart(null, Drive.NOT_COLLECTED);
  }

  @Test
  void unknownBridgeIsAskedAgainAsSata() throws Exception {
    String unknown = "*=auto*) say 'Unknown USB bridge' ;; *) ";
    assertEquals(
        List.of("auto", "sat"), collect(unknown + "say 'Device is in SLEEP mode, exit(2)'"));
    expectSmart(null, "Unknown USB bridge");
    var _ = collect(unknown + "say 'Device is in STANDBY mode, exit(2)'");
    expectSmart(null, "");
    var _ = collect(unknown + "good");
    expectSmart(GOOD, "");
  }

  @Test
  void sleepingDriveKeepsItsDataAndIsNotUnreadable() throws Exception {
    String asleep = "*) say 'Device is in STANDBY BY TIMER mode, exit(2)'";
    assertEquals(List.of("auto"), collect(asleep));
    expectSmart(null, "");
    var _ = collect("*) good");
    var _ = collect(asleep);
    expectSmart(GOOD, "");
    write("sys/block/sda/device/power/runtime_status", "suspended\n");
    assertEquals(List.of(), collect("*) good"), "opening the device would wake it");
    expectSmart(GOOD, "");
  }

  @Test
  void unusedHardDiskIsAskedOnceADay() throws Exception {
    write("sys/block/sda/queue/rotational", "1\n");
    write("sys/block/sda/stat", "7 0 56 1 3 0 24 1 0 2 2\n");
    assertEquals(1, collect("*) good").size());
    assertEquals(0, collect("*) good").size());
    write("sys/block/sda/stat", "7 0 56 1 4 0 32 1 0 2 2\n");
    assertEquals(1, collect("*) good").size());
    Files.setLastModifiedTime(
        root.resolve("run/ashlar-smart/sda-.json.asked"), FileTime.fromMillis(0));
    assertEquals(1, collect("*) good").size());
  }

  @Test
  void saysWhySmartCannotBeRead() throws Exception {
    var _ = collect("*) exit 127");
    expectSmart(null, "smartctl is not installed");
    var _ = collect("*) exit 124");
    expectSmart(null, "smartctl got no answer from the drive within 45 s");
    var _ = collect("*) echo '=======> UNRECOGNIZED OPTION: json'; exit 1");
    expectSmart(null, "smartctl printed no JSON, which needs smartmontools 7 or later");
    var _ = collect("*) good");
    Files.setLastModifiedTime(root.resolve("run/ashlar-smart/sda-.json"), FileTime.fromMillis(0));
    expectSmart(GOOD, "ashlar-smart has not run since 1970-01-01T00:00:00Z");
    write("sys/block/sda/device/model", "QEMU HARDDISK");
    expectSmart(GOOD, "");
  }

  @Test
  void mediumIsKnownOnlyForPhysicalDrives() throws IOException {
    DriveFinder finder = new DriveFinder(root);
    write("dev/sda1", "");
    link("sys/class/block/sda1", "sda/sda1");
    write("sys/block/sda/queue/rotational", "1\n");
    write("sys/block/sda/queue/zoned", "none\n");
    assertEquals(Medium.SOLID_STATE, finder.medium(root));
    assertEquals(Medium.ROTATING, finder.medium(root.resolve("dev/sda1")));
    write("sys/block/sda/device/model", "QEMU HARDDISK");
    assertEquals(Medium.UNKNOWN, finder.medium(root.resolve("dev/sda1")));
    write("sys/block/sda/queue/zoned", "host-managed\n");
    assertEquals(Medium.ZONED, finder.medium(root.resolve("dev/sda1")));
    assertEquals(Medium.UNKNOWN, finder.medium(root.resolve("missing")));
  }
}
