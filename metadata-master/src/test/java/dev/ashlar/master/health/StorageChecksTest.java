package dev.ashlar.master.health;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.internal.disk.SlowDisk;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Health reasons from what the servers have said about their storage. */
class StorageChecksTest {
  private final StorageChecks checks = new StorageChecks("leader");

  private List<String> codes(String... servers) {
    return checks.reasons(List.of("m", "leader"), List.of(servers)).stream()
        .map(Problem::code)
        .toList();
  }

  @Test
  void clusterIsMixedUntilItsUnencryptedServerIsRemoved() {
    checks.recordMaster("m", true, false, null, "");
    checks.recordServer("a", true);
    checks.recordServer("b", false);
    assertEquals(List.of("ENCRYPTION_MIXED"), codes("a", "b"));
    assertEquals(List.of(), codes("a"));
  }

  @Test
  void fullDiskIsRememberedUntilTheMasterAnswersAgain() {
    checks.recordMaster("m", false, true, null, "");
    assertEquals(List.of("MASTER_DISK_FULL"), codes());
    checks.recordMaster("m", false, false, null, "");
    assertEquals(List.of(), codes());
  }

  @Test
  void fullStoreWarnsOnAFollowerAndIsAnErrorOnTheLeader() {
    checks.recordMaster("m", false, false, null, "near the limit");
    assertEquals(List.of("METADATA_NEARLY_FULL"), codes());
    checks.recordMaster("m", false, true, null, "no space");
    checks.recordMaster("leader", false, false, null, "near the limit");
    assertEquals(List.of("METADATA_FULL", "MASTER_DISK_FULL"), codes());
  }

  @Test
  void slowMasterIsReplacedOnlyIfTheOthersHaveAMajority() {
    checks.recordMaster("m", false, false, new SlowDisk("/srv/m", 3_000), "");
    String ofThree = checks.reasons(List.of("m", "n", "o"), List.of()).getFirst().remedy();
    assertTrue(ofThree.contains("ashlar join - --master-disk DISK"), ofThree);
    String ofTwo = checks.reasons(List.of("m", "n"), List.of()).getFirst().remedy();
    assertTrue(ofTwo.contains("move /srv/m to another disk"), ofTwo);
  }

  @Test
  void slowDiskIsNamedUntilItHasRecovered() {
    checks.recordMaster("m", false, false, new SlowDisk("/srv/m", 3_000), "");
    assertEquals(List.of("MASTER_DISK_SLOW"), codes());
    assertTrue(checks.reasons(List.of("m"), List.of()).getFirst().message().contains("/srv/m"));
    checks.recordMaster("m", false, false, null, "");
    assertEquals(List.of(), codes());
  }
}
