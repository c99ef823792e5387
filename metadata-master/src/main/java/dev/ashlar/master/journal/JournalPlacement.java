package dev.ashlar.master.journal;

import dev.ashlar.master.leader.content.GroupChooser;
import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.master.placement.SpaceReserve;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.state.lease.Journals;
import dev.ashlar.master.state.lease.Journals.JournalRow;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.lookup.NamespaceQueries;
import dev.ashlar.master.state.table.Policies;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.GroupRow;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ExtentCommand.Allocation;
import dev.ashlar.protocol.message.FileType;
import dev.ashlar.protocol.message.JournalCommand;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.LongFunction;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** Chooses the disks of journals, and of the mirrored chunks that they are folded into. */
record JournalPlacement(
    Metadata metadata,
    ClusterView view,
    GroupChooser chooser,
    Function<Policy, Optional<Policy>> narrower) {

  /**
   * Picks m+1 disks of one placement group, so any failure that loses the journal would lose a
   * chunk too. Prefers SSDs, if they are spread well enough.
   */
  JournalCommand.OpenJournal place(JournalCommand.OpenJournal m) throws AshlarException {
    Attr file = Refusal.checked(() -> metadata.read(t -> new NamespaceQueries(t).attr(m.inode())));
    if (file.type() != FileType.FILE) {
      throw new AshlarException(
          ErrorCode.INVALID, "inode " + m.inode() + ": only a file can have a journal");
    }
    Policy policy = Policy.parse(file.policy());
    long id = groupFor(policy);
    GroupRow group = group(id);
    Policy code = Policies.of(group.policy());
    Topology topology = metadata.topology();
    ClusterView ordinary = SpaceReserve.excludedFrom(view);
    Predicate<Long> usable =
        disk -> ordinary.disk(disk).writable() && !topology.lifecycle().draining(disk);
    List<Long> members =
        IntStream.range(0, code.width()).mapToObj(group::target).filter(usable).toList();
    int needed = policy.m() + 2; // after m losses, a fold still finds two disks
    List<Long> disks = topology.disks().keySet().stream().filter(usable).toList();
    List<Long> ssds =
        topology.disks().keySet().stream()
            .filter(disk -> view.takesJournals(disk) && !topology.lifecycle().draining(disk))
            .collect(Collectors.toCollection(ArrayList::new));
    Collections.shuffle(ssds, metadata.world().random());
    long usableSsds = disks.stream().filter(topology::isSsd).count();
    long hardDisks = disks.size() - usableSsds;
    // A fold needs two disks of one class.
    boolean foldable =
        policy.ssd() ? usableSsds >= needed || hardDisks >= needed - 1 : hardDisks >= needed;
    long[] replicas =
        ssds(topology, ssds, disks, policy.m() + 1)
            .orElseGet(() -> spread(topology, members, policy.m() + 1, usable));
    if (members.size() < code.minimumBlocks()
        || replicas.length < Journals.replicasNeeded(policy, topology.isSsd(replicas[0]))
        || !foldable) {
      throw new AshlarException(
          ErrorCode.NO_SPACE, "Too few disks are available for a journal of policy " + policy);
    }
    return new JournalCommand.OpenJournal(m.inode(), m.epoch(), m.baseVersion(), id, replicas);
  }

  /**
   * Up to {@code copies} of the candidates. They must span as many hosts and domains as the usable
   * disks offer, up to three. Fewer than {@code copies} suffice on three hosts.
   */
  static Optional<long[]> ssds(
      Topology topology, List<Long> candidates, List<Long> usable, int copies) {
    long[] chosen = spread(topology, candidates, copies, _ -> true);
    boolean enough =
        chosen.length == copies || count(chosen, topology::host) >= Journals.ENOUGH_SSDS;
    for (LongFunction<String> unit :
        List.<LongFunction<String>>of(topology::host, topology::domain)) {
      int wanted = Math.min(copies, Journals.ENOUGH_SSDS);
      enough &=
          count(chosen, unit) >= usable.stream().map(unit::apply).distinct().limit(wanted).count();
    }
    return enough ? Optional.of(chosen) : Optional.empty();
  }

  private static long count(long[] disks, LongFunction<String> unit) {
    return Arrays.stream(disks).mapToObj(unit).distinct().count();
  }

  /** Prefers a narrow group. These exist only after a client has used them. */
  private long groupFor(Policy policy) throws AshlarException {
    try {
      return choose(narrower.apply(policy).orElse(policy), false);
    } catch (AshlarException noNarrowGroup) {
      return choose(policy, false);
    }
  }

  /**
   * A group for folded data. If the SSDs cannot take it, it goes to the hard disks until it is
   * re-encoded, because its fsyncs were acknowledged.
   */
  GroupRow foldGroup(JournalRow journal, Policy file) throws AshlarException {
    int copies = journal.disks().length;
    if (metadata.topology().isSsd(journal.disks()[0])) {
      copies = Math.max(copies, file.m() + 1);
    }
    Policy mirror = Policy.parse("mirror-" + copies);
    try {
      return group(mirrorGroup(mirror.withSsd(file.ssd())));
    } catch (AshlarException e) {
      if (!file.ssd()) {
        throw e;
      }
      return group(mirrorGroup(mirror));
    }
  }

  private GroupRow group(long id) throws AshlarException {
    return metadata.read(t -> Objects.requireNonNull(t.group(id)));
  }

  /** If too few disks are left for a complete group, creates one that includes absent disks. */
  private long mirrorGroup(Policy mirror) throws AshlarException {
    try {
      return choose(mirror, true);
    } catch (AshlarException e) {
      Topology topology = metadata.reload().ofClass(mirror.ssd());
      Predicate<Long> writable = disk -> SpaceReserve.includedIn(view).disk(disk).writable();
      long[] disks = spread(topology, topology.disks().keySet(), mirror.width(), writable);
      if (Arrays.stream(disks).boxed().filter(writable).count() < mirror.minimumBlocks()) {
        throw e;
      }
      if (find(topology, mirror, disks).isEmpty()) {
        metadata.proposeAndWait(new LogCommand.CreateGroup(mirror.toString(), disks));
      }
      return find(metadata.reload(), mirror, disks).orElseThrow(() -> e).id();
    }
  }

  private static Optional<GroupRow> find(Topology topology, Policy policy, long[] disks) {
    return topology.groups().values().stream()
        .filter(g -> g.policy().equals(policy.toString()) && Arrays.equals(g.members(), disks))
        .findFirst();
  }

  private long choose(Policy policy, boolean forFold) throws AshlarException {
    return chooser.groups(policy, Allocation.of(policy.toString(), 0, 1, forFold), forFold)[0];
  }

  /**
   * Up to {@code count} disks: preferred ones first, over as many domains and hosts as possible.
   */
  static long[] spread(
      Topology topology, Collection<Long> candidates, int count, Predicate<Long> preferred) {
    List<Long> left = new ArrayList<>(candidates);
    Map<String, Integer> domains = new HashMap<>();
    Map<String, Integer> hosts = new HashMap<>();
    Comparator<Long> order =
        Comparator.<Long, Boolean>comparing(disk -> !preferred.test(disk))
            .thenComparing(disk -> hosts.getOrDefault(topology.host(disk), 0))
            .thenComparing(disk -> domains.getOrDefault(topology.domain(disk), 0));
    long[] chosen = new long[Math.min(count, left.size())];
    for (int i = 0; i < chosen.length; i++) {
      Long best = Collections.min(left, order);
      left.remove(best);
      domains.merge(topology.domain(best), 1, Integer::sum);
      hosts.merge(topology.host(best), 1, Integer::sum);
      chosen[i] = best;
    }
    return chosen;
  }
}
