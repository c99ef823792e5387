package dev.ashlar.master.health;

import dev.ashlar.protocol.message.HealthReason;
import dev.ashlar.protocol.message.HealthReason.Severity;

/**
 * A finding of a health check. Clients see it as a {@link HealthReason}.
 *
 * @param subject the server, disk or other item that it concerns, or empty for the cluster. With
 *     the code, it identifies the problem while the message changes
 * @param count the size of the damage, or 0. A problem is reported again when that has doubled
 */
public record Problem(
    String code, String subject, Severity severity, String message, String remedy, long count) {
  public static Problem warn(String code, String message, String remedy) {
    return new Problem(code, "", Severity.WARN, message, remedy, 0);
  }

  public static Problem error(String code, String message, String remedy) {
    return new Problem(code, "", Severity.ERROR, message, remedy, 0);
  }

  public Problem about(String item) {
    return new Problem(code, item, severity, message, remedy, count);
  }

  public Problem counting(long damaged) {
    return new Problem(code, subject, severity, message, remedy, damaged);
  }

  public HealthReason reason() {
    return new HealthReason(code, severity, message, remedy);
  }
}
