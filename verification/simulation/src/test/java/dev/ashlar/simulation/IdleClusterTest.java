package dev.ashlar.simulation;

import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.message.Attr;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("extended")
class IdleClusterTest {
  /** Has snapshots, objects and a volume. */
  private static final long SEED = 1;

  private static final long MINUTE = Duration.ofMinutes(1).toNanos();
  private static final int IDLE_MINUTES = 30;

  /** The clients stay connected, the compactor polls, and a lock needs its clock. */
  @Test
  void idleMastersLogAtMostTwoEntriesAMinute() {
    Plan plan = Plan.of(SEED, 1, /* used= */ false);
    assertTrue(plan.takesSnapshots() && plan.servesObjects() && plan.servesVolume());
    Scheduler scheduler = new Scheduler(new Trace(null));
    Cluster cluster = new Cluster(plan, scheduler, new Model(), new Workload.Counts());
    AuditClient auditor = new AuditClient(cluster, scheduler);
    try {
      cluster.start();
      scheduler.runUntil(MINUTE / 3);
      cluster.loads().forEach(load -> load.setPaused(true));
      scheduler.runUntil(MINUTE);
      assertNotNull(
          auditor.runJob(
              (fs, _) -> {
                long directory = fs.mkdir(Attr.ROOT, "idle", 0755).inode();
                return fs.snapshots().create(directory, "locked", Duration.ofDays(1));
              },
              MINUTE));
      scheduler.runUntil(15 * MINUTE); // sessions and pins end
      long before = cluster.newest().last();
      for (int minute = 1; minute <= IDLE_MINUTES; minute++) {
        assertNotNull(auditor.runJob((fs, _) -> fs.admin().health(), MINUTE));
        scheduler.runUntil((15 + minute) * MINUTE);
      }
      long entries = cluster.newest().last() - before;
      assertTrue(entries <= 2 * IDLE_MINUTES, entries + " entries");
      System.out.println(entries + " entries in " + IDLE_MINUTES + " idle minutes");
    } finally {
      cluster.machines().forEach(machine -> machine.crash(false, -1));
      auditor.end();
      scheduler.drain();
    }
  }
}
