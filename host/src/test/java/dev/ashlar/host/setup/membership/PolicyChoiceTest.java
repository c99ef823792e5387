package dev.ashlar.host.setup.membership;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The default policy for a layout, which is written as the number of disks on each host. */
class PolicyChoiceTest {
  private static List<Integer> layout(String text) {
    return Stream.of(text.split(" ", -1)).map(Integer::valueOf).toList();
  }

  @ParameterizedTest
  @CsvSource({
    "1, mirror-1",
    "2, mirror-2",
    "6, rs-4-2",
    "2 2, rs-2-2",
    "1 1 1, mirror-3",
    "2 2 2, rs-4-2",
    "6 1 1, rs-2-2",
    "1 1 1 1, rs-2-2",
    "1 1 1 1 1 1, rs-4-2"
  })
  void policyFitsTheDisksAndSurvivesOneOfThreeHosts(String disks, String policy) {
    assertEquals(policy, PolicyChoice.of(layout(disks)));
  }

  @ParameterizedTest
  @CsvSource({
    "rs-2-2, 2 2, 2 2 2, rs-4-2",
    "mirror-2, 2 2, 2 2 2, rs-4-2",
    "mirror-3, 2 2 2, 2 2 3, mirror-3",
    "mirror-2, 2 2 2, 2 2 2 2, mirror-2"
  })
  void growthReplacesOnlyAPolicyThatWasChosenAutomatically(
      String present, String before, String now, String next) {
    assertEquals(next, PolicyChoice.after(present, layout(before), layout(now)));
  }
}
