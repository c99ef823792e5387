package dev.ashlar.simulation;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assertions.fail;

import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.FieldSource;

/** Tests the runs that start with a used cluster. */
class UsedStartTest {
  /** It has no volume, which would take longer. */
  private static final long CI_SEED = 14;

  private static final List<Long> SLOW_SEEDS = List.of(0L, 3L, 5L, 6L, 8L, 10L, 11L, 16L, 17L);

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
  void fixedSeedsStartUsedAndCoverBothSmallLayouts() {
    List<Hardware> drawn =
        Stream.concat(Stream.of(CI_SEED), SLOW_SEEDS.stream())
            .map(seed -> Plan.of(seed, 1).hardware())
            .toList();
    assertTrue(drawn.stream().allMatch(Hardware::used));
    assertTrue(
        drawn.stream().map(UsedStartTest::layout).toList().containsAll(Set.of("3 x 2", "3 x 3")));
  }

  @Test
  @Tag("extended")
  void failureLeavesTheClientsTheirSpace() {
    run(CI_SEED);
  }

  @ParameterizedTest
  @FieldSource("SLOW_SEEDS")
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
