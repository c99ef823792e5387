package dev.ashlar.master.alert;

import static dev.ashlar.protocol.internal.health.HealthCode.CLUSTER_FILLING_UP;
import static dev.ashlar.protocol.internal.health.HealthCode.CLUSTER_FULL;
import static dev.ashlar.protocol.internal.health.HealthCode.CLUSTER_NEARLY_FULL;
import static dev.ashlar.protocol.internal.health.HealthCode.COPY_OVERDUE;
import static dev.ashlar.protocol.internal.health.HealthCode.DATA_DEGRADED;
import static dev.ashlar.protocol.internal.health.HealthCode.DATA_LOST;
import static dev.ashlar.protocol.internal.health.HealthCode.DATA_NARROW;
import static dev.ashlar.protocol.internal.health.HealthCode.DATA_UNAVAILABLE;
import static dev.ashlar.protocol.internal.health.HealthCode.DISK_ERRORS;
import static dev.ashlar.protocol.internal.health.HealthCode.DISK_ERRORS_RECUR;
import static dev.ashlar.protocol.internal.health.HealthCode.DISK_EVACUATED;
import static dev.ashlar.protocol.internal.health.HealthCode.DISK_FAILED;
import static dev.ashlar.protocol.internal.health.HealthCode.DISK_FULL;
import static dev.ashlar.protocol.internal.health.HealthCode.DISK_HELD_BACK;
import static dev.ashlar.protocol.internal.health.HealthCode.DISK_LOSS_NOT_ABSORBED;
import static dev.ashlar.protocol.internal.health.HealthCode.DISK_NEARLY_FULL;
import static dev.ashlar.protocol.internal.health.HealthCode.DISK_READ_ONLY;
import static dev.ashlar.protocol.internal.health.HealthCode.DISK_SLOW;
import static dev.ashlar.protocol.internal.health.HealthCode.DISK_UNAVAILABLE;
import static dev.ashlar.protocol.internal.health.HealthCode.DISK_UNRESPONSIVE;
import static dev.ashlar.protocol.internal.health.HealthCode.DOMAIN_LOSS_NOT_SURVIVED;
import static dev.ashlar.protocol.internal.health.HealthCode.DRAIN_BLOCKED;
import static dev.ashlar.protocol.internal.health.HealthCode.HOST_LOSS_NOT_SURVIVED;
import static dev.ashlar.protocol.internal.health.HealthCode.JOURNAL_STUCK;
import static dev.ashlar.protocol.internal.health.HealthCode.MASTER_DOWN;
import static dev.ashlar.protocol.internal.health.HealthCode.REBUILD_STALLED;
import static dev.ashlar.protocol.internal.health.HealthCode.SCRUB_OVERDUE;
import static dev.ashlar.protocol.internal.health.HealthCode.SERVER_DOWN;
import static dev.ashlar.protocol.internal.health.HealthCode.SERVER_IN_MAINTENANCE;
import static dev.ashlar.protocol.internal.health.HealthCode.SERVER_UNREACHABLE;
import static dev.ashlar.protocol.internal.health.HealthCode.SMART_BAD_SECTORS;
import static dev.ashlar.protocol.internal.health.HealthCode.SMART_FAILING;
import static dev.ashlar.protocol.internal.health.HealthCode.SMART_HOT;
import static dev.ashlar.protocol.internal.health.HealthCode.SMART_MEDIA_ERRORS;
import static dev.ashlar.protocol.internal.health.HealthCode.SMART_SELF_TEST_FAILED;
import static dev.ashlar.protocol.internal.health.HealthCode.SMART_WORN_OUT;
import static dev.ashlar.protocol.internal.health.HealthCode.SOURCE_DEMOTED;
import static dev.ashlar.protocol.internal.health.HealthCode.SPREAD_BLOCKED;
import static dev.ashlar.protocol.internal.health.HealthCode.SSDS_FILLING_UP;
import static dev.ashlar.protocol.internal.health.HealthCode.SSDS_NEARLY_FULL;
import static dev.ashlar.protocol.internal.health.HealthCode.SSD_UNRESPONSIVE;
import static dev.ashlar.protocol.internal.health.HealthCode.TOO_FEW_DISKS;
import static dev.ashlar.protocol.internal.health.HealthCode.VOLUMES_OVERCOMMITTED;
import static dev.ashlar.protocol.internal.health.HealthCode.WRITES_NARROW;

