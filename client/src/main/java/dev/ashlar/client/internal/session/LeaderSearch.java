package dev.ashlar.client.internal.session;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.rpc.PortCheck;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * The last answer of each master to one request, which tells a firewall from masters that are down.
 * Not thread-safe.
 */
public final class LeaderSearch {
  /** The leader that each answering master has named; empty if it knows none. */
  private final Map<String, String> named = new TreeMap<>();

  private final Map<String, AshlarException> silent = new HashMap<>();

  /** Why no leader served a request, although masters run. It is the cause of that failure. */
  public static final class Diagnosis extends IOException {
    private static final long serialVersionUID = 1L;

    private final String remedy;

    private Diagnosis(String problem, String remedy, AshlarException cause) {
      super(problem, cause);
      this.remedy = remedy;
    }

    public String remedy() {
      return remedy;
    }

    /** The diagnosis among the causes of a failure, if it has one. */
    public static Optional<Diagnosis> of(Throwable failure) {
      return Stream.iterate(failure, Objects::nonNull, Throwable::getCause)
          .filter(Diagnosis.class::isInstance)
          .map(Diagnosis.class::cast)
          .findFirst();
    }
  }

  /** The remedy for a host that cannot reach the leader at this address. */
  public static String remedy(String leaderAddress) {
    return PortCheck.remedy(leaderAddress, "the leader's host", "this host");
  }

  void failed(String master, AshlarException e) {
    named.remove(master);
    silent.remove(master);
    switch (e.code()) {
      case NOT_LEADER -> named.put(master, Objects.toString(e.getMessage(), "").strip());
      case UNAVAILABLE, TIMEOUT -> silent.put(master, e);
      default -> named.clear(); // a leader has answered
    }
  }

  /**
   * @param masters the number of masters that the client knows
   */
  Optional<Diagnosis> diagnose(int masters, Duration waited, AshlarException last) {
    for (String leader : named.values()) {
      AshlarException failure = silent.get(leader);
      if (failure != null) {
        return Optional.of(
            new Diagnosis(
                "The masters have a leader at %s, but it has not answered this host for %d s (%s)"
                    .formatted(leader, waited.toSeconds(), failure.getMessage()),
                remedy(leader),
                last));
      }
    }
    if (named.size() > Math.max(1, masters / 2)
        && named.values().stream().allMatch(String::isEmpty)) {
      return Optional.of(
          new Diagnosis(
              "The masters have had no leader for %d s, although those at %s run"
                  .formatted(waited.toSeconds(), String.join(", ", named.keySet())),
              "Unless they are still starting or lack a majority, check the firewalls: allow incoming and outgoing TCP connections to the Raft port (7425 by default) on all their hosts. 'ashlar doctor' there tests it. If a majority is lost for good, run 'ashlar recover'",
              last));
    }
    return Optional.empty();
  }
}
