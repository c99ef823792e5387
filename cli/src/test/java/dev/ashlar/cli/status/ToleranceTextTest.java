package dev.ashlar.cli.status;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.protocol.message.HealthReport;
import org.junit.jupiter.api.Test;

class ToleranceTextTest {
  private static String text(int disks, int hosts, int domains, int masters) {
    return ToleranceText.of(new HealthReport.Tolerance(disks, hosts, domains, masters));
  }

  @Test
  void saysWhatIsToleratedAndWhatIsNot() {
    assertEquals("the loss of 2 disks or 1 host; 1 master may fail", text(2, 1, 1, 1));
    assertEquals("the loss of 1 disk, but not of a host; no master may fail", text(1, 0, 0, 0));
    assertEquals("no further loss of a disk or host; 1 master may fail", text(0, 0, 0, 1));
    assertEquals(
        "the loss of 2 disks or 2 hosts or 1 failure domain; 2 masters may fail", text(2, 2, 1, 2));
    assertEquals(
        "the loss of 2 disks or 1 host, but not of a failure domain; 1 master may fail",
        text(2, 1, 0, 1));
  }
}
