package dev.ashlar.master.leader;

import dev.ashlar.master.archive.Archive;
import dev.ashlar.master.backup.LaterChanges;
import dev.ashlar.master.backup.ScratchStores;
import dev.ashlar.master.config.MasterConfig;
import dev.ashlar.master.config.MasterIdentity;
import dev.ashlar.master.config.Timing;
import dev.ashlar.master.disks.DiskAdmission;
import dev.ashlar.master.disks.ScrubCoordinator;
import dev.ashlar.master.health.JobBoard;
import dev.ashlar.master.health.NarrowData;
import dev.ashlar.master.health.ProcessBoard;
import dev.ashlar.master.health.SecurityChecks;
import dev.ashlar.master.health.StorageChecks;
import dev.ashlar.master.journal.DiskCalls;
import dev.ashlar.master.journal.JournalGate;
import dev.ashlar.master.journal.JournalService;
import dev.ashlar.master.leader.blocks.BlockDeleter;
import dev.ashlar.master.leader.blocks.BlockReportProcessor;
import dev.ashlar.master.leader.blocks.DigestAudit;
import dev.ashlar.master.leader.blocks.HealingService;
import dev.ashlar.master.leader.blocks.LossService;
import dev.ashlar.master.leader.blocks.MisplacedBlocks;
import dev.ashlar.master.leader.blocks.SalvageRetries;
import dev.ashlar.master.leader.blocks.TaskDispatcher;
import dev.ashlar.master.leader.content.ContentMaintenance;
import dev.ashlar.master.leader.content.ContentService;
import dev.ashlar.master.leader.content.RestrictedContent;
import dev.ashlar.master.leader.content.TokenIssuer;
import dev.ashlar.master.leader.content.WritableGroups;
import dev.ashlar.master.leader.lease.LeaseMonitor;
import dev.ashlar.master.leader.liveness.LivenessTracker;
import dev.ashlar.master.leader.liveness.StoppedServers;
import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.master.placement.FreeSpace;
import dev.ashlar.master.placement.GroupSelector;
import dev.ashlar.master.placement.SpacePressure;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.raft.Replicator;
import dev.ashlar.master.state.AppliedChanges;
import dev.ashlar.master.state.cluster.Tokens;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.snapshot.SafetySnapshots;
import dev.ashlar.master.state.table.LossRow;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.Release;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.message.ChunkRequest;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.rpc.RpcReply;
import dev.ashlar.protocol.rpc.RpcSender;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * Creates and connects the services and soft state of one term of leadership. A master creates an
 * instance when it becomes the leader and discards it when the term ends. Thread-safe.
 */
public final class Leader {

  private static final Duration PROBE_TIMEOUT = Duration.ofSeconds(5);

  private final long term;
  private final Metadata metadata;
  private final LongSupplier clock;
  private final ClusterClock clusterClock;
  private final LivenessTracker liveness;
  private final HealthEvaluator health;
  private final HealthMonitor healthMonitor;
  private final RiskAssessor risks;
  private final HistoryService history;
  private final StorageChecks storage;
  private final EventService events;
  private final AlertService alerts;
  private final ProcessBoard processes;
  private final JobBoard jobs;
  private final TokenIssuer tokenIssuer;
  private final RollbackGuard rollback;
  private final BackupService backups;
  private final LaterChanges laterChanges;
  private final Archive archive;

  private final LockService locks;
  private final CredentialRegister credentials;
  private final DiskAdmission admission;
  private final DiskLedgerService ledger;
  private final ScrubCoordinator scrubs;
  private final LeaseMonitor leases;
  private final ContentService content;
  private final JournalService journals;
  private final JournalGate journalGate;
  private final BlockReportProcessor reports;
  private final HealingService healing;
  private final LossService losses;
  private final Allocator allocator;
  private final LifecycleService lifecycle;
  private final Housekeeping housekeeping;
  private final ClusterStatusBuilder statusBuilder;
  private final Parts parts;
  private volatile List<String> masterAddresses = List.of();

  /**
   * The services that only the {@link LeaderDuties} and the {@link HeartbeatHandler} use.
   *
   * @param askClocks asks the other masters, by their client addresses, for their time
   */
  record Parts(
      StoppedServers stopped,
      RepeatedProposals proposals,
      SafetySnapshotExpiry safetySnapshots,
      Metadata metadata,
      PauseDetector pauseDetector,
      TokenIssuer tokenIssuer,
      TaskDispatcher dispatcher,
      Housekeeping housekeeping,
      Consumer<List<String>> askClocks,
      ContentMaintenance contentMaintenance,
      DigestAudit digestAudit,
      BlockDeleter deleter) {}

