package dev.ashlar.master.alert;

import dev.ashlar.master.health.Problem;
import dev.ashlar.protocol.internal.bounded.BoundedMap;
import dev.ashlar.protocol.internal.event.Event;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Turns a series of health reports into problems and recoveries. A problem begins when two reports
 * have it, and ends once it has been absent for a hold time. That time grows whenever the problem
 * returns, which damps flapping. An open problem is repeated when it gets clearly worse. Not
 * thread-safe.
 */
public final class ProblemTracker {
  private static final long FIRST_HOLD_NS = Duration.ofSeconds(25).toNanos();
  private static final long MAX_HOLD_NS = Duration.ofHours(1).toNanos();
  private static final int HOLD_GROWTH = 4;
  private static final int MAX_SIGHTINGS = 10_000;

  /** So that a flood of one code, which a tenant can cause, hides no other. */
  static final int MAX_PER_CODE = 20;

  /** A problem that flaps between the reports is seen twice within this time. */
  private static final long CONFIRMATION_NS = Duration.ofMinutes(1).toNanos();

  /** A new leader needs up to this long to find again what its predecessor knew. */
  private static final long REDISCOVERY_NS = Duration.ofMinutes(2).toNanos();

  private record Key(String code, String subject) {}

  private static final class Sighting {
    long lastNs;
    long holdNs = FIRST_HOLD_NS;
    boolean recovered;
  }

  private final long startNs;
  private final Map<Key, Sighting> sightings = new BoundedMap<>(MAX_SIGHTINGS);

  public ProblemTracker(long startNs) {
    this.startNs = startNs;
  }

  /** Returns the events to store. Those that do not reach {@code open} are returned again. */
  public List<Event> observe(List<Problem> reasons, List<Event> open, long nowNs, long nowMs) {
    sightings.values().removeIf(sighting -> nowNs - sighting.lastNs > 2 * MAX_HOLD_NS);
    Map<Key, Event> absent = new LinkedHashMap<>();
    open.forEach(problem -> absent.put(new Key(problem.code(), problem.subject()), problem));
    List<Event> events = new ArrayList<>();
    Map<String, Integer> counts = new HashMap<>();
    open.forEach(problem -> counts.merge(problem.code(), 1, Integer::sum));
    Set<Key> present = new HashSet<>();
    for (Problem reason : reasons) {
      Event problem =
          Event.problem(nowMs, reason.reason(), reason.subject()).withCount(reason.count());
      Key key = new Key(problem.code(), problem.subject());
      Event known = absent.remove(key);
      if (known != null) {
        present.add(key);
        var _ = see(key, nowNs);
        if (problem.isWorseThan(known)) {
          events.add(problem);
        }
      } else if (present.add(key)
          && counts.merge(key.code, 1, Integer::sum) <= MAX_PER_CODE
          && see(key, nowNs)) {
        events.add(problem);
      }
    }
    absent.forEach((key, problem) -> {
      Sighting last = sightings.get(key);
      if (last == null ? nowNs - startNs >= REDISCOVERY_NS : nowNs - last.lastNs >= last.holdNs) {
        events.add(problem.recovery(nowMs));
        if (last != null) {
          last.recovered = true;
        }
      }
    });
    return events;
  }

  /**
   * Returns the open problems that have been absent for longer than their effects take to appear.
   * Only a problem that flaps stays open for so long.
   */
  public List<Event> dormant(List<Event> open, long nowNs) {
    return open.stream()
        .filter(problem -> {
          Sighting last = sightings.get(new Key(problem.code(), problem.subject()));
          return last != null
              && Duration.ofNanos(nowNs - last.lastNs).toMillis() > CauseGrouping.DETECTION_MS;
        })
        .toList();
  }

  /** Returns whether this is not its first sighting. */
  private boolean see(Key key, long nowNs) {
    Sighting sighting = sightings.get(key);
    boolean again =
        sighting != null && !sighting.recovered && nowNs - sighting.lastNs <= CONFIRMATION_NS;
    if (sighting == null) {
      sighting = new Sighting();
      sightings.put(key, sighting);
    } else if (sighting.recovered) {
      sighting.recovered = false;
      sighting.holdNs = Math.min(MAX_HOLD_NS, HOLD_GROWTH * sighting.holdNs);
    }
    sighting.lastNs = nowNs;
    return again;
  }
}
