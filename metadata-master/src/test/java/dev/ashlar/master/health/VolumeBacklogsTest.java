package dev.ashlar.master.health;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.protocol.message.HealthReport;
import dev.ashlar.protocol.message.MonitorRequest;
import dev.ashlar.protocol.message.MonitorRequest.VolumeBacklog;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.NullMarked;
import org.junit.jupiter.api.Test;

@NullMarked
class VolumeBacklogsTest {
  private long nowNs;
  private final VolumeBacklogs backlogs = new VolumeBacklogs(() -> nowNs);

  @Test
  void onlyLastingDelaysRaiseAWarning() {
    report(
        List.of(
            new VolumeBacklog("burst", false, true, 59_000, 3, 299_000),
            new VolumeBacklog("slowed", false, true, 61_000, 0, 0),
            new VolumeBacklog("unabsorbed", false, false, 0, 1, 301_000)));
    assertEquals(
        List.of("slowed", "unabsorbed"),
        backlogs.reasons().stream().map(Problem::subject).toList());
    report(List.of());
    assertEquals(List.of(), backlogs.reasons());
  }

  @Test
  void volumesWaitOnlyForTheirOwnClassAndForAJobThatReports() {
    report(
        List.of(
            new VolumeBacklog("fast", true, true, 61_000, 0, 0),
            new VolumeBacklog("large", false, true, 0, 0, 0),
            new VolumeBacklog("clean", false, false, 0, 1, 0)));
    assertEquals(List.of("fast"), backlogs.awaitingSpace(true));
    assertEquals(List.of("large"), backlogs.awaitingSpace(false));
    nowNs += Duration.ofSeconds(61).toNanos();
    assertEquals(List.of(), backlogs.awaitingSpace(false));
    assertEquals(List.of(), backlogs.reasons());
  }

  private void report(List<VolumeBacklog> all) {
    backlogs.report(
        new MonitorRequest.ReportVolumes(new HealthReport.Provisioning(0, 0, 0), 0, all, null, 0));
  }
}
