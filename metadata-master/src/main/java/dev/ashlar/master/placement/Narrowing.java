package dev.ashlar.master.placement;

import dev.ashlar.master.health.Problem;
import dev.ashlar.master.state.table.BackupPins;
import dev.ashlar.master.state.table.Policies;
import dev.ashlar.master.state.table.Rows.DiskRow;
import dev.ashlar.master.state.table.Rows.GroupRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.NarrowPolicy;
import dev.ashlar.protocol.Plural;
import dev.ashlar.protocol.Policy;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.ToIntFunction;
import java.util.stream.Stream;

/** Chooses a code with fewer blocks ({@link NarrowPolicy}) to write while disks are absent. */
public final class Narrowing {
  private Narrowing() {}

  /**
   * The stand-in for a policy that cannot be written because disks are absent. It keeps as much
   * parity as the disks allow. It is the widest such code that still survives the loss of a domain,
   * or else of a host, if the policy does; otherwise the widest that fits.
   *
   * <p>Empty if the policy is writable on its usual hosts, if the cluster never had enough disks
   * for it, or if it only lacks space.
   */
  public static Optional<Policy> choose(Placement anyClass, Policy policy) {
    Placement placement = anyClass.of(policy);
    Topology topology = placement.topology();
    List<Long> disks = placement.loads().eligible().stream().map(disk -> disk.id).toList();
    long silent =
        topology.disks().keySet().stream()
            .map(disk -> placement.view().disk(disk).health())
            .filter(Health::isAbsent)
            .count();
    if (!isPossible(
            topology.level(),
            policy,
            topology.disks().size(),
            placement.inService().size(),
            silent,
            disks.size())
        || (placement.isWritable(policy) && !placement.isSqueezed(policy))) {
      return Optional.empty();
    }
    int m = Math.min(policy.m(), disks.size() - 1);
    int widest = Math.min(policy.k(), disks.size() - m);
    Spread normalSpread = Spread.best(topology, topology.disks().keySet(), policy.width());
    for (ToIntFunction<Spread> blocks :
        List.<ToIntFunction<Spread>>of(Spread::perDomain, Spread::perHost)) {
      for (int k = widest; k >= 1 && blocks.applyAsInt(normalSpread) <= policy.m(); k--) {
        if (blocks.applyAsInt(Spread.best(topology, disks, k + m)) <= m) {
          return Optional.of(NarrowPolicy.of(policy, k, m));
        }
      }
    }
    return Optional.of(NarrowPolicy.of(policy, widest, m));
  }

  /**
   * Whether a stand-in exists at this feature level for these numbers of disks. It must survive one
   * loss if the policy does.
   */
  public static boolean isPossible(
      int level, Policy policy, long registered, long inService, long silent, long writable) {
    boolean causedByAbsence =
        inService < policy.width()
            || (writable < policy.width() && writable + silent >= policy.width());
    return level >= FeatureLevel.EXTENTS
        && registered >= policy.width()
        && causedByAbsence
        && writable > Math.min(1, policy.m());
  }

  /** The number of chunks that wait to be re-encoded; those of backups only wait to be freed. */
  public static long chunks(Topology topology, Tables t) {
    long all = groups(topology).mapToLong(group -> topology.countsOf(group).chunks()).sum();
    return all == 0 ? 0 : Math.max(0, all - BackupPins.narrowChunks(t));
  }

  /**
   * Whether re-encoding may use the reserve. It spreads its blocks over all disks, so it would
   * exhaust the reserve of a full disk that holds less than its share of the narrow blocks.
   */
  public static boolean mayUseReserve(Topology topology, ClusterView view) {
    Placement placement = new Placement(topology, view);
    return mayUseReserve(placement) && mayUseReserve(placement.ofClass(true));
  }

  private static boolean mayUseReserve(Placement placement) {
    Topology topology = placement.topology();
    ClusterView view = placement.view();
    Map<Long, Long> narrowBytes = new HashMap<>();
    for (GroupRow group : groups(topology).toList()) {
      long bytes = topology.countsOf(group).bytes() / Policies.of(group.policy()).k();
      Arrays.stream(group.members()).forEach(disk -> narrowBytes.merge(disk, bytes, Long::sum));
    }
    long total = narrowBytes.values().stream().mapToLong(Long::longValue).sum();
    List<DiskRow> disks =
        placement.inService().stream().map(id -> topology.disks().get(id)).toList();
    double capacity = disks.stream().mapToLong(DiskRow::capacityBytes).sum();
    return disks.stream()
        .allMatch(disk ->
            SpaceReserve.excludedFrom(view).disk(disk.id()).writable()
                || narrowBytes.getOrDefault(disk.id(), 0L)
                    >= total * (disk.capacityBytes() / capacity));
  }

  private static Stream<GroupRow> groups(Topology topology) {
    return topology.groups().values().stream()
        .filter(group -> NarrowPolicy.isNarrow(Policies.of(group.policy())))
        .filter(group -> topology.countsOf(group).chunks() > 0);
  }

  /** Whether the default policy is narrowed although older clients can still write it. */
  public static boolean isPreferred(Topology topology, ClusterView view) {
    if (topology.cluster().policy().isEmpty()) {
      return false;
    }
    Policy policy = Policies.of(topology.cluster().policy());
    return isPreferred(new Placement(topology, SpaceReserve.excludedFrom(view)), policy);
  }

  /** Whether a policy is narrowed although older clients can still write it. */
  public static boolean isPreferred(Placement placement, Policy policy) {
    return placement.of(policy).isSqueezed(policy) && choose(placement, policy).isPresent();
  }

  public static List<Problem> healthReasons(Topology topology, Tables t) {
    long chunks = chunks(topology, t);
    return chunks == 0
        ? List.of()
        : List.of(
            Problem.warn(
                "DATA_NARROW",
                "A narrower code than the policy is used for "
                    + Plural.of(chunks, "chunk")
                    + ", written while disks were absent",
                "Bring the missing servers back or add disks; the chunks are then re-encoded"));
  }
}