import dev.ashlar.master.health.JobBoard;
import dev.ashlar.protocol.internal.health.HealthCode;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * The kinds of cause that bring further problems with them. A rule names the problems that make up
 * its cause (the <em>roots</em>), and two kinds of consequence. A <em>companion</em> describes the
 * same hardware or the same shortage, so it belongs to the cause whenever it began. An
 * <em>effect</em> can have several causes, and belongs only to one that came before it.
 */
enum CauseRule {
  MAINTENANCE(SERVER_IN_MAINTENANCE),
  ABSENT_HOST(SERVER_DOWN, SERVER_UNREACHABLE),
  FAILED_DISKS(DISK_FAILED),
  AILING_DISK(
      DISK_UNRESPONSIVE,
      SSD_UNRESPONSIVE,
      DISK_UNAVAILABLE,
      DISK_HELD_BACK,
      SMART_FAILING,
      DISK_READ_ONLY,
      DISK_ERRORS,
      DISK_SLOW,
      DISK_EVACUATED,
      DISK_ERRORS_RECUR,
      SMART_BAD_SECTORS,
      SMART_MEDIA_ERRORS,
      SMART_SELF_TEST_FAILED,
      SMART_WORN_OUT,
      SMART_HOT),
  FULL_DISKS(CLUSTER_NEARLY_FULL),
  FULL_SSDS(SSDS_NEARLY_FULL),
  OVERDUE_COPIES(COPY_OVERDUE),
  DEMOTED_SOURCES(SOURCE_DEMOTED),
  STALLED_REBUILD(REBUILD_STALLED),
  MISSING_BLOCKS(DATA_DEGRADED),
  NARROW_WRITES(WRITES_NARROW),
  NARROW_DATA(DATA_NARROW);

  /**
   * The rules that are applied together, in this order. A consequence is no root in a later tier.
   */
  static final List<List<CauseRule>> TIERS =
      List.of(
          List.of(MAINTENANCE, ABSENT_HOST, FAILED_DISKS, AILING_DISK),
          List.of(FULL_DISKS, FULL_SSDS, OVERDUE_COPIES, DEMOTED_SOURCES),
          List.of(STALLED_REBUILD),
          List.of(MISSING_BLOCKS),
          List.of(NARROW_WRITES),
          List.of(NARROW_DATA));

  private static final List<HealthCode> OF_REDUCED_REDUNDANCY =
      List.of(HOST_LOSS_NOT_SURVIVED, DOMAIN_LOSS_NOT_SURVIVED, SPREAD_BLOCKED, DATA_NARROW);

  private static final List<HealthCode> OF_MISSING_DISKS =
      List.of(
          DATA_DEGRADED, DATA_UNAVAILABLE, WRITES_NARROW, TOO_FEW_DISKS, DISK_LOSS_NOT_ABSORBED);

  /** After a failed disk, these would each need an action of their own. */
  private static final List<HealthCode> OF_MISSING_HOSTS =
      List.of(REBUILD_STALLED, DRAIN_BLOCKED, SCRUB_OVERDUE, JOURNAL_STUCK);

  /**
   * The free space of an absent server does not count, and the other disks take its data. A warning
   * that has a count is severe, and remains a cause of its own.
   */
  static final List<HealthCode> OF_LOST_SPACE =
      List.of(
          CLUSTER_FULL,
          CLUSTER_NEARLY_FULL,
          CLUSTER_FILLING_UP,
          SSDS_NEARLY_FULL,
          SSDS_FILLING_UP,
          VOLUMES_OVERCOMMITTED,
          DISK_NEARLY_FULL);

  private static final List<HealthCode> OUT_OF_SERVICE =
      List.of(DISK_UNRESPONSIVE, SSD_UNRESPONSIVE, DISK_UNAVAILABLE, DISK_HELD_BACK);

  @SuppressWarnings("ImmutableEnumChecker") // the list is unmodifiable
  private final List<HealthCode> roots;

  CauseRule(HealthCode... roots) {
    this.roots = List.of(roots);
  }

  /** The codes of the roots, the most important first. */
  List<HealthCode> roots() {
    return roots;
  }

  /** Roots with the same key form one cause. */
  String key(Finding root, Locations locations) {
    return switch (this) {
      case MAINTENANCE, ABSENT_HOST -> locations.hostOf(root);
      case AILING_DISK -> root.subject();
      default -> "";
    };
  }

