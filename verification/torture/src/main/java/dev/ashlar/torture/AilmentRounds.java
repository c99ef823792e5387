package dev.ashlar.torture;

import dev.ashlar.client.ClusterAdmin;
import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.internal.health.HealthReason;
import dev.ashlar.protocol.message.AdminRequest;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.Inventory;
import dev.ashlar.torture.faultfs.FaultFs;
import java.io.IOException;
import java.io.PrintStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Random;

/**
 * Gives the disks of one server one ailment at a time, in a cluster that is otherwise healthy. No
 * operation may take over 15 s, and health must name each disk. Such findings are collected, so
 * that one run reports all of them. Not thread-safe.
 */
final class AilmentRounds {
  private static final Duration MAX_WAIT = Duration.ofSeconds(15);
  private static final Duration NAMED_WITHIN = Duration.ofMinutes(1);
  private static final Duration CHECKPOINT_WITHIN = Duration.ofSeconds(90);
  private static final Duration RECOVERY = Duration.ofMinutes(5);

  /** Long enough for an operation that began with the fault to exceed {@link #MAX_WAIT}. */
  private static final Duration MIN_DURATION = Duration.ofSeconds(20);

  private static final Duration POLL_INTERVAL = Duration.ofMillis(250);

  private final TortureCluster cluster;
  private final Workload workload;
  private final Health health;
  private final ClusterAdmin admin;
  private final Random random;
  private final PrintStream out;
  private final List<String> findings = new ArrayList<>();
  private String round = "";

  AilmentRounds(
      TortureCluster cluster, Workload workload, Health health, Random random, PrintStream out) {
    this.cluster = cluster;
    this.workload = workload;
    this.health = health;
    this.admin = workload.adminClient().admin();
    this.random = random;
    this.out = out;
  }

  /** Runs one round, until the cluster is healthy again. */
  void run(DiskAilment ailment) throws IOException, InterruptedException {
    ClusterStatus status = admin.status();
    ServerProcess server =
        ailment == DiskAilment.SLOW_LEADER
            ? cluster.masters().stream()
                .filter(master -> master.name().equals(status.leader()))
                .findFirst()
                .orElseThrow()
            : cluster.servers().get(random.nextInt(cluster.servers().size()));
    List<Disk> disks = choose(server.disks());
    List<String> names =
        server.master ? List.of(server.name()) : disks.stream().map(d -> id(status, d)).toList();
    round = ailment.label() + " on " + disks.stream().map(Disk::name).toList();

    var _ = workload.takeLongestWait();
    List<Long> before = disks.stream().map(disk -> layer(disk).activity().faults()).toList();
    disks.forEach(disk -> layer(disk).inject(ailment.fault));
    List<String> affected =
        ailment == DiskAilment.UNREADABLE_INDEX
            ? awaitFailedReads(disks, before).stream().map(d -> id(status, d)).toList()
            : names;
    observe(ailment, server, affected);
    if (server.master && admin.status().leader().equals(server.name())) {
      finding("it still leads");
    }
    disks.forEach(disk -> layer(disk).heal());
    Duration longest = workload.takeLongestWait();
    log("the longest operation took " + longest.toMillis() + " ms");
    if (longest.compareTo(MAX_WAIT) > 0) {
      finding("an operation took over " + MAX_WAIT.toSeconds() + " s");
    }
    recover(ailment, server, names);
  }

  /** One hard disk, both of them, or the SSD; see {@link Plan#forAilments}. */
  private List<Disk> choose(List<Disk> disks) {
    return disks.size() == 1
        ? disks
        : List.of(disks.subList(0, 1), disks.subList(0, 2), disks.subList(2, 3))
            .get(random.nextInt(3));
  }

  private static FaultFs layer(Disk disk) {
    return Objects.requireNonNull(disk.layer());
  }

