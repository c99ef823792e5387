package dev.ashlar.torture;

import dev.ashlar.cli.fsck.Problem;
import dev.ashlar.protocol.ErrorCode;
import java.io.PrintStream;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;

/**
 * The final phase of a torture run, which fails more servers than the policy tolerates. The loss
 * must be reported, and the surviving data must be kept. No other client may use the cluster. Not
 * thread-safe.
 */
record BeyondTolerance(
    TortureCluster cluster,
    Plan plan,
    Workload workload,
    Health health,
    Random random,
    PrintStream out) {
  private static final int LISTED = 100;

  private List<ServerProcess> chooseVictims() {
    List<ServerProcess> servers = new ArrayList<>(cluster.servers());
    Collections.shuffle(servers, random);
    return servers.subList(0, plan.tolerated() + 1);
  }

  /**
   * Stops too many servers until they are declared down. No read may return wrong data, and all
   * data must be intact once they return.
   */
  void stopTooMany() throws Exception {
    List<ServerProcess> victims = chooseVictims();
    log("stopped: " + names(victims));
    for (ServerProcess m : victims) {
      m.kill();
    }
    health.awaitDown(TortureCluster.disks(victims));
    Set<String> unreadable = unreadable();
    log(unreadable.size() + " files are temporarily unreadable");
    requireSubset("The masters report unavailable files as lost", Set.of(), reportedAsLost());
    requireSubset("fsck reports unavailable files as lost", Set.of(), lost(health.fsck()));
    cluster.start();
    health.awaitFullRedundancy(workload::requireNoViolation);
    workload.verify();
    health.awaitClean(workload::requireNoViolation);
    log("servers restarted; all data is intact");
  }

  /** Destroys too many disks. Each file must either read correctly or be reported as lost. */
  void destroyTooMany() throws Exception {
    List<ServerProcess> victims = chooseVictims();
    log("destroyed: the disks of " + names(victims));
    for (ServerProcess m : victims) {
      m.kill();
    }
    for (ServerProcess m : victims) {
      m.destroy(m.disks(), random);
    }
    cluster.start();
    health.acceptBlankDisks();
    health.awaitServing();
    Set<String> unreadable = unreadable();
    List<String> reported = reportedAsLost();
    log(unreadable.size() + " files are lost; reported by the masters: " + reported.size());
    Set<String> found = lost(health.fsck());
    requireSubset("Lost but not found by fsck", found, unreadable);
    requireSubset(
        "Reported as lost by the masters, but not by fsck",
        found,
        reported.stream().filter(unreadable::contains).toList());
    if (reported.size() < LISTED) {
      requireSubset("Lost but not reported by the masters", reported, unreadable);
    }
    for (String path : reported) {
      if (!unreadable.contains(path) && workload.canRead(path)) {
        if (!workload.usesPartOfLostChunk(path)) {
          throw new AssertionError("Reported as lost by the masters, but readable: " + path);
        }
        log(path + " is readable from the surviving blocks of a lost chunk");
      }
    }
  }

  private List<String> reportedAsLost() throws Exception {
    return health.status().redundancy().lostFiles();
  }

  /** Returns all lost paths; the masters list at most {@link #LISTED}. */
  private static Set<String> lost(List<Problem> problems) {
    return problems.stream()
        .filter(p -> p.kind() == Problem.Kind.LOST)
        .map(Problem::path)
        .collect(Collectors.toCollection(TreeSet::new));
  }

  private static void requireSubset(
      String message, Collection<String> all, Collection<String> subset) {
    Set<String> rest = new TreeSet<>(subset);
    rest.removeAll(all);
    if (!rest.isEmpty()) {
      throw new AssertionError(message + ": " + rest);
    }
  }

  private Set<String> unreadable() throws Exception {
    Set<String> unreadable = new TreeSet<>();
    workload.verify((path, e) -> {
      if (e.code() == ErrorCode.NOT_FOUND) {
        throw e;
      }
      unreadable.add(path);
    });
    return unreadable;
  }

  private static String names(List<ServerProcess> members) {
    return String.join(", ", members.stream().map(ServerProcess::name).toList());
  }

  private void log(String message) {
    out.println("beyond the tolerance  " + message);
    out.flush();
  }
}
