package dev.ashlar.csi;

import dev.ashlar.cli.Program;
import dev.ashlar.csi.v1.VolumeStats;
import dev.ashlar.linux.MountEntry;
import dev.ashlar.linux.Programs;
import dev.ashlar.mount.block.LocalDevice;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeoutException;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Reports the usage and the condition of published volumes. It starts no I/O on a device, because
 * not even a signal could end that during an outage. Thread-safe.
 */
final class Statistics {
  private static final Duration STAT_TIMEOUT = Duration.ofSeconds(10);

  /** The kubelet asks about every volume each minute, and each listing starts a process. */
  private static final Duration LISTING_AGE = Duration.ofSeconds(20);

  private static final String REMEDY = ". It is checked and mounted again for the next pod";

  private final Mappings mappings;
  private List<Mappings.Row> listing = List.of();
  private long listedNs;

  Statistics(Mappings mappings) {
    this.mappings = mappings;
  }

  VolumeStats of(Id id, MountEntry mount) throws IOException {
    VolumeStats.Builder stats = VolumeStats.newBuilder();
    String device = Targets.deviceOf(mount);
    String fault = "";
    String state = device.isEmpty() ? "" : state(id, device);
    if (state.equals("stopped")) {
      fault = "The device " + device + " has lost its volume" + REMEDY;
    } else if (state.equals("hung") || state.equals("refused")) {
      fault =
          "The device " + device + " is " + state + "; see 'ashlar volume mapped' in the mounter";
    } else if (!device.isEmpty() && !device.equals(mount.source())) {
      Path size = Path.of("/sys/class/block", Path.of(device).getFileName().toString(), "size");
      stats.addUsage(
          usage(
              VolumeStats.Unit.BYTES,
              LocalDevice.SECTOR_BYTES * Long.parseLong(Files.readString(size).strip()),
              0,
              0));
    } else {
      fault = addUsage(mount, stats);
    }
    return stats
        .setVolumeCondition(
            VolumeStats.Condition.newBuilder()
                .setAbnormal(!fault.isEmpty())
                .setMessage(fault.isEmpty() ? "The volume works" : fault))
        .build();
  }

  private synchronized String state(Id id, String device) throws IOException {
    Predicate<Mappings.Row> serves =
        row -> row.name().equals(id.name()) && row.device().equals(device) && !row.stopped();
    if (System.nanoTime() - listedNs > LISTING_AGE.toNanos()
        || listing.stream().noneMatch(serves)) {
      listing = mappings.all();
      listedNs = System.nanoTime();
    }
    return listing.stream().filter(serves).map(Mappings.Row::state).findAny().orElse("stopped");
  }

  /** Returns the fault of a file system, or an empty text. */
  private static String addUsage(MountEntry mount, VolumeStats.Builder stats) throws IOException {
    String output;
    try {
      var _ = stat("-c", "%i", mount.point()); // XFS fails this after a shutdown
      output = stat("-fc", "%S %b %f %a %c %d", mount.point());
    } catch (IOException e) {
      return e.getCause() instanceof TimeoutException
          ? "The volume waits for the cluster"
          : Program.explain(e) + REMEDY;
    }
    long[] n = Stream.of(output.split(" ", -1)).mapToLong(Long::parseLong).toArray();
    stats.addUsage(usage(VolumeStats.Unit.BYTES, n[0] * n[1], n[0] * (n[1] - n[2]), n[0] * n[3]));
    stats.addUsage(usage(VolumeStats.Unit.INODES, n[4], n[4] - n[5], n[5]));
    return MountEntry.all().stream()
            .anyMatch(any -> any.device().equals(mount.device()) && isAborted(any))
        ? "The file system has become read-only after an error" + REMEDY
        : "";
  }

  private static String stat(String option, String format, String path) throws IOException {
    return Programs.run(List.of("stat", option, format, path), STAT_TIMEOUT)
        .checked("The file system has");
  }

  /** Linux shows this as {@code ro} before 6.15. */
  private static boolean isAborted(MountEntry mount) {
    List<String> options = mount.superOptions();
    return options.contains("emergency_ro")
        || options.contains("shutdown")
        || (options.contains("ro") && mount.options().contains("rw"));
  }

  private static VolumeStats.Usage usage(
      VolumeStats.Unit unit, long total, long used, long available) {
    return VolumeStats.Usage.newBuilder()
        .setUnit(unit)
        .setTotal(total)
        .setUsed(used)
        .setAvailable(available)
        .build();
  }
}
