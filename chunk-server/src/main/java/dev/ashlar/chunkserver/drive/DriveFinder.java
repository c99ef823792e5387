package dev.ashlar.chunkserver.drive;

import dev.ashlar.linux.MountEntry;
import dev.ashlar.linux.ProcFs;
import dev.ashlar.protocol.internal.disk.Drive;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Supplier;
import java.util.regex.Pattern;

/**
 * Finds the drives below a directory in sysfs and udev's database, which any user may read.
 *
 * @param root the directory that holds proc, sys and run
 */
public record DriveFinder(Path root) {
  private static final int SECTORS_PER_MIB = 2048;
  private static final int MAX_TEXT_LENGTH = 64;

  /** In the vendor or model of a virtual or remote disk. */
  private static final Pattern VIRTUAL =
      Pattern.compile("(?i)virtual|qemu|vbox|persistentdisk|block ?(store|volume)|lio-org");

  private static final Pattern RAID_VOLUME = Pattern.compile("(?i)logical|perc|raid");

  /** ashlar-smart touches the file of each drive every ten minutes. */
  private static final Duration STALE_AFTER = Duration.ofHours(1);

  /**
   * Returns the drives, or none for a file system that names no block device, such as ZFS or NFS.
   * Without udev, this asks a virtio drive itself, and so can hang with it.
   *
   * @param directory a real path
   */
  public List<Drive> find(Path directory, long nowMs) throws IOException {
    return drivesBelow(directory).stream()
        .limit(Drive.MAX_PER_DISK)
        .map(device -> describe(device, nowMs))
        .toList();
  }

  /** The kind of the drives below a directory or a block device. It asks no drive. */
  public Medium medium(Path path) {
    try {
      Path real = path.toRealPath();
      Set<Path> drives = new TreeSet<>();
      if (Files.isDirectory(real)) {
        drives.addAll(drivesBelow(real));
      } else {
        collect(List.of(root.resolve("sys/class/block/" + real.getFileName())), drives);
      }
      List<Medium> media = drives.stream().map(DriveFinder::mediumOf).distinct().toList();
      return media.size() == 1 ? media.getFirst() : Medium.UNKNOWN;
    } catch (IOException e) {
      return Medium.UNKNOWN; // missing or dead, which others report
    }
  }

  private static Medium mediumOf(Path drive) {
    if (ProcFs.read(drive.resolve("queue/zoned")).startsWith("host-managed")) {
      return Medium.ZONED;
    }
    String product = product(drive);
    if (product.isEmpty()
        || VIRTUAL.matcher(product).find()
        || RAID_VOLUME.matcher(product).find()) {
      return Medium.UNKNOWN;
    }
    return ProcFs.read(drive.resolve("queue/rotational")).startsWith("1")
        ? Medium.ROTATING
        : Medium.SOLID_STATE;
  }

  /** The vendor and model. Empty for loop devices, and for those of virtio and Xen. */
  private static String product(Path drive) {
    String model = ProcFs.read(drive.resolve("device/model"));
    return model.isBlank() ? "" : ProcFs.read(drive.resolve("device/vendor")) + model;
  }

  private Set<Path> drivesBelow(Path directory) throws IOException {
    Set<Path> drives = new TreeSet<>();
    for (MountEntry mount :
        MountEntry.parse(ProcFs.read(root.resolve("proc/self/mountinfo"))).reversed()) {
      if (directory.startsWith(mount.point())) {
        collect(devices(mount), drives);
        break;
      }
    }
    return drives;
  }

  /** The reads, writes and MiB that a drive has served since the boot; 0 if that is unknown. */
  public long work(Drive drive) {
    Path stat =
        root.resolve("sys/block").resolve(Path.of(drive.device()).getFileName()).resolve("stat");
    long[] fields =
        Pattern.compile("\\d{1,18}")
            .matcher(ProcFs.read(stat))
            .results()
            .mapToLong(number -> Long.parseLong(number.group()))
            .toArray();
    return fields.length < 7
        ? 0
        : fields[0] + fields[4] + (fields[2] + fields[6]) / SECTORS_PER_MIB;
  }

