package dev.ashlar.simulation;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assertions.fail;

import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.FieldSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the runs that start with a used cluster. */
class UsedStartTest {
  /** One seed has 3 x 3 disks, and one 3 x 2. Seeds with a volume take longer, and are slow. */
  private static final List<Long> CI_SEEDS = List.of(8L, 14L);

  @Test
  void halfOfTheSeedsStartUsedAndCoverEveryLayout() {
    List<Hardware> used =
        LongStream.range(0, 110)
            .mapToObj(seed -> Plan.of(seed, 1).hardware())
            .filter(Hardware::used)
            .toList();
    assertTrue(used.size() >= 55, used.size() + " of 110");
    assertEquals(
        Set.of("3 x 2", "3 x 3", "3 x 4", "5 x 2"),
        used.stream().map(UsedStartTest::layout).collect(Collectors.toSet()));
  }

  private static String layout(Hardware hardware) {
    Hardware.Host first = hardware.hosts().getFirst();
    return hardware.initialHosts() + " x " + (first.capacities().size() - first.ssds());
  }

  @Test
  void seedsThatCiRunsStartUsedOnBothSmallLayouts() {
    assertEquals(
        Set.of("3 x 2", "3 x 3"),
        CI_SEEDS.stream()
            .map(seed -> Plan.of(seed, 1).hardware())
            .filter(Hardware::used)
            .map(UsedStartTest::layout)
            .collect(Collectors.toSet()));
  }

  @ParameterizedTest
  @FieldSource("CI_SEEDS")
  @Tag("extended")
  void failureLeavesTheClientsTheirSpace(long seed) {
    run(seed);
  }

  @ParameterizedTest
  @ValueSource(longs = {0, 3, 5, 6, 10, 11, 16, 17})
  @Tag("slow")
  void failuresInEachLayoutLeaveTheClientsTheirSpace(long seed) {
    run(seed);
  }

  private static void run(long seed) {
    Simulation.Outcome outcome = Simulation.run(Plan.of(seed, 1, /* used= */ true), null);
    if (outcome.violation() != null) {
      fail(outcome.line(), outcome.violation());
    }
  }
}
