package dev.ashlar.master.placement;

import dev.ashlar.master.placement.ClusterView.DiskView;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.table.Rows.GroupRow;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.NarrowPolicy;
import dev.ashlar.protocol.Policy;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.function.LongFunction;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;

/**
 * Chooses placement groups for new chunks, and disks for new groups and replacements. A
 * <i>placement group</i> is an ordered set of disks, one for each block of a chunk. A
 * <i>replacement</i> is a disk that is filled in order to take the place of one of them.
 *
 * <p>An instance is built from one {@link Topology} and one {@link ClusterView} of the disks'
 * health, and is discarded when either changes (about once a second). It covers one device class,
 * at first the hard disks; {@link #of} gives the one for a policy. Not thread-safe.
 *
 * <p>A policy is accepted if at least as many disks are in service as it has blocks, however few
 * servers have them. Blocks then share a server, and status shows the group as crowded. Two blocks
 * of a group never share a disk. A group is writable while {@link Policy#minimumBlocks} of its
 * disks are; groups with all their disks are preferred.
 */
public final class Placement {
  /** A disk with less free space takes no new blocks: two of the largest blocks. */
  public static final long MIN_FREE_BYTES = 16L << 20;

  /** The maximum number of groups proposed at once. */
  private static final int MAX_GROUPS_PER_CALL = 64;

  /**
   * Groups per policy on an average disk. With fewer, a slot is too large a part of a disk to
   * balance usage within 10 %. With more, several lost disks are more likely to share a group.
   */
  private static final int GROUPS_PER_DISK = 20;

  /**
   * Limit, as a multiple of the usual number, on groups that are added to avoid full or absent
   * disks.
   */
  private static final int MAX_GROUP_FACTOR = 2;

  private final Topology allClasses;
  private final boolean ssd;
  private final Topology topology;
  private final GroupSelector selector;
  private final ClusterView view;
  private final Map<String, List<Choice>> choices = new HashMap<>();
  private final Map<String, List<Choice>> best = new HashMap<>();
  private final Map<Long, Integer> handedOut = new HashMap<>();
  private @Nullable DiskLoads loads;
  private @Nullable ClientShare share;
  private @Nullable Placement otherClass;

  /**
   * A writable group.
   *
   * @param usable the number of its writable disks
   * @param freeFraction the lowest fraction of free space among them
   */
  private record Choice(
      GroupRow group, int usable, boolean draining, Spread spread, double freeFraction) {
    boolean whole() {
      return usable == group.members().length;
    }
  }

  public Placement(Topology topology, ClusterView view) {
    this(topology, view, new GroupSelector(BalanceStrategy.TWO_CHOICES));
  }

  public Placement(Topology topology, ClusterView view, GroupSelector selector) {
    this(topology, false, view, selector);
  }

  private Placement(Topology topology, boolean ssd, ClusterView view, GroupSelector selector) {
    allClasses = topology;
    this.ssd = ssd;
    this.topology = topology.ofClass(ssd);
    this.view = view;
    this.selector = selector;
  }

  /** The placement for the device class of a policy. */
  public Placement of(Policy policy) {
    return ofClass(policy.ssd());
  }

  public Placement ofClass(boolean wanted) {
    if (wanted == ssd) {
      return this;
    }
    if (otherClass == null) {
      otherClass = new Placement(allClasses, wanted, view, selector);
    }
    return otherClass;
  }

  DiskLoads loads() {
    if (loads == null) {
      loads = new DiskLoads(topology, view, share());
    }
    return loads;
  }

  public ClientShare share() {
    if (share == null) {
      share = new ClientShare(allClasses, ssd, view);
    }
    return share;
  }

  /**
   * Chooses groups for {@code count} consecutive chunks of a file with this policy. After any
   * failure, the caller should propose {@link #missingGroups} and retry once with a new placement.
   *
   * @param avoid groups on which the writer has failed; used only if there are no others
   * @throws AshlarException NO_SPACE if all disks are full, UNAVAILABLE if too few are in service,
   *     RETRY if groups must be created first
   */
  public long[] choose(Policy policy, int count, long[] avoid, RandomGenerator random)
      throws AshlarException {
    List<Choice> pool = pool(policy, avoid);
    long[] chosen = new long[count];
    for (int i = 0; i < count; i++) {
      chosen[i] = selector.select(policy, pool, this::load, random).group.id();
      handedOut.merge(chosen[i], 1, Integer::sum);
    }
    return chosen;
  }

