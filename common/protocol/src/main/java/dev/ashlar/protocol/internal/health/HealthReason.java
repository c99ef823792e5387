package dev.ashlar.protocol.internal.health;

/**
 * One reason why a cluster is not healthy.
 *
 * @param code stable identifier for scripts and alerts, such as {@code DISK_FAILED}
 * @param message the problem and its location
 * @param remedy the action that the operator should take
 */
public record HealthReason(String code, Severity severity, String message, String remedy) {
  /** In ascending order, which is also the wire format. */
  public enum Severity {
    OK,
    /** The cluster serves its data but needs attention. */
    WARN,
    /** Data cannot be read or written. */
    ERROR
  }

  public static HealthReason warn(String code, String message, String remedy) {
    return new HealthReason(code, Severity.WARN, message, remedy);
  }

  public static HealthReason error(String code, String message, String remedy) {
    return new HealthReason(code, Severity.ERROR, message, remedy);
  }
}
