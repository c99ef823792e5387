package dev.ashlar.protocol.internal.event;

import dev.ashlar.protocol.SafeText;
import dev.ashlar.protocol.internal.health.HealthReason;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.Locale;
import java.util.Map;

/**
 * An entry in the cluster's history of events, such as the beginning of a health problem or an
 * action of an admin. It is a stored format.
 *
 * @param id ascending; 0 until it is stored
 * @param code that of the health reason, for a problem and its recovery
 * @param subject tells apart the problems with one code, such as the id of a disk
 * @param actor who sent the request, for an action
 * @param count the size of a problem's damage; 0 if not counted
 */
public record Event(
    long id,
    long timeMs,
    Kind kind,
    HealthReason.Severity severity,
    String code,
    String subject,
    String actor,
    String message,
    String remedy,
    long count) {
  private static final int MAX_TEXT = 1_000;

  /** Each kind has its own share of the history. The order is the stored format. */
  public enum Kind {
    PROBLEM,
    RECOVERY,
    /** A change of a server, a disk or the leader, or the start or end of a rebuild. */
    CLUSTER,
    /** An action that only admins can take. */
    ADMIN,
    /** A change of volumes, snapshots, schedules or the settings of a bucket. */
    USER
  }

  /** Bounds the texts, and removes their control characters. */
  public Event {
    subject = SafeText.of(subject, MAX_TEXT);
    actor = SafeText.of(actor, MAX_TEXT);
    message = SafeText.of(message, MAX_TEXT);
    remedy = SafeText.of(remedy, MAX_TEXT);
  }

  public static Event problem(long timeMs, HealthReason reason, String subject) {
    return new Event(
        0,
        timeMs,
        Kind.PROBLEM,
        reason.severity(),
        reason.code(),
        subject,
        "",
        reason.message(),
        reason.remedy(),
        0);
  }

  /** An event that is no change of health. */
  public static Event of(long timeMs, Kind kind, String actor, String message) {
    return new Event(0, timeMs, kind, HealthReason.Severity.OK, "", "", actor, message, "", 0);
  }

  /** The end of this problem. */
  public Event recovery(long nowMs) {
    return new Event(
        0, nowMs, Kind.RECOVERY, HealthReason.Severity.OK, code, subject, "", message, "", 0);
  }

  public Event withId(long stored) {
    return new Event(stored, timeMs, kind, severity, code, subject, actor, message, remedy, count);
  }

  public Event withCount(long counted) {
    return new Event(id, timeMs, kind, severity, code, subject, actor, message, remedy, counted);
  }

  /** Whether this state of a problem is news to those who know an earlier one. */
  public boolean isWorseThan(Event earlier) {
    return severity.compareTo(earlier.severity) > 0 || count >= Math.max(1, 2 * earlier.count);
  }

  /** The event as a sentence, without its remedy. */
  public String text() {
    return switch (kind) {
      case PROBLEM -> severity + " " + code + ": " + message;
      case RECOVERY -> "Resolved " + code + " (was: " + message + ")";
      case CLUSTER -> message;
      case ADMIN, USER -> actor + " " + message;
    };
  }

  /** The fields of its JSON form, which users' programs read. */
  public Map<String, Object> json() {
    Map<String, Object> fields = new LinkedHashMap<>();
    fields.put("id", id);
    fields.put("time", Instant.ofEpochMilli(timeMs).toString());
    fields.put("kind", kind.name().toLowerCase(Locale.ROOT));
    fields.put("severity", severity.name());
    fields.put("code", code);
    fields.put("subject", subject);
    fields.put("actor", actor);
    fields.put("message", message);
    fields.put("remedy", remedy);
    fields.put("text", text());
    return fields;
  }
}
