package dev.ashlar.master.health;

import dev.ashlar.protocol.message.HealthReason;
import dev.ashlar.protocol.message.HealthReport;
import dev.ashlar.protocol.message.MasterReply;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/** Warns before a cluster is full, and earlier if thin volumes can fill it. */
@NullMarked
public final class CapacityChecks {
  private static final int NEARLY_FULL_PERCENT = 80;
  private static final int OVERCOMMITTED_PERCENT = 70;

  private CapacityChecks() {}

  public static List<HealthReason> reasons(
      MasterReply.Space space, HealthReport.@Nullable Provisioning volumes) {
    long percent = usedPercent(space);
    List<HealthReason> reasons = new ArrayList<>();
    if (percent >= NEARLY_FULL_PERCENT) {
      reasons.add(
          HealthReason.warn(
              "CLUSTER_NEARLY_FULL",
              "The cluster is " + percent + "% full",
              "Add disks, or delete files and snapshots"));
    }
    if (percent >= OVERCOMMITTED_PERCENT && volumes != null && volumes.overcommittedBytes() > 0) {
      reasons.add(
          HealthReason.warn(
              "VOLUMES_OVERCOMMITTED",
              "The cluster is %s%% full, and thin volumes can grow by %s MiB more than is free"
                  .formatted(percent, Math.ceilDiv(volumes.overcommittedBytes(), 1 << 20)),
              "Add disks, remove snapshots, or run fstrim in the guests"));
    }
    return reasons;
  }

  public static List<HealthReason> ssdReasons(MasterReply.Space space) {
    long percent = usedPercent(space);
    return percent < NEARLY_FULL_PERCENT
        ? List.of()
        : List.of(
            HealthReason.warn(
                "SSDS_NEARLY_FULL",
                "The SSDs are " + percent + "% full",
                "Add SSDs, or move data to the hard disks with 'ashlar policy set'"));
  }

  /** Adds what uses the space to the capacity warning, as mounts and NBD report only an errno. */
  public static void explain(List<HealthReason> reasons, Supplier<String> holders) {
    for (int i = 0; i < reasons.size(); i++) {
      HealthReason r = reasons.get(i);
      if (r.code().equals("CLUSTER_FULL") || r.code().equals("CLUSTER_NEARLY_FULL")) {
        reasons.set(
            i, new HealthReason(r.code(), r.severity(), r.message(), r.remedy() + holders.get()));
        return;
      }
    }
  }

  private static long usedPercent(MasterReply.Space space) {
    // No usable space may also mean too few disks, which has its own reason.
    return space.usableFreeBytes() > 0
        ? usedPercent(space.usableBytes(), space.usableFreeBytes())
        : usedPercent(space.rawBytes(), space.rawFreeBytes());
  }

  private static long usedPercent(long total, long free) {
    return total == 0 ? 0 : (long) (100.0 * (total - free) / total);
  }
}
