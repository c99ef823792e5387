package dev.ashlar.master.leader;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.protocol.message.MonitorReply.Link;
import dev.ashlar.protocol.message.MonitorReply.Links;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class SuccessorChoiceTest {
  private final SuccessorChoice choice = new SuccessorChoice();
  private long nowNs;

  /** Each character is a server, and x marks one that cannot connect. */
  private static Links links(String master, boolean fit, String servers) {
    return new Links(
        master,
        master + ":1",
        fit,
        IntStream.range(0, servers.length())
            .mapToObj(i ->
                new Link(
                    false,
                    "s" + i,
                    "s" + i + ":1",
                    true,
                    "",
                    servers.charAt(i) == 'x' ? "timed out" : ""))
            .toList());
  }

  private String round(String own, Links... followers) {
    nowNs += LinkWatch.INTERVAL.toNanos();
    return choice.observe(links("m1", true, own), List.of(followers), nowNs).orElse("");
  }

  /** The rounds, counted from 1, in which the leader hands over. */
  private List<Integer> attempts(int rounds, String own, Links... followers) {
    return IntStream.rangeClosed(1, rounds)
        .filter(_ -> !round(own, followers).isEmpty())
        .boxed()
        .toList();
  }

  @Test
  void bestConnectedFollowerTakesOverInTheThirdRound() {
    Links[] followers = {links("m2", true, "..x"), links("m3", true, "...")};
    assertEquals(List.of(), attempts(2, ".xx", followers));
    assertEquals("m3", round(".xx", followers));
  }

  @Test
  void onlyMasterAndEqualFollowersChangeNothing() {
    assertEquals(List.of(), attempts(10, "xxx"));
    assertEquals(List.of(), attempts(10, "x..", links("m2", true, ".x.")));
  }

  @Test
  void followerThatWouldHandBackForItsDiskIsNotChosen() {
    assertEquals(List.of(), attempts(10, ".xx", links("m2", false, "...")));
  }

  @Test
  void serversThatRestartInTurnChangeNothing() {
    for (String own : List.of("x..", "x..", ".x.", ".x.", "..x", "..x")) {
      assertEquals("", round(own, links("m2", true, "...")));
    }
  }

  @Test
  void serverThatReturnsBetweenTwoSurveysChangesNothing() {
    assertEquals(List.of(), attempts(10, "x..", links("m2", true, "x..")));
    assertEquals("", round("x..", links("m2", true, "...")));
  }

  @Test
  void attemptsWithOneSuccessorBecomeRarer() {
    assertEquals(List.of(3, 6, 12, 24, 48), attempts(50, ".xx", links("m2", true, "...")));
  }
}
