package dev.ashlar.master.health;

import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.master.placement.DiskAdvice;
import dev.ashlar.master.placement.Placement;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.placement.Writability;
import dev.ashlar.protocol.Plural;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.internal.health.HealthCode;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Collectors;

/**
 * Reports to health when writes fail, or when new data gets less redundancy than its policy asks
 * for.
 */
public record WriteChecks(Topology topology, ClusterView view) {
  private static final int MAX_NAMED_VOLUMES = 3;

  public List<Problem> reasons() {
    return reasons(_ -> List.of());
  }

  /**
   * @param awaitingSpace the volumes whose writes wait in a full class, by whether it is the SSDs'
   */
  public List<Problem> reasons(Function<Boolean, List<String>> awaitingSpace) {
    if (topology.servers().isEmpty()) {
      return List.of(
          Problem.of(
              HealthCode.NO_SERVERS,
              "No chunk server has joined the cluster",
              "Start 'ashlar chunk-server' with --masters set to the addresses of these masters"));
    }
    return Writability.of(topology, view).stream()
        .flatMap(answer -> problem(answer, awaitingSpace.apply(answer.policy().ssd())).stream())
        .toList();
  }

  /** Whether a device class refuses writes however much free space its disks have. */
  public boolean lacksDisks(boolean ssd) {
    return Writability.of(topology, view).stream()
        .anyMatch(
            each -> each.policy().ssd() == ssd && each.code().isEmpty() && !each.lacksSpace());
  }

  private Optional<Problem> problem(Writability answer, List<String> waiting) {
    Policy policy = answer.policy();
    if (answer.code().isEmpty()) {
      return Optional.of(answer.lacksSpace() ? full(policy, waiting) : tooFewDisks(policy));
    }
    return answer.code().filter(code -> !code.equals(policy)).map(code -> narrow(policy, code));
  }

  private Problem full(Policy policy, List<String> waiting) {
    String cause = "few disks have free space for policy " + policy;
    return Problem.of(
        HealthCode.CLUSTER_FULL,
        waiting.isEmpty()
            ? "Writes fail: too " + cause
            : "Too %s. Writes to %s wait while the volume-cleaner job reclaims space, and other writes fail unless it frees enough soon"
                .formatted(cause, describe(waiting)),
        DiskAdvice.restore(topology, view, policy.ssd())
            .map(remedy -> remedy + ". Or delete files")
            .orElse(StatusChecks.addCapacity(policy.ssd())));
  }

  private static String describe(List<String> volumes) {
    return (volumes.size() == 1 ? "volume " : "volumes ")
        + volumes.stream().sorted().limit(MAX_NAMED_VOLUMES).collect(Collectors.joining(", "))
        + (volumes.size() > MAX_NAMED_VOLUMES ? " and more" : "");
  }

  private Problem tooFewDisks(Policy policy) {
    Topology ofClass = topology.ofClass(policy.ssd());
    long inService =
        ofClass.disks().keySet().stream().filter(d -> view.disk(d).health().inService()).count();
    return Problem.of(
        HealthCode.TOO_FEW_DISKS,
        "Writes fail: policy %s needs %s, but the cluster has %s in service"
            .formatted(policy, Plural.of(policy.width(), "disk"), inService),
        ofClass.disks().size() < topology.disks().size()
            ? "Start the missing servers, or " + Placement.addDisks(policy.ssd())
            : "Start the missing servers or add disks");
  }

  private Problem narrow(Policy policy, Policy code) {
    String data = Plural.of(code.k(), "data block");
    String parity = Plural.of(code.m(), "parity block");
    return Problem.of(
        HealthCode.WRITES_NARROW,
        code.k() > policy.k()
            ? "Disks are missing and space is short, so new data gets %s for %s instead of policy %s"
                .formatted(parity, data, policy)
            : "Too few disks are in service and have free space for policy %s. New data gets a narrower code, with %s and %s"
                .formatted(policy, data, parity),
        DiskAdvice.restore(topology, view, policy.ssd())
            .orElse("Wait for rebalancing to relieve the full disks, or add disks to their hosts"));
  }
}
