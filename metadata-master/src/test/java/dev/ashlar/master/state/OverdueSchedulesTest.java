package dev.ashlar.master.state;

import static dev.ashlar.master.state.StateFixture.done;
import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.master.health.OverdueSchedules;
import dev.ashlar.master.health.Problem;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.TreeCommand;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;

class OverdueSchedulesTest {
  private final OverdueSchedules check = new OverdueSchedules();

  private List<String> reasonsAt(StateFixture w, String time) {
    long ms = Instant.parse("2020-01-01T" + time + ":00Z").toEpochMilli();
    return w.tables(t -> check.reasons(t, ms, ms * 1_000_000)).stream()
        .map(Problem::message)
        .toList();
  }

  @Test
  void namesAScheduleUntilItHasASnapshotOfThePresent() {
    try (StateFixture w = new StateFixture(new MemoryStore(), "rs-2-1")) {
      w.open(StateFixture.CLIENT);
      long d = w.mkdir(Attr.ROOT, "d");
      done(w.ask(new TreeCommand.SetSchedule(d, "", 3_600_000, 24)));
      for (String name : List.of("auto-20200101-100000", "auto-20200801-000000", "manual")) {
        w.ask(new TreeCommand.CreateSnapshot(d, name, 1, false, 0));
      }
      assertEquals(List.of(), reasonsAt(w, "10:58"));
      assertEquals(List.of(), reasonsAt(w, "11:00"));
      assertEquals(List.of(), reasonsAt(w, "11:02"));
      assertEquals(List.of("The scheduled snapshot of /d is overdue"), reasonsAt(w, "11:03"));
      w.ask(new TreeCommand.CreateSnapshot(d, "auto-20200101-110000", 1, false, 0));
      assertEquals(List.of(), reasonsAt(w, "11:04"));
    }
  }
}
