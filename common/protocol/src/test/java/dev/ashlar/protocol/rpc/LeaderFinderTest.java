package dev.ashlar.protocol.rpc;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

class LeaderFinderTest {
  private final LeaderFinder finder = new LeaderFinder(List.of("a:1", "b:1", "c:1"));

  @Test
  void cyclesThroughMastersWithoutALeader() {
    finder.failed("a:1");
    assertEquals("b:1", finder.current());
    finder.failed("a:1");
    assertEquals("b:1", finder.current(), "another thread went on already");
    finder.failed("b:1");
    finder.failed("c:1");
    assertEquals("a:1", finder.current());
  }

  /** A follower may know only the address that the leader had before. */
  @Test
  void wrongHintDoesNotRetryTheSameMaster() {
    finder.hint("a:1", "gone:1");
    assertEquals("gone:1", finder.current());
    finder.failed("gone:1");
    assertEquals("b:1", finder.current());
  }

  @Test
  void triesMastersThatTheLeaderListed() {
    finder.answered(List.of("c:1", "d:1", "e:1"));
    Set<String> tried = new HashSet<>();
    for (int i = 0; i < finder.size(); i++) {
      tried.add(finder.current());
      finder.failed(finder.current());
    }
    assertEquals(Set.of("a:1", "b:1", "c:1", "d:1", "e:1"), tried);
  }

  @Test
  void leavesACycleOfHints() {
    Set<String> tried = new HashSet<>();
    for (int i = 0; i < 12; i++) {
      String master = finder.current();
      tried.add(master);
      if (!finder.hint(master, master.equals("a:1") ? "b:1" : "a:1")) {
        finder.failed(master);
      }
    }
    assertEquals(Set.of("a:1", "b:1", "c:1"), tried);
  }

  /** Another cluster may get the address of a retired master. */
  @Test
  void forgetsLearnedMastersThatTheLeaderNoLongerLists() {
    finder.hint("a:1", "d:1");
    finder.answered(List.of("d:1", "retired:1"));
    finder.answered(List.of("d:1", "e:1"));
    assertEquals(List.of("a:1", "b:1", "c:1", "d:1", "e:1"), finder.all());
    assertEquals("d:1", finder.current());
  }
}