  private static String id(ClusterStatus status, Disk disk) {
    return status.disks().stream()
        .filter(known -> known.path().equals(disk.data().toString()))
        .map(known -> DiskName.id(known.id()))
        .findFirst()
        .orElseThrow();
  }

  /**
   * Returns the disks on which a read has failed. A small index fits into the server's own cache,
   * so that only the pages of a later checkpoint are read, and the kernel has cached those.
   */
  private List<Disk> awaitFailedReads(List<Disk> disks, List<Long> faultsBefore)
      throws InterruptedException {
    long startNs = System.nanoTime();
    while (true) {
      List<Disk> failed =
          disks.stream()
              .filter(d -> layer(d).activity().faults() > faultsBefore.get(disks.indexOf(d)))
              .toList();
      if (failed.equals(disks) || System.nanoTime() - startNs > CHECKPOINT_WITHIN.toNanos()) {
        if (failed.isEmpty()) {
          finding(
              "no read has failed in "
                  + CHECKPOINT_WITHIN.toSeconds()
                  + " s, so the round tests nothing");
        } else {
          log("a read has failed on " + failed.stream().map(Disk::name).toList());
        }
        return failed;
      }
      disks.forEach(disk -> layer(disk).dropCaches());
      Thread.sleep(POLL_INTERVAL);
    }
  }

  /** Keeps the fault until health has named the disks. */
  private void observe(DiskAilment ailment, ServerProcess server, List<String> names)
      throws IOException, InterruptedException {
    List<String> unnamed = new ArrayList<>(ailment.codes.isEmpty() ? List.of() : names);
    int allowedExits = ailment == DiskAilment.UNREADABLE_INDEX ? names.size() : 0;
    long startNs = System.nanoTime();
    for (Duration elapsed = Duration.ZERO;
        elapsed.compareTo(unnamed.isEmpty() ? MIN_DURATION : NAMED_WITHIN) < 0;
        elapsed = Duration.ofNanos(System.nanoTime() - startNs)) {
      workload.requireNoViolation();
      if (!server.running()) {
        if (allowedExits-- == 0) {
          finding("the server exits\n" + server.logTail());
        }
        server.start(); // as systemd would
      }
      for (HealthReason reason : admin.health().reasons()) {
        if (reason.code().matches(ailment.codes) && unnamed.removeIf(reason.message()::contains)) {
          log(reason.code() + " after " + elapsed.toSeconds() + " s");
        }
      }
      Thread.sleep(POLL_INTERVAL);
    }
    if (!unnamed.isEmpty()) {
      finding("health has not named " + unnamed + ": " + admin.health().reasons());
    }
  }

  private void recover(DiskAilment ailment, ServerProcess server, List<String> names)
      throws IOException {
    if (ailment.needsRestart()) {
      server.kill();
    }
    cluster.start();
    health.awaitFullRedundancy(workload::requireNoViolation);
    Await.until(
        "health no longer names " + names,
        RECOVERY,
        () -> {
          health.clearRecurringErrors();
          return server.master // its warning stays for the operator to see
              || admin.health().reasons().stream()
                  .noneMatch(reason -> names.stream().anyMatch(reason.message()::contains));
        });
    for (Inventory.Disk disk : admin.inventory().disks()) {
      if (disk.drain() != null) {
        var _ =
            admin.administer(
                new AdminRequest.ChangeDisk(AdminRequest.DiskChange.RESUME, disk.id()));
      }
    }
    health.awaitClean(workload::requireNoViolation);
    for (ServerProcess each : cluster.all()) {
      each.requireNoLoggedErrors();
    }
    log("recovered, and every block verified");
  }

  private void finding(String text) {
    findings.add(round + ": " + text);
    log("VIOLATION: " + text);
  }

  private void log(String text) {
    out.println(round + ": " + text);
    out.flush();
  }

  void requireNoFindings() {
    if (!findings.isEmpty()) {
      throw new AssertionError(String.join("\n", findings));
    }
  }
}
