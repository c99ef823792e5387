package dev.ashlar.master.health;

import dev.ashlar.protocol.internal.health.HealthCode;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.MonitorReply.Link;
import dev.ashlar.protocol.message.MonitorReply.Links;
import dev.ashlar.protocol.rpc.PortCheck;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The connections that fail although both ends run, from the masters' surveys. Immutable.
 *
 * @param failures those of the last round
 * @param confirmed those that the round before had too, so that no restart explains them
 * @param unheard the processes that answered in the last round, but were silent towards the leader
 *     when it began
 */
public record BlockedPorts(List<Failure> failures, List<Failure> confirmed, Set<Peer> unheard) {
  public static final BlockedPorts NONE = new BlockedPorts(List.of(), List.of(), Set.of());

  private static final int MAX_NAMES = 5;

  /** A master or a chunk server. The two may have the same name. */
  public record Peer(boolean isMaster, String name) {
    public static Peer of(Link link) {
      return new Peer(link.isMaster(), link.name());
    }

    @Override
    public String toString() {
      return (isMaster ? "master " : "server ") + name;
    }
  }

  /** {@code from} cannot connect to {@code to}, which listens at the address. */
  record Failure(Peer from, Peer to, String address) {}

  /**
   * Adds a round.
   *
   * @param heard the processes that the leader knows to run by other means
   * @param silent those that were silent towards the leader when the round began
   */
  public BlockedPorts next(List<Links> surveys, Set<Peer> heard, Set<Peer> silent) {
    Set<Peer> running = new HashSet<>(heard);
    Set<Failure> found = new LinkedHashSet<>();
    for (Links survey : surveys) {
      Peer master = new Peer(true, survey.master());
      running.add(master);
      for (Link link : survey.all()) {
        if (link.answered()) {
          running.add(Peer.of(link));
        }
        if (!link.outgoingError().isEmpty()) {
          found.add(new Failure(master, Peer.of(link), link.address()));
        } else if (!link.incomingError().isEmpty()) {
          found.add(new Failure(Peer.of(link), master, survey.address()));
        }
      }
    }
    List<Failure> now = found.stream().filter(failure -> running.contains(failure.to)).toList();
    Set<Failure> before = new HashSet<>(failures);
    return new BlockedPorts(
        now,
        now.stream().filter(before::contains).toList(),
        silent.stream().filter(running::contains).collect(Collectors.toUnmodifiableSet()));
  }

  /** Adds the blocked ports to a report, and corrects its advice on processes that run. */
  public void explain(List<Problem> problems, ClusterStatus status) {
    problems.replaceAll(problem ->
        switch (problem.kind()) {
          case MASTER_DOWN -> explainMaster(problem, status);
          case SERVER_DOWN -> explainServer(problem, status);
          default -> problem;
        });
    Set<Peer> reported =
        problems.stream()
            .filter(problem -> problem.is(HealthCode.SERVER_UNREACHABLE))
            .map(problem -> new Peer(false, problem.subject()))
            .collect(Collectors.toSet());
    confirmed.stream()
        .filter(failure -> !reported.contains(failure.to))
        .collect(Collectors.groupingBy(Failure::to, LinkedHashMap::new, Collectors.toList()))
        .forEach((target, same) -> problems.add(describe(target, same)));
  }

  private static Problem describe(Peer target, List<Failure> same) {
    String address = same.getFirst().address;
    return Problem.of(
            HealthCode.PORT_BLOCKED,
            "Connections from %s to port %s of %s (%s) fail, although it runs"
                .formatted(
                    list(same.stream().map(Failure::from)),
                    PortCheck.portOf(address),
                    target,
                    address),
            PortCheck.remedy(address, "the host of " + target, "the hosts that connect")
                + ". If the address is wrong, correct it")
        .about(target.toString());
  }

  private Problem explainMaster(Problem problem, ClusterStatus status) {
    Peer master = new Peer(true, problem.subject());
    return status.masters().stream()
        .filter(row -> row.name().equals(master.name) && unheard.contains(master))
        .map(row ->
            problem.reworded(
                "Master %s runs, but connections from the leader, %s, to its Raft port %s (%s) fail"
                    .formatted(
                        row.name(),
                        status.leader(),
                        PortCheck.portOf(row.raftAddress()),
                        row.raftAddress()),
                PortCheck.remedy(
                        row.raftAddress(), "the host of " + master, "the other masters' hosts")
                    + ". If the port is open, see that master's log"))
        .findAny()
        .orElse(problem);
  }

  private Problem explainServer(Problem problem, ClusterStatus status) {
    Peer server = new Peer(false, problem.subject());
    Peer leader = new Peer(true, status.leader());
    Optional<Failure> blocked =
        failures.stream().filter(f -> f.from.equals(server) && f.to.equals(leader)).findAny();
    if (blocked.isEmpty() && !unheard.contains(server)) {
      return problem;
    }
    String address =
        status.masters().stream()
            .filter(ClusterStatus.Master::leader)
            .map(ClusterStatus.Master::clientAddress)
            .findAny()
            .orElse("");
    return problem.reworded(
        "Server %s runs, but its heartbeats do not arrive at port %s of the leader, %s (%s)"
            .formatted(server.name, PortCheck.portOf(address), leader.name, address),
        PortCheck.remedy(address, "the host of " + leader, "the host of " + server)
            + (blocked.isPresent() ? "" : ". If the port is open, see that server's log"));
  }

  /** Names the first few processes. */
  public static String list(Stream<Peer> peers) {
    List<String> names = peers.map(Peer::toString).sorted().toList();
    return names.stream().limit(MAX_NAMES).collect(Collectors.joining(", "))
        + (names.size() > MAX_NAMES ? " and " + (names.size() - MAX_NAMES) + " more" : "");
  }
}
