package dev.ashlar.simulation;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Tests the hardware and fault plans that are generated from seeds. */
class PlanTest {
  @Test
  void seedsCoverOneToFiveHostsAndEveryKindOfFault() {
    List<Plan> plans = IntStream.range(0, 50).mapToObj(seed -> Plan.of(seed, 3)).toList();
    assertTrue(
        plans.stream()
            .map(plan -> plan.hardware().initialHosts())
            .toList()
            .containsAll(List.of(1, 2, 3, 4, 5)));
    assertEquals(
        Set.of(Fault.Kind.values()),
        plans.stream()
            .flatMap(plan -> plan.faults().stream())
            .map(Fault::kind)
            .collect(Collectors.toSet()));
  }

  /** Checks the kinds of fault that can target any machine. */
  @Test
  void everyMachineIsHit() {
    Plan plan = Plan.of(1, 1_000);
    Scheduler scheduler = new Scheduler(new Trace(null));
    Cluster cluster = new Cluster(plan, scheduler, new Model(), new Workload.Counts());
    Set<Integer> all =
        IntStream.range(0, cluster.machines().size())
            .boxed()
            .collect(Collectors.toCollection(TreeSet::new));
    for (Fault.Kind kind :
        Set.of(Fault.Kind.KILL, Fault.Kind.PAUSE, Fault.Kind.CLOCK_JUMP, Fault.Kind.CUT_PAIR)) {
      Set<Integer> hit =
          plan.faults().stream()
              .filter(f -> f.kind() == kind)
              .map(Fault::target)
              .collect(Collectors.toCollection(TreeSet::new));
      assertEquals(all, hit, kind::toString);
    }
  }
}
