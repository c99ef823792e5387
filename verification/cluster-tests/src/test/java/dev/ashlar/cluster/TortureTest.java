package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.ashlar.testing.Seed;
import dev.ashlar.torture.faultfs.FaultFs;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;

/**
 * Runs {@code bin/ashlar torture}: a real cluster under real faults. Without the privileges for
 * failing disks or network namespaces, it reports that and skips those faults.
 */
@Isolated // the load of another cluster would break the limit of 15 s for an operation
@Tag("slow")
class TortureTest {
  private static final int SEEDS = 1 << 30;

  @Test
  void oneRoundOfTolerableFaultsLosesNothing() throws IOException {
    torture(seed() | 1, 0, "--tolerable");
  }

  /** An even seed starts with a used cluster. */
  @Test
  void failureLeavesTheClientsOfAUsedClusterTheirSpace() throws IOException {
    torture(seed() & ~1, 0, "--tolerable");
  }

  @Test
  void ailingDisksAreNamedAndDelayNoOperation() throws IOException {
    assumeTrue(FaultFs.unavailableReason().isEmpty(), "needs FUSE");
    torture(seed(), 0, "--ailments", "all");
  }

  /** Runs for {@code -Dashlar.rounds=N} minutes. */
  @Test
  void longRunLosesNothingAndReportsFaultsBeyondTheTolerance() throws IOException {
    torture(seed(), Integer.getInteger("ashlar.rounds", 8));
  }

  private static int seed() {
    return Seed.random().nextInt(SEEDS);
  }

  private static void torture(int seed, int minutes, String... more) throws IOException {
    List<String> arguments = new ArrayList<>(List.of("torture", "--minutes", "" + minutes));
    arguments.addAll(List.of("--seed", "" + seed, "--port", "" + LocalCluster.freePorts()));
    arguments.addAll(List.of(more));
    Shell.Result result =
        Shell.ashlar(Duration.ofMinutes(minutes + 15L), arguments.toArray(String[]::new));
    System.out.println(result.out());
    result.mustSucceed();
  }
}
