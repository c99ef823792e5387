package dev.ashlar.simulation;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.FileReader;
import dev.ashlar.client.FileWriter;
import dev.ashlar.client.StageOptions;
import dev.ashlar.client.internal.session.LeaderSearch;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.internal.health.HealthReason;
import dev.ashlar.protocol.message.Attr;
import java.nio.ByteBuffer;
import java.util.Collections;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Connections that fail in one direction, between each pair of roles. Host N has the master mN and
 * the chunk server sN, as far as they exist. Port 1 is for clients, and port 2 for Raft.
 */
@Tag("extended")
class FirewallTest {
  private static final long SECOND = 1_000_000_000L;
  private static final String CLIENT = "audit";
  private static final byte[] CONTENT = Content.of(1, 200_000);

  private final Scheduler scheduler =
      new Scheduler(new Trace(Boolean.getBoolean("ashlar.verbose") ? System.out : null));
  private final ErrorLogDetector errors = new ErrorLogDetector(scheduler);
  private Cluster cluster;
  private AuditClient client;
  private int files;

  @AfterEach
  void end() {
    cluster.machines().forEach(machine -> machine.crash(false, -1));
    client.end();
    scheduler.drain();
    errors.close();
  }

  @ParameterizedTest
  @CsvSource({"3, 3, false", "3, 3, true", "5, 5, false"})
  void leaderBehindAFirewallHandsOverOnce(int masters, int servers, boolean sparesOldConnections) {
    start(masters, servers);
    closeHost(1, sparesOldConnections);

    assertHandsOver();
    assertServes();
    assertLeaderStays();
    assertReports(sparesOldConnections ? "PORT_BLOCKED" : "MASTER_DOWN", "incoming", "master m1");
    assertReports("SERVER_UNREACHABLE", "incoming TCP connections to port 1", "server s1");
    assertHeals();
  }

  @Test
  void masterHostWithoutAServerHandsOver() {
    start(5, 3);
    lead("m5");
    closeHost(5, false);

    assertHandsOver();
    assertServes();
    assertLeaderStays();
    assertReports("MASTER_DOWN", "m5 runs", "Raft port 2");
  }

  @Test
  void otherMastersDecideIfEachHostReachesOneServer() {
    start(3, 2);
    closeHost(1, false);

    assertHandsOver();
    assertLeaderStays();
  }

  @Test
  void masterWithAClosedClientPortHandsOverAgainAfterEachElection() {
    start(3, 3);
    close("m1:1", false, others(1));
    for (int election = 0; election < 3; election++) {
      lead("m1");
      assertHandsOver();
      assertServes();
    }
    assertLeaderStays();
    assertReports("PORT_BLOCKED", "master m2, master m3 to port 1 of master m1", "incoming");
    assertHeals();
  }

  @Test
  void closedRaftPortMovesNoLeaderAndIsNamedOnAFollower() {
    start(3, 3);
    close("m1:2", false, others(1));
    assertLeaderStays();
    assertServes();

    cluster.clearFaults();
    close("m2:2", false, others(2));
    assertLeaderStays();
    assertServes();
    assertReports("MASTER_DOWN", "m2 runs", "incoming TCP connections to port 2");
  }

  @Test
  void closedRaftPortsOfAllMastersAreNamedToClients() {
    start(3, 3);
    IntStream.rangeClosed(1, 3).forEach(i -> close("m" + i + ":2", false, others(i)));
    pass(10);

    assertTrue(remedyOf(failure((fs, _) -> fs.admin().health())).contains("Raft port"));
  }

  @Test
  void leaderThatCannotReachTheServersHandsOver() {
    start(3, 3);
    List.of("s2:1", "s3:1").forEach(port -> close(port, false, List.of("m1")));

    assertHandsOver();
    assertServes();
    assertLeaderStays();
    assertReports("PORT_BLOCKED", "from master m1 to port 1 of server s2", "outgoing");
  }

