package dev.ashlar.master.placement;

import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.NarrowPolicy;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.ExtentCommand;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;

/**
 * Finds other disks for a chunk that would lack a block because of a slow disk. A block's disk
 * follows from its placement group, so the whole chunk moves: to a group without the slow disks, or
 * else to a narrower code with the same parity. Not thread-safe.
 */
public final class Detours {
  /** The placement in which the slow disks count as absent. */
  private final Placement placement;

  private final boolean anySlow;

  /**
   * @param slowDisks those that a writer reports, in addition to the ailing ones. Two on one host
   *     stand for all of its disks
   */
  public Detours(Placement usual, long[] slowDisks, GroupSelector selector) {
    Topology topology = usual.allClasses();
    ClusterView view = usual.view();
    Set<Long> slow =
        Arrays.stream(slowDisks)
            .limit(ExtentCommand.Detour.MAX_DISKS)
            .boxed()
            .filter(disk -> topology.disks().containsKey(disk) && view.disk(disk).writable())
            .collect(Collectors.toSet());
    Map<String, Long> byHost =
        slow.stream().collect(Collectors.groupingBy(topology::host, Collectors.counting()));
    ClusterView without =
        disk ->
            slow.contains(disk) || byHost.getOrDefault(topology.host(disk), 0L) > 1
                ? view.disk(disk).silent()
                : view.disk(disk);
    placement = new Placement(topology, without, selector);
    anySlow =
        !slow.isEmpty()
            || topology.disks().keySet().stream()
                .anyMatch(d -> view.disk(d).health() == Health.AILING);
  }

  /** The groups to create first. Only those of narrow codes are made on demand. */
  public List<LogCommand.CreateGroup> missingGroups(Policy policy) {
    Placement ofClass = placement.of(policy);
    return NarrowPolicy.isNarrow(policy) && anySlow && ofClass.mayAddGroups(policy)
        ? ofClass.missingGroups(policy, true)
        : List.of();
  }

  /** Returns whole groups. Throws the offer of a narrower code, or else CONFLICT. */
  public long[] choose(Policy policy, int count, boolean acceptsNarrow, RandomGenerator random)
      throws AshlarException {
    Placement ofClass = placement.of(policy);
    if (ofClass.isWritable(policy)) {
      long[] groups = ofClass.choose(policy, count, new long[0], random);
      if (ofClass.allDisksWritable(groups)) {
        return groups;
      }
    }
    var none =
        new AshlarException(ErrorCode.CONFLICT, "No other placement group has all its disks");
    boolean hasFreeDisk = ofClass.loads().eligible().size() >= policy.width();
    if (acceptsNarrow
        && anySlow
        && hasFreeDisk
        && !NarrowPolicy.isNarrow(policy)
        && !ofClass.share().isShort()) {
      throw NarrowPolicy.offer(Narrowing.widest(ofClass, policy), none);
    }
    throw none;
  }
}
