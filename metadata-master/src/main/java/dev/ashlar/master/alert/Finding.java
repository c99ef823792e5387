package dev.ashlar.master.alert;

import dev.ashlar.master.health.Problem;
import dev.ashlar.protocol.internal.event.Event;
import dev.ashlar.protocol.internal.health.HealthCode;
import dev.ashlar.protocol.internal.health.HealthReason;
import java.util.Collection;

/**
 * A health problem with the time at which it began, as the {@link CauseGrouping} needs it.
 *
 * @param subject see {@link Problem#subject}
 * @param sinceMs has no meaning once the problem has ended
 * @param count the {@link Problem#count} with which it was last reported
 */
record Finding(HealthReason reason, String subject, long sinceMs, long count, State state) {
  /** A problem passes through these states in order, and is present again if it returns. */
  enum State {
    /** Health finds the problem at this moment. */
    PRESENT,
    /** Health does not find the problem, and the {@link ProblemTracker} holds its recovery back. */
    UNSEEN,
    /** The problem has been unseen for so long that it cannot explain a present one. */
    DORMANT,
    /** The recovery has been stored. */
    ENDED
  }

  /** Identifies a problem while its message changes. */
  record Key(String code, String subject) {
    static Key of(Event event) {
      return new Key(event.code(), event.subject());
    }

    /** An event stores a subject in a shortened and sanitised form. */
    static Key of(Problem problem) {
      return of(Event.problem(0, problem.reason(), problem.subject()));
    }
  }

  /** The problem that an event begins or ends, for one that health does not find now. */
  static Finding of(Event event) {
    boolean hasEnded = event.kind() == Event.Kind.RECOVERY;
    HealthReason.Severity severity =
        hasEnded
            ? HealthCode.named(event.code())
                .map(HealthCode::severity)
                .orElse(HealthReason.Severity.WARN)
            : event.severity();
    return new Finding(
        new HealthReason(event.code(), severity, event.message(), event.remedy()),
        event.subject(),
        event.timeMs(),
        event.count(),
        hasEnded ? State.ENDED : State.UNSEEN);
  }

  Finding asDormant() {
    return new Finding(reason, subject, sinceMs, count, State.DORMANT);
  }

  boolean hasEnded() {
    return state == State.ENDED;
  }

  boolean mayExplain(Finding other) {
    return state != State.DORMANT || other.state != State.PRESENT;
  }

  /** The text of a problem that health does not find is as old as its event, and must say so. */
  HealthReason reasonToShow() {
    return state == State.PRESENT || state == State.ENDED
        ? reason
        : new HealthReason(
            reason.code(),
            reason.severity(),
            "Earlier, but not at present: " + reason.message(),
            reason.remedy());
  }

  Key key() {
    return new Key(reason.code(), subject);
  }

  boolean is(HealthCode code) {
    return code.matches(reason);
  }

  boolean isAnyOf(Collection<HealthCode> codes) {
    return codes.stream().anyMatch(this::is);
  }

  boolean isError() {
    return reason.severity() == HealthReason.Severity.ERROR;
  }
}
