package dev.ashlar.master.health;

import dev.ashlar.protocol.internal.health.HealthCode;
import dev.ashlar.protocol.message.Probe;
import dev.ashlar.protocol.rpc.PortCheck;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Decides whether chunk servers can be reached at their advertised addresses. Heartbeats cannot
 * show this, because the server itself opens their connection.
 *
 * <p>The live servers form a ring by name, and each is probed by the three before it, its
 * witnesses. A server becomes <em>unreachable</em> when all witnesses have failed twice in a row
 * while its heartbeats kept arriving. It stays so until a probe succeeds or its address changes. If
 * only some witnesses fail, or a lone server cannot reach itself, the server stays in service with
 * a warning.
 *
 * <p>Not thread-safe.
 */
public final class Reachability {
  private static final int WITNESSES = 3;
  private static final int CONFIRMATIONS = 2;
  private static final long PROBE_INTERVAL_NS = 10_000_000_000L;
  private static final long RETRY_INTERVAL_NS = 900_000_000L;

  private final NavigableMap<String, Target> targets = new TreeMap<>();
  private final Predicate<String> live;

  private static final class Target {
    final Probe probe;
    final Map<String, Witness> witnesses = new TreeMap<>();
    long heartbeats;
    OptionalLong unreachableSinceNs = OptionalLong.empty();
    String lastError = "";

    Target(Probe probe) {
      this.probe = probe;
    }

    List<String> failingWitnesses() {
      return witnesses.entrySet().stream()
          .filter(entry -> entry.getValue().failures >= CONFIRMATIONS)
          .map(Map.Entry::getKey)
          .toList();
    }

    long probeIntervalNs() {
      boolean hasFailures = witnesses.values().stream().anyMatch(witness -> witness.failures > 0);
      return hasFailures ? RETRY_INTERVAL_NS : PROBE_INTERVAL_NS;
    }
  }

  private static final class Witness {
    long askedNs;
    int failures;

    /** The target's heartbeat count at the last failure. */
    long failedAtHeartbeat;
  }

  /**
   * @param live whether a server's heartbeats are arriving
   */
  public Reachability(Predicate<String> live) {
    this.live = live;
  }

  /**
   * Records a heartbeat and re-evaluates whether its sender is reachable.
   *
   * @param wasAway whether the server restarted or missed heartbeats, which explains earlier
   *     failures
   */
  public void recordHeartbeat(String server, String address, boolean wasAway, long nowNs) {
    Target target = targets.get(server);
    if (target == null || !target.probe.address().equals(address)) {
      target = new Target(new Probe(server, address));
      targets.put(server, target);
    }
    target.heartbeats++;
    List<String> witnesses = successors(targets.descendingKeySet(), server);
    target.witnesses.keySet().retainAll(wasAway ? List.of() : witnesses);
    if (target.unreachableSinceNs.isEmpty()
        && !witnesses.contains(server)
        && target.failingWitnesses().containsAll(witnesses)) {
      target.unreachableSinceNs = OptionalLong.of(nowNs);
    }
  }

  /** Records the result of a probe by {@code prober}. */
  public void probed(String prober, Probe.Result result) {
    Target target = targets.get(result.probe().server());
    Witness witness = target == null ? null : target.witnesses.get(prober);
    if (target == null || witness == null || !target.probe.equals(result.probe())) {
      return;
    }
    if (result.error().isEmpty()) {
      witness.failures = 0;
      target.unreachableSinceNs = OptionalLong.empty();
    } else if (witness.failedAtHeartbeat != target.heartbeats) {
      witness.failedAtHeartbeat = target.heartbeats;
      witness.failures = Math.min(CONFIRMATIONS, witness.failures + 1);
      target.lastError = result.error();
    }
  }

  /** Returns the probes that this server should make now, and counts them as ordered. */
  public List<Probe> due(String prober, long nowNs) {
    List<Probe> probes = new ArrayList<>();
    for (String server : successors(targets.navigableKeySet(), prober)) {
      Target target = Objects.requireNonNull(targets.get(server));
      Witness witness = target.witnesses.get(prober);
      if (witness == null || nowNs - witness.askedNs >= target.probeIntervalNs()) {
        target.witnesses.computeIfAbsent(prober, _ -> new Witness()).askedNs = nowNs;
        probes.add(target.probe);
      }
    }
    return probes;
  }

  /** Returns the next live servers in the ring, or the server itself if it is alone. */
  private List<String> successors(NavigableSet<String> ring, String server) {
    List<String> next =
        Stream.concat(ring.tailSet(server, false).stream(), ring.headSet(server, false).stream())
            .filter(live)
            .limit(WITNESSES)
            .toList();
    return next.isEmpty() ? List.of(server) : next;
  }

  /** Returns when the server became unreachable, or empty if it is not. */
  public OptionalLong unreachableSinceNs(String server) {
    Target target = targets.get(server);
    return target == null ? OptionalLong.empty() : target.unreachableSinceNs;
  }

  /** Describes the live servers that some or all witnesses cannot reach. */
  public List<Problem> reasons() {
    List<Problem> reasons = new ArrayList<>();
    targets.forEach((server, target) -> {
      if (live.test(server)
          && (target.unreachableSinceNs.isPresent() || !target.failingWitnesses().isEmpty())) {
        reasons.add(reason(server, target));
      }
    });
    return reasons;
  }

  private static Problem reason(String server, Target target) {
    String remedy =
        PortCheck.remedy(
                target.probe.address(), "the host of server " + server, "all servers and clients")
            + ". If the address is wrong, correct --advertise or --listen of "
            + server;
    if (target.unreachableSinceNs.isPresent()) {
      return Problem.of(
              HealthCode.SERVER_UNREACHABLE,
              ("Server %s sends heartbeats but cannot be reached at its advertised address %s (%s); "
                      + "its disks do not count as redundancy")
                  .formatted(server, target.probe.address(), target.lastError),
              remedy)
          .about(server);
    }
    return Problem.of(
            HealthCode.SERVER_PARTLY_REACHABLE,
            "Server %s cannot be reached at %s from %s (%s)"
                .formatted(
                    server,
                    target.probe.address(),
                    String.join(", ", target.failingWitnesses()),
                    target.lastError),
            remedy)
        .about(server);
  }
}