  private List<Choice> pool(Policy policy, long[] avoid) throws AshlarException {
    List<Choice> all = choices(policy);
    List<Choice> pool =
        avoid.length > 0
            ? preferred(all, avoid)
            : best.computeIfAbsent(policy.toString(), p -> preferred(all, avoid));
    if (pool.isEmpty()) {
      throw noGroupError(policy);
    }
    return pool;
  }

  /**
   * Like {@link #choose}, for one of two files that have the same content. Each gets one group, and
   * the two have as few disks and hosts in common as the groups allow.
   *
   * @param pair is the same for both files, and spreads different pairs over the groups
   */
  public long[] chooseApart(Policy policy, int count, long[] avoid, long pair, boolean second)
      throws AshlarException {
    List<GroupRow> pool = pool(policy, avoid).stream().map(choice -> choice.group).toList();
    Comparator<GroupRow> shuffled =
        Comparator.comparingLong(group -> new SplittableRandom(31 * pair + group.id()).nextLong());
    GroupRow first = Collections.min(pool, shuffled);
    GroupRow chosen =
        !second
            ? first
            : Collections.min(
                pool,
                Comparator.<GroupRow>comparingLong(group -> common(first, group, disk -> disk))
                    .thenComparingLong(group -> common(first, group, topology::host))
                    .thenComparing(shuffled));
    return LongStream.generate(chosen::id).limit(count).toArray();
  }

  private static long common(GroupRow one, GroupRow other, LongFunction<Object> domain) {
    Set<Object> used = LongStream.of(one.targets()).mapToObj(domain).collect(Collectors.toSet());
    return LongStream.of(other.targets()).mapToObj(domain).filter(used::contains).count();
  }

  /** Whether all disks of these groups are writable. */
  public boolean allDisksWritable(long... groups) {
    return Arrays.stream(groups)
        .mapToObj(id -> topology.groups().get(id))
        .allMatch(g -> g != null && choice(g).whole());
  }

  private double load(Choice c) {
    int recent = handedOut.getOrDefault(c.group.id(), 0);
    return (1.0 + recent) / Math.max(c.freeFraction, 1e-6);
  }

  private List<Choice> writableGroups(Policy policy) {
    // A narrow code exists to keep all its parity, so it never uses a group that lacks disks.
    int needed = NarrowPolicy.isNarrow(policy) ? policy.width() : policy.minimumBlocks();
    List<Choice> writable = new ArrayList<>();
    String name = policy.toString();
    for (GroupRow g : topology.groups().values()) {
      if (g.policy().equals(name)) {
        Choice c = choice(g);
        if (c.usable >= needed && !outOfSpace(c)) {
          writable.add(c);
        }
      }
    }
    return writable;
  }

  /**
   * Whether a full disk rules out a group. With several blocks per domain, skipping that disk would
   * permanently give up the tolerance of a host loss.
   */
  private boolean outOfSpace(Choice c) {
    return !c.whole()
        && c.spread.perDomain() > 1
        && Arrays.stream(c.group.targets())
            .mapToObj(view::disk)
            .anyMatch(d -> d.health().inService() && !d.writable());
  }

  /**
   * Whether the disks with free space allow a group that survives the same losses as one on all
   * disks in service. A narrow code was chosen for the disks with free space.
   */
  private boolean spaceOnEnoughHosts(Policy policy) {
    return NarrowPolicy.isNarrow(policy)
        || Spread.best(
                topology, loads().eligible().stream().map(d -> d.id).toList(), policy.width())
            .keepsToleranceOf(Spread.best(topology, inService(), policy.width()), policy);
  }

  /** Disks that are in service and not draining. */
  List<Long> inService() {
    return expectedDisks().stream().filter(d -> view.disk(d).health().inService()).toList();
  }

