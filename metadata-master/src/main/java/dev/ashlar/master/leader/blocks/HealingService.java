package dev.ashlar.master.leader.blocks;

import dev.ashlar.master.healing.HealingLog;
import dev.ashlar.master.healing.HealingPlanner;
import dev.ashlar.master.healing.HealingPlanner.RebuildTask;
import dev.ashlar.master.healing.LossPatrol;
import dev.ashlar.master.healing.Movement;
import dev.ashlar.master.healing.SalvagePlanner;
import dev.ashlar.master.healing.Stall;
import dev.ashlar.master.health.Problem;
import dev.ashlar.master.leader.content.TokenIssuer;
import dev.ashlar.master.leader.liveness.LivenessTracker;
import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.master.placement.DiskAdvice;
import dev.ashlar.master.placement.Health;
import dev.ashlar.master.placement.MovePlanner;
import dev.ashlar.master.placement.PlacementSettings;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.query.BlockQueries;
import dev.ashlar.master.state.cluster.Tokens;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.log.LogCommand.DiskBlock;
import dev.ashlar.master.state.table.LossRow;
import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.master.state.table.Rows.GroupRow;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.BlockToken;
import dev.ashlar.protocol.Plural;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.internal.health.HealthCode;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterReply.Task;
import dev.ashlar.protocol.message.MasterRequest.Heartbeat;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.LongPredicate;
import java.util.function.LongSupplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the {@link HealingPlanner} on the leader: proposes its commands, dispatches its rebuild
 * tasks to the servers of the target disks, and records the rebuilt blocks in the log. Only the
 * duty thread may call {@link #run}; task results and status requests arrive on other threads.
 */
public final class HealingService {
  private static final Logger LOG = LoggerFactory.getLogger(HealingService.class);

  /** The first backoff after a failed rebuild. It doubles with each further failure. */
  private static final long RETRY_NS = 3_000_000_000L;

  private static final long MAX_RETRY_NS = 60_000_000_000L;

  /**
   * The backoff limit for chunks with too few intact blocks, where each attempt may read them all.
   */
  private static final long MAX_UNDECODABLE_RETRY_NS = 600_000_000_000L;

  /** The pause before a move reads unreadable sectors again. It outlasts a reset of the link. */
  private static final long UNREAD_RETRY_NS = 30_000_000_000L;

  /** Tasks queued per server beyond its free slots, so that it does not idle between plans. */
  private static final int EXTRA_QUEUED_TASKS = 8;

  /** The maximum number of rebuilt blocks in one log command. */
  private static final int MAX_BATCH = 256;

  /** The most {@link SalvageRetries} that one round examines. */
  private static final int RETRIES_PER_ROUND = 200;

  private final Metadata metadata;
  private final LivenessTracker liveness;
  private final TaskDispatcher dispatcher;
  private final MisplacedBlocks misplaced;
  private final SalvageRetries salvageRetries;
  private final TokenIssuer tokenIssuer;
  private final LongSupplier clock;
  private final Runnable wakeUp;
  private final HealingPlanner planner;
  private final boolean rebalance;
  private final HealingLog log;
  private final LossPatrol losses = new LossPatrol();
  private final AtomicLong movedBlocks = new AtomicLong();
  private final Map<BlockKey, RebuildTask> busy = new HashMap<>();
  private final Map<BlockKey, Failure> failed = new HashMap<>();

  /** Rebuilt blocks that the next round records in the log. They count as busy until then. */
  private final List<DiskBlock> unrecorded = new ArrayList<>();

  /** Keeps the proposal of a batch ahead of a later report that one of its blocks is bad. */
  private final Object recording = new Object();

  /** Servers for which the last round had more tasks than free slots. */
  private final Set<String> backlogged = ConcurrentHashMap.newKeySet();

  private final Rate rate;
  private volatile HealingPlanner.Totals totals =
      new HealingPlanner.Totals(0, 0, 0, 0, 0, 0, 0, 0, 0, List.of(), 0, List.of());
  private volatile boolean planned;
  private volatile List<Stall> stalls = List.of();
  private volatile Movement movement = Movement.NONE;

  /**
   * @param left the chunk's usable blocks at the failure; if more appear, the backoff ends early
   */
  private record Failure(long untilNs, long pauseNs, int left, long disk, String reason) {}

  /**
   * @param wakeUp requests an early run
   */
  public HealingService(
      Metadata metadata,
      LivenessTracker liveness,
      TaskDispatcher dispatcher,
      MisplacedBlocks misplaced,
      SalvageRetries salvageRetries,
      TokenIssuer tokenIssuer,
      PlacementSettings settings,
      LongSupplier clock,
      Consumer<String> history,
      Runnable wakeUp) {
    log = new HealingLog(history);
    this.metadata = metadata;
    this.liveness = liveness;
    this.dispatcher = dispatcher;
    this.misplaced = misplaced;
    this.salvageRetries = salvageRetries;
    this.tokenIssuer = tokenIssuer;
    this.clock = clock;
    this.wakeUp = wakeUp;
    rate = new Rate(clock);
    rebalance = settings.rebalance();
    planner = new HealingPlanner(HealingPlanner.Limits.DEFAULT, settings);
  }

  /** Updates the totals without rebuilding or moving anything. */
  public void survey(Topology topology) {
    recordRebuilt();
    ClusterView view = misplaced.addTo(liveness.snapshot());
    totals =
        metadata
            .read(t ->
                planner.plan(
                    t, topology, view, List.of(), _ -> false, _ -> false, clock.getAsLong()))
            .totals();
    planned = true;
  }

  /** Plans one round, proposes its commands and dispatches its tasks. */
  public void run(Topology topology) {
    recordRebuilt();
    ClusterView view = misplaced.addTo(liveness.snapshot());
    long now = clock.getAsLong();
    expireFailures(now);
    List<DiskBlock> outdated = metadata.read(t -> losses.outdated(t, view));
    if (!outdated.isEmpty()) {
      var _ = metadata.propose(new LogCommand.BlocksMissing(outdated));
    }
    metadata
        .read(t -> losses.retries(t, view, now))
        .forEach(b -> salvageRetries.add(b.group(), b.block()));
    LongPredicate slots = slotReserver(view);
    HealingPlanner.Plan plan =
        metadata.read(t ->
            planner.plan(
                t, topology, view, running(), task -> isBusyOrBackingOff(task, now), slots, now));
    totals = plan.totals();
    movement = plan.movement();
    stalls = Stream.concat(plan.stalls().stream(), failingTasks(topology, now).stream()).toList();
    planned = true;
    log.update(plan, stalls, topology, view, rate.count(), movedBlocks.get(), now);
    for (LogCommand c : plan.commands()) {
      var _ =
          metadata
              .propose(c)
              .thenAccept(reply -> {
                if (reply instanceof MasterReply.Done) {
                  wakeUp.run();
                }
              });
    }
    if (!plan.tasks().isEmpty()) {
      Tokens tokens = tokenIssuer.tokens(now);
      plan.tasks().forEach(t -> offer(t, topology, view, tokens));
    }
    for (SalvageRetries.Retry retry : salvageRetries.take(RETRIES_PER_ROUND)) {
      if (!trySalvage(retry, topology, view, slots, now)) {
        salvageRetries.add(retry.group(), retry.block());
      }
    }
  }

  /** Salvages a block again, unless that is no longer needed. Returns false if it has to wait. */
  private boolean trySalvage(
      SalvageRetries.Retry retry,
      Topology topology,
      ClusterView view,
      LongPredicate slots,
      long now) {
    BlockKey block = retry.block();
    if (isBusy(block)) {
      return false; // the running task may have begun before the reason for this one
    }
    record Step(boolean wanted, @Nullable RebuildTask task) {}
    Step step =
        metadata.read(t -> {
          ChunkRow row = t.chunkById(retry.group(), block.chunk());
          SalvagePlanner salvage = row == null ? null : new SalvagePlanner(t, row, view);
          return salvage != null && salvage.isSettled(block)
              ? new Step(true, salvage.retry(block.index()))
              : new Step(false, null);
        });
    RebuildTask task = step.task();
    if (task == null || isBusyOrBackingOff(task, now) || !slots.test(task.disk())) {
      return !step.wanted();
    }
    offer(task, topology, view, tokenIssuer.tokens(now));
    return true;
  }

  private synchronized boolean isBusy(BlockKey block) {
    return busy.containsKey(block);
  }

  /** Blocks that failed more than once and are still being retried. */
  private synchronized Optional<Stall> failingTasks(Topology topology, long now) {
    List<Failure> repeated =
        failed.entrySet().stream()
            .filter(e -> busy.containsKey(e.getKey()) || now - e.getValue().untilNs < 2 * RETRY_NS)
            .map(Map.Entry::getValue)
            .filter(f -> f.pauseNs > RETRY_NS)
            .toList();
    if (repeated.isEmpty() || totals.pendingBlocks() + movement.pendingBlocks() == 0) {
      return Optional.empty();
    }
    Failure example = repeated.getFirst();
    return Optional.of(
        new Stall(
            Stall.Reason.TASKS_FAILING,
            repeated.size(),
            "on disk " + topology.diskName(example.disk) + ": " + example.reason));
  }

  /** Forgets failures whose block was not retried long after its backoff ended. */
  private synchronized void expireFailures(long now) {
    failed.values().removeIf(f -> now - f.untilNs >= MAX_UNDECODABLE_RETRY_NS);
  }

  private synchronized List<RebuildTask> running() {
    return List.copyOf(busy.values());
  }

  private synchronized boolean hasFailed(RebuildTask t) {
    return failed.containsKey(t.block());
  }

  private synchronized boolean isBusyOrBackingOff(RebuildTask t, long now) {
    Failure f = failed.get(t.block());
    return busy.containsKey(t.block()) || f != null && now - f.untilNs < 0 && t.left() <= f.left;
  }

  /**
   * Returns the admission test for tasks. Slots are counted per server, so that a slow one does not
   * keep the others idle. An ailing disk gets one task at a time, or it would take them all.
   */
  private LongPredicate slotReserver(ClusterView view) {
    Set<Long> targets = new HashSet<>();
    synchronized (this) {
      busy.values().forEach(task -> targets.add(task.disk()));
    }
    Map<String, Integer> freeSlots = liveness.freeSlots();
    freeSlots.replaceAll(
        (server, free) -> free + EXTRA_QUEUED_TASKS - dispatcher.waitingRebuilds(server));
    backlogged.clear();
    return disk -> {
      String server = liveness.liveServer(disk);
      if (server == null || (view.disk(disk).health() == Health.AILING && !targets.add(disk))) {
        return false;
      }
      boolean fits = freeSlots.merge(server, -1, Integer::sum) >= 0;
      if (!fits) {
        backlogged.add(server);
      }
      return fits;
    };
  }

  private void offer(RebuildTask t, Topology topology, ClusterView view, Tokens tokens) {
    if (t.salvage()) {
      salvageRetries.remove(t.block());
    }
    String server = liveness.liveServer(t.disk());
    if (server == null) {
      fail(t, "its server is unavailable");
      return;
    }
    GroupRow group = topology.groups().get(t.group());
    List<BlockPlace> sources = new ArrayList<>();
    long[] disks = hasFailed(t) ? t.sources() : t.healthySources(view);
    for (int i = 0; i < disks.length; i++) {
      long disk = disks[i];
      sources.add(
          disk == 0
              ? BlockPlace.NOWHERE
              : new BlockPlace(
                  view.disk(disk).address(),
                  disk,
                  group != null && group.replacements()[i] == disk));
    }
    // Chunk servers recognize a rebuild by its token for any chunk, and give clients priority.
    BlockToken token = tokens.issue(BlockToken.ANY_CHUNK, Long.MAX_VALUE, BlockToken.READ, 0, 0);
    synchronized (this) {
      busy.put(t.block(), t);
    }
    boolean queued =
        dispatcher.offer(
            server,
            t.bytes(),
            id ->
                new Task.Rebuild(
                    id,
                    t.block(),
                    t.group(),
                    t.disk(),
                    t.policy(),
                    t.storedLength(),
                    sources,
                    t.roots(),
                    token,
                    t.salvage()),
            (failure, bytes) -> taskCompleted(t, failure, bytes));
    if (!queued) {
      fail(t, "too many rebuilds wait for its server");
    }
  }

  private void taskCompleted(RebuildTask t, String failure, long bytes) {
    if (!failure.isEmpty()) {
      fail(t, failure);
      return;
    }
    if (t.purpose().background()) {
      movedBlocks.incrementAndGet();
    } else {
      rate.add(Math.max(bytes, t.bytes()));
    }
    if (t.salvage()) { // its server has had the result recorded
      salvaged(t);
      return;
    }
    synchronized (recording) {
      unrecorded.add(new DiskBlock(t.group(), t.block(), t.disk()));
      if (unrecorded.size() == MAX_BATCH) {
        recordRebuilt();
      }
    }
  }

  private void salvaged(RebuildTask t) {
    boolean postponed =
        metadata.read(tables -> {
          ChunkRow row = tables.chunkById(t.group(), t.block().chunk());
          return row != null && LossRow.of(tables, row).block(t.block().index()).postponed();
        });
    if (!postponed) {
      recorded(List.of(new DiskBlock(t.group(), t.block(), t.disk())), false);
      return;
    }
    synchronized (this) {
      busy.remove(t.block());
      long untilNs = clock.getAsLong() + UNREAD_RETRY_NS;
      failed.put(
          t.block(), new Failure(untilNs, RETRY_NS, t.left(), t.disk(), "unreadable sectors"));
    }
  }

  /** Must be called after a heartbeat's task results are processed, and before its bad blocks. */
  public void onHeartbeat(Heartbeat heartbeat) {
    boolean hasResults = !heartbeat.results().isEmpty();
    if (!heartbeat.bad().isEmpty() || hasResults && dispatcher.runningRebuilds() == 0) {
      recordRebuilt();
    }
    if (hasResults && backlogged.contains(heartbeat.server())) {
      wakeUp.run();
    }
  }

  /**
   * Proposes one command for all blocks rebuilt since the last call. If it is lost, their tasks are
   * repeated and find the blocks in place.
   */
  private void recordRebuilt() {
    synchronized (recording) {
      if (!unrecorded.isEmpty()) {
        List<DiskBlock> batch = List.copyOf(unrecorded);
        unrecorded.clear();
        var _ =
            metadata
                .propose(new LogCommand.BlocksRebuilt(batch))
                .whenComplete((_, _) -> recorded(batch, true));
      }
    }
  }

  private void recorded(List<DiskBlock> batch, boolean complete) {
    synchronized (this) {
      for (DiskBlock rebuilt : batch) {
        busy.remove(rebuilt.block());
        failed.remove(rebuilt.block());
      }
    }
    if (complete) {
      batch.forEach(rebuilt -> misplaced.remove(rebuilt.block()).forEach(liveness::compareSoon));
    }
    // A task still runs after its disk has left the group, or its chunk was deleted.
    metadata
        .read(t -> batch.stream().filter(b -> !new BlockQueries(t).isNeeded(b)).toList())
        .forEach(surplus -> liveness.compareSoon(surplus.disk()));

    if (dispatcher.runningRebuilds() == 0) {
      wakeUp.run(); // to promote the replacements
    }
  }

  private void fail(RebuildTask t, String reason) {
    if (t.salvage()) {
      salvageRetries.add(t.group(), t.block());
    }
    LOG.debug(
        "Rebuilding {} on disk {} failed, will retry: {}",
        t.block(),
        metadata.topology().diskName(t.disk()),
        reason);
    synchronized (this) {
      busy.remove(t.block());
      Failure before = failed.get(t.block());
      long maxPauseNs =
          t.left() < Policy.parse(t.policy()).k() ? MAX_UNDECODABLE_RETRY_NS : MAX_RETRY_NS;
      long pause = before == null ? RETRY_NS : Math.min(maxPauseNs, 2 * before.pauseNs);
      failed.put(
          t.block(), new Failure(clock.getAsLong() + pause, pause, t.left(), t.disk(), reason));
    }
  }

  public HealingPlanner.Totals totals() {
    return totals;
  }

  public Movement movement() {
    return movement;
  }

  /** Whether rebuilds stand still for lack of space. */
  public boolean waitsForSpace() {
    return stalls.stream().anyMatch(stall -> stall.reason() == Stall.Reason.NO_SPACE);
  }

  public long movedBlocks() {
    return movedBlocks.get();
  }

  /** See {@link MovePlanner#blocksToMove}. */
  public long blocksToMove(Topology topology, ClusterView view) {
    return MovePlanner.blocksToMove(topology, view, rebalance);
  }

  /** Unreadable data, stalled rebuilds, and groups that cannot be spread evenly. */
  public List<Problem> healthReasons() {
    List<Problem> reasons = new ArrayList<>();
    totals.unreadable().forEach(data -> reasons.add(metadata.read(data::problem)));
    stalls.forEach(s ->
        reasons.add(
            Problem.of(HealthCode.REBUILD_STALLED, s.message(), s.remedy())
                .about(s.reason().name())));
    int uneven = movement.unevenWithoutSpace();
    if (uneven > 0) {
      reasons.add(
          Problem.of(
              HealthCode.SPREAD_BLOCKED,
              Plural.of(uneven, "placement group")
                  + " cannot be spread evenly over hosts and domains for lack of free space",
              DiskAdvice.relieveFullestHost(metadata.topology(), liveness) + ", or delete files"));
    }
    return reasons;
  }

  private synchronized long busyRebuilds() {
    return busy.values().stream().filter(t -> !t.purpose().background()).count();
  }

  /** Whether a plan has run, so that {@link #totals} is meaningful. */
  public boolean planned() {
    return planned;
  }

  public ClusterStatus.Rebuild status(long pendingDeletions) {
    HealingPlanner.Totals t = totals;
    long running = Math.min(dispatcher.runningRebuilds(), busyRebuilds());
    long perSecond = rate.bytesPerSecond();
    return new ClusterStatus.Rebuild(
        running > 0 || t.pendingBlocks() > 0,
        t.pendingBlocks(),
        running,
        rate.count(),
        rate.total(),
        t.pendingBytes(),
        perSecond,
        etaMs(t.pendingBlocks(), t.pendingBytes(), stalls, perSecond),
        pendingDeletions);
  }

  /** The time for the pending blocks that are not stalled; -1 if none of them advances. */
  static long etaMs(long pendingBlocks, long pendingBytes, List<Stall> stalls, long perSecond) {
    if (pendingBytes == 0) {
      return 0;
    }
    long meanBytes = Math.ceilDiv(pendingBytes, Math.max(1, pendingBlocks));
    long stalledBytes =
        stalls.stream().mapToLong(s -> s.bytes() > 0 ? s.bytes() : s.blocks() * meanBytes).sum();
    long left = pendingBytes - stalledBytes;
    return perSecond == 0 || left <= 0 ? -1 : left * 1000 / perSecond;
  }

  /** Counts the blocks and bytes rebuilt in this term, and their recent rate. Thread-safe. */
  private static final class Rate {
    private static final long WINDOW_NS = 10_000_000_000L;
    private final LongSupplier clock;
    private final ArrayDeque<long[]> recent = new ArrayDeque<>();
    private long total;
    private long count;

    Rate(LongSupplier clock) {
      this.clock = clock;
    }

    synchronized void add(long bytes) {
      recent.add(new long[] {clock.getAsLong(), bytes});
      total += bytes;
      count++;
    }

    synchronized long bytesPerSecond() {
      long now = clock.getAsLong();
      while (!recent.isEmpty() && now - recent.getFirst()[0] > WINDOW_NS) {
        recent.removeFirst();
      }
      if (recent.isEmpty()) {
        return 0;
      }
      long bytes = recent.stream().mapToLong(r -> r[1]).sum();
      double seconds = Math.max(1, Math.min(WINDOW_NS, now - recent.getFirst()[0]) * 1e-9);
      return (long) (bytes / seconds);
    }

    synchronized long total() {
      return total;
    }

    synchronized long count() {
      return count;
    }
  }
}
