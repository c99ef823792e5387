package dev.ashlar.master.placement;

import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.table.Policies;
import dev.ashlar.master.state.table.ReplacementState;
import dev.ashlar.master.state.table.Rows.GroupCounts;
import dev.ashlar.master.state.table.Rows.GroupRow;
import dev.ashlar.protocol.NarrowPolicy;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Plans one round of block moves: off draining disks, toward the most even spread over failure
 * domains, and toward even disk usage. The unit that moves is a {@link Slot}: one position of a
 * placement group, with its block of each of the group's chunks. The result depends only on the
 * present state, so a new leader continues where its predecessor stopped.
 */
public final class MovePlanner {
  /** Slots that a disk receives at a time from drains and for a better spread. */
  private static final int MAX_INCOMING = 6;

  /**
   * A group that already has the best {@link Spread} is evened out further only onto disks below
   * this fill. The gap keeps it from undoing the moves of the {@link Rebalancer}.
   */
  private static final double MAX_FILL_FOR_EVENNESS = Rebalancer.NEARLY_FULL - 0.1;

  /**
   * @param commands to be proposed in this order
   * @param unevenBlocks blocks that can move to improve the spread and were not moving before this
   *     round
   * @param unevenWithoutSpace groups whose spread only a disk without enough free space could
   *     improve
   * @param blockedDrains by disk, why its drain cannot continue
   */
  public record Moves(
      List<LogCommand.StartReplacement> commands,
      long unevenBlocks,
      int unevenWithoutSpace,
      Map<Long, String> blockedDrains) {
    public static final Moves NONE = new Moves(List.of(), 0, 0, Map.of());

    /** Adds the moves of another device class. */
    public Moves plus(Moves other) {
      Map<Long, String> blocked = new TreeMap<>(blockedDrains);
      blocked.putAll(other.blockedDrains);
      return new Moves(
          Stream.concat(commands.stream(), other.commands.stream()).toList(),
          unevenBlocks + other.unevenBlocks,
          unevenWithoutSpace + other.unevenWithoutSpace,
          blocked);
    }
  }

  /**
   * @param obstacle why the drain could not finish, empty if it could
   * @param lessEvenGroups groups that would have more blocks in one domain or on one host than now
   */
  public record DrainForecast(String obstacle, long lessEvenGroups) {
    public static final DrainForecast HARMLESS = new DrainForecast("", 0);
  }

  private final Topology topology;
  private final ClusterView view;
  private final DiskLoads loads;
  private final MoveBatch batch;
  private final List<Long> inService;
  private final boolean canReencode;
  private final Map<Long, String> blockedDrains = new TreeMap<>();
  private final Map<Integer, Spread> bestByWidth = new HashMap<>();
  private long unevenBlocks;
  private int unevenWithoutSpace;

  /**
   * @param incoming by disk, the slots that are being copied to it
   */
  public MovePlanner(Placement placement, Map<Long, Integer> incoming, int maxCommands) {
    topology = placement.topology();
    view = placement.view();
    loads = placement.loads();
    inService = placement.inService();
    ClusterView forWriters = SpaceReserve.excludedFrom(view.reported());
    canReencode =
        inService.size() == topology.disks().size()
            && inService.stream().allMatch(disk -> forWriters.disk(disk).writable());
    batch = new MoveBatch(loads, incoming, maxCommands);
  }

  /**
   * @param changing groups that other commands of this round change
   * @param rebalance whether to even out disk usage too
   */
  public Moves plan(Set<Long> changing, boolean rebalance) {

    for (DiskLoad disk : loads.all()) {
      if (topology.lifecycle().draining(disk.id)) {
        disk.slots.stream()
            .filter(slot -> !changing.contains(slot.group().id()))
            .forEach(slot -> drain(slot, disk));
      }
    }
    for (GroupRow group : topology.groups().values()) {
      if (!changing.contains(group.id()) && !staysNarrow(group)) {
        spread(batch.current(group));
      }
    }
    if (rebalance) {
      new Rebalancer(topology, view, loads, batch, changing).plan();
    }
    return new Moves(batch.commands(), unevenBlocks, unevenWithoutSpace, blockedDrains);
  }

