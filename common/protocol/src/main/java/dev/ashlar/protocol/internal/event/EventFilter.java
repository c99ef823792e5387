package dev.ashlar.protocol.internal.event;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;

/**
 * Selects entries of the cluster's history.
 *
 * @param sinceMs the earliest time, inclusive
 * @param untilMs the latest time, exclusive
 * @param kinds empty for all kinds
 * @param text must occur in the event's text or subject, in any case
 * @param withRoutine whether routine events match too
 */
public record EventFilter(
    long sinceMs, long untilMs, List<Event.Kind> kinds, String text, boolean withRoutine) {
  public static final EventFilter ALL = new EventFilter(0, Long.MAX_VALUE, List.of(), "", true);

  /**
   * Parses a list such as {@code problem,recovery}, which may be empty.
   *
   * @throws IllegalArgumentException with a message that lists the kinds
   */
  public static List<Event.Kind> parseKinds(String list) {
    List<Event.Kind> kinds = new ArrayList<>();
    for (String name : list.isEmpty() ? new String[0] : list.split(",", -1)) {
      kinds.add(
          Arrays.stream(Event.Kind.values())
              .filter(kind -> kind.name().equalsIgnoreCase(name.strip()))
              .findAny()
              .orElseThrow(() ->
                  new IllegalArgumentException(
                      "'"
                          + name
                          + "' is not a kind of event: use problem, recovery, cluster, admin or user")));
    }
    return kinds;
  }

  public boolean matches(HistoryEntry entry) {
    Event event = entry.event();
    return (withRoutine || !entry.routine())
        && event.timeMs() >= sinceMs
        && event.timeMs() < untilMs
        && (kinds.isEmpty() || kinds.contains(event.kind()))
        && (text.isEmpty() || occursIn(event.text()) || occursIn(event.subject()));
  }

  private boolean occursIn(String field) {
    return field.toLowerCase(Locale.ROOT).contains(text.toLowerCase(Locale.ROOT));
  }
}
