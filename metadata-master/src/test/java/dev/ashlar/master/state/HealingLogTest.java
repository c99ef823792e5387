package dev.ashlar.master.state;

import static org.junit.jupiter.api.Assertions.assertLinesMatch;

import dev.ashlar.master.healing.HealingLog;
import dev.ashlar.master.healing.HealingPlanner;
import dev.ashlar.master.placement.Health;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.protocol.AshlarException;
import java.util.ArrayList;
import java.util.List;
import java.util.logging.Level;
import java.util.logging.Logger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

final class HealingLogTest {
  private final Logger logger = Logger.getLogger(HealingLog.class.getName());
  private final List<String> lines = new ArrayList<>();
  private final HealingLog log = new HealingLog(_ -> {});
  private final PlannedCluster c = PlannedCluster.of("mirror-2", 2, 1);

  @BeforeEach
  void capture() {
    logger.setLevel(Level.INFO);
    logger.setFilter(line -> {
      lines.add(line.getLevel() + " " + line.getMessage());
      return false;
    });
  }

  @AfterEach
  void restore() {
    logger.setFilter(null);
    logger.setLevel(null);
  }

  private void assertLogs(String... expected) {
    lines.clear();
    for (int round = 0; round < 8; round++) {
      Topology before = c.topology();
      HealingPlanner.Plan plan = c.step();
      log.update(plan, plan.stalls(), before, c.view(), c.completed.size(), 0, c.nowNs);
    }
    assertLinesMatch(List.of(expected), lines);
  }

  @Test
  void eachEventIsLoggedOnce() throws AshlarException {
    c.write(5);
    assertLogs();
    c.setHost("h1", Health.LOST);
    assertLogs(
        "INFO Rebuild started: 5 blocks pending",
        "WARNING The rebuild of 5 blocks .40.0 MiB. is stalled: .*");
    c.addDisks("h3", "", 1, 4 * PlannedCluster.GIB);
    assertLogs(
        "INFO Disk 1000 (h1, /d4096) failed: rebuilding 5 blocks",
        "INFO Rebuild finished: 5 blocks .*");
    c.setHost("h2", Health.LOST);
    c.setHost("h3", Health.LOST);
    assertLogs(
        "SEVERE Data loss: 5 of 5 chunks .*",
        "INFO Rebuild started.*",
        "WARNING .*too few blocks.*");
  }
}
