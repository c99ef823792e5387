package dev.ashlar.master.leader;

import dev.ashlar.master.alert.Locations;
import dev.ashlar.master.alert.Situation;
import dev.ashlar.master.health.AbandonedReceives;
import dev.ashlar.master.health.AbsorptionCheck;
import dev.ashlar.master.health.BlockedPorts;
import dev.ashlar.master.health.CapacityChecks;
import dev.ashlar.master.health.DiskChecks;
import dev.ashlar.master.health.DriveRemedy;
import dev.ashlar.master.health.EarlierAbsences;
import dev.ashlar.master.health.FailureTolerance;
import dev.ashlar.master.health.HealthCheck;
import dev.ashlar.master.health.MasterTolerance;
import dev.ashlar.master.health.OverdueSchedules;
import dev.ashlar.master.health.Problem;
import dev.ashlar.master.health.ReplicationJobs;
import dev.ashlar.master.health.SingleCopies;
import dev.ashlar.master.health.StalledRebuild;
import dev.ashlar.master.health.StatusChecks;
import dev.ashlar.master.health.VolumeBacklogs;
import dev.ashlar.master.health.WriteChecks;
import dev.ashlar.master.leader.liveness.LivenessTracker;
import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.master.placement.FreeSpace;
import dev.ashlar.master.placement.Health;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.query.SpaceHolders;
import dev.ashlar.master.query.SpaceQueries;
import dev.ashlar.master.state.cluster.AlertTables;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.internal.health.Acknowledgement;
import dev.ashlar.protocol.internal.health.HealthCode;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.HealthReport;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MonitorReply;
import dev.ashlar.protocol.message.MonitorRequest;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Runs all health checks, and combines their problems into a report. Thread-safe. */
public final class HealthEvaluator {
  /** The most chunks that one evaluation examines. */
  static final int SCAN_BUDGET = 100_000;

  private static final int MAX_PROBLEMS_PER_CODE = 20;

  /**
   * The result of all checks.
   *
   * @param all includes the acknowledged problems
   * @param problems the problems that nobody has acknowledged
   */
  record Evaluation(
      List<Problem> all,
      List<Acknowledgement> acknowledgements,
      List<Problem> problems,
      HealthReport.Tolerance tolerance,
      HealthReport.@Nullable Provisioning volumes,
      Locations locations) {
    Situation situation(long nowMs) {
      return new Situation(condense(problems), locations, nowMs);
    }

    HealthReport report() {
      return new HealthReport(
          condense(problems).stream().map(Problem::reason).toList(), tolerance, volumes);
    }
  }

  /** The failures that the stored data survives, and the problems of data with one copy. */
  record DataTolerance(FailureTolerance margins, List<Problem> singleCopies) {}

  private final Metadata metadata;
  private final LivenessTracker liveness;
  private final HeartbeatWarmUp warmUp;
  private final Supplier<ClusterStatus> status;
  private final VolumeBacklogs backlogs;
  private final SingleCopies singleCopies = new SingleCopies();
  private final List<HealthCheck> checks = new CopyOnWriteArrayList<>();
  private volatile BlockedPorts blockedPorts = BlockedPorts.NONE;

  HealthEvaluator(
      Metadata metadata,
      LivenessTracker liveness,
      HeartbeatWarmUp warmUp,
      Supplier<ClusterStatus> status) {
    this.metadata = metadata;
    this.liveness = liveness;
    this.warmUp = warmUp;
    this.status = status;
    backlogs = new VolumeBacklogs(metadata.world()::nanoTime);
    checks.add(_ -> backlogs.reasons());
    OverdueSchedules overdue = new OverdueSchedules();
    checks.add(_ ->
        metadata.read(
            t -> overdue.reasons(t, metadata.world().wallMs(), metadata.world().nanoTime())));
    checks.add(_ -> liveness.healthReasons());
    checks.add(topology ->
        new DiskChecks(
                topology, liveness, liveness::condition, liveness::slowness, this::replacement)
            .reasons());
    checks.add(_ -> pendingUpgrade(metadata.level()));
    checks.add(_ -> metadata.read(AbandonedReceives::reasons));
    checks.add(_ -> metadata.read(t -> ReplicationJobs.problems(t, metadata.world().wallMs())));
  }

  private String replacement(long disk) {
    return metadata.read(t -> DriveRemedy.replace(t, disk));
  }

  static List<Problem> pendingUpgrade(int level) {
    if (level >= FeatureLevel.LATEST) {
      return List.of();
    }
    return List.of(
        Problem.of(
            HealthCode.UPGRADE_PENDING,
            "The cluster runs at feature level %s of %s, so newer features are disabled"
                .formatted(level, FeatureLevel.LATEST),
            "Update all masters and chunk servers, then run 'ashlar upgrade'"));
  }

  /** Records the totals of all volumes, whose sizes are not in the metadata. */
  public MasterReply.Done reportVolumes(MonitorRequest.ReportVolumes totals) {
    backlogs.report(totals);
    return new MasterReply.Done();
  }

