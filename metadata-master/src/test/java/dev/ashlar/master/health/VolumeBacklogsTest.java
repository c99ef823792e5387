package dev.ashlar.master.health;

import static org.junit.jupiter.api.Assertions.assertEquals;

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
    backlogs.report(
        List.of(
            new VolumeBacklog("burst", false, true, 59_000, 3, 599_000),
            new VolumeBacklog("slowed", false, true, 61_000, 0, 0),
            new VolumeBacklog("unabsorbed", false, false, 0, 1, 601_000)));
    assertEquals(
        List.of("slowed", "unabsorbed"),
        backlogs.reasons().stream().map(Problem::subject).toList());
    backlogs.report(List.of());
    assertEquals(List.of(), backlogs.reasons());
  }

  @Test
  void volumesWaitOnlyForTheirOwnClassAndForAJobThatReports() {
    backlogs.report(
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
}
