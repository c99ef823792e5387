package dev.ashlar.master.placement;

import dev.ashlar.master.state.table.BackupPins;
import dev.ashlar.master.state.table.Policies;
import dev.ashlar.master.state.table.Rows.DiskRow;
import dev.ashlar.master.state.table.Rows.GroupRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.NarrowPolicy;
import dev.ashlar.protocol.Policy;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.function.ToIntFunction;
import java.util.stream.Stream;

/**
 * Chooses the erasure code that new data gets in place of its policy while disks are absent, or
 * full in an otherwise roomy cluster. This <i>stand-in</i> is normally a {@link NarrowPolicy} with
 * fewer blocks, which needs fewer disks. If space is short too, it is a {@link LeanCode} with one
 * parity block.
 */
public final class Narrowing {
  private Narrowing() {}

  /**
   * The code that new data of a policy gets instead. Empty if the policy is writable on its usual
   * hosts, if the cluster never had enough disks for it, or if it is plainly full.
   */
  public static Optional<Policy> choose(Placement anyClass, Policy policy) {
    Placement placement = anyClass.of(policy);
    Optional<Policy> safest = withFullParity(placement, policy);
    int writable = placement.loads().eligible().size();
    if (!isPossible(placement, policy) || policy.m() == 0 || !placement.share().isShort()) {
      return safest;
    }
    Policy lean = placement.share().lean().of(policy, writable);
    Policy usual = safest.orElse(policy);
    boolean savesSpace =
        lean.width() * usual.k() < Math.min(usual.width(), writable) * lean.k()
            || (safest.isEmpty() && !placement.accepts(policy));
    return savesSpace ? Optional.of(lean) : safest;
  }

  /** The same for a writer that has declined to give up parity for space, such as compaction. */
  public static Optional<Policy> safest(Placement anyClass, Policy policy) {
    return withFullParity(anyClass.of(policy), policy).or(() -> choose(anyClass, policy));
  }

  /** A stand-in must survive one loss if the policy does. */
  static boolean isPossible(Placement placement, Policy policy) {
    return placement.topology().disks().size() >= policy.width()
        && placement.loads().eligible().size() > Math.min(1, policy.m());
  }

  /**
   * The stand-in that keeps as much parity as the disks allow. It is the widest such code that
   * still survives the loss of a domain, or else of a host, if the policy does; otherwise the
   * widest that fits. While no hardware is missing, it must survive the same losses as the policy.
   */
  static Optional<Policy> withFullParity(Placement placement, Policy policy) {
    if (!isPossible(placement, policy)
        || (placement.isWritable(policy) && !placement.isSqueezed(policy))) {
      return Optional.empty();
    }
    Topology topology = placement.topology();
    List<Long> disks = placement.loads().eligible().stream().map(disk -> disk.id).toList();
    boolean absence = lacksDisks(placement, policy);
    if (!absence && placement.accepts(policy)) {
      return Optional.empty();
    }
    ClientShare share = placement.share();
    boolean mayWeaken = absence || (share.lacksHardware() && share.nominalFreeBytes() > 0);
    if (!mayWeaken && share.freeBeyondMargin() == 0) {
      return Optional.empty();
    }
    Policy code = widest(placement, policy);
    Spread normalSpread = Spread.best(topology, topology.disks().keySet(), policy.width());
    boolean asSafe =
        code.m() == policy.m()
            && Spread.best(topology, disks, code.width()).keepsToleranceOf(normalSpread, policy);
    return mayWeaken || asSafe ? Optional.of(code) : Optional.empty();
  }

  /** The code that {@link #withFullParity} describes, whether or not the policy is writable. */
  static Policy widest(Placement placement, Policy policy) {
    Topology topology = placement.topology();
    List<Long> disks = placement.loads().eligible().stream().map(disk -> disk.id).toList();
    int m = Math.min(policy.m(), disks.size() - 1);
    int widest = Math.min(policy.k(), disks.size() - m);
    Spread normalSpread = Spread.best(topology, topology.disks().keySet(), policy.width());
    return NarrowPolicy.of(
        policy, widestThatSurvives(topology, disks, policy, m, normalSpread).orElse(widest), m);
  }

  /** Whether the policy lacks disks that are absent, rather than full. */
  private static boolean lacksDisks(Placement placement, Policy policy) {
    long writable = placement.loads().eligible().size();
    long absent =
        placement.topology().disks().keySet().stream()
            .filter(disk -> placement.view().disk(disk).health().isAbsent())
            .count();
    return placement.inService().size() < policy.width()
        || (writable < policy.width() && writable + absent >= policy.width());
  }

  private static OptionalInt widestThatSurvives(
      Topology topology, List<Long> disks, Policy policy, int m, Spread normalSpread) {
    int widest = Math.min(policy.k(), disks.size() - m);
    for (ToIntFunction<Spread> blocks :
        List.<ToIntFunction<Spread>>of(Spread::perDomain, Spread::perHost)) {
      for (int k = widest; k >= 1 && blocks.applyAsInt(normalSpread) <= policy.m(); k--) {
        if (blocks.applyAsInt(Spread.best(topology, disks, k + m)) <= m) {
          return OptionalInt.of(k);
        }
      }
    }
    return OptionalInt.empty();
  }

  /** Whether re-encoding must wait, because the free space is down to the clients' share. */
  public static boolean reencodingWaits(Topology topology, ClusterView view) {
    Placement placement = new Placement(topology, view);
    List<Boolean> classes = classes(topology);
    return !classes.isEmpty()
        && classes.stream().allMatch(ssd -> placement.ofClass(ssd).share().spareBytes() <= 0);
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

  /** For each device class that has narrow data, whether it is that of the SSDs. */
  public static List<Boolean> classes(Topology topology) {
    return groups(topology).map(group -> Policies.of(group.policy()).ssd()).distinct().toList();
  }

  public static Stream<GroupRow> groups(Topology topology) {
    return topology.groups().values().stream()
        .filter(group -> NarrowPolicy.isNarrow(Policies.of(group.policy())))
        .filter(group -> topology.countsOf(group).chunks() > 0);
  }

  /** Whether a policy is narrowed although older clients can still write it. */
  public static boolean isPreferred(Placement placement, Policy policy) {
    Placement ofClass = placement.of(policy);
    return (ofClass.share().isShort() || ofClass.isSqueezed(policy))
        && ofClass.accepts(policy)
        && choose(ofClass, policy).isPresent();
  }
}
