package dev.ashlar.master.server;

import dev.ashlar.master.config.MasterConfig;
import dev.ashlar.master.config.MasterConfig.Peer;
import dev.ashlar.master.health.Problem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.internal.health.HealthCode;
import dev.ashlar.protocol.message.MasterReply.Introduced;
import dev.ashlar.protocol.message.MonitorReply.PeerAddresses;
import dev.ashlar.protocol.message.MonitorRequest.AnnounceMaster;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Finds the other members after their addresses have changed, also without a leader.
 *
 * <p>In each round, a member announces itself to the others. If one is silent, it tries the
 * addresses in --peers, the announced ones, and those that the others know. It takes a new address
 * only from the master that answers there, and only while the old one is silent. So a copy of a
 * master's directory cannot displace the running original.
 *
 * <p>One thread runs the rounds. Any thread may answer.
 */
final class PeerDiscovery {
  static final Duration INTERVAL = Duration.ofSeconds(2);

  /** A master that restarts is missed by the others for fewer rounds than this. */
  static final int ROUNDS_TO_WARN = 8;

  private static final int MAX_CANDIDATES = 32;
  private static final Logger LOG = LoggerFactory.getLogger(PeerDiscovery.class);

  interface PeerClient {
    Introduced introduce(String address, long incarnation) throws AshlarException;

    PeerAddresses announce(String address, AnnounceMaster self) throws AshlarException;
  }

  private final MasterConfig config;
  private final String group;
  private final long incarnation;
  private final PeerClient client;
  private final Map<String, Peer> known = new ConcurrentHashMap<>();
  private final Map<String, String> raftAddresses = new ConcurrentHashMap<>();
  private final Map<String, AnnounceMaster> announced = new ConcurrentHashMap<>();
  private volatile Set<String> members = Set.of();
  private volatile Map<String, Integer> roundsByProblem = Map.of();
  private List<String> missing = List.of();
  private @Nullable PeerFile stored;

  PeerDiscovery(MasterConfig config, String group, long incarnation, PeerClient client) {
    this.config = config;
    this.group = group;
    this.incarnation = incarnation;
    this.client = client;
    PeerFile.othersOf(config).values().forEach(this::learn);
  }

  /** The Raft addresses of other masters, by name. The map follows their changes. */
  Map<String, String> raftAddresses() {
    return raftAddresses;
  }

  PeerAddresses answer(AnnounceMaster other) {
    if (other.group().equals(group) && members.contains(other.name())) {
      announced.put(other.name(), other);
    }
    return new PeerAddresses(
        group,
        config.name(),
        config.raftAddress(),
        config.clientAddress(),
        members.stream()
            .map(known::get)
            .filter(Objects::nonNull)
            .map(Peer::clientAddress)
            .toList());
  }

  /**
   * Contacts the other members, and stores their addresses.
   *
   * @param registered their addresses in this master's metadata, which may be empty
   * @return those that have answered, with the addresses that they give themselves
   */
  List<Peer> round(long cluster, List<Peer> registered) {
    Set<String> silent = new TreeSet<>();
    registered.forEach(peer -> silent.add(peer.name()));
    members = Set.copyOf(silent);
    announced.keySet().retainAll(members);
    List<Peer> answered = new ArrayList<>();
    Deque<String> candidates = new ArrayDeque<>();
    config.others().forEach(peer -> candidates.add(peer.clientAddress()));
    announced.values().forEach(other -> candidates.add(other.clientAddress()));
    Set<String> tried = new HashSet<>(Set.of(config.clientAddress(), ""));
    for (Peer member : registered) {
      Peer peer = known.getOrDefault(member.name(), member);
      PeerAddresses reply = peer.clientAddress().isEmpty() ? null : ask(peer.clientAddress());
      if (reply == null) {
        tried.add(peer.clientAddress());
      } else if (reply.name().equals(peer.name())) {
        silent.remove(peer.name());
        tried.add(peer.clientAddress());
        learn(peer);
        answered.add(peerOf(reply));
        candidates.addAll(reply.others());
      } else {
        candidates.add(peer.clientAddress());
      }
    }
    while (!silent.isEmpty() && !candidates.isEmpty() && tried.size() < MAX_CANDIDATES) {
      String address = candidates.remove();
      PeerAddresses reply = tried.add(address) ? ask(address) : null;
      if (reply != null) {
        candidates.addAll(reply.others());
        if (!reply.raftAddress().isEmpty() && silent.remove(reply.name())) {
          LOG.info("Master {} has moved to {}", reply.name(), address);
          learn(new Peer(reply.name(), reply.raftAddress(), address));
          answered.add(peerOf(reply));
        }
      }
    }
    missing = List.copyOf(store(cluster) ? silent : members);
    return answered;
  }

  /** Returns null unless a master of this group answers. */
  private @Nullable PeerAddresses ask(String address) {
    try {
      Introduced other = client.introduce(address, incarnation);
      if (!other.raftGroup().equals(group)) {
        return null;
      }
      return client.announce(
          address, new AnnounceMaster(group, config.name(), config.clientAddress(), missing));
    } catch (AshlarException e) {
      return null;
    }
  }

  private static Peer peerOf(PeerAddresses reply) {
    return new Peer(reply.name(), reply.raftAddress(), reply.clientAddress());
  }

  private void learn(Peer peer) {
    known.put(peer.name(), peer);
    raftAddresses.put(peer.name(), peer.raftAddress());
  }

  private boolean store(long cluster) {
    PeerFile present =
        PeerFile.of(
            cluster,
            config,
            members.stream()
                .sorted()
                .map(name -> known.getOrDefault(name, new Peer(name, "", "")))
                .toList());
    try {
      if (!present.equals(stored)) {
        present.write(config.dir());
        stored = present;
      }
      return true;
    } catch (IOException e) {
      LOG.debug("Cannot store the other masters' addresses, will retry: {}", e.toString());
      return false; // health reports it
    }
  }

  /**
   * Counts the rounds in which one running member has missed another.
   *
   * @param running the members that answer the leader, and the leader; none on a follower
   */
  void assess(List<String> running) {
    Map<String, List<String>> reports = new HashMap<>(Map.of(config.name(), missing));
    announced.forEach((name, other) -> reports.put(name, other.missing()));
    Map<String, Integer> rounds = new TreeMap<>();
    for (String name : running) {
      for (String other : reports.getOrDefault(name, List.of())) {
        if (running.contains(other)) {
          String problem = "Master %s would not find %s after a restart".formatted(name, other);
          rounds.put(problem, roundsByProblem.getOrDefault(problem, 0) + 1);
        }
      }
    }
    roundsByProblem = rounds;
  }

  List<Problem> healthReasons() {
    return roundsByProblem.entrySet().stream()
        .filter(problem -> problem.getValue() >= ROUNDS_TO_WARN)
        .map(problem ->
            Problem.of(
                    HealthCode.MASTER_PEER_UNKNOWN,
                    problem.getKey() + ": it cannot reach it, or cannot store its address",
                    "Run 'ashlar doctor' on its host, which names closed ports and directories that cannot be written")
                .about(problem.getKey()))
        .toList();
  }
}
