package dev.ashlar.master.health;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.internal.event.Event;
import dev.ashlar.protocol.internal.health.HealthCode;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.HealthReport.Provisioning;
import dev.ashlar.protocol.message.MasterReply.Space;
import dev.ashlar.protocol.message.MonitorRequest.ReportVolumes;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class CapacityChecksTest {
  @Test
  void fullnessIsReportedAgainAtNinetyPercent() {
    for (int free : new int[] {20, 11, 10, 0}) {
      Space space = new Space(150, free, 100, free, 0, "rs-4-2");
      assertEquals(
          free > 10 ? List.of(0L, 0L) : List.of(2L, 2L),
          new CapacityChecks(space, space, null)
              .reasons(_ -> false, false).stream().map(Problem::count).toList());
    }
  }

  @Test
  void ninetyPercentDuringARebootDoesNotUseUpTheLaterMessage() {
    assertTrue(ninetyPercentFull(false).isWorseThan(ninetyPercentFull(true)));
    assertFalse(ninetyPercentFull(true).isWorseThan(ninetyPercentFull(false)));
    assertTrue(ninetyPercentFull(true).isWorseThan(ninetyPercentFull(true).withCount(0)));
  }

  private static Event ninetyPercentFull(boolean disksAreAway) {
    Space space = new Space(150, 10, 100, 10, 0, "rs-4-2");
    Problem full =
        new CapacityChecks(space, space, null).reasons(ssd -> ssd, disksAreAway).getFirst();
    return Event.problem(0, full.reason(), full.subject()).withCount(full.count());
  }

  @Test
  void otherFilesAreSuspectedIfBlocksTakeLittleOfTheUsedSpace() {
    Space full = new Space(1000, 0, 500, 0, 0, "mirror-2");
    CapacityChecks checks = new CapacityChecks(full, full, null);
    for (long blocks : new long[] {2, 900}) {
      var disk = new ClusterStatus.Disk(1, "s", "/d", "full", 1000, blocks, 0, 1, "");
      assertEquals(blocks == 900, checks.foreignFiles(List.of(disk)).isEmpty());
    }
  }

  @Test
  void absentServerIsBroughtBackBeforeFilesAreDeleted() {
    Space full = new Space(3000, 540, 1000, 180, 0, "mirror-3");
    List<Problem> reasons =
        new ArrayList<>(new CapacityChecks(full, full, null).reasons(ssd -> ssd, true));
    CapacityChecks.mentionAbsentServers(reasons);
    assertEquals("Add disks, or delete files and snapshots", reasons.getFirst().remedy());

    reasons.add(Problem.of(HealthCode.SERVER_DOWN, "It is down", "Start it").about("h2"));
    CapacityChecks.mentionAbsentServers(reasons);
    assertEquals(
        List.of(
            "Bring back h2 first, because the free space of an absent server does not count. If the warning stays, add disks, or delete files and snapshots",
            "Start it"),
        reasons.stream().map(Problem::remedy).toList());
  }

  @Test
  void volumesCountAgainstTheFreeSpaceOfTheirOwnClass() {
    CapacityChecks checks =
        new CapacityChecks(
            new Space(3000, 750, 1000, 250, 0, "mirror-3"),
            new Space(300, 75, 100, 25, 0, "mirror-3@ssd"),
            new ReportVolumes(new Provisioning(2, 400, 100), 60, List.of(), null, 0));
    assertEquals(new Provisioning(2, 400, 100, 35), checks.provisioning());
    assertEquals(
        List.of("The SSDs are 75% full, and thin volumes can grow by 1 MiB more than is free"),
        checks.reasons(_ -> false, false).stream().map(Problem::message).toList());
  }
}
