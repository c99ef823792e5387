package dev.ashlar.master.alert;

import dev.ashlar.protocol.internal.event.Event;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.Predicate;

/**
 * Sums up the actions that come in masses, so that they cannot displace the rest of the history.
 * The first of a series is recorded as it is. The others are counted, and the count is recorded
 * after a minute and then hourly, until the series pauses for an hour. Thread-safe.
 */
public final class RepeatedActions {
  private static final long FIRST_PERIOD_NS = Duration.ofMinutes(1).toNanos();
  private static final long PERIOD_NS = Duration.ofHours(1).toNanos();
  private static final int MAX_SERIES = 4_096;

  /**
   * @param summary a format for the count, such as "deleted %d more versions"
   */
  public record Series(String actor, String summary, String bucket) {}

  private static final class Tally {
    long dueNs;
    long count;
    boolean isFirstPeriod = true;
  }

  private final Map<Series, Tally> tallies = new LinkedHashMap<>();

  /** Returns false if the caller must record the action itself. */
  public synchronized boolean absorb(Series series, long nowNs) {
    Tally tally = tallies.get(series);
    if (tally != null) {
      tally.count++;
    } else if (tallies.size() < MAX_SERIES) {
      tallies.computeIfAbsent(series, _ -> new Tally()).dueNs = nowNs + FIRST_PERIOD_NS;
    }
    return tally != null;
  }

  /** Offers the counts that are due. One that {@code sink} refuses stays. */
  public synchronized void drain(long nowNs, long wallMs, Predicate<Event> sink) {
    tallies
        .entrySet()
        .removeIf(entry -> {
          Series series = entry.getKey();
          Tally tally = entry.getValue();
          if (nowNs - tally.dueNs < 0 || (tally.count == 0 && !tally.isFirstPeriod)) {
            return nowNs - tally.dueNs >= 0;
          }
          String text =
              series.summary.formatted(tally.count)
                  + (series.bucket.isEmpty() ? "" : " in " + series.bucket);
          if (tally.count == 0
              || sink.test(Event.of(wallMs, Event.Kind.USER, series.actor, text))) {
            tally.count = 0;
            tally.dueNs = nowNs + PERIOD_NS;
            tally.isFirstPeriod = false;
          }
          return false;
        });
  }
}