  /**
   * Starts the term. Blocks on the first log commands.
   *
   * @param pauses the pause detector of this process
   * @param wakeUp requests an early run of the {@link LeaderDuties}
   */
  public Leader(
      long term,
      Metadata metadata,
      MasterConfig config,
      MasterIdentity identity,
      PauseDetector pauses,
      Runnable wakeUp,
      RpcSender toMasters,
      RpcSender toServers,
      ScratchStores scratch)
      throws AshlarException {
    this.term = term;
    World world = metadata.world();
    pauses.takePausedNs(); // discard pauses from before this term
    this.metadata = metadata;
    clock = world::nanoTime;
    LongSupplier wallMs = world::wallMs;
    metadata.proposeAndWait(new LogCommand.Tick()); // reveals a gap since the log's last entry
    clusterClock =
        new ClusterClock(
            clock, wallMs, metadata.applied().map(AppliedChanges::gapNs).orElse(0L) / 1_000_000);
    events = new EventService(metadata);
    events.note("Master " + config.name() + " became the leader");
    processes = new ProcessBoard(clock);
    processes.recordServer(true, config.name(), Release.VERSION);
    storage = new StorageChecks(config.name());
    MasterProbes masterProbes =
        new MasterProbes(
            toMasters,
            master -> {
              clusterClock.record("master " + master.name(), "", master.clockMs());
              processes.recordServer(true, master.name(), Release.of(master.release()));
              storage.recordMaster(
                  master.name(),
                  master.encrypted(),
                  master.diskFull(),
                  master.slowDisk(),
                  master.storeFull());
            },
            clock);
    Consumer<List<String>> askClocks =
        masters ->
            masterProbes.run(
                masters.stream()
                    .filter(address -> !address.equals(config.clientAddress()))
                    .toList(),
                new MasterRequest.Introduce(identity.name(), identity.incarnation()));
    housekeeping = new Housekeeping(metadata, config);
    housekeeping.begin(identity);
    Timing timing = config.timing();
    tokenIssuer = new TokenIssuer(timing.tokenLife(), timing.keyAge(), wallMs);
    tokenIssuer.update(metadata.topology(), clock.getAsLong());
    liveness = new LivenessTracker(timing, metadata.topology(), clock);
    StoppedServers stopped =
        new StoppedServers(
            address ->
                toServers
                    .send(address, new ChunkRequest.GetServerState(), null, PROBE_TIMEOUT)
                    .thenAccept(RpcReply::close),
            clock);
    HeartbeatWarmUp warmUp = new HeartbeatWarmUp(world::nanoTime);
    statusBuilder = new ClusterStatusBuilder(config, metadata);
    Supplier<ClusterStatus> status = this::status;
    health = new HealthEvaluator(metadata, liveness, warmUp, status);
    healthMonitor = new HealthMonitor(metadata, liveness, warmUp, health, timing, events);
    risks = new RiskAssessor(metadata, liveness, warmUp, health, status);
    jobs = new JobBoard(config.name(), world);
    health.register(_ -> jobs.reasons(metadata.read(LossRow::existsAnywhere)));
    storage.recordMaster(config.name(), config.requireEncryption(), false, null, "");
    health.register(topology -> {
      storage.recordMaster(
          config.name(),
          config.requireEncryption(),
          config.isDiskFull(),
          metadata.replicator().slowDisk(),
          metadata.storeFull());
      return storage.reasons(
          metadata.replicator().members().stream().map(Replicator.Member::name).toList(),
          topology.servers().keySet());
    });
    TaskDispatcher dispatcher =
        new TaskDispatcher(term << 36, timing.rebuildBytesPerSecond(), clock);
    health.register(_ -> clusterClock.healthReasons(config.name()));
    leases = new LeaseMonitor(metadata, timing, clock);
    rollback = new RollbackGuard(metadata, identity.groupHash(), liveness::compareSoon);
    health.register(_ -> rollback.healthReasons());
    backups = new BackupService(metadata, rollback::held, clusterClock::trustedMs);
    health.register(_ -> backups.healthReasons(config.archive()));

    credentials = new CredentialRegister(metadata);
    ClockReader clocks =
        new ClockReader(
            rollback.leaderId(),
            clock,
            wallMs,
            () ->
                liveness.awaitedServers().isEmpty()
                    ? Optional.of(clusterClock.offsets())
                    : Optional.empty());
    locks = new LockService(metadata, timing, clocks);
    laterChanges =
        new LaterChanges(metadata, liveness, toServers, scratch, rollback::state, clocks::read);
    archive =
        new Archive(
            term,
            config.archive(),
            metadata,
            liveness,
            toServers,
            scratch,
            rollback::held,
            rollback::checkpoint,
            laterChanges);
    health.register(_ -> archive.healthReasons());
    RepeatedProposals proposals = new RepeatedProposals(metadata);
    admission = new DiskAdmission(new ReplicatedSites(metadata, proposals::proposeOnce), liveness);
    health.register(admission::healthReasons);
    ledger = new DiskLedgerService(metadata, liveness, events::note);
    alerts = new AlertService(metadata, ledger, events);
    health.register(_ -> alerts.healthReasons());
    health.register(ledger::healthReasons);
    health.register(_ ->
        SecurityChecks.reasons(
            config.credentials(), status, Instant.ofEpochMilli(metadata.world().wallMs())));
    content = new ContentService(metadata, leases, liveness::disksToReadLast);
    health.register(_ -> content.healthReasons());
    scrubs = new ScrubCoordinator(liveness, liveness::report, wallMs);
    health.register(scrubs::healthReasons);
    WritableGroups groups =
        new WritableGroups(
            metadata, liveness, stopped, new GroupSelector(config.placement().strategy()));
    journals =
        new JournalService(
            metadata,
            new DiskCalls(world, toServers, liveness, this::tokens),
            groups::groups,
            policy -> groups.narrower(policy, false, true),
            rollback::held,
            liveness::compareSoon,
            archive::beforeDeletion,
            timing.suspectAfter());
    BlockDeleter deleter =
        new BlockDeleter(
            metadata,
            liveness,
            dispatcher,
            archive::beforeDeletion,
            timing.leaseTimeout().toNanos(),
            clock);
    DeletionWait deletions =
        new DeletionWait(
            () -> {
              archive.noteSpaceWanted();
              return deleter.isFreeingSpace();
            },
            clock);
    SafetySnapshotExpiry safetySnapshots =
        new SafetySnapshotExpiry(metadata, clusterClock::trustedMs, events::note);
    allocator =
        new Allocator(
            metadata,
            liveness,
            groups,
            backups,
            safetySnapshots,
            journals,
            deletions,
            new KeptVolumeWait(metadata),
            new VolumeGarbageWait(health::volumeGarbagePermille, clock));
    journalGate = new JournalGate(journals, world);
    health.register(_ -> journals.healthReasons());
    MisplacedBlocks misplaced = new MisplacedBlocks();
    SalvageRetries salvageRetries = new SalvageRetries();
    reports =
        new BlockReportProcessor(
            metadata,
            liveness,
            dispatcher,
            misplaced,
            salvageRetries,
            rollback::mayDelete,
            archive::beforeDeletion,
            term << 36);
    losses = new LossService(metadata, liveness, misplaced);
    healing =
        new HealingService(
            metadata,
            liveness,
            dispatcher,
            misplaced,
            salvageRetries,
            tokenIssuer,
            config.placement(),
            clock,
            events::note,
            wakeUp);

    lifecycle =
        new LifecycleService(metadata, liveness, healing, admission, clusterClock::agreedMs);
    health.register(lifecycle::healthReasons);
    health.register(_ -> healing.healthReasons());
    health.register(
        topology -> metadata.read(t -> NarrowData.healthReasons(topology, liveness, t)));
    history =
        new HistoryService(metadata, liveness, clusterClock::agreedMs, () -> healing.status(0));
    health.register(history::healthReasons);
    parts =
        new Parts(
            stopped,
            proposals,
            safetySnapshots,
            metadata,
            pauses,
            tokenIssuer,
            dispatcher,
            housekeeping,
            askClocks,
            new ContentMaintenance(metadata, leases.pins()),
            new DigestAudit(metadata),
            deleter);
  }