  @Test
  void leaderThatOneServerCannotReachHandsOver() {
    start(3, 3);
    close("m1:1", false, List.of("s2"));

    assertHandsOver();
    assertLeaderStays();
    assertReports("PORT_BLOCKED", "from server s2 to port 1 of master m1");
    assertFalse(health().toString().contains("SERVER_DOWN"));
  }

  @Test
  void serverThatReachesNoMasterIsNotCalledGone() {
    start(3, 3);
    IntStream.rangeClosed(1, 3).forEach(i -> close("m" + i + ":1", false, List.of("s2")));

    assertLeaderStays();
    assertServes();
    assertReports("SERVER_DOWN", "s2 runs", "port 1 of the leader", "outgoing");
  }

  @Test
  void leadershipDoesNotCircleIfEachMasterMissesAServer() {
    start(3, 3);
    IntStream.rangeClosed(1, 3)
        .forEach(i -> close("m" + i + ":1", false, List.of("s" + (i % 3 + 1))));

    assertLeaderStays();
    assertServes();
  }

  @Test
  void leaderStaysIfAllServersAreDown() {
    start(3, 3);
    cluster.servers().forEach(server -> server.crash(true, -1));

    assertLeaderStays();
    assertFalse(health().toString().contains("firewall"), health()::toString);
  }

  @Test
  void followerWithoutAWayToAnotherIsNamed() {
    start(3, 3);
    close("m3:1", false, List.of("m2"));

    assertLeaderStays();
    assertReports("PORT_BLOCKED", "from master m2 to port 1 of master m3");
  }

  @Test
  void successorThatCannotWinIsTriedEverMoreRarely() {
    start(3, 3);
    close("m1:1", false, List.of("s2"));
    close("m3:1", false, List.of("s2"));
    List.of("m1:2", "m3:2").forEach(port -> close(port, false, List.of("m2")));
    long term = term();

    pass(600);

    assertTrue(term() - term < 25, () -> (term() - term) + " terms");
    assertServes();
  }

  @Test
  void clientThatCannotReachTheLeaderIsToldItsPort() {
    start(3, 3);
    close("m1:1", false, List.of(CLIENT));

    AshlarException failure = failure((fs, _) -> fs.admin().health());

    assertTrue(failure.getMessage().contains("have a leader at m1:1"), failure::getMessage);
    assertTrue(remedyOf(failure).contains("port 1"));
  }

  @Test
  void clientThatCannotReachAServerReadsAndIsToldWhyItCannotWrite() {
    start(3, 3);
    close("s2:1", false, List.of(CLIENT));

    assertNotNull(client.runJob((fs, _) -> read(fs, "f0"), 60 * SECOND));
    AshlarException failure = failure((fs, _) -> put(fs));
    assertTrue(
        failure.getMessage().matches(".*No connection to s2:1.*firewall.*"), failure::getMessage);
  }

  @Test
  void rebuildThatLacksItsSourcesNamesThePortAndEndsOnceItIsOpen() {
    start(3, 3);
    IntStream.range(0, 8).forEach(_ -> assertServes());
    close("s2:1", false, List.of("s1"));
    cluster.destroyDisk(cluster.servers().getFirst().slots().getFirst());

    assertLeaderStays();
    assertServes();
    assertReports("SERVER_PARTLY_REACHABLE", "from s1", "port 1");
    assertReports("REBUILD_STALLED", "No connection to s2:1");

    assertHeals();
    pass(120);
    assertEquals(
        0, client.runJob((fs, _) -> fs.admin().status(), SECOND).redundancy().missingBlocks());
  }

  /** Starts a cluster that has a file, and in which m1 leads. */
  private void start(int masters, int servers) {
    List<Hardware.Host> hosts =
        IntStream.rangeClosed(1, servers)
            .mapToObj(i -> "s" + i)
            .map(name ->
                new Hardware.Host(
                    name, name, Collections.nCopies(servers == 2 ? 3 : 2, 1L << 30), 0, false))
            .toList();
    Plan plan =
        new Plan(
            20,
            masters,
            new Hardware(hosts),
            0,
            List.of(Policy.parse("rs-4-2-16k")),
            0,
            false,
            List.of(),
            List.of());
    cluster = new Cluster(plan, scheduler, new Model(), new Workload.Counts());
    client = new AuditClient(cluster, scheduler);
    cluster.start();
    pass(20);
    lead("m1");
    assertServes();
    pass(12);
  }

