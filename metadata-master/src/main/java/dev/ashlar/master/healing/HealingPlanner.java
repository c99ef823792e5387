package dev.ashlar.master.healing;

import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.master.placement.Health;
import dev.ashlar.master.placement.MovePlanner;
import dev.ashlar.master.placement.Placement;
import dev.ashlar.master.placement.PlacementSettings;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.table.Chunks;
import dev.ashlar.master.state.table.Counts;
import dev.ashlar.master.state.table.LossRow;
import dev.ashlar.master.state.table.Policies;
import dev.ashlar.master.state.table.ReplacementState;
import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.master.state.table.Rows.GroupRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.BlockKey;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.LongPredicate;
import java.util.function.Predicate;
import java.util.function.ToLongFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Plans healing: which disk replacements to start, finish or drop, and which blocks to rebuild.
 * Chunks with the least redundancy come first, then those that have waited longest.
 *
 * <p>Each call scans a bounded number of chunks, starting with the most endangered groups, and the
 * next call resumes there. Healthy groups are not scanned. Not thread-safe.
 */
public final class HealingPlanner {
  /** The pause between scans of a group whose disks have not changed. */
  private static final long PAUSE_NS = 3_000_000_000L;

  /**
   * A new planner implies a new leader. Until every server has had this long to find it, missing
   * heartbeats prove nothing and start no replacement.
   */
  private static final long GRACE_NS = 10_000_000_000L;

  /** How long a completed move waits for writers that still use the old disk. */
  private static final long WRITER_WAIT_NS = TimeUnit.HOURS.toNanos(24);

  /**
   * @param rowsPerCall the maximum number of chunk rows scanned per call
   */
  public record Limits(int rowsPerCall, int commandsPerCall, int backlog) {
    public static final Limits DEFAULT = new Limits(20_000, 64, 20_000);
  }

  /**
   * A block to rebuild.
   *
   * @param disk the target disk
   * @param sources the source disk for each block index, 0 if unreadable; may include the old
   *     location of the block itself
   * @param left the number of the chunk's blocks that are readable or empty
   * @param bytes the length of the block
   * @param salvage whether only a part of the block can be saved
   */
  public record RebuildTask(
      long group,
      BlockKey block,
      long disk,
      boolean onReplacement,
      String policy,
      long storedLength,
      long[] sources,
      int[] roots,
      int left,
      long bytes,
      Purpose purpose,
      boolean salvage) {
    /** The sources without the disks that are read last, if the others suffice. */
    public long[] healthySources(ClusterView view) {
      long[] healthy =
          Arrays.stream(sources)
              .map(d -> d != 0 && view.disk(d).ailment().isReadLast() ? 0 : d)
              .toArray();
      // The block itself may be counted in left, and is no source for decoding it.
      long others =
          left
              - IntStream.range(0, sources.length)
                  .filter(i -> sources[i] != 0 && (healthy[i] == 0 || i == block.index()))
                  .count();
      return others >= Policies.of(policy).k() ? healthy : sources;
    }
  }

  /**
   * Chunk and block counts for status reports. A chunk that may lack blocks and has not been
   * examined yet is neither whole nor in any other class.
   *
   * @param unusedBlocks the part of {@link Topology#missingBlocks} that belongs to undecodable
   *     chunks of deleted files
   * @param lostInodes up to 100 files with lost chunks
   * @param away chunks that cannot be decoded now, but could be if all unavailable disks returned
   */
  public record Totals(
      long chunks,
      long whole,
      long degraded,
      long critical,
      long lost,
      long missingBlocks,
      long unusedBlocks,
      long pendingBlocks,
      long pendingBytes,
      List<Long> lostInodes,
      long away,
      List<UnreadableData> unreadable) {}

  /**
   * The result of one planning round.
   *
   * @param commands to be proposed in this order
   * @param tasks to be dispatched in this order
   * @param settled whether every server has had time to find this leader
   */
  public record Plan(
      List<LogCommand> commands,
      List<RebuildTask> tasks,
      Totals totals,
      List<Stall> stalls,
      Movement movement,
      boolean settled) {}

  private final Limits limits;
  private final Map<Long, GroupScan> scans = new HashMap<>();
  private final RebuildQueue backlog;
  private final RebuildQueue backgroundBacklog;
  private final PlacementSettings settings;
  private final SpaceWait spaceWait = new SpaceWait();
  private final Map<String, ByteRateLimit> balanceLimits = new HashMap<>();

  /** Failed disks that are still being replaced: moving off one stays a rebuild if it returns. */
  private final Set<Long> failedDisks = new HashSet<>();

  private MovePlanner.Moves moves = MovePlanner.Moves.NONE;
  private long movesNs;
  private long movesFingerprint;

  private boolean planned;
  private long firstNs;