  private Choice choice(GroupRow g) {
    int usable = 0;
    double freeFraction = 1;
    boolean draining = false;
    for (int i = 0; i < g.members().length; i++) {
      DiskView v = view.disk(g.target(i));
      draining |= topology.lifecycle().draining(g.target(i));
      if (v.writable()) {
        usable++;
        freeFraction =
            Math.min(freeFraction, (double) v.freeBytes() / Math.max(1, v.capacityBytes()));
      }
    }
    return new Choice(g, usable, draining, Spread.of(topology, g), freeFraction);
  }

  /**
   * Returns the best spread groups among those with the most writable disks. Groups in {@code
   * avoid} are used only if no other is writable.
   */
  private static List<Choice> preferred(List<Choice> all, long[] avoid) {
    Comparator<Choice> order =
        Comparator.<Choice, Boolean>comparing(
                c -> Arrays.stream(avoid).anyMatch(a -> a == c.group.id()))
            .thenComparingInt(c -> -c.usable)
            .thenComparing(Choice::spread)
            .thenComparing(Choice::draining);
    return all.stream()
        .min(order)
        .map(best -> all.stream().filter(c -> order.compare(c, best) == 0).toList())
        .orElse(List.of());
  }

  private AshlarException noGroupError(Policy policy) {
    int registered = topology.disks().size();
    int inService = inService().size();
    int writable = loads().eligible().size();
    if (writable >= policy.width() && !spaceOnEnoughHosts(policy)) {
      return new AshlarException(
          ErrorCode.NO_SPACE,
          "Too few hosts or domains have free space for policy "
              + policy
              + " to survive the loss of one: add disks to the full hosts or delete files");
    }
    if (writable >= policy.width()) {
      return new AshlarException(
          ErrorCode.RETRY, "Placement groups for policy " + policy + " are being created");
    }
    String needs = "Policy " + policy + " needs " + policy.width() + (ssd ? " SSDs" : " disks");
    if (registered < policy.width() && (ssd || allClasses.hasSsds())) {
      return new AshlarException(
          ErrorCode.NO_SPACE, needs + ", but " + registered + " are registered: " + addDisks(ssd));
    }
    if (inService >= policy.minimumBlocks() && writable < policy.minimumBlocks()
        || inService >= policy.width()) {
      return new AshlarException(
          ErrorCode.NO_SPACE,
          needs
              + " with free space, but of "
              + inService
              + " in service only "
              + writable
              + " have at least "
              + (MIN_FREE_BYTES >> 20)
              + " MiB free: add disks or delete files");
    }
    return new AshlarException(
        registered < policy.width() ? ErrorCode.NO_SPACE : ErrorCode.UNAVAILABLE,
        needs
            + ", but "
            + registered
            + " are registered and "
            + inService
            + " in service: start more servers, add disks, or use a policy with fewer blocks");
  }

  /** The remedy for too few disks of a class, in a cluster that uses classes. */
  public static String addDisks(boolean ssd) {
    return ssd
        ? "add disks with --ssd. Policies without @ssd use the hard disks"
        : "add disks with --disk, because only policies that end in @ssd use SSDs. In a cluster of SSDs alone, give them all as --disk";
  }

  /**
   * Returns up to 64 commands that create groups which the policy lacks. It is called in the
   * background as disks join, and immediately when {@link #choose} fails.
   *
   * @param urgent whether to accept groups whose blocks share failure domains if no group of the
   *     policy is writable
   */
  public List<LogCommand.CreateGroup> missingGroups(Policy policy, boolean urgent) {
    return missingGroups(policy, urgent, MAX_GROUPS_PER_CALL);
  }

