package dev.ashlar.master.server;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;

import dev.ashlar.master.config.MasterConfig;
import dev.ashlar.master.config.MasterConfig.Peer;
import dev.ashlar.master.health.Problem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.message.MasterReply.Introduced;
import dev.ashlar.protocol.message.MonitorReply.PeerAddresses;
import dev.ashlar.protocol.message.MonitorRequest.AnnounceMaster;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The masters a, b and c, which are registered at the hosts 1, 2 and 3, on a modelled network. */
class PeerDiscoveryTest {
  private static final List<Peer> REGISTERED = List.of(at("a", 1), at("b", 2), at("c", 3));

  private record Running(String name, String group, PeerDiscovery discovery) {}

  @TempDir Path root;
  private final Map<String, Running> running = new TreeMap<>();
  private final Set<String> blocked = new HashSet<>();

  private static Peer at(String name, int host) {
    return new Peer(name, "h" + host + ":7425", "h" + host + ":7420");
  }

  private PeerDiscovery start(String name, int host, Peer... configured) throws IOException {
    return start("group", at(name, host), configured);
  }

  private PeerDiscovery start(String group, Peer self, Peer... configured) throws IOException {
    Path dir = Files.createDirectories(root.resolve(self.name()));
    PeerDiscovery discovery =
        new PeerDiscovery(
            MasterConfig.of(
                self.name(), dir, self.clientAddress(), self.raftAddress(), List.of(configured)),
            group,
            1,
            new PeerDiscovery.PeerClient() {
              @Override
              public Introduced introduce(String address, long incarnation) throws AshlarException {
                Running other = running.get(address);
                if (other == null || blocked.contains(self.name() + address)) {
                  throw new AshlarException(ErrorCode.UNAVAILABLE, "no answer");
                }
                return new Introduced(
                    other.name,
                    1,
                    true,
                    other.group,
                    1,
                    List.of(),
                    "",
                    FeatureLevel.LATEST,
                    0,
                    false,
                    false,
                    null,
                    "",
                    "");
              }

              @Override
              public PeerAddresses announce(String address, AnnounceMaster request) {
                return running.get(address).discovery.answer(request);
              }
            });
    running.put(self.clientAddress(), new Running(self.name(), group, discovery));
    return discovery;
  }

  private void rounds(int count) {
    for (int i = 0; i < count; i++) {
      for (String address : running.keySet()) {
        Running master = running.get(address);
        var _ =
            master.discovery.round(
                7, REGISTERED.stream().filter(peer -> !peer.name().equals(master.name)).toList());
        master.discovery.assess(master.name.equals("a") ? List.of("a", "b", "c") : List.of());
      }
    }
  }

  /** As 'init' and 'join' do, each master names only the first. */
  private PeerDiscovery startAll(int a, int b, int c) throws IOException {
    running.clear();
    start("b", b, at("a", a));
    start("c", c, at("a", a));
    PeerDiscovery first = start("a", a, at("a", a));
    rounds(4);
    return first;
  }

  private static Map<String, String> raft(Peer... peers) {
    Map<String, String> addresses = new TreeMap<>();
    Stream.of(peers).forEach(peer -> addresses.put(peer.name(), peer.raftAddress()));
    return addresses;
  }

  @Test
  void mastersThatAllMovedFindEachOtherAfterARestartWithoutTheFirst() throws IOException {
    startAll(1, 2, 3);
    assertEquals(raft(at("b", 12), at("c", 13)), startAll(11, 12, 13).raftAddresses());
    running.clear();
    assertEquals(raft(at("a", 11), at("c", 13)), start("b", 12, at("a", 11)).raftAddresses());
    assertEquals(raft(at("a", 11), at("b", 12)), start("c", 13, at("a", 11)).raftAddresses());
  }

  @Test
  void mastersMayExchangeTheirAddresses() throws IOException {
    startAll(1, 2, 3);
    assertEquals(raft(at("b", 3), at("c", 2)), startAll(1, 3, 2).raftAddresses());
  }

  @Test
  void learnedAddressReplacesTheConfiguredOneUntilThatChanges() throws IOException {
    startAll(1, 2, 3);
    running.remove("h1:7420");
    start("a", 11);
    rounds(3);
    assertEquals("h11:7425", start("b", 2, at("a", 1)).raftAddresses().get("a"));
    assertEquals("h21:7425", start("b", 2, at("a", 21)).raftAddresses().get("a"));
  }

  @Test
  void neitherACopyNorAnotherClusterTakesAMembersPlace() throws IOException {
    PeerDiscovery a = startAll(1, 2, 3);
    running.remove("h3:7420");
    start("b", 12, at("a", 1));
    start("another", new Peer("c", "h3:9999", "h3:7420"), at("a", 1));
    rounds(3);
    assertEquals(raft(at("b", 2), at("c", 3)), a.raftAddresses());
  }

  @Test
  void leaderWarnsOfFollowersThatCannotReachEachOther() throws IOException {
    PeerDiscovery leader = startAll(1, 2, 3);
    blocked.add("bh3:7420");
    rounds(2);
    assertEquals(List.of(), codes(leader));
    rounds(PeerDiscovery.ROUNDS_TO_WARN);
    assertEquals(List.of("MASTER_PEER_UNKNOWN"), codes(leader));
    blocked.clear();
    rounds(3);
    assertEquals(List.of(), codes(leader));
  }

  @Test
  void leaderWarnsOfAMasterThatCannotStoreTheAddresses() throws IOException {
    Files.createDirectories(root.resolve("b/peers.new"));
    PeerDiscovery leader = startAll(1, 2, 3);
    rounds(PeerDiscovery.ROUNDS_TO_WARN);
    assertEquals(List.of("MASTER_PEER_UNKNOWN", "MASTER_PEER_UNKNOWN"), codes(leader));
  }

  private static List<String> codes(PeerDiscovery leader) {
    return leader.healthReasons().stream().map(Problem::code).toList();
  }

  @Test
  void fileOfRelease060IsReadAndADamagedOneIsIgnored() throws IOException {
    PeerFile expected =
        new PeerFile(
            7,
            List.of(
                new PeerFile.Entry(at("a", 11), at("a", 1)), new PeerFile.Entry(at("c", 3), null)));
    byte[] stored =
        HexFormat.of()
            .parseHex(
                "142ba8d8410e0229140161086831313a37343235086831313a37343230011201610768313a373432350768313a37343230141201630768333a373432350768333a3734323000");
    Files.write(root.resolve("peers"), stored);
    assertEquals(expected, PeerFile.read(root));
    stored[stored.length / 2]++;
    Files.write(root.resolve("peers"), stored);
    assertNull(PeerFile.read(root));
  }
}
