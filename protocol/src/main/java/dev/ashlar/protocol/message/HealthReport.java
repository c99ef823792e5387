package dev.ashlar.protocol.message;

import dev.ashlar.protocol.message.HealthReason.Severity;
import java.util.Comparator;
import java.util.List;

/**
 * The health of a cluster.
 *
 * @param reasons most severe first; empty if the cluster is healthy
 */
public record HealthReport(List<HealthReason> reasons, Tolerance tolerance) {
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
