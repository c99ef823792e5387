package dev.ashlar.master.health;

import dev.ashlar.protocol.internal.health.HealthCode;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.HealthReport.Provisioning;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MonitorRequest.ReportVolumes;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Warns before a device class is full, and earlier if its thin volumes can fill it. */
public record CapacityChecks(
    MasterReply.Space hardDisks, MasterReply.Space ssds, @Nullable ReportVolumes volumes) {
  private static final int NEARLY_FULL_PERCENT = 80;

  /** From here on the warning counts as worse, so that it is sent again. */
  private static final int SEVERELY_FULL_PERCENT = 90;

  private static final int OVERCOMMITTED_PERCENT = 70;

  /**
   * @param lacksDisks whether a class has no free space for want of disks, which has its own reason
   * @param disksAreAway whether the space of some disks does not count at present. The warning then
   *     counts as less severe, so that it is sent again if the whole cluster becomes as full
   */
  public List<Problem> reasons(Predicate<Boolean> lacksDisks, boolean disksAreAway) {
    List<Problem> reasons = new ArrayList<>();
    for (boolean ssd : Stream.of(false, true).filter(lacksDisks.negate()).toList()) {
      long percent = usedPercent(ssd ? ssds : hardDisks);
      String fill = (ssd ? "The SSDs are " : "The cluster is ") + percent + "% full";
      if (percent >= NEARLY_FULL_PERCENT) {
        Problem nearlyFull =
            ssd
                ? Problem.of(HealthCode.SSDS_NEARLY_FULL, fill, StatusChecks.addCapacity(true))
                : Problem.of(
                    HealthCode.CLUSTER_NEARLY_FULL,
                    fill,
                    "Add disks, or delete files and snapshots");
        int severeCount = disksAreAway ? 1 : 2;
        reasons.add(nearlyFull.counting(percent >= SEVERELY_FULL_PERCENT ? severeCount : 0));
      }
      if (percent >= OVERCOMMITTED_PERCENT && overcommittedBytes(ssd) > 0) {
        reasons.add(
            Problem.of(
                HealthCode.VOLUMES_OVERCOMMITTED,
                "%s, and thin volumes can grow by %s MiB more than is free"
                    .formatted(fill, Math.ceilDiv(overcommittedBytes(ssd), 1 << 20)),
                "Add %s, remove snapshots, or run fstrim in the guests"
                    .formatted(ssd ? "SSDs" : "disks")));
      }
    }
    return reasons;
  }

  /** The totals of all volumes. Free space in one class does not help the volumes of the other. */
  public @Nullable Provisioning provisioning() {
    if (volumes == null) {
      return null;
    }
    Provisioning all = volumes.totals();
    return new Provisioning(
        all.count(),
        all.sizeBytes(),
        all.usedBytes(),
        overcommittedBytes(false) + overcommittedBytes(true));
  }

  private long overcommittedBytes(boolean ssd) {
    if (volumes == null) {
      return 0;
    }
    long unallocated = volumes.totals().sizeBytes() - volumes.totals().usedBytes();
    long onSsds = volumes.unallocatedSsdBytes();
    return Math.max(
        0,
        ssd ? onSsds - ssds.usableFreeBytes() : unallocated - onSsds - hardDisks.usableFreeBytes());
  }

  /** A sentence to append to a remedy if blocks are the smaller part of the used space. */
  public String foreignFiles(List<ClusterStatus.Disk> disks) {
    long blocks = disks.stream().mapToLong(ClusterStatus.Disk::usedBytes).sum();
    return 2 * blocks < hardDisks.rawBytes() - hardDisks.rawFreeBytes()
        ? ". Blocks take less than half of the used space, so look for other files on the disks"
        : "";
  }

  /** Adds what uses the space to the capacity warning, as mounts and NBD report only an errno. */
  public static void explain(List<Problem> reasons, Supplier<String> holders) {
    for (int i = 0; i < reasons.size(); i++) {
      Problem r = reasons.get(i);
      if (r.is(HealthCode.CLUSTER_FULL) || r.is(HealthCode.CLUSTER_NEARLY_FULL)) {
        reasons.set(i, r.reworded(r.message(), r.remedy() + holders.get()));
        return;
      }
    }
  }

  /**
   * An absent server can raise the warning by itself. Nobody should delete data for a warning that
   * ends when that server returns.
   */
  public static void mentionAbsentServers(List<Problem> reasons) {
    String absent =
        reasons.stream()
            .filter(problem -> problem.is(HealthCode.SERVER_DOWN))
            .map(Problem::subject)
            .collect(Collectors.joining(", "));
    if (absent.isEmpty()) {
      return;
    }
    reasons.replaceAll(problem ->
        problem.is(HealthCode.CLUSTER_NEARLY_FULL) || problem.is(HealthCode.SSDS_NEARLY_FULL)
            ? problem.reworded(
                problem.message(),
                "Bring back %s first, because the free space of an absent server does not count. If the warning stays, %s%s"
                    .formatted(
                        absent,
                        Character.toLowerCase(problem.remedy().charAt(0)),
                        problem.remedy().substring(1)))
            : problem);
  }

  private static long usedPercent(MasterReply.Space space) {
    return usedPercent(space.usableBytes(), space.usableFreeBytes());
  }

  private static long usedPercent(long total, long free) {
    return total == 0 ? 0 : (long) (100.0 * (total - free) / total);
  }
}
