package dev.ashlar.master.alert;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class RepeatedActionsTest {
  private static final long MINUTE_NS = 60_000_000_000L;

  private final RepeatedActions actions = new RepeatedActions();
  private final List<String> texts = new ArrayList<>();

  private boolean absorb(String actor, int minute) {
    return actions.absorb(new RepeatedActions.Series(actor, "did %d", "b"), minute * MINUTE_NS);
  }

  private void drain(int minute) {
    actions.drain(minute * MINUTE_NS, 0, event -> texts.add(event.text()));
  }

  @Test
  void seriesCostsAnEventAfterAMinuteAndThenOneAnHour() {
    assertFalse(absorb("a", 0));
    assertFalse(absorb("other", 0));
    for (int minute = 1; minute <= 100; minute++) {
      assertTrue(absorb("a", minute));
      drain(minute);
    }
    drain(121);
    assertEquals(List.of("a did 1 in b", "a did 60 in b", "a did 39 in b"), texts);
    drain(181);
    assertFalse(absorb("a", 182));
  }

  @Test
  void countSurvivesAFullQueue() {
    assertFalse(absorb("a", 0));
    assertTrue(absorb("a", 0));
    actions.drain(MINUTE_NS, 0, _ -> false);
    drain(2);
    assertEquals(List.of("a did 1 in b"), texts);
  }
}
