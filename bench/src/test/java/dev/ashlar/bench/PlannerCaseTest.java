package dev.ashlar.bench;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.Policy;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Runs the planner benchmark on a small cluster that grows. */
@Tag("extended")
class PlannerCaseTest {
  @Test
  void growthEvensOutUsageWithLittleMovement() throws AshlarException {
    List<Result> results = new ArrayList<>();
    PlannerCase.run(20, Policy.parse("rs-6-3"), results::add);
    List<Result> growth = results.stream().filter(r -> r.name().contains("+")).toList();
    assertEquals(6, growth.size());
    for (Result result : growth) {
      assertTrue(result.figure("fullest/mean") <= 1.10, result::text);
      assertTrue(result.figure("moved/minimum") <= 1.3, result::text);
    }
  }
}
