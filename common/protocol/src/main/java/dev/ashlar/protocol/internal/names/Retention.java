package dev.ashlar.protocol.internal.names;

import java.time.Instant;
import java.time.ZoneOffset;
import java.util.Collections;
import java.util.EnumMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * How many hourly, daily, weekly, monthly and yearly snapshots to keep. A period's first snapshot
 * represents it. Periods without one do not count, so a pause in the schedule expires nothing.
 */
public record Retention(Map<Period, Integer> counts) {
  public static final Retention NONE = new Retention(Map.of());

  private static final int MAX_KEPT = 1_000;

  /** Epoch day 0 was a Thursday, so its week began this many days earlier. */
  private static final int DAYS_FROM_MONDAY_TO_EPOCH = 3;

  private static final Pattern TERM = Pattern.compile("([1-9][0-9]{0,3})(mo|[hdwmy])");

  /** Calendar periods in UTC. A week starts on Monday. */
  public enum Period {
    HOUR,
    DAY,
    WEEK,
    MONTH,
    YEAR;

    private char letter() {
      return Character.toLowerCase(name().charAt(0));
    }

    /** Numbers the period that contains a time. Later periods have higher numbers. */
    private long number(Instant time) {
      var utc = time.atOffset(ZoneOffset.UTC);
      long day = utc.toLocalDate().toEpochDay();
      return switch (this) {
        case HOUR -> day * 24 + utc.getHour();
        case DAY -> day;
        case WEEK -> Math.floorDiv(day + DAYS_FROM_MONDAY_TO_EPOCH, 7);
        case MONTH -> utc.getYear() * 12L + utc.getMonthValue();
        case YEAR -> utc.getYear();
      };
    }
  }

  /**
   * Parses text such as {@code 24h,30d,12mo} or {@code none}, or throws an
   * IllegalArgumentException. Months are {@code mo} or {@code m}; {@link #toString} writes {@code
   * m}, which every release reads.
   */
  public static Retention parse(String text) {
    if (text.equals("none")) {
      return NONE;
    }
    Map<Period, Integer> counts = new EnumMap<>(Period.class);
    for (String term : text.split(",", -1)) {
      Matcher m = TERM.matcher(term.strip().toLowerCase(Locale.ROOT));
      if (!m.matches()
          || counts.put(
                  Period.values()["hdwmy".indexOf(m.group(2).charAt(0))],
                  Integer.valueOf(m.group(1)))
              != null) {
        throw new IllegalArgumentException(
            "give the hours, days, weeks, months and years to keep, each at most once, as in 24h,30d,8w,12mo,3y; or 'none'");
      }
    }
    Retention retention = new Retention(Collections.unmodifiableMap(counts));
    if (retention.maxKept() > MAX_KEPT) {
      throw new IllegalArgumentException("keep at most " + MAX_KEPT + " snapshots in all");
    }
    return retention;
  }

  public boolean isEmpty() {
    return counts.isEmpty();
  }

  public int maxKept() {
    return counts.values().stream().mapToInt(Integer::intValue).sum();
  }

  /**
   * Extends this retention to cover the days, months and years of snapshots with these times. The
   * count of hours stays, so older days keep one snapshot each. The count of weeks need not grow,
   * because a week's first snapshot is also the first of its day.
   */
  public Retention including(List<Instant> times) {
    Map<Period, Integer> more = new EnumMap<>(Period.class);
    more.putAll(counts);
    for (Period period : List.of(Period.DAY, Period.MONTH, Period.YEAR)) {
      int found = (int) times.stream().map(period::number).distinct().count();
      if (found > 1) {
        more.merge(period, found, Math::max);
      }
    }
    return new Retention(Collections.unmodifiableMap(more));
  }

  /**
   * The snapshots that neither this retention nor {@code keepLast} keeps.
   *
   * @param oldestFirst in the order of their creation
   * @param now later snapshots count separately, so that a fast clock evicts no others
   */
  public <T> List<T> expired(
      List<T> oldestFirst, Function<T, Instant> time, int keepLast, Instant now) {
    List<Instant> times = oldestFirst.stream().map(time).toList();
    Set<Integer> kept = new HashSet<>();
    counts.forEach((period, count) -> {
      TreeMap<Long, Integer> past = new TreeMap<>();
      TreeMap<Long, Integer> future = new TreeMap<>();
      for (int i = 0; i < times.size(); i++) {
        long number = period.number(times.get(i));
        (number > period.number(now) ? future : past).putIfAbsent(number, i);
      }
      past.descendingMap().values().stream().limit(count).forEach(kept::add);
      future.descendingMap().values().stream().limit(count).forEach(kept::add);
    });
    return IntStream.range(0, times.size() - keepLast)
        .filter(i -> !kept.contains(i))
        .mapToObj(oldestFirst::get)
        .toList();
  }

  @Override
  public String toString() {
    return isEmpty()
        ? "none"
        : counts.entrySet().stream()
            .map(e -> e.getValue() + "" + e.getKey().letter())
            .collect(Collectors.joining(","));
  }
}
