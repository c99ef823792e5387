package dev.ashlar.simulation;

import dev.ashlar.master.state.table.SnapshotView;
import dev.ashlar.master.store.ReadTxn;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.ClusterStatus;
import java.io.PrintStream;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Runs one {@link Plan}. Each round injects faults under load, clears them, waits for the cluster
 * to heal, and checks all data.
 */
final class Simulation {
  private static final long S = 1_000_000_000L;
  private static final long HEALTHY_WITHIN_NS = TimeUnit.MINUTES.toNanos(30);

  /** The maximum number of lost files that the masters list. */
  private static final int NAMED_LOSSES = 100;

  static {
    System.setProperty("ashlar.erasure.kernel", "scalar");
    // A killed process drops its buffers without releasing them.
    System.setProperty("io.netty.leakDetection.level", "disabled");
  }

  private final Plan plan;
  private final Trace trace;
  private final Scheduler scheduler;
  private final Model model = new Model();
  private final Workload.Counts counts = new Workload.Counts();
  private final Cluster cluster;
  private final AuditClient auditor;
  private final Workload checks;
  private final HealthAudit health;
  private final Operator operator;
  private final UsedStart used;

  /**
   * @param violation the failure, or null if the run passed
   * @param simulatedNs the elapsed simulated time
   */
  record Outcome(
      Plan plan,
      @Nullable Throwable violation,
      long hash,
      long events,
      long simulatedNs,
      long writes,
      long reads,
      long failed,
      Map<Coverage, Integer> coverage) {
    String line() {
      return String.format(
          Locale.ROOT,
          "seed %d: hash %016x, disks %s, %d events in %.1f simulated minutes, %d writes, %d reads, %d errors%s",
          plan.seed(),
          hash,
          plan.hardware(),
          events,
          simulatedNs / 60e9,
          writes,
          reads,
          failed,
          violation == null ? "" : ": BROKEN: " + violation.getMessage());
    }
  }

  private Simulation(Plan plan, @Nullable PrintStream out) {
    this.plan = plan;
    trace = new Trace(out);
    scheduler = new Scheduler(trace);
    cluster = new Cluster(plan, scheduler, model, counts);
    auditor = new AuditClient(cluster, scheduler);
    health = new HealthAudit(cluster, scheduler, auditor, plan);
    operator = new Operator(cluster, scheduler, auditor, plan);
    used = new UsedStart(cluster, scheduler, auditor, plan);
    checks =
        new Workload(
            "audit", model, plan.policies(), new Random(plan.seed()), new Workload.Counts());
  }

  /**
   * Runs a plan to its end or to the first violation. The caller must be a platform thread.
   *
   * @param out receives a line for each event; may be null
   */
  static Outcome run(Plan plan, @Nullable PrintStream out) {
    Simulation s = new Simulation(plan, out);
    Throwable broken = null;
    ErrorLogDetector alarm = new ErrorLogDetector(s.scheduler);
    try {
      s.runRounds();
    } catch (RuntimeException | AssertionError e) {
      broken = e;
    } finally {
      s.end();
      alarm.close();
    }
    return new Outcome(
        plan,
        broken,
        s.trace.hash(),
        s.trace.events(),
        s.scheduler.nowNs(),
        s.counts.writes,
        s.counts.reads,
        s.counts.failed,
        s.trace.coverage());
  }

  private void end() {
    cluster.machines().forEach(m -> m.crash(false, -1));
    auditor.end();
    scheduler.drain();
  }

  private void runRounds() {
    for (Machine machine : cluster.machines()) {
      if (machine instanceof MasterMachine master) {
        master.disk().applier = new BoundedApplier(BoundedApplier.budgetFor(plan.seed()));
      }
    }
    UpgradeScenario upgrade = new UpgradeScenario(plan, cluster, scheduler);
    cluster.loads().forEach(l -> l.setPaused(plan.hardware().used()));
    cluster.start();
    await("a leader", 120 * S, () -> cluster.leader() != null);
    if (plan.hardware().used()) {
      used.prepare();
      cluster.loads().forEach(l -> l.setPaused(false));
    }
    await(
        "shared files",
        300 * S,
        () ->
            Boolean.TRUE.equals(
                auditor.runJob((fs, world) -> checks.createSharedFiles(fs, world, 2), 60 * S)));
    upgrade.schedule();
    for (int round = 0; round < plan.rounds(); round++) {
      round(round);
      upgrade.requireMigrated();
    }
    if (plan.hardware().used()) {
      pauseClients();
      used.checkPromise();
    }
    for (DiskDrill.Condition condition : plan.drills()) {
      pauseClients();
      awaitHealed(false);
      new DiskDrill(cluster, scheduler, auditor, plan.policies(), condition, plan.seed()).run();
      awaitHealed(false);
    }
    if (plan.catastrophe()) {
      catastrophe();
    } else if (plan.losesMasters()) {
      new MasterLossDrill(cluster, scheduler, auditor, plan).run();
    } else if (plan.takesSnapshots()) {
      pauseClients();
      new LockDrill(cluster, scheduler, auditor, new Random(plan.seed())).run();
    }
  }

