package dev.ashlar.csi;

import dev.ashlar.csi.v1.VolumeCapability;
import dev.ashlar.linux.Errno;
import dev.ashlar.linux.Libc;
import dev.ashlar.linux.MountEntry;
import dev.ashlar.linux.Programs;
import io.grpc.Status;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** Formats, checks, mounts and grows the file systems on this node's block devices. */
record FileSystems(Cluster cluster) {
  private static final int BLKID_FOUND_NOTHING = 2;
  private static final int XFS_IN_PROGRESS = 126;
  private static final String MKFS_XFS = "mkfs.xfs";

  /**
   * The profile of xfsprogs also covers future features, but some packages lack it, and that of 6.1
   * does not parse. The other options name each feature before those that it depends on.
   */
  private static final List<List<String>> XFS_COMPATIBILITY =
      List.of(
          List.of("-c", "options=/usr/share/xfsprogs/mkfs/lts_5.15.conf"),
          List.of("-m", "metadir=0"),
          List.of("-n", "parent=0"),
          List.of("-i", "exchange=0"),
          List.of("-i", "nrext64=0"));

  /**
   * Returns the type of the file system. Formats a volume only if nothing has ever been written to
   * it, except by an unfinished mkfs.
   */
  String prepare(Id id, String device, VolumeCapability capability, boolean readOnly)
      throws IOException {
    String found = signature(device);
    String unfinished = cluster.formatting().get(id.toString()).orElse(null);
    boolean mayFormat =
        !readOnly
            && (unfinished == null
                ? found.isEmpty() && cluster.blocks().info(id).orElseThrow().usedBytes() == 0
                : found.isEmpty() || (found.equals(unfinished) && !isComplete(device, found)));
    if (mayFormat) {
      found = Requirements.fileSystem(capability);
      format(id, device, found);
    }
    if (!readOnly && (unfinished != null || mayFormat)) {
      cluster.formatting().remove(id.toString());
    }
    if (found.isEmpty()) { // blkid may reject a torn superblock
      new Ext4(cluster.blocks(), id, device).requireFinishedGrowth("it has no valid superblock");
    }
    if (!Requirements.accepts(capability, found)) {
      throw Refusals.of(
          Status.FAILED_PRECONDITION,
          id
              + " holds "
              + (found.isEmpty() ? Requirements.UNKNOWN_CONTENT : found)
              + ", and is not formatted over: change the fsType, or use it as a raw device");
    }
    if (found.equals("ext4") && !readOnly) {
      new Ext4(cluster.blocks(), id, device).prepare();
    }
    return found;
  }

  /** A pod cannot run fstrim, so deleted files are discarded unless the class says otherwise. */
  static void mount(String device, String type, Path target, boolean readOnly, List<String> flags)
      throws IOException {
    List<String> options = new ArrayList<>(List.of("discard"));
    // A clone may be on the same node as its source.
    options.add(type.equals("xfs") ? "nouuid" : "errors=remount-ro");
    options.addAll(flags);
    if (readOnly) {
      options.add("ro");
    }
    var _ =
        Programs.output(
            "mount", "-t", type, "-o", String.join(",", options), device, target.toString());
  }

  /**
   * Whether a writable mount has shut down after an error. This starts a change that does nothing.
   */
  static boolean hasFailed(MountEntry mount) {
    try {
      Libc.removeXattr(Path.of(mount.point()), "trusted.ashlar.absent");
      return false;
    } catch (Errno e) {
      return e.number() == Errno.EIO
          || (e.number() == Errno.EROFS && mount.options().contains("rw"));
    }
  }

  /** The type of the file system or of the partition table; empty for none. */
  private static String signature(String device) throws IOException {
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
  private void format(Id id, String device, String type) throws IOException {
    if (!cluster.formatting().putIfAbsent(id.toString(), type).equals(type)) {
      cluster.formatting().remove(id.toString());
      var _ = cluster.formatting().putIfAbsent(id.toString(), type);
    }
    var _ =
        type.equals("xfs")
            ? formatXfs(device)
            : Programs.output("mkfs.ext4", "-F", "-q", "-m0", "-b4096", "-Enodiscard", device);
  }

  /**
   * Returns the options with which Linux 5.15 can mount the result, whatever mkfs.xfs turns on by
   * default. Dry runs sort out the options that it lacks, or that the profile has already set.
   */
  static List<String> compatibleXfsOptions(String mkfs, String device) throws IOException {
    List<String> accepted = List.of();
    for (List<String> option : XFS_COMPATIBILITY) {
      List<String> tried = Stream.concat(accepted.stream(), option.stream()).toList();
      if (Programs.run(command(List.of(mkfs, "-N", "-f"), tried, device)).exitCode() == 0) {
        accepted = tried;
      }
    }
    return accepted;
  }

  private static List<String> command(List<String> start, List<String> options, String device) {
    return Stream.of(start, options, List.of(device)).flatMap(List::stream).toList();
  }

  private static String formatXfs(String device) throws IOException {
    List<String> options = compatibleXfsOptions(MKFS_XFS, device);
    return Programs.run(command(List.of(MKFS_XFS, "-f", "-q", "-K"), options, device))
        .checked(MKFS_XFS);
  }

  /** Returns why the file system cannot grow now, if so. It stays usable at its old size. */
  Optional<String> grow(Id id, String device, MountEntry mount) throws IOException {
    if (cluster.blocks().freeBytes(id) == 0) {
      return Optional.of(
          id + " cannot grow while the cluster is full: free some space, and restart the pod");
    }
    if (mount.type().equals("ext4")) {
      return new Ext4(cluster.blocks(), id, device).growMounted();
    }
    var _ = Programs.output("xfs_growfs", "-d", mount.point());
    return Optional.empty();
  }
}
