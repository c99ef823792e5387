package dev.ashlar.master.alert;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.master.health.Problem;
import dev.ashlar.protocol.internal.event.Event;
import dev.ashlar.protocol.internal.health.HealthCode;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Health reports come every ten seconds. */
final class ProblemTrackerTest {
  private final List<Event> open = new ArrayList<>();
  private final List<String> sent = new ArrayList<>();
  private ProblemTracker tracker = new ProblemTracker(0);
  private long seconds;

  private Problem down(String server) {
    return Problem.of(
            HealthCode.SERVER_DOWN,
            "Server " + server + " (10.0.0.1:1) has sent no heartbeat for " + seconds + " s",
            "")
        .about(server);
  }

  private void report(List<Problem> reasons) {
    seconds += 10;
    for (Event event : tracker.observe(reasons, List.copyOf(open), seconds * 1_000_000_000, 0)) {

      sent.add(event.kind() + " " + event.subject());
      open.removeIf(problem -> problem.subject().equals(event.subject()));
      if (event.kind() == Event.Kind.PROBLEM) {
        open.add(event);
      }
    }
  }

  private void run(int reports, String... serversDown) {
    for (int i = 0; i < reports; i++) {
      report(Stream.of(serversDown).map(this::down).toList());
    }
  }

  @Test
  void eachSubjectIsOneProblemWhileItsFiguresChange() {
    run(5, "host1");
    run(5, "host1", "host2");
    run(5, "host2");
    assertEquals(List.of("PROBLEM host1", "PROBLEM host2", "RECOVERY host1"), sent);
  }

  @Test
  void problemIsRepeatedWhenItsDamageDoubles() {
    List<Long> reported = new ArrayList<>();
    for (long chunks : new long[] {2, 2, 3, 1, 49, 97, 98}) {
      report(List.of(Problem.of(HealthCode.DATA_LOST, "", "").counting(chunks)));
      open.forEach(problem -> reported.add(problem.count()));
      if (chunks == 49) {
        tracker = new ProblemTracker(seconds * 1_000_000_000);
      }
    }
    assertEquals(List.of(2L, 2L, 2L, 49L, 49L, 98L), reported);
    assertEquals(3, sent.size());
  }

  @Test
  void singleSightingIsNoProblem() {
    run(1, "host1");
    run(10);
    run(1, "host1");
    assertEquals(List.of(), sent);
  }

  @Test
  void flappingIsDampedAndStillEnds() {
    for (int i = 0; i < 100; i++) {
      run(3, "host1");
      run(6);
    }
    assertEquals(List.of("PROBLEM host1", "RECOVERY host1", "PROBLEM host1"), sent);
    run(12);
    assertEquals(4, sent.size());
  }

  @Test
  void newLeaderTakesItsTimeToFindAProblemAgain() {
    run(2, "host1", "host2");
    tracker = new ProblemTracker(seconds * 1_000_000_000);
    run(8);
    run(8, "host1");
    assertEquals(List.of("PROBLEM host1", "PROBLEM host2", "RECOVERY host2"), sent);
  }

  @Test
  void floodOfOneCodeHidesNoOther() {
    List<Problem> reasons = new ArrayList<>();
    IntStream.range(0, 5_000)
        .forEach(i ->
            reasons.add(Problem.of(HealthCode.SCHEDULE_OVERDUE, "", "").about("/tenant/" + i)));
    report(reasons);
    report(reasons);
    reasons.add(down("host1"));
    report(reasons);
    report(reasons);
    assertEquals(ProblemTracker.MAX_PER_CODE + 1, open.size());
    assertEquals("SERVER_DOWN", open.getLast().code());
  }
}