  int volumeGarbagePermille() {
    return backlogs.garbagePermille();
  }

  void explainWith(BlockedPorts latest) {
    blockedPorts = latest;
  }

  /** Adds a source of reasons to every later report. */
  public void register(HealthCheck check) {
    checks.add(check);
  }

  /**
   * Returns the current health.
   *
   * @throws AshlarException RETRY in the first seconds of a term
   */
  public HealthReport report() throws AshlarException {
    warmUp.require();
    return evaluate().report();
  }

  /** Like {@link #report}, with the problems grouped under their causes. */
  public MonitorReply.Diagnosis diagnosis() throws AshlarException {
    warmUp.require();
    Evaluation evaluation = evaluate();
    Situation situation = evaluation.situation(metadata.world().wallMs());
    return metadata.read(t -> {
      AlertTables alerts = new AlertTables(t);
      return new MonitorReply.Diagnosis(
          alerts.clusterName(), evaluation.report(), situation.causes(alerts.openProblems()));
    });
  }

  /** Takes the next step of the first search for data with one copy, if that is still running. */
  void continueSearch(Topology topology) {
    if (singleCopies.isSearching()) {
      var _ = metadata.read(t -> singleCopies.check(t, topology));
    }
  }

  Evaluation evaluate() {
    ClusterStatus current = status.get();
    ClusterView view = liveness.snapshot();
    Map<String, String> machines = liveness.machines();
    DataTolerance data = dataTolerance(view, machines);
    FailureTolerance tolerance = data.margins();
    List<Problem> reasons = new ArrayList<>(data.singleCopies());
    MasterTolerance masters = new MasterTolerance(current, machines);
    reasons.addAll(masters.reasons());
    Topology topology = metadata.topology();
    checks.forEach(check -> reasons.addAll(check.reasons(topology)));
    WriteChecks writes = new WriteChecks(topology, view);
    reasons.addAll(writes.reasons(backlogs::awaitingSpace));
    reasons.addAll(
        StatusChecks.reasons(current, reasons, view, topology::isSsd, this::replacement));
    reasons.removeIf(problem -> StatusChecks.isAboutRemoved(problem, topology));
    reasons.addAll(new AbsorptionCheck(topology, view).reasons());
    reasons.addAll(tolerance.reasons());
    StalledRebuild.replaceRemedies(reasons);
    reasons.replaceAll(earlierAbsences(current)::explain);
    blockedPorts.explain(reasons, current);
    MasterReply.Space space = metadata.read(t -> FreeSpace.space(Topology.load(t), view));
    var capacity =
        new CapacityChecks(
            space, new SpaceQueries(topology, view).ssds().space(), backlogs.totals());
    boolean disksAreAway =
        topology.disks().keySet().stream()
            .map(disk -> view.disk(disk).health())
            .anyMatch(health -> !health.inService() && health != Health.LOST);
    reasons.addAll(capacity.reasons(writes::lacksDisks, disksAreAway));
    CapacityChecks.mentionAbsentServers(reasons);
    CapacityChecks.explain(
        reasons,
        () -> metadata.read(SpaceHolders::describe) + capacity.foreignFiles(current.disks()));

    List<Acknowledgement> accepted = metadata.read(t -> new AlertTables(t).acknowledgements());
    return new Evaluation(
        reasons,
        accepted,
        reasons.stream()
            .filter(p -> !accepted.contains(new Acknowledgement(p.code(), "")))
            .toList(),
        masters.limit(tolerance.figures(StatusChecks.masterMargin(current))),
        capacity.provisioning(),
        Locations.of(current, topology::isSsd));
  }

  private EarlierAbsences earlierAbsences(ClusterStatus current) {
    return new EarlierAbsences(
        current.servers().stream().filter(server -> !liveness.hasReported(server.name())).toList(),
        metadata.read(t -> new AlertTables(t).openProblems()));
  }

  DataTolerance dataTolerance(ClusterView view, Map<String, String> machines) {
    return metadata.read(t -> {
      Topology now = Topology.load(t);
      SingleCopies.Verdict single = singleCopies.check(t, now);
      return new DataTolerance(
          new FailureTolerance(t, now, view, machines, SCAN_BUDGET, single), single.reasons());
    });
  }

  /** Puts errors first, and replaces the excess problems of a code by their count. */
  static List<Problem> condense(List<Problem> problems) {
    Map<HealthCode, List<Problem>> byCode =
        problems.stream()
            .sorted(Comparator.comparing(Problem::severity).reversed())
            .collect(Collectors.groupingBy(Problem::kind, LinkedHashMap::new, Collectors.toList()));
    List<Problem> shown = new ArrayList<>();
    byCode.forEach((code, same) -> {
      same.stream().limit(MAX_PROBLEMS_PER_CODE).forEach(shown::add);
      if (same.size() > MAX_PROBLEMS_PER_CODE) {
        shown.add(
            Problem.of(
                code,
                (same.size() - MAX_PROBLEMS_PER_CODE) + " more of this kind",
                "See the tables of 'ashlar status'"));
      }
    });
    return shown;
  }
}
