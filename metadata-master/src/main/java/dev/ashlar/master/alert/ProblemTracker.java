package dev.ashlar.master.alert;

import dev.ashlar.master.state.AlertTables;
import dev.ashlar.protocol.internal.BoundedMap;
import dev.ashlar.protocol.internal.Event;
import dev.ashlar.protocol.message.HealthReason;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Turns a series of health reports into problems and recoveries. A problem begins when two reports
 * have it, and ends once it has been absent for a hold time. That time grows whenever the problem
 * returns, which damps flapping. Not thread-safe.
 */
public final class ProblemTracker {
  private static final long FIRST_HOLD_NS = Duration.ofSeconds(25).toNanos();
  private static final long MAX_HOLD_NS = Duration.ofHours(1).toNanos();
  private static final int HOLD_GROWTH = 4;
  private static final int RESERVED_FOR_ERRORS = 50;

  /** A problem that flaps between the reports is seen twice within this time. */
  private static final long CONFIRMATION_NS = Duration.ofMinutes(1).toNanos();

  /** A new leader needs up to this long to find again what its predecessor knew. */
  private static final long REDISCOVERY_NS = Duration.ofMinutes(2).toNanos();

  /** The messages of these codes begin with the item that they concern. */
  private static final Set<String> ITEM_CODES =
      Set.of(
          "JOB_FAILING",
          "SCHEDULE_OVERDUE",
          "JOURNAL_STUCK",
          "RECEIVE_ABANDONED",
          "CERTIFICATE_EXPIRING",
          "NOTIFY_FAILING");

  private record Key(String code, String subject) {}

  private static final class Sighting {
    long lastNs;
    long holdNs = FIRST_HOLD_NS;
    boolean recovered;
  }

  private final long startNs;
  private final Map<Key, Sighting> sightings = new BoundedMap<>(10 * AlertTables.MAX_OPEN_PROBLEMS);

  public ProblemTracker(long startNs) {
    this.startNs = startNs;
  }

  /**
   * Returns the events to store. Those that do not reach {@code open} are returned again.
   *
   * @param isName whether a word is the id of a disk, or the name of a server or a master
   */
  public List<Event> observe(
      List<HealthReason> reasons,
      List<Event> open,
      Predicate<String> isName,
      long nowNs,
      long nowMs) {
    sightings.values().removeIf(sighting -> nowNs - sighting.lastNs > 2 * MAX_HOLD_NS);
    Map<Key, Event> absent = new LinkedHashMap<>();
    open.forEach(problem -> absent.put(new Key(problem.code(), problem.subject()), problem));
    List<Event> events = new ArrayList<>();
    Set<Key> present = new HashSet<>();
    for (HealthReason reason : reasons) {
      Event problem = Event.problem(nowMs, reason, subject(reason, isName));
      Key key = new Key(problem.code(), problem.subject());
      if (present.add(key)) {
        boolean confirmed = see(key, nowNs);
        int reserve = reason.severity() == HealthReason.Severity.ERROR ? 0 : RESERVED_FOR_ERRORS;
        boolean fits = open.size() + events.size() + reserve < AlertTables.MAX_OPEN_PROBLEMS;
        if (absent.remove(key) == null && confirmed && fits) {
          events.add(problem);
        }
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

  /** The part of a message that stays while its figures change. */
  private static String subject(HealthReason reason, Predicate<String> isName) {
    return ITEM_CODES.contains(reason.code())
        ? reason.message().split(": ", 2)[0].replaceAll(" \\d+ times", "")
        : Stream.of(reason.message().split("[ ,:;()]+", -1))
            .filter(word -> !word.matches("\\d{1,9}") && isName.test(word))
            .findFirst()
            .orElse("");
  }
}
