package dev.ashlar.torture;

import dev.ashlar.cli.fill.UsedData;
import java.io.IOException;
import java.io.PrintStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.EnumMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;

/**
 * Runs rounds of faults that the policy tolerates. Damaging faults hit a limited set of servers,
 * and harmless ones hit any. Then the faults are cleared and the cluster must heal. Not
 * thread-safe.
 */
final class FaultRounds {
  private static final List<FaultKind> FAULT_KINDS = List.of(FaultKind.values());
  private static final int MAX_FAULTS = 7;
  private static final int LONGEST_PAUSE_MS = 4000;
  private static final int FAULT_FREE_MS = 3000;
  private static final long MIN_OPERATIONS_AFTER_FAULTS = 20;
  private static final Duration TIMEOUT = Duration.ofMinutes(2);
  private static final Duration HEALING_TIMEOUT = Duration.ofMinutes(5);
  private static final int FULL_PERCENT = 90;

  private final TortureCluster cluster;
  private final Plan plan;
  private final Workload workload;
  private final Health health;
  private final FaultInjector injector;
  private final Random random;
  private final PrintStream out;
  private final Map<FaultKind, Integer> counts = new EnumMap<>(FaultKind.class);
  private long startNs;
  private int round;

  FaultRounds(
      TortureCluster cluster,
      Plan plan,
      Workload workload,
      Health health,
      Random random,
      PrintStream out) {
    this.cluster = cluster;
    this.plan = plan;
    this.workload = workload;
    this.health = health;
    this.injector = new FaultInjector(cluster, workload, random);
    this.random = random;
    this.out = out;
  }

  /** Runs one round, until the cluster is fully redundant again. */
  void run() throws IOException, InterruptedException {
    round++;
    startNs = System.nanoTime();
    List<ServerProcess> mayDamage = chooseDamageable();
    Set<ServerProcess> damaged = new LinkedHashSet<>();
    int faultCount = 2 + random.nextInt(MAX_FAULTS - 1);
    for (int i = 0; i < faultCount; i++) {
      injectRandomFault(mayDamage, damaged);
      idle(200 + random.nextInt(LONGEST_PAUSE_MS));
    }
    injector.heal(damaged);
    log("faults cleared");
    awaitProgress();
    if (cluster.hasCapacityLimits()) {
      healAndGrow();
    }
    health.awaitFullRedundancy(workload::requireNoViolation);
    log("whole");
    health.awaitClean(workload::requireNoViolation);
    health.awaitSpread(workload::requireNoViolation); // moving blocks may refuse a commit
    workload.setFaultFree(true);
    idle(FAULT_FREE_MS);
    workload.setFaultFree(false);
    for (ServerProcess m : cluster.all()) {
      m.requireNoLoggedErrors();
    }
    log("every block verified; " + workload.answered() + " operations so far");
  }

  /**
   * Lets a used cluster heal on its small disks, unless the workload fills them first. Then gives
   * it larger ones, because the workload's data grows without a limit.
   */
  private void healAndGrow() throws IOException {
    Await.until(
        "the used cluster is whole, or full",
        HEALING_TIMEOUT,
        () -> {
          workload.requireNoViolation();
          return health.isFullyRedundant()
              || UsedData.percentFull(workload.adminClient().statfs()) > FULL_PERCENT;
        });
    log("the disks grow");
    cluster.liftCapacityLimits();
  }

  /** Selects the servers that may be damaged: up to the tolerated chunk servers, and one master. */
  private List<ServerProcess> chooseDamageable() {
    List<ServerProcess> servers = new ArrayList<>(cluster.servers());
    Collections.shuffle(servers, random);
    List<ServerProcess> chosen =
        new ArrayList<>(servers.subList(0, random.nextInt(plan.tolerated() + 1)));
    if (random.nextInt(3) == 0) {
      chosen.add(cluster.masters().get(random.nextInt(cluster.masters().size())));
    }
    return chosen;
  }

  private void injectRandomFault(List<ServerProcess> mayDamage, Set<ServerProcess> damaged)
      throws IOException {
    while (true) {
      FaultKind kind = FAULT_KINDS.get(random.nextInt(FAULT_KINDS.size()));
      List<ServerProcess> candidates = kind.damaging ? mayDamage : cluster.all();
      if (candidates.isEmpty()) {
        continue;
      }
      ServerProcess m = candidates.get(random.nextInt(candidates.size()));
      if (!injector.supports(kind, m)) {
        continue;
      }
      log(kind.isClusterWide() ? kind.text : m.name() + ": " + kind.text);
      counts.merge(kind, 1, Integer::sum);
      if (kind.damaging) {
        damaged.add(m);
      }
      injector.injectInto(kind, m);
      return;
    }
  }

  /** Checks that clients make progress and the masters catch up after the faults are cleared. */
  private void awaitProgress() {
    long goal = workload.answered() + MIN_OPERATIONS_AFTER_FAULTS;
    Await.until(
        "clients make progress",
        TIMEOUT,
        () -> {
          workload.requireNoViolation();
          return workload.answered() >= goal;
        });
    health.awaitMasters(cluster.masterNames(), workload::requireNoViolation);
  }

  private void idle(long ms) throws InterruptedException {
    long deadline = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(ms);
    while (System.nanoTime() < deadline) {
      workload.requireNoViolation();
      TimeUnit.MILLISECONDS.sleep(50); // a deliberate delay between faults
    }
  }

  private void log(String message) {
    out.printf(
        Locale.ROOT,
        "round %d %+6.1f s  %s%n",
        round,
        (System.nanoTime() - startNs) / 1e9,
        message);
    out.flush();
  }

  int rounds() {
    return round;
  }

  String counts() {
    return counts.entrySet().stream()
        .map(e -> e.getValue() + " x " + e.getKey().text)
        .collect(Collectors.joining(", "));
  }
}