  /** The directories in sysfs of a file system's block devices. */
  private List<Path> devices(MountEntry mount) {
    // btrfs reports no real device number, and may span several devices.
    if (mount.type().equals("btrfs")) {
      for (Path fileSystem : ProcFs.paths(root.resolve("sys/fs/btrfs"))) {
        List<Path> members = ProcFs.paths(fileSystem.resolve("devices"));
        if (members.stream().anyMatch(member -> hasName(member, mount.source()))) {
          return members;
        }
      }
    }
    Path device = root.resolve("sys/dev/block").resolve(mount.device());
    return Files.exists(device) ? List.of(device) : List.of();
  }

  private static boolean hasName(Path device, String name) {
    return name.equals("/dev/" + device.getFileName())
        || name.equals("/dev/mapper/" + ProcFs.read(device.resolve("dm/name")));
  }

  /** Follows devices down through partitions, dm-crypt, LVM and software RAID. */
  private static void collect(List<Path> devices, Set<Path> drives) throws IOException {
    for (Path link : devices) {
      Path device = link.toRealPath();
      List<Path> lower = new ArrayList<>(ProcFs.paths(device.resolve("slaves")));
      if (Files.exists(device.resolve("partition"))) {
        lower.add(device.resolve(".."));
      }
      if (lower.isEmpty()) {
        drives.add(device);
      }
      collect(lower, drives);
    }
  }

  private Drive describe(Path device, long nowMs) {
    String udev = ProcFs.read(root.resolve("run/udev/data/b" + ProcFs.read(device.resolve("dev"))));
    String model =
        firstOf(
            () -> property(udev, "ID_MODEL_ENC").replace("\\x20", " "),
            () -> ProcFs.read(device.resolve("device/model")));
    String serial =
        firstOf(
            () -> property(udev, "ID_SCSI_SERIAL"), // ID_SERIAL_SHORT of a SAS drive is its WWN
            () -> property(udev, "ID_SERIAL_SHORT"),
            () -> ProcFs.read(device.resolve("device/serial")), // NVMe
            () -> ProcFs.read(device.resolve("device/vpd_pg80")).replaceFirst("(?s)^.{4}", ""),
            () -> ProcFs.read(device.resolve("serial"))); // virtio
    SmartReport report = smart(device, nowMs);
    boolean virtual = VIRTUAL.matcher(product(device)).find();
    return new Drive(
        "/dev/" + device.getFileName(),
        model,
        serial,
        report.smart(),
        virtual ? "" : report.problem());
  }

  private SmartReport smart(Path device, long nowMs) {
    // The kernel never reuses a sequence number, so a new drive does not get its predecessor's
    // file.
    String name = device.getFileName() + "-" + ProcFs.read(device.resolve("diskseq")) + ".json";
    Path file = root.resolve("run/ashlar-smart").resolve(name);
    long savedMs;
    try {
      savedMs = Files.getLastModifiedTime(file).toMillis();
    } catch (IOException e) {
      return new SmartReport(null, product(device).isEmpty() ? "" : Drive.NOT_COLLECTED);
    }
    SmartReport report = SmartReport.parse(ProcFs.read(file), nowMs);
    return nowMs - savedMs < STALE_AFTER.toMillis()
        ? report
        : new SmartReport(
            report.smart(),
            "ashlar-smart has not run since " + Instant.ofEpochSecond(savedMs / 1000));
  }

  private static String property(String udev, String key) {
    String prefix = "E:" + key + "=";
    return udev.lines()
        .filter(line -> line.startsWith(prefix))
        .map(line -> line.substring(prefix.length()))
        .findFirst()
        .orElse("");
  }

  /** The first text that is not empty. It comes from firmware, so only printable ASCII is kept. */
  @SafeVarargs
  private static String firstOf(Supplier<String>... sources) {
    for (Supplier<String> source : sources) {
      String text = source.get().replaceAll("[^ -~]", "").strip();
      if (!text.isEmpty()) {
        return text.substring(0, Math.min(text.length(), MAX_TEXT_LENGTH));
      }
    }
    return "";
  }
}
