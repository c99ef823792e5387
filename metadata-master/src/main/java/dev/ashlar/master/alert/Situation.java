package dev.ashlar.master.alert;

import dev.ashlar.master.health.Problem;
import dev.ashlar.protocol.internal.event.Event;
import dev.ashlar.protocol.internal.health.Cause;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * The problems that health has found at one moment, with the facts that are needed to group them by
 * cause.
 *
 * @param problems a bounded number of the problems that nobody has acknowledged
 * @param dormant see {@link ProblemTracker#dormant}
 */
public record Situation(
    List<Problem> problems, List<Event> dormant, Locations locations, long timeMs) {
  public Situation(List<Problem> problems, Locations locations, long timeMs) {
    this(problems, List.of(), locations, timeMs);
  }

  public Situation withDormant(List<Event> events) {
    return new Situation(problems, events, locations, timeMs);
  }

  /**
   * @param open the stored events of the open problems, which say when each began
   */
  public List<Cause> causes(List<Event> open) {
    return CauseGrouping.group(findings(open), locations).stream()
        .map(group -> group.cause(locations))
        .toList();
  }

  List<Finding> findings(List<Event> open) {
    Map<Finding.Key, Event> stored = new HashMap<>();
    open.forEach(event -> stored.put(Finding.Key.of(event), event));
    return problems.stream()
        .map(problem -> {
          Finding.Key key = Finding.Key.of(problem);
          Event event = stored.get(key);
          return new Finding(
              problem.reason(),
              key.subject(),
              event == null ? timeMs : event.timeMs(),
              event == null ? problem.count() : event.count(),
              Finding.State.PRESENT);
        })
        .toList();
  }
}