  boolean isCompanion(Finding other, List<Finding> found, Locations locations) {
    boolean sameSubject = found.stream().anyMatch(root -> root.subject().equals(other.subject()));
    boolean isItsMaster =
        other.is(MASTER_DOWN) && locations.hostOf(other).equals(locations.hostOf(found.getFirst()));
    boolean isFullDisk = other.is(DISK_FULL) || other.is(DISK_NEARLY_FULL);
    boolean isSsd = locations.ssds().contains(other.subject());
    return switch (this) {
      case MAINTENANCE -> isItsMaster || (sameSubject && other.is(SERVER_DOWN));
      case ABSENT_HOST -> isItsMaster;
      case FAILED_DISKS -> sameSubject && other.isAnyOf(AILING_DISK.roots);
      case FULL_DISKS ->
          (isFullDisk && !isSsd) || other.isAnyOf(List.of(CLUSTER_FULL, CLUSTER_FILLING_UP));
      case FULL_SSDS ->
          (isFullDisk && isSsd) || other.isAnyOf(List.of(CLUSTER_FULL, SSDS_FILLING_UP));
      case STALLED_REBUILD -> other.is(DATA_DEGRADED);
      case NARROW_WRITES -> other.is(DATA_NARROW);
      case AILING_DISK, OVERDUE_COPIES, DEMOTED_SOURCES, MISSING_BLOCKS, NARROW_DATA -> false;
    };
  }

  boolean isEffect(Finding other, List<Finding> found) {
    boolean ofRedundancy = other.isAnyOf(OF_REDUCED_REDUNDANCY);
    boolean ofDisks = ofRedundancy || other.isAnyOf(OF_MISSING_DISKS);
    return switch (this) {
      case MAINTENANCE, ABSENT_HOST ->
          ofDisks
              || other.isAnyOf(OF_MISSING_HOSTS)
              || (other.isAnyOf(OF_LOST_SPACE) && other.count() == 0)
              || JobBoard.waitsForHardware(other.reason());
      case FAILED_DISKS -> ofDisks || other.is(DATA_LOST);
      case AILING_DISK -> ofDisks && found.stream().anyMatch(root -> root.isAnyOf(OUT_OF_SERVICE));
      case STALLED_REBUILD, MISSING_BLOCKS, NARROW_WRITES, NARROW_DATA -> ofRedundancy;
      case FULL_DISKS, FULL_SSDS, OVERDUE_COPIES, DEMOTED_SOURCES -> false;
    };
  }

  /** Names the cause in one sentence. */
  String summary(List<Finding> found, List<Finding> consequences, Locations locations) {
    Finding first = found.getFirst();
    if (this == ABSENT_HOST && !first.subject().isEmpty()) {
      String host = locations.hostOf(first);
      Set<String> servers = locations.serversOn(host);
      boolean allServers =
          found.stream()
              .filter(root -> root.is(SERVER_DOWN))
              .map(Finding::subject)
              .toList()
              .containsAll(servers);
      if (allServers
          && (found.size() > 1 || consequences.stream().anyMatch(each -> each.is(MASTER_DOWN)))) {
        return "Host " + (servers.size() > 1 ? host : first.subject()) + " is not responding";
      }
      if (found.size() > 1) {
        return found.size() + " chunk servers on " + host + " are out of service";
      }
      if (first.is(SERVER_DOWN)) {
        return "Server " + first.subject() + " is not responding";
      }
    }
    if (this == OVERDUE_COPIES && found.size() > 1) {
      return "Several replicated copies are overdue";
    }
    if (this == DEMOTED_SOURCES && found.size() > 1) {
      return "Several directories or volumes are read-only, because their copies have taken over";
    }
    if (this == FAILED_DISKS && found.size() > 1) {
      // The last root of a long list only counts the others.
      boolean isCut = found.stream().anyMatch(root -> root.subject().isEmpty());
      // A removed disk has no server, and a partial list would blame the wrong ones.
      boolean allKnown =
          found.stream().map(Finding::subject).allMatch(locations.diskServers()::containsKey);
      String servers =
          found.stream()
              .map(root -> locations.diskServers().get(root.subject()))
              .filter(Objects::nonNull)
              .distinct()
              .sorted()
              .collect(Collectors.joining(", "));
      return (isCut ? "Over " + (found.size() - 1) : String.valueOf(found.size()))
          + " disks have failed"
          + (allKnown ? " (" + servers + ")" : "");
    }
    return first.reason().message();
  }
}
