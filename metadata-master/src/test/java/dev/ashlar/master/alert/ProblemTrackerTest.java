package dev.ashlar.master.alert;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.state.AlertTables;
import dev.ashlar.protocol.internal.Event;
import dev.ashlar.protocol.message.HealthReason;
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

  private HealthReason down(String server) {
    return HealthReason.warn(
        "SERVER_DOWN",
        "Server " + server + " (10.0.0.1:1) has sent no heartbeat for " + seconds + " s",
        "");
  }

  private void report(List<HealthReason> reasons) {
    seconds += 10;
    for (Event event :
        tracker.observe(
            reasons,
            List.copyOf(open),
            word -> word.startsWith("host"),
            seconds * 1_000_000_000,
            0)) {
      sent.add(event.kind() + " " + event.subject());
      if (!open.removeIf(problem -> problem.subject().equals(event.subject()))) {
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
  void failingJobsAreToldApartByTheirItem() {
    for (int i = 0; i < 4; i++) {
      report(
          List.of(
              HealthReason.warn("JOB_FAILING", "/a: error " + i, ""),
              HealthReason.warn("JOB_FAILING", "/b: error", "")));
    }
    assertEquals(List.of("PROBLEM /a", "PROBLEM /b"), sent);
  }

  @Test
  void manyWarningsLeaveRoomForAnError() {
    List<HealthReason> reasons = new ArrayList<>();
    IntStream.range(0, 500).forEach(i -> reasons.add(down("host" + i)));
    reasons.add(HealthReason.error("DATA_LOST", "Too few blocks", ""));
    report(reasons);
    report(reasons);
    assertTrue(open.size() <= AlertTables.MAX_OPEN_PROBLEMS);
    assertEquals("DATA_LOST", open.getLast().code());
  }
}