  private void await(String description, long limitNs, BooleanSupplier condition) {
    long until = scheduler.nowNs() + limitNs;
    while (!condition.getAsBoolean()) {
      if (scheduler.nowNs() > until) {
        throw new Violation("There is no end to waiting for " + description);
      }
      scheduler.runUntil(scheduler.nowNs() + S / 10);
    }
  }

  private void round(int round) {
    long startNs = scheduler.nowNs();
    List<Fault> faults = plan.faults().stream().filter(f -> f.round() == round).toList();
    for (Fault f : faults) {
      scheduler.after(
          f.atNs(),
          () -> {
            cluster.inject(f);
            operator.consider(f);
          });
    }
    boolean damage = faults.stream().anyMatch(f -> f.kind().damage());
    pass(scheduler.nowNs() + Plan.WINDOW_NS + S, damage);
    for (Fault f : faults) {
      if (f.kind() == Fault.Kind.OUTAGE) {
        pass(startNs + f.atNs() + f.forNs() + S, damage);
      }
    }
    scheduler.note("CALM after round " + round);
    cluster.clearFaults();
    boolean replace = faults.stream().anyMatch(f -> f.kind().damage() && f.a() % 2 == 0);
    for (int i = 0; i < 15; i++) {
      cluster.repairMachines(replace);
      scheduler.runUntil(scheduler.nowNs() + 2 * S);
    }
    new JournalSalvage(cluster, auditor).run();
    pauseClients();
    if (faults.stream().anyMatch(f -> f.kind().silent())) {
      scheduler.runUntil(scheduler.nowNs() + Cluster.SCRUB.toNanos() * 3 / 2);
    }
    awaitHealed(replace);
    require("read all files", checks::readAll);
    if (plan.hardware().used()) {
      used.verifyAndMakeRoom();
    }
    require("read the snapshots", cluster.snapshots()::verifyAll);
    cluster
        .objectLoads()
        .forEach(load -> require("read the objects", (fs, _) -> load.verifyAll(fs)));
    for (VersionWorkload versions : cluster.versions()) {
      require("read the versions", (fs, _) -> versions.verifyAll(fs));
    }
    require("remove the quotas", (fs, _) -> QuotaWorkload.removeAll(fs));
    if (plan.servesVolume()) {
      require("read and write the volume", cluster.volume()::verifyAll);
    }
    if (plan.keepsFamilies()) {
      require("read the snapshots and clones of volumes", cluster.family()::verifyAll);
    }
    if (plan.takesSnapshots()) {
      require("pin a backup", cluster.backups()::backUp);
    }
    require("write though all is well", 120 * S, checks::write);
    if (round == plan.seed() % plan.rounds()) {
      health.drill(checks);
      awaitHealed(replace);
      new JournalDrill(cluster, scheduler, auditor, plan.seed(), /* large= */ false).run();
      awaitHealed(replace);
      if (plan.hasSsds()) {
        new JournalDrill(cluster, scheduler, auditor, plan.seed(), /* large= */ true).run();
        awaitHealed(replace);
      }
    }
    if (plan.takesSnapshots() && round == plan.rounds() - 1) {
      require("delete the snapshots", cluster.snapshots()::deleteAll);
      require("change a deep tree", DeepTreeDrill::run);
      require("end the pins", (fs, _) -> BackupWorkload.endAllPins(fs));
      awaitHealed(replace);
    }
    cluster.loads().forEach(l -> l.setPaused(false));
  }

  private <T> T require(String action, long limitNs, AuditClient.Job<T> job) {
    T result = auditor.runJob(job, limitNs);
    if (result == null) {
      throw new Violation("The cluster fails to " + action);
    }
    return result;
  }