  public HealingPlanner(Limits limits, PlacementSettings settings) {
    this.limits = limits;
    this.settings = settings;
    backgroundBacklog = new RebuildQueue(limits.backlog);
    backlog = new RebuildQueue(limits.backlog);
  }

  /**
   * Runs one planning round.
   *
   * @param topology from the same transaction, or slightly older
   * @param running the tasks that have been dispatched and are not recorded yet
   * @param isBusy whether a block is already being rebuilt or is backing off after a failure
   * @param reserveSlot reserves a task slot for a target disk; if it returns true, the task is in
   *     the plan
   * @param nowNs any monotonic clock
   */
  public Plan plan(
      Tables t,
      Topology topology,
      ClusterView view,
      Collection<RebuildTask> running,
      Predicate<RebuildTask> isBusy,
      LongPredicate reserveSlot,
      long nowNs) {
    if (!planned) {
      planned = true;
      firstNs = nowNs;
    }
    boolean settled = nowNs - firstNs >= GRACE_NS;
    Placement placement = new Placement(topology, view);
    List<GroupHealth> degraded = groupsNeedingHealing(topology, view, placement, nowNs);
    Map<Boolean, RebuildSpace> spaces = ration(placement, degraded);
    Function<RebuildTask, RebuildSpace> spaceOf =
        task -> Objects.requireNonNull(spaces.get(topology.isSsd(task.disk())));
    running.forEach(task -> spaceOf.apply(task).take(task));
    Map<Long, SlotLimits> slotLimits =
        degraded.stream().collect(Collectors.toMap(g -> g.group.id(), GroupHealth::limits));
    // Separate budgets, so that moves never delay the search for blocks to rebuild.
    scan(t, degraded.stream().filter(g -> !onlyMoving(g)).toList(), nowNs);
    scan(t, degraded.stream().filter(this::onlyMoving).toList(), nowNs);
    OpenWrites writes = new OpenWrites(t);
    List<LogCommand> commands = new ArrayList<>();
    Set<Long> changing = new HashSet<>();
    StallFinder stalls = new StallFinder(topology, view, placement);
    for (GroupHealth g : degraded) {
      if (commands.size() >= limits.commandsPerCall) {
        break;
      }
      GroupScan s = scanOf(g);
      LongPredicate beingWritten =
          disk -> nowNs - s.changedNs() < WRITER_WAIT_NS && writes.use(g.group.id(), disk);
      if (commands.addAll(
          new GroupPlan(g, s, placement.of(g.policy), settled, beingWritten).commands())) {
        changing.add(g.group.id());
      } else if (settled && s.complete()) {
        stalls.examine(g, s.tally());
      }
    }
    Function<RebuildTask, @Nullable RebuildTask> refresh =
        found ->
            isBusy.test(found)
                ? null
                : refreshed(t, topology, view, slotLimits, found, nowNs >> 30);
    Predicate<RebuildTask> start =
        task -> {
          RebuildSpace space = spaceOf.apply(task);
          boolean admitted = space.admits(task) && admit(task, topology, reserveSlot, nowNs);
          if (admitted) {
            space.take(task);
          }
          return admitted;
        };
    List<RebuildTask> tasks = new ArrayList<>(backlog.take(refresh, start));
    boolean rebuilding = !tasks.isEmpty();
    tasks.addAll(backgroundBacklog.take(refresh, start));
    boolean allReported =
        topology.disks().keySet().stream().noneMatch(d -> view.disk(d).health() == Health.SUSPECT);
    if ((settled || allReported)
        && commands.size() < limits.commandsPerCall
        && movesDue(topology, view, nowNs)) {
      moves = MovePlanner.Moves.NONE;
      for (boolean ssd : List.of(false, true)) {
        moves =
            moves.plus(
                new MovePlanner(placement.ofClass(ssd), incoming(degraded), limits.commandsPerCall)
                    .plan(changing, settings.rebalance() && !rebuilding));
      }
      commands.addAll(moves.commands());
    }
    boolean advancing =
        rebuilding || running.stream().anyMatch(task -> !task.purpose().background());
    return new Plan(
        commands,
        tasks,
        totals(topology, OpenLosses.read(t, scans)),
        spaceWait.filter(stalls.found(), advancing, nowNs),
        movement(degraded, topology),
        settled);
  }

  /** Sets the limits of the groups, and returns the space of the hard disks and of the SSDs. */
  private Map<Boolean, RebuildSpace> ration(Placement placement, List<GroupHealth> degraded) {
    Map<Boolean, RebuildSpace> spaces = new HashMap<>();
    for (boolean ssd : List.of(false, true)) {
      List<GroupHealth> ofClass = degraded.stream().filter(g -> g.policy.ssd() == ssd).toList();
      RebuildSpace space = new RebuildSpace(placement.ofClass(ssd), ofClass);
      ofClass.forEach(g -> g.limit(space.limits(g, scanOf(g))));
      spaces.put(ssd, space);
    }
    return spaces;
  }