  /**
   * A narrow group stays on its hosts, ready for the next outage of the same kind, unless absent or
   * full disks keep its data from being re-encoded.
   */
  private boolean staysNarrow(GroupRow group) {
    return NarrowPolicy.isNarrow(Policies.of(group.policy()))
        && (topology.countsOf(group).chunks() == 0 || canReencode);
  }

  /**
   * The blocks that are left on draining disks, in running moves and in those that would start now.
   * Rebalancing is planned a few slots at a time, so more may follow.
   */
  public static long blocksToMove(Topology topology, ClusterView view, boolean rebalance) {
    long blocks = 0;
    for (GroupRow group : topology.groups().values()) {
      GroupCounts counts = topology.countsOf(group);
      for (int i = 0; i < group.members().length; i++) {
        boolean leaves =
            ReplacementState.of(group, i) == ReplacementState.MOVING
                || topology.lifecycle().draining(group.members()[i]);
        blocks += leaves ? counts.stored()[i] - counts.replaced()[i] : 0;
      }
    }
    if (blocks > 0) {
      return blocks;
    }
    Placement placement = new Placement(topology, view);
    return Stream.of(false, true)
        .map(ssd -> new MovePlanner(placement.ofClass(ssd), Map.of(), Integer.MAX_VALUE))
        .flatMap(planner -> planner.plan(Set.of(), rebalance).commands().stream())
        .mapToLong(move ->
            topology.countsOf(Objects.requireNonNull(topology.groups().get(move.group())))
                .stored()[move.index()])
        .sum();
  }

  /**
   * Plans a complete drain of these disks, and of those already draining, without starting it.
   *
   * @param maxFill the share of a disk's capacity that the drain may fill
   */
  public static DrainForecast forecastDrain(
      Topology topology, ClusterView view, Set<Long> disks, double maxFill) {
    long lessEven = 0;
    for (boolean ssd : List.of(false, true)) {
      Placement placement = new Placement(topology, view).ofClass(ssd);
      DrainForecast forecast =
          new MovePlanner(placement, Map.of(), Integer.MAX_VALUE).forecast(disks, maxFill);
      if (!forecast.obstacle.isEmpty()) {
        return forecast;
      }
      lessEven += forecast.lessEvenGroups;
    }
    return new DrainForecast("", lessEven);
  }

  private DrainForecast forecast(Set<Long> disks, double maxFill) {
    long lessEven = 0;
    for (GroupRow group : topology.groups().values()) {
      boolean affected = false;
      for (int i = 0; i < group.members().length; i++) {
        boolean requested = disks.contains(group.target(i));
        if (!requested && !topology.lifecycle().draining(group.target(i))) {
          continue;
        }
        affected |= requested;
        GroupRow current = batch.current(group);
        Slot slot = Slot.of(group, topology.countsOf(group), i);
        DiskLoad target =
            loads
                .byFill()
                .best(
                    loads.neighbors(current, i),
                    d ->
                        !disks.contains(d.id)
                            && loads.affords(slot, d)
                            && d.fillWith(slot.bytes()) <= maxFill);
        if (target != null) {
          batch.add(slot, target);
        } else if (affected && topology.inUse(group)) {
          return new DrainForecast(obstacle(group, disks), lessEven);
        }
      }
      if (affected
          && topology.inUse(group)
          && Spread.of(topology, batch.current(group)).worseThan(Spread.of(topology, group))) {
        lessEven++;
      }
    }
    return new DrainForecast("", lessEven);
  }

  private void drain(Slot slot, DiskLoad source) {
    GroupRow group = batch.current(slot.group());
    if (ReplacementState.of(group, slot.index()) != ReplacementState.NONE) {
      return;
    }
    if (!move(slot, loads.neighbors(group, slot.index()), Integer.MAX_VALUE, _ -> true)
        && topology.inUse(group)) {
      blockedDrains.computeIfAbsent(source.id, _ -> obstacle(group, Set.of()));
    }
  }

