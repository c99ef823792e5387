package dev.ashlar.master.alert;

import dev.ashlar.master.alert.CauseGrouping.Group;
import dev.ashlar.master.health.Problem;
import dev.ashlar.protocol.Plural;
import dev.ashlar.protocol.internal.event.Event;
import dev.ashlar.protocol.internal.health.Bulletin;
import dev.ashlar.protocol.internal.health.Cause;
import dev.ashlar.protocol.internal.health.HealthCode;
import dev.ashlar.protocol.internal.health.HealthReason;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Decides whether the events that wait for a target deserve a message, and what the message says.
 * The beginning or end of a cause is news, and so is that of any error. A warning that is only a
 * consequence is not: its events wait, and travel with the next message. The exceptions are a
 * consequence that makes the cause worse, and an absence or a shortage of space that outlasts its
 * cause.
 */
final class PendingNews {
  /** How long the news of a recovery waits for further problems that are about to end. */
  private static final long RECOVERY_WAIT_MS = Duration.ofMinutes(1).toMillis();

  /** How long a failed disk may take to show whether the data still survives the loss of a host. */
  private static final long SETTLING_MS = Duration.ofHours(1).toMillis();

  private static final List<HealthCode> ABSENCES =
      List.of(HealthCode.SERVER_DOWN, HealthCode.MASTER_DOWN);
  private static final List<HealthCode> LOST_TOLERANCE =
      List.of(HealthCode.HOST_LOSS_NOT_SURVIVED, HealthCode.DOMAIN_LOSS_NOT_SURVIVED);

  private static final int MAX_LISTED_OPEN = 10;

  private final Situation situation;
  private final List<Event> open;

  /** The last of the waiting events of each problem. */
  private final Map<Finding.Key, Event> changes = new LinkedHashMap<>();

  /** The problems that health finds at this moment. */
  private final Set<Finding.Key> present = new HashSet<>();

  private final List<Group> groups;
  private final boolean isRecovering;

  /**
   * @param open the stored events of the open problems
   * @param waiting the problems and recoveries that the target has not received, oldest first
   */
  private PendingNews(Situation situation, List<Event> open, List<Event> waiting) {
    this.situation = situation;
    this.open = open;
    waiting.forEach(event -> changes.put(Finding.Key.of(event), event));
    // A cause that has just ended still explains the waiting events of its consequences.
    Map<Finding.Key, Finding> known = new LinkedHashMap<>();
    open.forEach(event -> known.put(Finding.Key.of(event), Finding.of(event)));
    changes.forEach((key, event) -> known.put(key, Finding.of(event)));
    for (Event event : situation.dormant()) {
      known.computeIfPresent(
          Finding.Key.of(event), (_, old) -> old.hasEnded() ? old : old.asDormant());
    }
    for (Finding finding : situation.findings(open)) {
      present.add(finding.key());
      if (!hasEnded(finding)) {
        known.put(finding.key(), finding);
      }
    }
    groups = CauseGrouping.group(known.values(), situation.locations());
    isRecovering = open.stream().anyMatch(event -> !present.contains(Finding.Key.of(event)));
  }

  /**
   * The news for one target. A message that arrives proves that its target can be reached again, so
   * it reports the target's own NOTIFY_FAILING as resolved, and no second message repeats that.
   *
   * @param target the subject of that problem
   */
  static PendingNews forTarget(
      String target, Situation situation, List<Event> open, List<Event> waiting) {
    Finding.Key own = Finding.Key.of(Problem.of(HealthCode.NOTIFY_FAILING, "", "").about(target));
    Predicate<Event> isOwn = event -> Finding.Key.of(event).equals(own);
    return new PendingNews(
        new Situation(
            situation.problems().stream()
                .filter(each -> !Finding.Key.of(each).equals(own))
                .toList(),
            situation.dormant(),
            situation.locations(),
            situation.timeMs()),
        open.stream().filter(isOwn.negate()).toList(),
        waiting.stream()
            .filter(event -> !isOwn.test(event) || event.kind() == Event.Kind.PROBLEM)
            .map(event -> isOwn.test(event) ? event.recovery(event.timeMs()) : event)
            .toList());
  }

  boolean deservesMessage() {
    if (groups.stream().anyMatch(this::hasBegun)) {
      return true;
    }
    return groups.stream()
        .flatMap(this::endings)
        .map(finding -> changes.get(finding.key()))
        .filter(Objects::nonNull)
        .anyMatch(recovery ->
            !isRecovering || Math.abs(situation.timeMs() - recovery.timeMs()) >= RECOVERY_WAIT_MS);
  }

