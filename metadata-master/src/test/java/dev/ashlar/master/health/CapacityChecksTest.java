package dev.ashlar.master.health;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.protocol.message.HealthReport.Provisioning;
import dev.ashlar.protocol.message.MasterReply.Space;
import dev.ashlar.protocol.message.MonitorRequest.ReportVolumes;
import java.util.List;
import org.junit.jupiter.api.Test;

class CapacityChecksTest {
  @Test
  void volumesCountAgainstTheFreeSpaceOfTheirOwnClass() {
    CapacityChecks checks =
        new CapacityChecks(
            new Space(3000, 750, 1000, 250, 0, "mirror-3"),
            new Space(300, 75, 100, 25, 0, "mirror-3@ssd"),
            new ReportVolumes(new Provisioning(2, 400, 100), 60));
    assertEquals(new Provisioning(2, 400, 100, 35), checks.provisioning());
    assertEquals(
        List.of("The SSDs are 75% full, and thin volumes can grow by 1 MiB more than is free"),
        checks.reasons().stream().map(Problem::message).toList());
  }
}