  private String obstacle(GroupRow group, Set<Long> leaving) {
    long remaining = inService.stream().filter(d -> !leaving.contains(d)).count();
    return remaining < group.members().length
        ? "policy "
            + group.policy()
            + " needs "
            + group.members().length
            + (Policies.of(group.policy()).ssd() ? " SSDs" : " disks")
            + ", but only "
            + remaining
            + " others are in service"
        : "the other disks do not have enough free space";
  }

  /** Moves the most crowded slot of a group that has a better place. */
  private void spread(GroupRow group) {
    record Crowded(int index, int crowding, DiskLoad disk) {}
    List<Crowded> crowded = new ArrayList<>();
    boolean moving = false;
    for (int i = 0; i < group.members().length; i++) {
      ReplacementState state = ReplacementState.of(group, i);
      DiskLoad disk = loads.get(group.target(i));
      boolean memberAvailable = view.disk(group.members()[i]).health().readable();
      if (topology.lifecycle().draining(disk.id) && !blockedDrains.containsKey(disk.id)) {
        return; // the slot that must leave anyway takes the better place
      }
      if (state != ReplacementState.NONE && state != ReplacementState.MOVING && memberAvailable) {
        return; // the slot is about to return to its member
      }
      moving |= state != ReplacementState.NONE;
      int crowding = loads.neighbors(group, i).crowding(disk);
      if (crowding > 0 && state == ReplacementState.NONE && memberAvailable) {
        crowded.add(new Crowded(i, crowding, disk));
      }
    }
    crowded.sort(
        Comparator.comparingInt(Crowded::crowding)
            .thenComparingDouble(c -> c.disk.fill())
            .thenComparingInt(c -> c.disk.slotCount(group.policy()))
            .reversed());
    Spread best =
        bestByWidth.computeIfAbsent(
            group.members().length, width -> Spread.best(topology, inService, width));
    boolean isUneven = !crowded.isEmpty() && Spread.of(topology, group).worseThan(best);
    for (Crowded candidate : crowded) {
      Slot slot = Slot.of(group, topology.countsOf(group), candidate.index);
      Predicate<DiskLoad> worthwhile =
          disk -> isUneven || disk.fillWith(slot.bytes()) <= MAX_FILL_FOR_EVENNESS;
      if (move(slot, occupied(group, candidate.index), candidate.crowding - 1, worthwhile)) {
        unevenBlocks += slot.blocks();
        return;
      }
    }
    if (!moving && !crowded.isEmpty() && topology.countsOf(group).chunks() > 0) {
      boolean available =
          Arrays.stream(group.members()).allMatch(d -> view.disk(d).health().inService());
      unevenWithoutSpace += available && isUneven ? 1 : 0;
    }
  }

  /**
   * Counts both ends of moves in progress, so that the spread does not suffer whichever finishes
   * first.
   */
  private Neighbors occupied(GroupRow group, int index) {
    Neighbors neighbors = loads.neighbors(group, index);
    for (int i = 0; i < group.members().length; i++) {
      DiskLoad member = loads.get(group.members()[i]);
      if (!view.disk(member.id).health().gone() && member.host != loads.get(group.target(i)).host) {
        neighbors.add(member);
      }
    }
    return neighbors;
  }

  /**
   * Starts a move unless the best targets are busy. Returns whether the slot has a target at all.
   */
  private boolean move(
      Slot slot, Neighbors neighbors, int maxCrowding, Predicate<DiskLoad> suitable) {
    GroupRow group = batch.current(slot.group());
    DiskIndex index = slot.blocks() == 0 ? loads.bySlots(group.policy()) : loads.byFill();
    DiskLoad target =
        index.best(
            neighbors,
            maxCrowding,
            Double.MAX_VALUE,
            d -> !group.has(d.id) && loads.affords(slot, d) && suitable.test(d));
    if (target != null && !batch.full() && batch.admits(slot, target, MAX_INCOMING)) {
      batch.add(slot, target);
    }
    return target != null;
  }
}