  /** Applies the rebalancing rate of the receiving server. */
  private boolean admit(
      RebuildTask task, Topology topology, LongPredicate reserveSlot, long nowNs) {
    if (task.purpose() != Purpose.BALANCE) {
      return reserveSlot.test(task.disk());
    }
    ByteRateLimit limit =
        balanceLimits.computeIfAbsent(
            topology.host(task.disk()),
            _ -> new ByteRateLimit(settings.rebalanceBytesPerSecond(), nowNs));
    if (!limit.allows(nowNs) || !reserveSlot.test(task.disk())) {
      return false;
    }
    limit.consume(task.bytes());
    return true;
  }

  /** Planning moves examines every group, so it is repeated only after a change or a pause. */
  private boolean movesDue(Topology topology, ClusterView view, long nowNs) {
    long fingerprint = topology.groups().values().stream().mapToLong(GroupRow::epoch).sum();
    for (long disk : topology.disks().keySet()) {
      fingerprint =
          31 * fingerprint
              + (view.disk(disk).writable() && !topology.lifecycle().draining(disk) ? 1 : 2);
    }
    if (fingerprint == movesFingerprint && nowNs - movesNs < PAUSE_NS) {
      return false;
    }
    movesFingerprint = fingerprint;
    movesNs = nowNs;
    return true;
  }

  /**
   * Slots being copied, by target disk. Replacements that cannot progress do not hold up others.
   */
  private Map<Long, Integer> incoming(List<GroupHealth> degraded) {
    Map<Long, Integer> incoming = new HashMap<>();
    for (GroupHealth g : degraded) {
      for (int i = 0; i < g.policy.width(); i++) {
        if (g.replacing(i) && scanOf(g).progressing(i)) {
          incoming.merge(g.group.target(i), 1, Integer::sum);
        }
      }
    }
    return incoming;
  }

  private boolean onlyMoving(GroupHealth g) {
    return IntStream.range(0, g.policy.width())
        .allMatch(i ->
            g.replacing(i)
                ? scanOf(g).purpose(i) != Purpose.REBUILD
                : g.member(i).readable() && g.counts.missing()[i] == 0);
  }

  /**
   * Derived from the state and not stored, so that it also holds for moves of an earlier leader.
   */
  private Purpose purpose(GroupHealth g, int index, Topology topology, Placement placement) {
    long member = g.group.members()[index];
    if (g.member(index) == Health.LOST) {
      failedDisks.add(member);
    }
    if (g.state(index) != ReplacementState.MOVING
        || !g.member(index).readable()
        || failedDisks.contains(member)) {
      return Purpose.REBUILD;
    }
    if (placement.of(g.policy).crowdingChange(g.group, index) < 0) {
      return Purpose.SPREAD;
    }
    return topology.lifecycle().draining(member) ? Purpose.DRAIN : Purpose.BALANCE;
  }

  private GroupScan scanOf(GroupHealth g) {
    return Objects.requireNonNull(scans.get(g.group.id()));
  }

  /** Returns the groups that need healing, the most endangered first. */
  private List<GroupHealth> groupsNeedingHealing(
      Topology topology, ClusterView view, Placement placement, long nowNs) {
    List<GroupHealth> degraded = new ArrayList<>();
    for (GroupRow row : topology.groups().values()) {
      GroupHealth g = new GroupHealth(row, topology.countsOf(row), view, topology::inMaintenance);
      if (g.needsHealing()) {
        degraded.add(g);
        scans
            .computeIfAbsent(row.id(), id -> new GroupScan(nowNs))
            .observe(
                g,
                IntStream.range(0, g.policy.width())
                    .mapToObj(i -> purpose(g, i, topology, placement))
                    .toList(),
                nowNs);
      } else {
        scans.remove(row.id());
      }
    }
    failedDisks.retainAll(
        degraded.stream()
            .flatMap(g ->
                IntStream.range(0, g.policy.width())
                    .filter(i -> g.replacing(i) || g.member(i) == Health.LOST)
                    .mapToObj(i -> g.group.members()[i]))
            .collect(Collectors.toSet()));
    degraded.sort(
        Comparator.<GroupHealth, Boolean>comparing(g -> g.bytesFor(1) == 0)
            .thenComparingInt(g -> g.usable() - g.policy.k()));
    return degraded;
  }

