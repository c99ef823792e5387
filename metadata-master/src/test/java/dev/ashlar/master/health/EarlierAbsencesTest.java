package dev.ashlar.master.health;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.protocol.internal.event.Event;
import dev.ashlar.protocol.internal.health.HealthCode;
import dev.ashlar.protocol.message.ClusterStatus.Server;
import java.util.List;
import org.junit.jupiter.api.Test;

final class EarlierAbsencesTest {
  private static final List<Server> UNREPORTED =
      List.of(new Server("s1", "s1:1", "s1", "suspect", 12_000, 1));

  private static Problem down(String server) {
    return Problem.of(HealthCode.SERVER_DOWN, "no heartbeat for 12 s", "Start it").about(server);
  }

  @Test
  void newLeaderDoesNotCallAnOldAbsenceRecent() {
    List<Event> open =
        List.of(
            Event.problem(0, down("s2").reason(), "s2"),
            Event.problem(86_400_500, down("s1").reason(), "s1"));
    String sinceElection =
        "Server s1 (s1:1) has sent no heartbeat since the leader was elected 12 s ago";
    assertEquals(
        sinceElection + "; its absence was first reported at 1970-01-02T00:00:00Z",
        new EarlierAbsences(UNREPORTED, open).explain(down("s1")).message());
    assertEquals(
        sinceElection, new EarlierAbsences(UNREPORTED, List.of()).explain(down("s1")).message());
  }

  @Test
  void serverThatThisLeaderHasHeardKeepsItsMessage() {
    assertEquals(down("s2"), new EarlierAbsences(UNREPORTED, List.of()).explain(down("s2")));
  }
}
