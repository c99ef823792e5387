package dev.ashlar.simulation;

import static org.junit.jupiter.api.Assertions.fail;

import dev.ashlar.protocol.Policy;
import java.util.Collections;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Every condition of a disk, on three hosts with an SSD each and no disk to spare. */
@Tag("extended")
class DiskDrillTest {
  @Test
  void withTwoDisksEach() {
    drill(20, 2, "rs-4-2-16k", "mirror-3-16k@ssd");
  }

  @Test
  @Tag("slow")
  void withOneDiskEach() {
    drill(26, 1, "rs-2-1-16k", "mirror-2-16k");
  }

  private static void drill(long seed, int disks, String policy, String other) {
    List<Hardware.Host> hosts =
        IntStream.rangeClosed(1, 3)
            .mapToObj(i -> "s" + i)
            .map(name ->
                new Hardware.Host(name, name, Collections.nCopies(disks + 1, 1L << 30), 1, false))
            .toList();
    Simulation.Outcome outcome =
        Simulation.run(
            new Plan(
                seed,
                3,
                new Hardware(hosts),
                0,
                Stream.of(policy, other).map(Policy::parse).toList(),
                0,
                false,
                List.of(),
                List.of(DiskDrill.Condition.values())),
            Boolean.getBoolean("ashlar.verbose") ? System.out : null);
    if (outcome.violation() != null) {
      fail(outcome.line(), outcome.violation());
    }
  }
}