  private void pass(int seconds) {
    scheduler.runUntil(scheduler.nowNs() + seconds * SECOND);
  }

  private String leader() {
    return cluster.leader() == null ? "" : cluster.leader().name();
  }

  private long term() {
    return cluster.masters().stream()
        .filter(MasterMachine::leads)
        .mapToLong(master -> master.raft().term())
        .max()
        .orElseThrow();
  }

  private void lead(String master) {
    if (!leader().equals(master)) {
      cluster.leader().raft().transfer(master);
      pass(2);
    }
    assertEquals(master, leader());
  }

  /** The machines that are not on this host. */
  private List<String> others(int host) {
    return Stream.concat(Stream.of(CLIENT), cluster.machines().stream().map(Machine::name))
        .filter(name -> !name.matches("[ms]" + host))
        .toList();
  }

  private void closeHost(int host, boolean sparesOldConnections) {
    for (String port : List.of("m%d:1", "m%d:2", "s%d:1")) {
      close(port.formatted(host), sparesOldConnections, others(host));
    }
  }

  /** The client stands for a command that has just started, so it never has an old connection. */
  private void close(String address, boolean sparesOldConnections, List<String> sources) {
    sources.forEach(from ->
        cluster.network().firewall(from, address, sparesOldConnections && !from.equals(CLIENT)));
  }

  private void assertHandsOver() {
    String old = leader();
    for (int second = 0; second < 30 && List.of(old, "").contains(leader()); second++) {
      pass(1);
    }
    assertNotEquals(old, leader());
    assertNotEquals("", leader());
  }

  private void assertLeaderStays() {
    long term = term();
    pass(120);
    assertEquals(term, term());
  }

  private void assertServes() {
    assertNotNull(client.runJob((fs, _) -> read(fs, put(fs)) && read(fs, "f0"), 60 * SECOND));
  }

  private void assertHeals() {
    cluster.clearFaults();
    pass(30);
    assertFalse(health().toString().contains("firewall"), health()::toString);
  }

  /** Also checks that no remedy gives up a process, since all of them run. */
  private void assertReports(String code, String... texts) {
    List<HealthReason> reasons = health();
    assertTrue(
        reasons.stream()
            .filter(reason -> reason.code().equals(code))
            .anyMatch(reason -> Stream.of(texts).allMatch(reason.toString()::contains)),
        reasons::toString);
    assertFalse(
        reasons.toString().matches(".*(ashlar leave|remove|replace|Start it).*"),
        reasons::toString);
  }

  private List<HealthReason> health() {
    return client.runJob((fs, _) -> fs.admin().health(), 60 * SECOND).reasons();
  }

  private AshlarException failure(AuditClient.Job<?> job) {
    AshlarException failure =
        client.runJob(
            (fs, world) -> {
              try {
                var _ = job.run(fs, world);
                return null;
              } catch (AshlarException e) {
                return e;
              }
            },
            600 * SECOND);
    assertNotNull(failure);
    return failure;
  }

  private static String remedyOf(AshlarException failure) {
    return LeaderSearch.Diagnosis.of(failure).map(LeaderSearch.Diagnosis::remedy).orElse("");
  }

  private String put(AshlarFileSystem fs) throws AshlarException {
    String name = "f" + files++;
    try (FileWriter writer = fs.stage(Attr.ROOT, name, StageOptions.DEFAULT)) {
      var _ = writer.write(ByteBuffer.wrap(CONTENT));
      var _ = writer.commit();
    }
    return name;
  }

  private static boolean read(AshlarFileSystem fs, String name) throws AshlarException {
    try (FileReader reader = fs.reader("/" + name)) {
      ByteBuffer content = ByteBuffer.allocate(CONTENT.length);
      var _ = reader.read(0, content);
      assertArrayEquals(CONTENT, content.array());
    }
    return true;
  }
}
