package dev.ashlar.client.internal.session;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.List;
import org.junit.jupiter.api.Test;

class MasterRingTest {
  private final MasterRing ring = new MasterRing(List.of("a:1", "b:1", "c:1"));

  @Test
  void goesRoundWithoutALeader() {
    ring.failed("a:1");
    assertEquals("b:1", ring.current());
    ring.failed("a:1");
    assertEquals("b:1", ring.current(), "another thread went on already");
    ring.failed("b:1");
    ring.failed("c:1");
    assertEquals("a:1", ring.current());
  }

  /** A follower may know only the address that the leader had before. */
  @Test
  void aWrongHintIsNoReasonToAskTheSameMasterAgain() {
    ring.hint("a:1", "gone:1");
    assertEquals("gone:1", ring.current());
    ring.failed("gone:1");
    assertEquals("b:1", ring.current());
  }
}
