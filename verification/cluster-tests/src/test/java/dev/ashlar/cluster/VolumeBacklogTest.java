package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.health.HealthReason;
import dev.ashlar.protocol.message.HealthReport;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.WorkShare;
import dev.ashlar.volume.reclaim.VolumeReclaimer;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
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
        warnings
            .getFirst()
            .startsWith(
                "Snapshots of volume late have been waiting for the volume-cleaner job for 1"),
        warnings.toString());

    InProcessCluster.await("the warning to end", () -> warningsAfterRound(slowJob).isEmpty());
    assertTrue(isStub("late@s" + (SNAPSHOTS - 1)));
  }

  private List<String> warningsAfterRound(VolumeReclaimer job) throws AshlarException {
    var _ = job.round();
    var _ = fs.admin().monitor(job.report(WorkShare.ALL), MasterReply.Done.class);
    return fs.admin().health().reasons().stream()
        .filter(reason -> reason.code().equals("VOLUME_CLEANER_BEHIND"))
        .map(HealthReason::message)
        .toList();
  }

  @Test
  void snapshotsThatAreRemovedBeforeTheirTurnRaiseTheWarningToo() throws IOException {
    int[] tags = createFilled("hasty", 64);
    volumes.snapshot(name("hasty@first"));
    absorbAll();
    AtomicLong clockNs = new AtomicLong();
    VolumeReclaimer slowJob =
        new VolumeReclaimer(fs, ShiftedWorld.of(() -> clockNs.addAndGet(SLOW_STEP_NS)));

    List<String> warnings = List.of();
    for (int minute = 0; minute < 7; minute++) {
      for (String name : List.of("hasty@a", "hasty@b")) {
        overwrite("hasty", tags, minute, 1, 2);
        volumes.snapshot(name(name + minute));
      }
      warnings = warningsAfterRound(slowJob);
      volumes.remove(name("hasty@a" + minute));
      volumes.remove(name("hasty@b" + minute));
      clockNs.addAndGet(Duration.ofMinutes(1).toNanos());
    }

    assertEquals(1, warnings.size());
    volumes.removeWithSnapshots(name("hasty"));
    InProcessCluster.await("the warning to end", () -> warningsAfterRound(slowJob).isEmpty());
  }

  @Test
  void processesDivideTheStoresAndHealthAddsTheirFigures() throws IOException {
    List<String> names = IntStream.range(0, 12).mapToObj(number -> "shared" + number).toList();
    for (String volume : names) {
      var _ = createFilled(volume, 1);
      volumes.snapshot(name(volume + "@s"));
    }
    List<VolumeReclaimer> jobs =
        List.of(
            new VolumeReclaimer(fs, RealWorld.INSTANCE),
            new VolumeReclaimer(fs, RealWorld.INSTANCE));

    InProcessCluster.await(
        "all snapshots to be absorbed",
        () -> {
          for (int index = 0; index < jobs.size(); index++) {
            WorkShare share = new WorkShare(index, jobs.size());
            var _ = jobs.get(index).roundOf(share);
            var _ = fs.admin().monitor(jobs.get(index).report(share), MasterReply.Done.class);
          }
          return catalog().rows().volumes().stream()
              .allMatch(volume -> volume.snapshots().isEmpty());
        });

    long all = catalog().rows().volumes().size();
    assertTrue(
        jobs.stream().allMatch(job -> job.totals().count() > 0 && job.totals().count() < all));
    InProcessCluster.await(
        "health to count them",
        () -> {
          HealthReport.Provisioning totals = fs.admin().health().volumes();
          return totals != null && totals.count() == all;
        });
    for (String volume : names) {
      volumes.removeWithSnapshots(name(volume));
    }
  }
}
