package dev.ashlar.master.health;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.protocol.message.HealthReason;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Health reasons from what the servers have said about their storage. */
class StorageChecksTest {
  private final StorageChecks checks = new StorageChecks();

  private List<String> codes(String... servers) {
    return checks.reasons(List.of("m"), List.of(servers)).stream().map(HealthReason::code).toList();
  }

  @Test
  void clusterIsMixedUntilItsUnencryptedServerIsRemoved() {
    checks.recordMaster("m", true, false);
    checks.recordServer("a", true);
    checks.recordServer("b", false);
    assertEquals(List.of("ENCRYPTION_MIXED"), codes("a", "b"));
    assertEquals(List.of(), codes("a"));
  }

  @Test
  void fullDiskIsRememberedUntilTheMasterAnswersAgain() {
    checks.recordMaster("m", false, true);
    assertEquals(List.of("MASTER_DISK_FULL"), codes());
    checks.recordMaster("m", false, false);
    assertEquals(List.of(), codes());
  }
}
