package dev.ashlar.simulation;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.TreeReply.Snapshot;
import java.time.Duration;
import java.util.Objects;
import java.util.Random;
import org.jspecify.annotations.NullMarked;

/**
 * Checks that a snapshot lock lasts its whole term, and ends soon after, while leaders are killed
 * and their wall clocks jump by up to ten years. The chunk servers keep the correct time. Clients
 * go on locking and deleting object versions meanwhile.
 */
@NullMarked
record LockDrill(Cluster cluster, Scheduler scheduler, AuditClient auditor, Random random) {
  private static final long SECOND = 1_000_000_000L;
  private static final Duration TERM = Duration.ofSeconds(100);

  /** Needs a healthy, idle cluster. Leaves wrong timestamps in its metadata. */
  void run() {
    SnapshotWorkload snapshots = cluster.snapshots();
    long startNs = scheduler.nowNs();
    Snapshot snapshot =
        auditor.runJob((fs, world) -> snapshots.create(fs, world, "", TERM), 60 * SECOND);
    if (snapshot == null || auditor.runJob(snapshots::verifyAll, 600 * SECOND) == null) {
      throw new Violation("A healthy cluster fails to take and read a locked snapshot");
    }

    long endNs = startNs + TERM.toNanos() * 98 / 100; // clocks also drift
    cluster.versionLoads().forEach(load -> load.setPaused(false));
    for (int step = 0; scheduler.nowNs() < endNs - 2 * SECOND; step++) {
      disturbLeader(step < 10);
      scheduler.runUntil(scheduler.nowNs() + SECOND);
      auditor.runJob((fs, world) -> requireLocked(fs, snapshot, endNs), SECOND);
    }

    cluster.versionLoads().forEach(load -> load.setPaused(true));
    cluster.clearFaults();
    scheduler.runUntil(scheduler.nowNs() + TERM.toNanos());
    if (!Boolean.TRUE.equals(
        auditor.runJob(
            (fs, world) -> snapshots.verifyAll(fs, world) && snapshots.deleteAll(fs, world),
            600 * SECOND))) {
      throw new Violation("A snapshot cannot be read and deleted after the end of its lock");
    }
    // A leader that began its term with a clock in the past ends no lock by its date.
    Objects.requireNonNull(cluster.leader()).crash(false, SECOND);
    scheduler.runUntil(scheduler.nowNs() + 20 * SECOND);
    for (VersionWorkload versions : cluster.versions()) {
      if (auditor.runJob((fs, _) -> versions.verifyAll(fs) && versions.deleteAll(fs), 600 * SECOND)
          == null) {
        throw new Violation("A healthy cluster fails to read and delete object versions");
      }
    }
  }

  private void disturbLeader(boolean mayKill) {
    MasterMachine leader = cluster.leader();
    if (leader != null && random.nextInt(4) == 0) {
      long limitMs = Duration.ofDays(random.nextBoolean() ? 1 : 3_650).toMillis();
      leader.clock().resetWallClock();
      leader.clock().jump(random.nextLong(-limitMs, limitMs));
      if (mayKill) {
        leader.crash(random.nextBoolean(), SECOND);
      }
    }
  }

  /** Queries the lock instead of trying to delete: a delayed delete would upset the final check. */
  private boolean requireLocked(AshlarFileSystem fs, Snapshot snapshot, long endNs)
      throws AshlarException {
    if (!fs.snapshots().protections(snapshot.directory()).containsKey(snapshot.name())
        && scheduler.nowNs() < endNs) {
      throw new Violation("The lock of snapshot " + snapshot.name() + " has ended early");
    }
    return true;
  }
}
