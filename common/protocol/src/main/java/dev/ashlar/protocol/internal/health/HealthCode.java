package dev.ashlar.protocol.internal.health;

import dev.ashlar.protocol.internal.health.HealthReason.Severity;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The kinds of problem that health reports. Users' scripts and alerts match the names, so a name
 * never changes. Messages and the history carry the name as text, because a newer release may know
 * more codes. The manual explains each code in {@code docs/reference/HEALTH-CODES.md}.
 */
public enum HealthCode {
  NO_LEADER(Severity.ERROR),
  NO_SERVERS(Severity.ERROR),
  TOO_FEW_DISKS(Severity.ERROR),
  CLUSTER_FULL(Severity.ERROR),
  METADATA_FULL(Severity.ERROR),
  DATA_LOST(Severity.ERROR),
  DATA_UNAVAILABLE(Severity.ERROR),
  ACCESS_DENIED(Severity.ERROR),
  PARITY_MISMATCH(Severity.ERROR),
  JOURNAL_STUCK(Severity.ERROR),
  METADATA_BEHIND(Severity.ERROR),
  CLUSTER_NEARLY_FULL,
  SSDS_NEARLY_FULL,
  CLUSTER_FILLING_UP,
  SSDS_FILLING_UP,
  DISK_LOSS_NOT_ABSORBED,
  VOLUMES_OVERCOMMITTED,
  DATA_DEGRADED,
  WRITES_NARROW,
  DATA_NARROW,
  HOST_LOSS_NOT_SURVIVED,
  DOMAIN_LOSS_NOT_SURVIVED,
  NO_REDUNDANCY,
  MASTERS_NOT_REDUNDANT,
  NOTIFY_FAILING,
  MASTER_DOWN,
  SERVER_DOWN,
  PORT_BLOCKED,
  MASTER_PEER_UNKNOWN,
  MASTER_DISK_FULL,
  METADATA_NEARLY_FULL,
  MASTER_DISK_SLOW,
  ENCRYPTION_MIXED,
  SERVER_UNREACHABLE,
  SERVER_PARTLY_REACHABLE,
  SERVER_NAME_CONFLICT,
  SERVER_WITHOUT_DISKS,
  DISK_FAILED,
  SMART_FAILING,
  SMART_BAD_SECTORS,
  SMART_MEDIA_ERRORS,
  SMART_SELF_TEST_FAILED,
  SMART_WORN_OUT,
  SMART_HOT,
  SMART_UNREADABLE,
  DISK_ERRORS_RECUR,
  HOST_DISKS_FAILING,
  DISK_CLONED,
  DISK_UNAVAILABLE,
  DISK_FULL,
  DISK_NEARLY_FULL,
  DISK_UNRESPONSIVE,
  SSD_UNRESPONSIVE,
  DISK_SLOW,
  DISK_ERRORS,
  DISK_READ_ONLY,
  DISK_EVACUATED,
  CERTIFICATE_EXPIRING,
  CLOCK_SKEW,
  SECURITY_DISABLED,
  SERVER_OUTDATED,
  UPGRADE_PENDING,
  REBUILD_STALLED,
  DRAIN_BLOCKED,
  SPREAD_BLOCKED,
  SERVER_IN_MAINTENANCE,
  DISK_HELD_BACK,
  SCRUB_OVERDUE,
  JOB_FAILING,
  JOB_STALLED,
  VOLUME_CLEANER_BEHIND,
  COPY_OVERDUE,
  SOURCE_DEMOTED,
  FAILOVER_UNFINISHED,
  DATA_NOT_COPIED,
  RECEIVE_ABANDONED,
  MAINTENANCE_DOWN,
  SCHEDULE_OVERDUE,
  BACKUP_OLD,
  BACKUP_TEST_FAILED,
  BACKUP_PIN_RELEASED,
  UNKNOWN_BLOCKS_RETAINED;

  private static final Map<String, HealthCode> BY_NAME =
      Stream.of(values()).collect(Collectors.toUnmodifiableMap(HealthCode::name, code -> code));

  private final Severity severity;

  HealthCode() {
    this(Severity.WARN);
  }

  HealthCode(Severity severity) {
    this.severity = severity;
  }

  /** Returns nothing for a code that only a newer release knows. */
  public static Optional<HealthCode> named(String name) {
    return Optional.ofNullable(BY_NAME.get(name));
  }

  public Severity severity() {
    return severity;
  }

  /** Whether a reason has this code. */
  public boolean matches(HealthReason reason) {
    return name().equals(reason.code());
  }

  public HealthReason reason(String message, String remedy) {
    return new HealthReason(name(), severity, message, remedy);
  }
}
