package dev.ashlar.master.health;

import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.state.lease.Journals;
import dev.ashlar.master.state.lease.Journals.JournalRow;
import dev.ashlar.master.state.table.Policies;
import dev.ashlar.master.state.table.Rows.GroupCounts;
import dev.ashlar.master.state.table.Rows.GroupRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.internal.health.HealthCode;
import dev.ashlar.protocol.internal.text.ShellWords;
import dev.ashlar.protocol.message.HealthReport.Tolerance;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.function.LongFunction;
import java.util.function.LongPredicate;

/**
 * The further losses that all data survives, except that whose single copy was acknowledged.
 *
 * <p>The figures are never too high. They can be too low while a block is being moved (only one of
 * its two copies counts), or when degraded groups have more chunks than the scan budget allows
 * (their counters then stand in for the chunks).
 */
public final class FailureTolerance {
  private static final int MAX_NAMED_UNITS = 10;

  private final Topology topology;
  private final LongPredicate readable;
  private final FailureMargin disks = new FailureMargin(DiskName::id);
  private final FailureMargin hosts;
  private final FailureMargin domains;
  private final FailureMargin machines;
  private final boolean severalMachines;
  private final SortedSet<String> absentServers = new TreeSet<>();
  private boolean degraded;

  /**
   * @param machineOfServer the machine that each server reported, if it did
   * @param scanBudget most chunk rows to read; groups without missing blocks need none
   */
  public FailureTolerance(
      Tables t,
      Topology topology,
      ClusterView view,
      Map<String, String> machineOfServer,
      int scanBudget,
      SingleCopies.Verdict singleCopies) {
    this.topology = topology;
    readable = disk -> view.disk(disk).health().readable();
    hosts = new FailureMargin(topology::host);
    domains = new FailureMargin(topology::domain);
    machines =
        new FailureMargin(
            disk -> machineOfServer.getOrDefault(topology.host(disk), topology.host(disk)));
    severalMachines = Set.copyOf(machineOfServer.values()).size() > 1;
    List<GroupRow> stored =
        topology.groups().values().stream()
            .filter(group -> topology.countsOf(group).chunks() > 0)
            .filter(group -> singleCopies.found() || Policies.of(group.policy()).m() > 0)
            .toList();
    for (GroupRow group : stored.isEmpty() ? topology.groups().values() : stored) {
      for (long disk : group.members()) {
        degraded |= !readable.test(disk);
        if (view.disk(disk).health().isSilent()) {
          absentServers.add(topology.host(disk));
        }
      }
    }
    if (stored.isEmpty()) {
      addFutureData();
    } else {
      addStoredData(t, stored, scanBudget);
    }
    for (JournalRow journal : Journals.withData(t)) {
      Policy mirror = Policies.of("mirror-" + journal.disks().length);
      if (mirror.m() > 0 || singleCopies.exposed().test(journal.inode())) {
        add(
            BlockCopies.complete(mirror),
            Arrays.stream(journal.disks()).filter(readable).boxed().toList());
      }
    }
  }

  /** An empty cluster is judged by the groups that its first files would use. */
  private void addFutureData() {
    for (GroupRow group : topology.groups().values()) {
      if (group.policy().equals(topology.cluster().policy())) {
        add(group, BlockCopies.complete(Policies.of(group.policy())));
      }
    }
  }

  private void addStoredData(Tables t, List<GroupRow> groups, int scanBudget) {
    long budget = scanBudget;
    for (GroupRow group : groups) {
      GroupCounts counts = topology.countsOf(group);
      Policy policy = Policies.of(group.policy());
      boolean chunksDiffer = Arrays.stream(counts.missing()).anyMatch(n -> n > 0);
      degraded |= chunksDiffer && policy.m() > 0;
      if (chunksDiffer && counts.chunks() <= budget) {
        budget -= counts.chunks();
        Set<BlockCopies> distinct = new HashSet<>();
        t.chunksOfGroup(group.id(), 0)
            .forEach(chunk -> distinct.add(BlockCopies.of(chunk, policy)));
        distinct.forEach(copies -> add(group, copies));
      } else {
        add(group, BlockCopies.worstCase(counts, policy));
      }
    }
  }

  private void add(GroupRow group, BlockCopies copies) {
    add(copies, copies.sources(group, readable));
  }

  private void add(BlockCopies copies, List<Long> sources) {
    disks.add(copies, sources);
    hosts.add(copies, sources);
    domains.add(copies, sources);
    machines.add(copies, sources);
  }

  /**
   * Returns the figures, together with the given one for masters. Servers that share a machine
   * count as one host, except in a trial cluster that runs entirely on one machine.
   */
  public Tolerance figures(int masters) {
    FailureMargin units = severalMachines ? machines : hosts;
    return new Tolerance(disks.tolerated(), units.tolerated(), domains.tolerated(), masters);
  }

  /** The servers whose loss alone would make redundant data unreadable. */
  public Set<String> indispensableServers() {
    return hosts.indispensable();
  }

  /** Names each host and domain that the data depends on, unless it is the cluster's only one. */
  public List<Problem> reasons() {
    List<Problem> reasons = new ArrayList<>();
    if (!hosts.indispensable().isEmpty() && hasSeveral(topology::host)) {
      reasons.add(notSurvived(HealthCode.HOST_LOSS_NOT_SURVIVED, "server", hosts.indispensable()));
    } else if (severalMachines && !machines.indispensable().isEmpty()) {
      reasons.add(
          warn(
              HealthCode.HOST_LOSS_NOT_SURVIVED,
              "The loss of machine %s, which runs several servers, would make data unreadable"
                  .formatted(machines.indispensable().first()),
              "Give the servers of each machine the same --domain"));
    }
    // A server without a domain label is its own domain: do not report it twice.
    if (!hosts.indispensable().containsAll(domains.indispensable())
        && hasSeveral(topology::domain)) {
      reasons.add(
          notSurvived(HealthCode.DOMAIN_LOSS_NOT_SURVIVED, "domain", domains.indispensable()));
    }
    return reasons;
  }

  private boolean hasSeveral(LongFunction<String> unitOfDisk) {
    return topology.disks().keySet().stream().map(unitOfDisk::apply).distinct().count() > 1;
  }

  private Problem notSurvived(HealthCode code, String kind, SortedSet<String> units) {
    String names = String.join(" or ", units.stream().limit(MAX_NAMED_UNITS).toList());
    if (units.size() > MAX_NAMED_UNITS) {
      names += " or one of " + (units.size() - MAX_NAMED_UNITS) + " others";
    }
    return warn(
        code,
        "The loss of %s %s would make data unreadable".formatted(kind, names),
        ("Replace failed disks, and let rebuilding and rebalancing finish. If this remains, "
                + "add %ss or use a policy with more parity. %s lists the files, and %s accepts the risk")
            .formatted(
                kind,
                ShellWords.command("ashlar risk --lose %s=%s", kind, units.first()),
                ShellWords.command("ashlar acknowledge %s", code)));
  }

  /** The remedy for a lasting risk applies only while all blocks are present. */
  private Problem warn(HealthCode code, String message, String lastingRemedy) {
    if (absentServers.isEmpty()) {
      return Problem.of(code, message, degraded ? StalledRebuild.WAIT_FOR_BLOCKS : lastingRemedy);
    }
    String names = String.join(", ", absentServers.stream().limit(MAX_NAMED_UNITS).toList());
    return Problem.of(
        code,
        message + ", because disks of " + names + " do not answer",
        "Bring back " + names + " with all disks, and stop no other server until then");
  }
}