  private void pauseClients() {
    cluster.loads().forEach(l -> l.setPaused(true));
    await("the clients", 600 * S, () -> cluster.loads().stream().noneMatch(Workload::busy));
  }

  private void require(String action, AuditClient.Job<Boolean> job) {
    if (!Boolean.TRUE.equals(auditor.runJob(job, 600 * S))) {
      throw new Violation("A healthy cluster fails to " + action);
    }
  }

  private void verifyMetadata() {
    try (ReadTxn txn = cluster.newest().store().read()) {
      cluster.backups().verify(SnapshotView.tables(txn));
      QuotaWorkload.verifyCounters(SnapshotView.tables(txn));
    }
  }

  /** Advances time, and checks that the masters never report lost data. */
  private void pass(long untilNs, boolean damage) {
    while (scheduler.nowNs() < untilNs) {
      scheduler.runUntil(Math.min(untilNs, scheduler.nowNs() + 5 * S));
      ClusterStatus status = auditor.runJob((fs, world) -> fs.admin().status(), S);
      if (status != null) {
        requireNoLoss(status.redundancy());
      }
      verifyMetadata();
      operator.act();
      if (!damage) {
        health.sample();
      }
    }
  }

  private static void requireNoLoss(ClusterStatus.Redundancy r) {
    if (r.lost() > 0) {
      throw new Violation("Masters say that something is lost, which is not: " + r);
    }
  }

  /**
   * Destroys more disks than any policy tolerates. The surviving files must be readable, and the
   * lost ones must be reported.
   */
  private void catastrophe() {
    pauseClients();
    int servers = plan.policies().stream().mapToInt(Policy::m).max().orElse(0) + 1;
    scheduler.note("CATASTROPHE: " + servers + " disks are lost");
    cluster.destroyServers(servers);
    scheduler.runUntil(scheduler.nowNs() + 300 * S);
    ClusterStatus status =
        require("answer after a catastrophe", 60 * S, (fs, _) -> fs.admin().status());
    List<String> lost = status.redundancy().lostFiles();
    List<FileChunks> files =
        require("list files after a catastrophe", 60 * S, (fs, _) -> Invariants.files(fs));
    Set<String> gone = new Invariants(cluster).lost(files);
    if (!gone.containsAll(lost) || Set.copyOf(lost).size() < Math.min(gone.size(), NAMED_LOSSES)) {
      throw new Violation("Lost are " + gone + ", and the masters name " + lost);
    }
    List<String> bad = require("read the surviving files", 3_600 * S, checks::unreadable);
    scheduler.note("lost " + lost + ", unreadable " + bad);
    for (String b : bad) {
      if (!gone.contains(b)) {
        throw new Violation(b + " cannot be read and is not among the lost files: " + gone);
      }
    }
  }

  /** Waits until masters and disks agree that no block is missing or left over. */
  private void awaitHealed(boolean replace) {
    Invariants invariants = new Invariants(cluster);
    long until = scheduler.nowNs() + HEALTHY_WITHIN_NS;
    String fault = "";
    while (fault != null) {
      if (scheduler.nowNs() > until) {
        throw new Violation("The cluster does not become whole again: " + fault);
      }
      scheduler.runUntil(scheduler.nowNs() + 5 * S);
      cluster.repairMachines(replace);
      new JournalSalvage(cluster, auditor).run();
      operator.tendDisks();
      verifyMetadata();
      fault = fault(invariants);
      if (fault != null && trace.verbose()) {
        trace.print(scheduler.nowNs(), "not whole: " + fault);
      }
    }
  }

  private @Nullable String fault(Invariants invariants) {
    ClusterStatus status = auditor.runJob((fs, world) -> fs.admin().status(), 60 * S);
    if (status == null) {
      return "no status";
    }
    ClusterStatus.Redundancy r = status.redundancy();
    requireNoLoss(r);
    if (r.whole() < r.chunks() || r.missingBlocks() > 0) {
      return r.toString();
    }
    List<FileChunks> files = auditor.runJob((fs, world) -> Invariants.files(fs), 60 * S);
    if (files == null) {
      return "no list of files";
    }
    String fault = model.leakedFile(files);
    fault = fault != null ? fault : operator.finish();

    fault = fault != null ? fault : invariants.firstViolation(files);
    return fault != null ? fault : health.unsettled();
  }
}