  /** The same with another limit on the number of commands. */
  public List<LogCommand.CreateGroup> missingGroups(Policy policy, boolean urgent, int limit) {
    int disks = loads().eligible().size();
    if (disks < policy.width() || !spaceOnEnoughHosts(policy)) {
      return List.of();
    }
    String name = policy.toString();
    List<Choice> writable = writableGroups(policy);
    Spread bestSpread = Spread.best(topology, expectedDisks(), policy.width());
    long existing =
        topology.groups().values().stream().filter(g -> g.policy().equals(name)).count();
    boolean required = urgent && writable.isEmpty();
    boolean narrow = NarrowPolicy.isNarrow(policy);
    if (narrow && !required) {
      return List.of();
    }
    boolean useful = writable.stream().noneMatch(Choice::whole) && mayAddGroups(policy);
    // If full or absent disks block every group, a single new one would take all writes and fill
    // its disks unevenly, in slots too large to move.
    boolean blocked = useful && (required || disks < inService().size()) && disks > policy.width();
    long missing = Math.max(wanted(policy, disks) - existing, blocked ? disks : 0);
    if (narrow) {
      missing = disks > policy.width() ? disks : 1; // enough to use the reachable disks evenly
    }
    long count = Math.clamp(missing, required || useful ? 1 : 0, limit);
    List<LogCommand.CreateGroup> groups = new ArrayList<>();
    while (groups.size() < count) {
      long[] members =
          chooseMembers(name, policy.width(), topology.cluster().nextGroup() + groups.size());
      Spread spread = Spread.of(topology, members);
      boolean tolerable =
          useful
              && spread.keepsToleranceOf(bestSpread, policy)
              && !Spread.best(topology, inService(), policy.width()).worseThan(bestSpread);
      if (!required && !tolerable && spread.worseThan(bestSpread)) {
        break; // wait for absent servers or for free space
      }
      groups.add(new LogCommand.CreateGroup(name, members));
    }
    return groups;
  }

  private static long wanted(Policy policy, int disks) {
    return Math.ceilDiv(GROUPS_PER_DISK * (long) disks, policy.width());
  }

  /** Disks that are in service or expected back soon. */
  private List<Long> expectedDisks() {
    return topology.disks().keySet().stream()
        .filter(d -> !view.disk(d).health().gone() && !topology.lifecycle().draining(d))
        .toList();
  }

  /**
   * Picks the disks with the lowest crowding for a new group, and among them those in the fewest
   * groups for their size.
   */
  private long[] chooseMembers(String policy, int width, long group) {
    Neighbors neighbors = new Neighbors();
    List<Long> members = new ArrayList<>();
    while (members.size() < width) {
      DiskLoad disk = Objects.requireNonNull(loads().bySlots(policy).best(neighbors, _ -> true));
      neighbors.add(disk);
      members.add(disk.id);
      loads().assign(policy, disk);
    }
    // Shuffled, so that parity does not always go to the same disks.
    members.sort(Comparator.comparingDouble(d -> Rendezvous.fraction(policy, -group, d)));
    return members.stream().mapToLong(d -> d).toArray();
  }

  /** Whether no group of the policy can be written although enough disks can. */
  public boolean writesBlocked(Policy policy) {
    return !NarrowPolicy.isNarrow(policy)
        && !isWritable(policy)
        && loads().eligible().size() >= policy.minimumBlocks();
  }

  /** Whether a group of the policy is writable, or would be created for a writer. */
  public boolean accepts(Policy policy) {
    return isWritable(policy)
        || (loads().eligible().size() >= policy.width() && spaceOnEnoughHosts(policy));
  }

  /** Whether free space would make the policy, or a narrower code, writable. */
  public boolean hasDisksFor(Policy policy) {
    List<Long> inService = inService();
    if (topology.disks().size() >= policy.width()) {
      return inService.size() > Math.min(1, policy.m());
    }
    return inService.size() >= policy.width()
        || topology.groups().values().stream()
            .filter(group -> group.policy().equals(policy.toString()))
            .anyMatch(group ->
                Arrays.stream(group.targets()).filter(inService::contains).count()
                    >= policy.minimumBlocks());
  }

  boolean isWritable(Policy policy) {
    return !choices(policy).isEmpty();
  }

  /**
   * Whether the policy is writable only through groups that were squeezed onto the remaining hosts
   * and still lack disks. A narrower code then survives more losses.
   */
  boolean isSqueezed(Policy policy) {
    List<Choice> writable = choices(policy);
    if (writable.isEmpty() || writable.stream().anyMatch(Choice::whole)) {
      return false;
    }
    Spread normalSpread = Spread.best(topology, topology.disks().keySet(), policy.width());
    return writable.stream().allMatch(c -> c.spread.worseThan(normalSpread));
  }

