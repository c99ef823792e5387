package dev.ashlar.master.health;

import dev.ashlar.protocol.internal.health.HealthCode;
import dev.ashlar.protocol.internal.health.HealthReason;

/**
 * A finding of a health check. Clients see it as a {@link HealthReason}.
 *
 * @param subject the server, disk or other item that it concerns, or empty for the cluster. With
 *     the code, it identifies the problem while the message changes
 * @param count the size of the damage, or 0. A problem is reported again when that has doubled
 */
public record Problem(HealthCode kind, String subject, String message, String remedy, long count) {
  public static Problem of(HealthCode kind, String message, String remedy) {
    return new Problem(kind, "", message, remedy, 0);
  }

  public Problem about(String item) {
    return new Problem(kind, item, message, remedy, count);
  }

  public Problem counting(long damaged) {
    return new Problem(kind, subject, message, remedy, damaged);
  }

  public Problem reworded(String newMessage, String newRemedy) {
    return new Problem(kind, subject, newMessage, newRemedy, count);
  }

  public boolean is(HealthCode other) {
    return kind == other;
  }

  public String code() {
    return kind.name();
  }

  public HealthReason.Severity severity() {
    return kind.severity();
  }

  public HealthReason reason() {
    return kind.reason(message, remedy);
  }
}
