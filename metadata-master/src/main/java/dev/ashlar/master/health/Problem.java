package dev.ashlar.master.health;

import dev.ashlar.protocol.message.HealthReason;
import dev.ashlar.protocol.message.HealthReason.Severity;

/**
 * A finding of a health check. Clients see it as a {@link HealthReason}.
 *
 * @param subject the server, disk or other item that it concerns, or empty for the cluster. With
 *     the code, it identifies the problem while the message changes
 */
public record Problem(
    String code, String subject, Severity severity, String message, String remedy) {
  public static Problem warn(String code, String message, String remedy) {
    return new Problem(code, "", Severity.WARN, message, remedy);
  }

  public static Problem error(String code, String message, String remedy) {
    return new Problem(code, "", Severity.ERROR, message, remedy);
  }

  public Problem about(String item) {
    return new Problem(code, item, severity, message, remedy);
  }

  public HealthReason reason() {
    return new HealthReason(code, severity, message, remedy);
  }
}
