package dev.ashlar.master.state;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.master.health.AbsorptionCheck;
import dev.ashlar.master.health.Problem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.internal.health.Acknowledgement;
import org.junit.jupiter.api.Test;

final class AbsorptionCheckTest {
  @Test
  void warningCanBeAcknowledgedAsItsRemedySays() throws AshlarException {
    PlannedCluster cluster = new PlannedCluster("rs-2-1");
    for (int host = 1; host <= 4; host++) {
      cluster.addDisks("h" + host, "", 1, 512L << 20);
    }
    cluster.settle();
    new PlannedClient(cluster, cluster.world.policy).fillTo(78);

    Problem warning = new AbsorptionCheck(cluster.topology(), cluster.view()).reasons().getFirst();
    String code = warning.remedy().replaceFirst(".*'ashlar acknowledge (\\w+)'", "$1");

    assertEquals(warning.code(), code);
    assertEquals("", new Acknowledgement(code, "").fault());
  }
}