  public StorageChecks storage() {
    return storage;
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

  /**
   * Whether safety snapshots have to give way: the disks are nearly full, or a rebuild finds no
   * space and they keep a hundredth of the capacity. Less would not let it finish.
   *
   * @param moreBytes those that a new one would keep
   */
  public boolean isShortOfSpace(Topology topology, long moreBytes) {
    return new SpacePressure(topology, liveness()).isShort()
        || (healing.waitsForSpace()
            && moreBytes
                > FreeSpace.space(topology, liveness()).usableBytes() / 100
                    - metadata.read(SafetySnapshots::heldBytes));
  }

  HealingService healing() {
    return healing;
  }

  HealthMonitor healthMonitor() {
    return healthMonitor;
  }

  public RiskAssessor risks() {
    return risks;
  }

  public HealthEvaluator health() {
    return health;
  }

  public HistoryService history() {
    return history;
  }

  public EventService events() {
    return events;
  }

  public AlertService alerts() {
    return alerts;
  }

  public ProcessBoard processes() {
    return processes;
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

  public DiskLedgerService ledger() {
    return ledger;
  }

  public DiskAdmission admission() {
    return admission;
  }

  public LossService losses() {
    return losses;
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

  public CredentialRegister credentials() {
    return credentials;
  }

  public LaterChanges laterChanges() {
    return laterChanges;
  }

  public Archive archive() {
    return archive;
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

  public Allocator allocator() {
    return allocator;
  }

  public ClusterView view() {
    return liveness;
  }

  Parts parts() {
    return parts;
  }

  public ClusterStatus status() {
    return statusBuilder.ofLeader(term, liveness, healing);
  }

  /** The client addresses of the masters, which chunk servers are told. */
  List<String> masterAddresses() {
    return masterAddresses;
  }

  void masterAddresses(List<String> addresses) {
    masterAddresses = addresses;
  }
}
