package dev.ashlar.master.health;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.HealthReport.Tolerance;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Each argument is the number of a host. */
final class MasterToleranceTest {
  private static final Tolerance DATA = new Tolerance(2, 1, 1, 0);

  /** One letter for each host. */
  private String domains = "abcd";

  private MasterTolerance cluster(int hosts, String network, int... masters) {
    List<ClusterStatus.Master> members =
        IntStream.range(0, masters.length)
            .mapToObj(i ->
                new ClusterStatus.Master(
                    "m" + i,
                    network + Math.abs(masters[i]) + ":" + i,
                    "",
                    false,
                    masters[i] > 0,
                    0))
            .toList();
    List<ClusterStatus.Server> servers =
        IntStream.rangeClosed(1, hosts)
            .mapToObj(i ->
                new ClusterStatus.Server(
                    "s" + i, network + i + ":9", domains.substring(i - 1, i), "up", 0, 1))
            .toList();
    return new MasterTolerance(
        new ClusterStatus(
            1, "", "", "", 1, members, servers, List.of(), List.of(), null, null, 0, 0, 0),
        servers.stream()
            .collect(Collectors.toMap(ClusterStatus.Server::name, ClusterStatus.Server::name)));
  }

  private static void assertVerdict(int hostsMayFail, boolean warns, MasterTolerance cluster) {
    Tolerance figures = cluster.limit(DATA);
    assertEquals(
        List.of(hostsMayFail, hostsMayFail, warns),
        List.of(figures.hosts(), figures.domains(), !cluster.reasons().isEmpty()));
  }

  @Test
  void threeHostsNeedThreeMastersApart() {
    assertVerdict(1, false, cluster(3, "10.0.0.", 1, 2, 3));
    assertVerdict(0, true, cluster(3, "10.0.0.", 1));
    assertVerdict(0, true, cluster(3, "10.0.0.", 1, 2));
    assertVerdict(0, true, cluster(3, "10.0.0.", 1, 1, 2));
    assertVerdict(0, true, cluster(4, "10.0.0.", 1, 1, 2, 3));
  }

  @Test
  void absentMasterLowersTheFigureAndHasItsOwnWarning() {
    assertVerdict(0, false, cluster(3, "10.0.0.", 1, 2, -3));
  }

  @Test
  void fewHostsAllowNoMoreButTwoMastersAreWorseThanOne() {
    assertVerdict(0, false, cluster(2, "10.0.0.", 1));
    assertVerdict(0, true, cluster(2, "10.0.0.", 1, 2));
  }

  @Test
  void threeDomainsNeedThreeMastersApart() {
    domains = "aabc";
    String remedy = cluster(4, "10.0.0.", 3, 1, 2).reasons().getFirst().remedy();
    assertTrue(remedy.contains("'ashlar masters replace m1 "), remedy);
    assertVerdict(1, false, cluster(4, "10.0.0.", 1, 3, 4));
    assertEquals(List.of(), cluster(3, "10.0.0.", 1, 2, 3).reasons(), "two domains allow no more");
  }

  @Test
  void trialClusterCountsProcesses() {
    assertVerdict(1, false, cluster(1, "127.0.0.", 1));
    assertVerdict(1, false, cluster(3, "127.0.0.", 1, 1, 1));
  }
}
