package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.internal.health.HealthReason;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MonitorRequest;
import dev.ashlar.volume.reclaim.VolumeReclaimer;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.NullMarked;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Health reports a volume cleaner that is far behind. */
@NullMarked
@Tag("extended")
class VolumeBacklogTest extends StoreFixture {
  private static final int SNAPSHOTS = 6;

  /** With this time for each look at the clock, the job has time for one step in a round. */
  private static final long SLOW_STEP_NS = Duration.ofSeconds(1).toNanos();

  @Test
  void snapshotsThatWaitLongRaiseAWarningUntilTheyAreAbsorbed() throws IOException {
    int[] tags = createFilled("late", 64);
    volumes.snapshot(name("late@first"));
    absorbAll();
    for (int i = 0; i < SNAPSHOTS; i++) {
      overwrite("late", tags, i, 1, 2);
      volumes.snapshot(name("late@s" + i));
    }
    AtomicLong clockNs = new AtomicLong();
    VolumeReclaimer slowJob =
        new VolumeReclaimer(fs, ShiftedWorld.of(() -> clockNs.addAndGet(SLOW_STEP_NS)));
    assertEquals(List.of(), warningsAfterRound(slowJob));
    assertTrue(slowJob.backlogs().getFirst().unabsorbedSnapshots() > 1);

    clockNs.addAndGet(Duration.ofMinutes(10).toNanos());
    List<String> warnings = warningsAfterRound(slowJob);
    assertEquals(1, warnings.size());
    assertTrue(
        warnings.getFirst().startsWith("A snapshot of volume late has waited 1"),
        warnings.toString());

    InProcessCluster.await("the warning to end", () -> warningsAfterRound(slowJob).isEmpty());
    assertTrue(isStub("late@s" + (SNAPSHOTS - 1)));
  }

  private List<String> warningsAfterRound(VolumeReclaimer job) throws AshlarException {
    var _ = job.round();
    var _ =
        fs.admin()
            .monitor(
                new MonitorRequest.ReportVolumes(job.totals(), 0, job.backlogs()),
                MasterReply.Done.class);
    return fs.admin().health().reasons().stream()
        .filter(reason -> reason.code().equals("VOLUME_CLEANER_BEHIND"))
        .map(HealthReason::message)
        .toList();
  }
}
