package dev.ashlar.master.leader;

import dev.ashlar.master.backup.RecoveryNotesService;
import dev.ashlar.master.disks.DiskAdmission;
import dev.ashlar.master.disks.ScrubCoordinator;
import dev.ashlar.master.health.JobBoard;
import dev.ashlar.master.health.SecurityChecks;
import dev.ashlar.master.journal.DiskCalls;
import dev.ashlar.master.journal.JournalGate;
import dev.ashlar.master.journal.JournalService;
import dev.ashlar.master.leader.blocks.BlockDeleter;
import dev.ashlar.master.leader.blocks.BlockReportProcessor;
import dev.ashlar.master.leader.blocks.DigestAudit;
import dev.ashlar.master.leader.blocks.HealingService;
import dev.ashlar.master.leader.blocks.MisplacedBlocks;
import dev.ashlar.master.leader.blocks.TaskDispatcher;
import dev.ashlar.master.leader.content.ContentMaintenance;
import dev.ashlar.master.leader.content.ContentService;
import dev.ashlar.master.leader.content.RestrictedContent;
import dev.ashlar.master.leader.content.TokenIssuer;
import dev.ashlar.master.leader.lease.LeaseMonitor;
import dev.ashlar.master.leader.liveness.LivenessTracker;
import dev.ashlar.master.leader.liveness.StoppedServers;
import dev.ashlar.master.leader.liveness.Timing;
import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.master.placement.GroupSelector;
import dev.ashlar.master.placement.Narrowing;
import dev.ashlar.master.placement.SpacePressure;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.raft.Replicator.Member;
import dev.ashlar.master.server.MasterConfig;
import dev.ashlar.master.server.MasterIdentity;
import dev.ashlar.master.state.AppliedChanges;
import dev.ashlar.master.state.LogCommand;
import dev.ashlar.master.state.Roster;
import dev.ashlar.master.state.Tokens;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.internal.Job;
import dev.ashlar.protocol.message.ChunkRequest;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.JobStatus;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.MasterRequest.Heartbeat;
import dev.ashlar.protocol.rpc.RpcReply;
import dev.ashlar.protocol.rpc.RpcSender;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The services and soft state of one term of leadership. A master creates an instance when it
 * becomes the leader and discards it when the term ends. Only the duty thread may call {@link
 * #run}; the rest is thread-safe.
 */
public final class Leader {
  private static final Logger LOG = LoggerFactory.getLogger(Leader.class);

  /** Identical proposals within this interval are suppressed. */
  private static final long PROPOSAL_DEDUP_NS = 3_000_000_000L;

  private static final Duration PROBE_TIMEOUT = Duration.ofSeconds(5);

  private final long term;
  private final Metadata metadata;
  private final LongSupplier clock;
  private final LongSupplier wallMs;
  private final ClusterClock clusterClock;
  private final Job askMasterClocks;
  private final LivenessTracker liveness;
  private final StoppedServers stopped;
  private final HealthMonitor health;
  private final JobBoard jobs;
  private final TaskDispatcher dispatcher;
  private final TokenIssuer tokenIssuer;
  private final RollbackGuard rollback;
  private final BackupService backups;
  private final RecoveryNotesService notes;
  private final Runnable wakeUp;
  private final LockService locks;
  private final DiskAdmission admission;
  private final ScrubCoordinator scrubs;
  private final LeaseMonitor leases;
  private final ContentService content;
  private final ContentMaintenance contentMaintenance;
  private final JournalService journals;
  private final JournalGate journalGate;
  private final BlockReportProcessor reports;
  private final DigestAudit digestAudit;
  private final HealingService healing;
  private final Allocator allocator;
  private final LifecycleService lifecycle;
  private final BlockDeleter deleter;
  private final Housekeeping housekeeping;
  private final Map<LogCommand, Long> proposed = new HashMap<>();

  private final PauseDetector pauseDetector;
  private volatile List<String> masters = List.of();

  /**
   * Starts the term. Blocks on a read barrier and on the first log commands.
   *
   * @param pauses the pause detector of this process
   * @param wakeUp requests an early call of {@link #run}
   */
  public Leader(
      long term,
      Metadata metadata,
      MasterConfig config,
      MasterIdentity identity,
      PauseDetector pauses,
      Runnable wakeUp,
      RpcSender toServers)
      throws AshlarException {
    this.term = term;
    World world = metadata.world();
    this.pauseDetector = pauses;
    pauses.takePausedNs(); // discard pauses from before this term
    this.metadata = metadata;
    clock = world::nanoTime;
    wallMs = world::wallMs;
    metadata.barrier();
    clusterClock =
        new ClusterClock(
            clock, wallMs, metadata.applied().map(AppliedChanges::gapNs).orElse(0L) / 1_000_000);
    MasterClocks masterClocks = new MasterClocks(toServers, clusterClock, clock);
    askMasterClocks =
        () ->
            masterClocks.run(
                masters.stream()
                    .filter(address -> !address.equals(config.clientAddress()))
                    .toList(),
                new MasterRequest.Introduce(identity.name(), identity.incarnation()));
    housekeeping = new Housekeeping(metadata, config, clock, wallMs, world.secure());
    housekeeping.begin(identity);
    Timing timing = config.timing();
    tokenIssuer = new TokenIssuer(timing.tokenLife(), timing.keyAge(), wallMs);
    tokenIssuer.update(metadata.topology(), clock.getAsLong());
    liveness = new LivenessTracker(timing, metadata.topology(), clock);
    stopped =
        new StoppedServers(
            address ->
                toServers
                    .send(address, new ChunkRequest.GetServerState(), null, PROBE_TIMEOUT)
                    .thenAccept(RpcReply::close),
            clock);
    health =
        new HealthMonitor(
            metadata, liveness, timing, () -> new ClusterStatusBuilder(config, metadata).of(this));
    jobs = new JobBoard(config.name(), world);
    health.register(_ -> jobs.reasons());
    dispatcher = new TaskDispatcher(term << 36, timing.rebuildBytesPerSecond(), clock);
    health.register(_ -> clusterClock.healthReasons(config.name()));
    leases = new LeaseMonitor(metadata, timing, clock, () -> wallMs.getAsLong() * 1_000_000);
    rollback = new RollbackGuard(metadata, liveness::compareSoon);
    health.register(_ -> rollback.healthReasons());
    backups = new BackupService(metadata, rollback::held, clusterClock::trustedMs);
    health.register(_ -> backups.healthReasons());
    notes = new RecoveryNotesService(metadata, liveness, toServers, rollback::state);
    this.wakeUp = wakeUp;
    locks =
        new LockService(
            metadata,
            timing,
            new ClockReader(
                rollback.leaderId(),
                clock,
                wallMs,
                () ->
                    liveness.awaitedServers().isEmpty()
                        ? Optional.of(clusterClock.offsets())
                        : Optional.empty()));
    admission = new DiskAdmission(new ReplicatedSites(metadata, this::proposeOnce), liveness);
    health.register(admission::healthReasons);
    health.register(_ ->
        SecurityChecks.reasons(
            config.credentials(),
            () -> new ClusterStatusBuilder(config, metadata).of(this),
            Instant.ofEpochMilli(metadata.world().wallMs())));
    content = new ContentService(metadata, leases);
    contentMaintenance = new ContentMaintenance(metadata, leases.pins());
    scrubs = new ScrubCoordinator(liveness, liveness::report, wallMs);
    health.register(scrubs::healthReasons);
    digestAudit = new DigestAudit(metadata);
    allocator =
        new Allocator(
            metadata,
            liveness,
            stopped,
            backups,
            new GroupSelector(config.placement().strategy()),
            this::journals);
    journals =
        new JournalService(
            metadata,
            new DiskCalls(world, toServers, liveness, this::tokens),
            allocator::groups,
            policy -> allocator.narrower(policy, false),
            rollback::held,
            liveness::compareSoon,
            timing.suspectAfter());
    journalGate = new JournalGate(journals, world);
    health.register(_ -> journals.healthReasons());
    MisplacedBlocks misplaced = new MisplacedBlocks();
    reports =
        new BlockReportProcessor(
            metadata, liveness, dispatcher, misplaced, rollback::mayDelete, term << 36);
    healing =
        new HealingService(
            metadata,
            liveness,
            dispatcher,
            misplaced,
            tokenIssuer,
            config.placement(),
            clock,
            wakeUp);

    lifecycle =
        new LifecycleService(metadata, liveness, healing, admission, clusterClock::agreedMs);
    health.register(lifecycle::healthReasons);
    health.register(_ -> healing.healthReasons());
    health.register(
        topology -> metadata.read(txn -> Narrowing.healthReasons(topology, new Tables(txn))));
    deleter =
        new BlockDeleter(
            metadata, liveness, dispatcher, leases::pinned, timing.leaseTimeout().toNanos(), clock);
  }

  long term() {
    return term;
  }

  LivenessTracker liveness() {
    return liveness;
  }

  public ClusterClock clock() {
    return clusterClock;
  }

  public LifecycleService lifecycle() {
    return lifecycle;
  }

  HealingService healing() {
    return healing;
  }

  public HealthMonitor health() {
    return health;
  }

  public JobBoard jobs() {
    return jobs;
  }

  public ContentService content() {
    return content;
  }

  public RestrictedContent contentFor(Caller caller) {
    return new RestrictedContent(metadata, liveness, leases.pins(), tokenIssuer, caller);
  }

  public JournalService journals() {
    return journals;
  }

  public JournalGate journalGate() {
    return journalGate;
  }

  public LeaseMonitor leases() {
    return leases;
  }

  public ScrubCoordinator scrubs() {
    return scrubs;
  }

  public DiskAdmission admission() {
    return admission;
  }

  public BlockReportProcessor reports() {
    return reports;
  }

  public RollbackGuard rollback() {
    return rollback;
  }

  public LockService locks() {
    return locks;
  }

  public RecoveryNotesService notes() {
    return notes;
  }

  /** Runs the duties soon, for a change that the disks should learn of at once. */
  public void wakeUp() {
    wakeUp.run();
  }

  public BackupService backups() {
    return backups;
  }

  /** Invalidates all tokens. Blocks until the new keys are committed. */
  public void replaceSigningKeys() throws AshlarException {
    housekeeping.replaceKeys();
    tokenIssuer.update(metadata.reload(), clock.getAsLong());
  }

  public Tokens tokens() {
    return tokenIssuer.tokens(clock.getAsLong());
  }

  /** Runs each periodic duty once. */
  void run() {
    Topology topology = metadata.reload();
    liveness.topology(topology);
    masters = masters();
    tokenIssuer.update(topology, clock.getAsLong());
    compensateForPause();
    jobs.runDuty("clock", clusterClock::run);
    jobs.runDuty("master-clocks", askMasterClocks);
    jobs.runDuty("event-log", () -> health.run(topology));
    jobs.runDuty("traffic", () -> health.sampleTraffic(() -> healing.status(0).bytesPerSecond()));
    jobs.runDuty("task-expiry", dispatcher::expire);
    jobs.runDuty("silent-servers", () -> dispatcher.failUnlessLive(liveness.freeSlots().keySet()));
    jobs.runDuty("history", rollback::run);
    jobs.runDuty("recovery-notes", () -> notes.run(topology));

    jobs.runDuty("extents", () -> contentMaintenance.run(!rollback.held()));
    if (rollback.held()) {
      jobs.runDuty("redundancy-survey", () -> healing.survey(topology));
      return; // the remaining duties move or delete data
    }
    jobs.runDuty("large-commands", metadata.continuations()::run);
    jobs.runDuty(
        "leases", () -> leases.run(() -> isShortOfSpace(topology), clusterClock.trustedMs()));
    jobs.runDuty("backup-pins", () -> backups.run(() -> isShortOfSpace(topology)));
    jobs.runDuty("snapshot-locks", locks::run);
    jobs.runDuty("journals", () -> journals.run(topology));
    jobs.runDuty("housekeeping", () -> housekeeping.run(topology, liveness.snapshot()));
    jobs.runDuty("drains", () -> lifecycle.run(topology));
    jobs.runDuty("digest-audit", () -> digestAudit.run(topology));
    jobs.runDuty("healing", Job.measured(() -> healing.run(topology), this::healingProgress));
    jobs.runDuty(
        "deletion",
        Job.measured(
            () -> deleter.run(topology),
            () -> List.of(new JobStatus.Count("chunks_left", topology.cluster().deletions()))));
  }

  private List<JobStatus.Count> healingProgress() {
    ClusterStatus.Rebuild rebuild = healing.status(0);
    return List.of(
        new JobStatus.Count("blocks_done", rebuild.doneBlocks()),
        new JobStatus.Count("blocks_left", rebuild.pendingBlocks()));
  }

  private boolean isShortOfSpace(Topology topology) {
    return new SpacePressure(topology, liveness).isShort();
  }

  /** Extends leases and heartbeat deadlines by the time for which this process was paused. */
  private void compensateForPause() {
    long pausedNs = pauseDetector.takePausedNs();
    if (pausedNs > 0) {
      LOG.warn("The leader stood still for {} ms", pausedNs / 1_000_000);
      leases.paused(pausedNs);
      liveness.paused(pausedNs);
    }
  }

  /** Processes a chunk server's heartbeat and returns its tasks, keys and other instructions. */
  public MasterReply.Orders heartbeat(Heartbeat h) throws AshlarException {
    rollback.inspect(h);
    // First, so that the clock of a server is known once it is no longer awaited.
    clusterClock.record("chunk server " + h.server(), h.host(), h.clockMs());
    Topology topology = metadata.topology();
    liveness.topology(topology);
    LivenessTracker.HeartbeatResult heard =
        liveness.recordHeartbeat(admission.withAbsentDisks(h, topology));
    stopped.recordHeartbeat(h.server());

    if (heard.restarted()) {
      dispatcher.restarted(h.server());
    }
    if (!DiskAdmission.isFormatting(h, topology)) {
      heard.commands().stream().filter(topology.lifecycle()::admits).forEach(this::proposeOnce);
    }
    content.heard(h);
    reports.invalidateVerifications(h.bad());
    h.results().forEach(dispatcher::result);
    dispatcher.failUnlisted(h.server(), h.beat(), h.tasks());
    healing.onHeartbeat(h);
    reports.recordBadBlocks(h.server(), h.bad());
    return new MasterReply.Orders(
            topology.cluster().cluster(),
            tokenIssuer.keys(),
            rollback.permitted(dispatcher.take(h.server(), h.freeSlots(), h.beat())),
            liveness.requestDigests(h.server()),
            masters,
            wallMs.getAsLong())
        .withStamp(rollback.stamp())
        .withProbes(liveness.probes(h.server(), h.probed()))
        .withScrubRequest(scrubs.requestFor(h))
        .withHeld(admission.review(h, topology));
  }

  private List<String> masters() {
    List<String> members = metadata.replicator().members().stream().map(Member::name).toList();
    return metadata.read(txn ->
        Roster.all(txn).stream()
            .filter(m -> members.contains(m.name()))
            .map(Roster.MasterRow::clientAddress)
            .toList());
  }

  /** Proposes a command unless it was just proposed. Heartbeats repeat it until it is applied. */
  private void proposeOnce(LogCommand c) {
    long now = clock.getAsLong();
    synchronized (proposed) {
      proposed.values().removeIf(at -> now - at >= PROPOSAL_DEDUP_NS);
      if (proposed.putIfAbsent(c, now) != null) {
        return;
      }
    }
    var _ = metadata.propose(c).whenComplete((reply, failure) -> metadata.invalidateTopology());
  }

  public Allocator allocator() {
    return allocator;
  }

  /** Has a block verified that a reader reported as bad. */
  public void reportBad(MasterRequest.ReportBad r) {
    reports.verify(r.disk(), List.of(r.block()));
  }

  public ClusterView view() {
    return liveness;
  }
}
