package dev.ashlar.csi;

import dev.ashlar.csi.v1.VolumeCapability;
import dev.ashlar.linux.Programs;
import dev.ashlar.mount.linux.KernelMount;
import io.grpc.Status;
import java.io.IOException;
import java.io.InputStream;
import java.math.BigInteger;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;

/** Maps volumes to this node's block devices, and formats, mounts and grows them. */
record BlockDevices(Cluster cluster, Mounter mounter) {
  private static final int BLKID_FOUND_NOTHING = 2;
  private static final Pattern STALE =
      Pattern.compile("shows an earlier state|The earlier mapping");
  private static final int XFS_IN_PROGRESS = 126;
  private static final int CAP_SYS_RESOURCE = 24;
  private static final int E2FSCK_CORRECTED = 1;

  /** ext4 leaves a last block group unused if it is very small. */
  private static final long MIN_GROWTH_BYTES = 4 << 20;

  /** Returns the device. A mapping that exists is reused, and grows to the size of its volume. */
  String map(Id id, boolean readOnly) throws IOException, InterruptedException {
    return readOnly
        ? mounter.ashlar("volume", "map", id.name(), "--read-only")
        : mounter.ashlar("volume", "map", id.name());
  }

  /** Whether mapping failed because an earlier mapping is dead, or its volume has changed. */
  static boolean isStale(IOException failureOfMap) {
    return STALE.matcher(String.valueOf(failureOfMap.getMessage())).find();
  }

  /** The columns of {@code volume mapped}: name, device, mode and state. */
  private List<String[]> mappings(Id id) throws IOException, InterruptedException {
    return mounter
        .ashlar("volume", "mapped")
        .lines()
        .skip(1)
        .map(line -> line.split(" +", 5))
        .filter(columns -> columns[0].equals(id.name()))
        .toList();
  }

  boolean isServed(Id id) throws IOException, InterruptedException {
    return mappings(id).stream()
        .anyMatch(columns -> columns[2].equals("rw") && !columns[3].equals("stopped"));
  }

  void unmap(Id id) throws IOException, InterruptedException {
    for (String[] columns : mappings(id)) {
      var _ =
          mounter.ashlar("volume", "unmap", columns[1].startsWith("/") ? columns[1] : id.name());
    }
  }

  /** Formats a volume only if nothing has ever been written to it, except by an unfinished mkfs. */
  void mount(Id id, String device, Path target, VolumeCapability capability)
      throws IOException, InterruptedException {
    boolean readOnly = Requirements.isReadOnly(capability);
    String asked = capability.getMount().getFsType();
    String found = signature(device);
    String unfinished = cluster.formatting().get(id.toString()).orElse(null);
    boolean mayFormat =
        !readOnly
            && (unfinished == null
                ? found.isEmpty() && cluster.blocks().info(id).orElseThrow().usedBytes() == 0
                : found.isEmpty() || (found.equals(unfinished) && !isComplete(device, found)));
    if (mayFormat) {
      found = asked.isEmpty() ? Requirements.FILE_SYSTEMS.getFirst() : asked;
      format(id, device, found);
    }
    if (unfinished != null || mayFormat) {
      cluster.formatting().remove(id.toString());
    }
    if (!Requirements.FILE_SYSTEMS.contains(found) || (!asked.isEmpty() && !asked.equals(found))) {
      throw Refusals.of(
          Status.FAILED_PRECONDITION,
          id
              + " holds "
              + (found.isEmpty() ? "no known file system" : found)
              + ", and is not formatted over: change the fsType, or use it as a raw device");
    }
    if (found.equals("ext4") && !readOnly && !canGrowMountedExt4()) {
      growUnmountedExt4(device);
    }
    List<String> options = new ArrayList<>(List.of(readOnly ? "ro" : "rw"));
    if (found.equals("xfs")) {
      options.add("nouuid"); // a clone may be on the same node as its source
    }
    options.addAll(capability.getMount().getMountFlagsList());
    var _ =
        Programs.output(
            "mount", "-t", found, "-o", String.join(",", options), device, target.toString());
  }

  /** The type of the file system or of the partition table; empty for none. */
  private static String signature(String device) throws IOException, InterruptedException {
    Programs.Result result =
        Programs.run(List.of("blkid", "-p", "-s", "TYPE", "-s", "PTTYPE", "-o", "value", device));
    return result.exitCode() == BLKID_FOUND_NOTHING
        ? ""
        : result.checked("blkid").replace('\n', ' ');
  }

  /**
   * mke2fs writes its superblock last. mkfs.xfs writes it early, with a flag that it clears last.
   */
  private static boolean isComplete(String device, String type) throws IOException {
    if (!type.equals("xfs")) {
      return true;
    }
    try (InputStream in = Files.newInputStream(Path.of(device))) {
      return in.readNBytes(XFS_IN_PROGRESS + 1)[XFS_IN_PROGRESS] == 0;
    }
  }

  /** Runs mkfs without discarding, which a new thin volume does not need. */
  private void format(Id id, String device, String type) throws IOException, InterruptedException {
    if (!cluster.formatting().putIfAbsent(id.toString(), type).equals(type)) {
      cluster.formatting().remove(id.toString());
      var _ = cluster.formatting().putIfAbsent(id.toString(), type);
    }
    var _ =
        type.equals("xfs")
            ? Programs.output("mkfs.xfs", "-f", "-q", "-K", device)
            : Programs.output("mkfs.ext4", "-F", "-q", "-m0", "-b4096", "-Enodiscard", device);
  }

  /** Returns false if the file system can grow only while it is unmounted. */
  static boolean growFileSystem(String device, KernelMount mount)
      throws IOException, InterruptedException {
    if (mount.type().equals("xfs")) {
      var _ = Programs.output("xfs_growfs", "-d", mount.target().toString());
    } else if (canGrowMountedExt4()) {
      var _ = Programs.output("resize2fs", device);
    } else {
      return !hasRoomForExt4(device);
    }
    return true;
  }

  private static boolean canGrowMountedExt4() throws IOException {
    return Files.readAllLines(Path.of("/proc/self/status")).stream()
        .filter(line -> line.startsWith("CapEff:"))
        .anyMatch(line -> new BigInteger(line.substring(7).strip(), 16).testBit(CAP_SYS_RESOURCE));
  }

  /** Checks and grows an unmounted ext4. Unlike online growth, this is not journaled. */
  private static void growUnmountedExt4(String device) throws IOException, InterruptedException {
    if (hasRoomForExt4(device)) {
      Programs.Result check = Programs.run(List.of("e2fsck", "-f", "-p", device));
      if (check.exitCode() > E2FSCK_CORRECTED) {
        throw new IOException("e2fsck failed: " + check.output() + " " + check.errors());
      }
      var _ = Programs.output("resize2fs", device);
    }
  }

  private static boolean hasRoomForExt4(String device) throws IOException, InterruptedException {
    long used =
        Programs.output("env", "LC_ALL=C", "dumpe2fs", "-h", device)
            .lines()
            .filter(line -> line.matches("Block (count|size): +\\d+"))
            .mapToLong(line -> Long.parseLong(line.replaceAll("\\D", "")))
            .reduce(1, Math::multiplyExact);
    return Long.parseLong(Programs.output("blockdev", "--getsize64", device)) - used
        >= MIN_GROWTH_BYTES;
  }
}