  /**
   * Scans first the groups that have changed since their last scan, most endangered first, and then
   * those whose last scan is oldest. An endangered group that cannot be repaired therefore does not
   * starve the others.
   */
  private void scan(Tables t, List<GroupHealth> degraded, long nowNs) {
    int rows = limits.rowsPerCall;
    List<GroupHealth> order = new ArrayList<>(degraded);
    order.sort(Comparator.comparingLong(g -> scanOf(g).finishedNs()));
    for (GroupHealth g : order) {
      GroupScan s = scanOf(g);
      if (rows > 0 && s.due(g, nowNs, PAUSE_NS)) {
        rows -= s.advance(t, g, rows, nowNs, (task, margin) -> enqueue(task, margin, s.sinceNs));
      }
    }
  }

  private void enqueue(RebuildTask task, int margin, long sinceNs) {
    boolean background = task.purpose().background();
    (background ? backlog : backgroundBacklog).remove(task.block());
    (background ? backgroundBacklog : backlog).add(task, margin, sinceNs);
  }

  /** Recomputes a queued task from the current state. Returns null if it is no longer needed. */
  private static @Nullable RebuildTask refreshed(
      Tables t,
      Topology topology,
      ClusterView view,
      Map<Long, SlotLimits> limits,
      RebuildTask found,
      long rotation) {
    ChunkRow row = t.chunkById(found.group(), found.block().chunk());
    if (row == null || row.version() != found.block().version()) {
      return null;
    }
    GroupRow group = t.groupOf(row);
    GroupHealth g =
        new GroupHealth(group, Counts.none(group.members().length), view, topology::inMaintenance);
    g.limit(limits.getOrDefault(group.id(), SlotLimits.NONE));
    ChunkHealth h = ChunkHealth.of(row, LossRow.of(t, row), g);
    return Chunks.has(h.rebuildable(), found.block().index())
        ? h.task(g, found.block().index(), rotation, found.purpose())
        : null;
  }

  private Totals totals(Topology topology, OpenLosses open) {
    long chunks = topology.cluster().chunks();
    long unexamined = scans.values().stream().mapToLong(GroupScan::unexamined).sum();
    return new Totals(
        chunks,
        Math.max(0, chunks - sum(ScanTotals::notWhole) - unexamined - open.chunks()),
        sum(y -> y.degraded),
        sum(y -> y.critical),
        sum(y -> y.lost) + open.chunks(),
        sum(y -> y.missingBlocks),
        sum(y -> y.unusedBlocks),
        sum(y -> y.pendingBlocks(Purpose.REBUILD)) + unevenBlocks(),
        sum(y -> y.pendingBytes(Purpose.REBUILD) + y.pendingBytes(Purpose.SPREAD)),
        Stream.concat(
                open.files().stream(),
                scans.values().stream().flatMap(s -> s.tally().lostInodes.stream()))
            .distinct()
            .limit(ScanTotals.MAX_LOST_INODES)
            .toList(),
        sum(y -> y.away),
        unreadable(open));
  }

  /** Lost data comes first, and acknowledged data last. */
  private List<UnreadableData> unreadable(OpenLosses open) {
    Map<UnreadableData.Kind, UnreadableData> all =
        new TreeMap<>(
            Comparator.comparing(UnreadableData.Kind::acknowledged)
                .thenComparing(kind -> !kind.lost()));
    if (open.chunks() > 0) {
      var kind = new UnreadableData.Kind(true, false);
      all.put(kind, new UnreadableData(kind, open.chunks(), List.of()));
    }
    for (GroupScan scan : scans.values()) {
      scan.tally().unreadable.forEach((kind, data) -> all.merge(kind, data, UnreadableData::plus));
    }
    return List.copyOf(all.values());
  }

  private Movement movement(List<GroupHealth> degraded, Topology topology) {
    Map<Long, String> blocked = new TreeMap<>(moves.blockedDrains());
    for (GroupHealth g : degraded) {
      long silent = g.silentDisk(Chunks.all(g.policy));
      for (int i = 0; i < g.policy.width(); i++) {
        if (scanOf(g).purpose(i) == Purpose.DRAIN
            && Chunks.has(scanOf(g).tally().undecodable, i)
            && silent != 0) {
          blocked.putIfAbsent(
              g.group.members()[i],
              "a damaged block needs disk "
                  + topology.diskName(silent)
                  + ", which does not answer: bring it back, or give it up with 'ashlar disk fail'");
        }
      }
    }
    return new Movement(
        unevenBlocks(),
        moves.unevenWithoutSpace(),
        sum(y -> y.pendingBlocks(Purpose.DRAIN) + y.pendingBlocks(Purpose.BALANCE)),
        sum(y -> y.pendingBytes(Purpose.DRAIN) + y.pendingBytes(Purpose.BALANCE)),
        blocked);
  }

  private long unevenBlocks() {
    return moves.unevenBlocks() + sum(y -> y.pendingBlocks(Purpose.SPREAD));
  }

  private long sum(ToLongFunction<ScanTotals> figure) {
    return scans.values().stream().map(GroupScan::tally).mapToLong(figure).sum();
  }
}
