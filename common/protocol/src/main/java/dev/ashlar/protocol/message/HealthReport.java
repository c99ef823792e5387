package dev.ashlar.protocol.message;

import dev.ashlar.protocol.internal.health.HealthReason;
import dev.ashlar.protocol.internal.health.HealthReason.Severity;
import java.util.Comparator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The health of a cluster.
 *
 * @param reasons most severe first; empty if the cluster is healthy
 * @param volumes null until the leader has counted them
 */
public record HealthReport(
    List<HealthReason> reasons, Tolerance tolerance, @Nullable Provisioning volumes) {
  /** A report without volume totals. */
  public HealthReport(List<HealthReason> reasons, Tolerance tolerance) {
    this(reasons, tolerance, null);
  }

  /**
   * The provisioned size of all thin volumes, before encoding.
   *
   * @param usedBytes their allocated blocks
   * @param overcommittedBytes by how much their unallocated blocks exceed the free space
   */
  public record Provisioning(long count, long sizeBytes, long usedBytes, long overcommittedBytes) {
    /** The totals on a cluster without free space. */
    public Provisioning(long count, long sizeBytes, long usedBytes) {
      this(count, sizeBytes, usedBytes, Math.max(0, sizeBytes - usedBytes));
    }

    public Provisioning withFreeBytes(long free) {
      return new Provisioning(
          count, sizeBytes, usedBytes, Math.max(0, sizeBytes - usedBytes - free));
    }
  }

  /**
   * How many more units may fail at once, whichever they are, with all data still readable. The
   * figures for disks, hosts and domains are alternatives; they do not add up.
   *
   * @param hosts machines; chunk servers if the whole cluster runs on one machine
   * @param masters masters that may fail without loss of the majority
   */
  public record Tolerance(int disks, int hosts, int domains, int masters) {}

  /** Returns the highest severity among the reasons. */
  public Severity verdict() {
    return reasons.stream()
        .map(HealthReason::severity)
        .max(Comparator.naturalOrder())
        .orElse(Severity.OK);
  }
}
