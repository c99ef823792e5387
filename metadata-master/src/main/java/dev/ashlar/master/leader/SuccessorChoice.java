package dev.ashlar.master.leader;

import dev.ashlar.protocol.message.MonitorReply.Link;
import dev.ashlar.protocol.message.MonitorReply.Links;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Decides when a badly connected leader hands over, and to whom.
 *
 * <p>A master's rank is the number of chunk servers, and then of masters, with which it has a
 * working link. Each master measures its own rank, so all leaders agree on it. Leadership moves
 * only to a higher rank, and therefore cannot return or circle while the faults stay the same. A
 * server that is down lowers all ranks alike.
 *
 * <p>A successor may still lose the election or give leadership up. So each further attempt with
 * the same successor waits twice as long, also in later terms. Not thread-safe.
 */
final class SuccessorChoice {
  /** The surveys in a row in which one link of the leader must fail. A restart is shorter. */
  private static final int FAILURES = 3;

  /** The surveys in a row in which the successor must rank higher. */
  private static final int WINS = 2;

  private static final long FIRST_PAUSE_NS = Duration.ofSeconds(15).toNanos();
  private static final long MAX_PAUSE_NS = Duration.ofHours(1).toNanos();

  private static final Comparator<Links> RANK =
      Comparator.<Links>comparingLong(links -> working(links, false))
          .thenComparingLong(links -> working(links, true));

  private record Attempt(long atNs, long pauseNs) {}

  private final Map<String, Attempt> attempts = new HashMap<>();
  private Map<String, Integer> failures = Map.of();
  private Map<String, Integer> wins = Map.of();

  private static long working(Links links, boolean masters) {
    return links.all().stream().filter(link -> link.isMaster() == masters && link.works()).count();
  }

  /** Forgets the surveys of an earlier term. */
  void beginTerm() {
    failures = Map.of();
    wins = Map.of();
  }

  /**
   * Takes the results of one round, and returns the master that should lead instead, if any.
   *
   * @param followers the surveys of the followers that take part in Raft
   */
  Optional<String> observe(Links own, List<Links> followers, long nowNs) {
    failures =
        extend(failures, own.all().stream().filter(link -> !link.works()).map(Link::address));
    List<Links> better =
        followers.stream().filter(other -> other.fit() && RANK.compare(other, own) > 0).toList();
    wins = extend(wins, better.stream().map(Links::master));
    attempts.values().removeIf(attempt -> nowNs - attempt.atNs > 2 * MAX_PAUSE_NS);
    if (failures.values().stream().noneMatch(count -> count >= FAILURES)) {
      return Optional.empty();
    }
    Optional<String> successor =
        better.stream()
            .filter(other -> wins.getOrDefault(other.master(), 0) >= WINS)
            .filter(other -> isDue(other.master(), nowNs))
            .max(RANK)
            .map(Links::master);
    successor.ifPresent(name ->
        attempts.merge(
            name,
            new Attempt(nowNs, FIRST_PAUSE_NS),
            (last, _) -> new Attempt(nowNs, Math.min(MAX_PAUSE_NS, 2 * last.pauseNs))));
    return successor;
  }

  private boolean isDue(String successor, long nowNs) {
    Attempt last = attempts.get(successor);
    return last == null || nowNs - last.atNs >= last.pauseNs;
  }

  /** Lengthens the streaks of these keys, and ends all others. */
  private static Map<String, Integer> extend(Map<String, Integer> streaks, Stream<String> keys) {
    Map<String, Integer> next = new HashMap<>();
    keys.forEach(key -> next.put(key, Math.min(FAILURES, streaks.getOrDefault(key, 0) + 1)));
    return next;
  }
}