  private List<Choice> choices(Policy policy) {
    return choices.computeIfAbsent(policy.toString(), _ -> writableGroups(policy));
  }

  /**
   * The best disk outside the group that has room for all blocks of a slot. A caller that uses it
   * must {@link #reserve} it.
   */
  public OptionalLong diskWithSpace(GroupRow group, int index) {
    Slot slot = Slot.of(group, topology.countsOf(group), index);
    return best(group, index, disk -> disk.fits(slot));
  }

  /**
   * The disk to rebuild a slot onto, if there is any. Without room for all blocks, it is the disk
   * with the most room. The last resort is a disk that ails, or was drained for that.
   */
  public OptionalLong replacement(GroupRow group, int index) {
    OptionalLong withSpace = diskWithSpace(group, index);
    if (withSpace.isPresent()) {
      return withSpace;
    }
    long bytes = Slot.of(group, topology.countsOf(group), index).bytes();
    OptionalLong tight = best(group, index, disk -> disk.free >= bytes + MIN_FREE_BYTES);
    if (tight.isPresent()) {
      return tight;
    }
    return LongStream.concat(
            loads().eligible().stream()
                .sorted(Comparator.<DiskLoad>comparingLong(disk -> disk.free).reversed())
                .mapToLong(disk -> disk.id),
            topology.disks().keySet().stream()
                .filter(d -> !topology.lifecycle().drainedByOperator(d))
                .filter(d -> view.disk(d).writableAtNeed())
                .mapToLong(d -> d))
        .filter(disk -> !group.has(disk))
        .findFirst();
  }

  private OptionalLong best(GroupRow group, int index, Predicate<DiskLoad> suitable) {
    DiskLoad disk =
        loads()
            .bySlots(group.policy())
            .best(loads().neighbors(group, index), d -> !group.has(d.id) && suitable.test(d));
    return disk == null ? OptionalLong.empty() : OptionalLong.of(disk.id);
  }

  /**
   * The same as {@link #diskWithSpace} for a slot that has a replacement. Its rebuilt blocks are
   * given up only if the clients' share leaves room to rebuild them again.
   */
  public OptionalLong diskToStartAgain(GroupRow group, int index) {
    Slot slot = Slot.of(group, topology.countsOf(group), index);
    return topology.countsOf(group).replaced()[index] == 0
        ? diskWithSpace(group, index)
        : best(group, index, disk -> loads().affords(slot, disk));
  }

  /** Whether a disk with room for a slot would spread the group better than its replacement. */
  public boolean hasBetterSpread(GroupRow group, int index) {
    OptionalLong other = diskToStartAgain(group, index);
    return other.isPresent()
        && crowdingChange(group, index, other.getAsLong()) < crowdingChange(group, index);
  }

  /** Reserves space on a disk for a slot that will move there. */
  public void reserve(GroupRow group, int index, long disk) {
    loads().move(Slot.of(group, topology.countsOf(group), index), loads().get(disk));
  }

  /** Whether a disk outside the group is in service, with or without free space. */
  public boolean hasReplacementDisk(GroupRow group) {
    return inService().stream().anyMatch(d -> !group.has(d));
  }

  /**
   * Negative if a slot's replacement spreads the group more evenly than its member, positive if
   * less evenly.
   */
  public int crowdingChange(GroupRow group, int index) {
    return crowdingChange(group, index, group.replacements()[index]);
  }

  /** The same for a disk that might replace the member. */
  public int crowdingChange(GroupRow group, int index, long disk) {
    Neighbors neighbors = loads().neighbors(group, index);
    return neighbors.crowding(loads().get(disk))
        - neighbors.crowding(loads().get(group.members()[index]));
  }

  /** Whether a policy has fewer groups than absent disks may cause it to get. */
  boolean mayAddGroups(Policy policy) {
    String name = policy.toString();
    return topology.groups().values().stream().filter(g -> g.policy().equals(name)).count()
        < MAX_GROUP_FACTOR * wanted(policy, topology.disks().size());
  }

  Topology allClasses() {
    return allClasses;
  }

  Topology topology() {
    return topology;
  }

  ClusterView view() {
    return view;
  }
}
