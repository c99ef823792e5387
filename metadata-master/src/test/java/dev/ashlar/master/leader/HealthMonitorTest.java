package dev.ashlar.master.leader;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.message.HealthReason;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import org.junit.jupiter.api.Test;

final class HealthMonitorTest {
  @Test
  void warnsUntilTheFeatureLevelIsRaised() {
    assertEquals("UPGRADE_PENDING", HealthMonitor.pendingUpgrade(1).getFirst().code());
    assertEquals(List.of(), HealthMonitor.pendingUpgrade(FeatureLevel.LATEST));
  }

  @Test
  void manyWarningsNeitherHideAnErrorNorFloodTheReport() {
    List<HealthReason> reasons =
        new ArrayList<>(Collections.nCopies(50, HealthReason.warn("DISK_FULL", "full", "add")));
    reasons.add(HealthReason.error("DATA_LOST", "lost", "restore"));
    List<HealthReason> shown = HealthMonitor.condense(reasons);
    assertEquals(22, shown.size());
    assertEquals("DATA_LOST", shown.getFirst().code());
    assertEquals("30 more of this kind", shown.getLast().message());
  }
}