  Bulletin bulletin() {
    Locations locations = situation.locations();
    List<Cause> now = situation.causes(open);
    List<String> all = Stream.concat(now.stream().map(Cause::headline), unseenCauses()).toList();
    List<String> listed = new ArrayList<>(all.stream().limit(MAX_LISTED_OPEN).toList());
    if (all.size() > MAX_LISTED_OPEN) {
      listed.add(Plural.of(all.size() - MAX_LISTED_OPEN, "further problem"));
    }
    return new Bulletin(
        Stream.concat(
                groups.stream()
                    .filter(this::hasBegun)
                    .map(group -> group.filter(each -> !each.hasEnded())),
                lastingConsequences())
            .map(group -> group.cause(locations))
            .sorted(Comparator.comparing(Cause::severity).reversed())
            .toList(),
        groups.stream()
            .filter(group -> endings(group).findAny().isPresent())
            .map(group -> endedPart(group).cause(locations).summary())
            .toList(),
        new Bulletin.Health(
            now.stream()
                .map(Cause::severity)
                .max(Comparator.naturalOrder())
                .orElse(HealthReason.Severity.OK),
            listed));
  }

  /**
   * Names the causes that health does not find at this moment, but whose recovery the {@link
   * ProblemTracker} still holds back. Their return sends no message, so no message may omit them.
   */
  private Stream<String> unseenCauses() {
    Map<Finding.Key, Finding> known = new LinkedHashMap<>();
    open.forEach(event -> known.put(Finding.Key.of(event), Finding.of(event)));
    situation.findings(open).forEach(finding -> known.put(finding.key(), finding));
    return CauseGrouping.group(known.values(), situation.locations()).stream()
        .filter(group -> group.roots().stream().map(Finding::key).noneMatch(present::contains))
        .map(group -> group.cause(situation.locations()).summary())
        .map(summary -> "Not seen at present, but not yet resolved: " + summary);
  }

  private boolean hasEnded(Finding finding) {
    Event change = changes.get(finding.key());
    return change != null && change.kind() == Event.Kind.RECOVERY;
  }

  private boolean hasBegun(Group group) {
    return group
        .members()
        .anyMatch(finding -> {
          Event change = changes.get(finding.key());
          return change != null
              && !finding.hasEnded()
              && (group.roots().contains(finding)
                  || finding.isError()
                  || worsens(group, finding, change));
        });
  }

  /** Whether a warning among the consequences says more than the message about its cause did. */
  private static boolean worsens(Group group, Finding warning, Event change) {
    long delayMs =
        change.timeMs() - group.roots().stream().mapToLong(Finding::sinceMs).max().orElseThrow();
    // On three hosts, the absence of one always takes the last redundancy, so that is no news.
    return switch (group.rule()) {
      case MAINTENANCE -> false;
      case ABSENT_HOST ->
          warning.is(HealthCode.MASTER_DOWN) && delayMs > CauseGrouping.DETECTION_MS;
      case null, default ->
          change.count() > 0 || (warning.isAnyOf(LOST_TOLERANCE) && delayMs > SETTLING_MS);
    };
  }

  /**
   * The absences and shortages of space that remain although their cause has ended, such as a host
   * that has not returned from its maintenance. Each is now a cause of its own.
   */
  private Stream<Group> lastingConsequences() {
    Set<Finding.Key> unexplained =
        groups.stream()
            .filter(group -> group.roots().stream().allMatch(Finding::hasEnded) && !hasBegun(group))
            .flatMap(group -> group.consequences().stream())
            .filter(
                finding -> finding.isAnyOf(ABSENCES) || finding.isAnyOf(CauseRule.OF_LOST_SPACE))
            .map(Finding::key)
            .collect(Collectors.toSet());
    return CauseGrouping.group(situation.findings(open), situation.locations()).stream()
        .filter(group -> group.roots().stream().map(Finding::key).anyMatch(unexplained::contains));
  }

  /** The members whose end is news. */
  private Stream<Finding> endings(Group group) {
    return group
        .members()
        .filter(each -> each.hasEnded() && (each.isError() || group.roots().contains(each)));
  }

  private static Group endedPart(Group group) {
    boolean causeHasEnded = group.roots().stream().anyMatch(Finding::hasEnded);
    return group.filter(each -> each.hasEnded() && (causeHasEnded || each.isError()));
  }
}
