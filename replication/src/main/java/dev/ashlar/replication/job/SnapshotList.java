package dev.ashlar.replication.job;

import dev.ashlar.client.Snapshots;
import dev.ashlar.client.transfer.Replica;
import dev.ashlar.client.transfer.Replica.Point;
import dev.ashlar.client.transfer.SideRoles;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.SnapshotNames;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.names.CopyHolds;
import dev.ashlar.protocol.message.JobNote;
import dev.ashlar.protocol.message.ReplicaState;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.replication.directory.ReplicatedDirectory;
import dev.ashlar.replication.previous.PreviousRelease;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * A point-in-time list of the snapshots, locks and holds on the source or the copy of a {@link
 * ReplicationJob}.
 */
final class SnapshotList {
  private static final String ROUND_PREFIX = "replica-";

  final List<Point> points;
  private final Replica replica;
  private final Replica.Protector protector;
  private final Map<Long, Point> byGuid;
  private final Map<String, TreeReply.Protection> protections;

  SnapshotList(Replica replica) throws IOException {
    this.replica = replica;
    points = replica.snapshots();
    byGuid =
        points.stream()
            .collect(Collectors.toMap(Point::guid, Function.identity(), (first, _) -> first));
    protector = replica.protector();
    protections = points.isEmpty() ? Map.of() : protector.protections();
  }

  /** The time against which retention counts. */
  Instant now() throws IOException {
    return protector.trustedTime();
  }

  /** This side's own version of a snapshot. */
  @Nullable Point find(Point snapshot) {
    return byGuid.get(snapshot.guid());
  }

  boolean has(Point snapshot) {
    return find(snapshot) != null;
  }

  List<Point> where(Predicate<Point> wanted) {
    return points.stream().filter(wanted).toList();
  }

  /** The snapshots whose names consist of a prefix and a time. */
  List<Point> named(String prefix) {
    return where(point -> SnapshotNames.isTimed(prefix, point.name()));
  }

  List<Point> heldBy(String holder) {
    return where(point -> holds(point).stream().anyMatch(hold -> hold.holder().equals(holder)));
  }

  private List<TreeReply.Hold> holds(Point point) {
    TreeReply.Protection protection = protections.get(point.name());
    return protection == null ? List.of() : protection.holds();
  }

  boolean isLocked(Point point) {
    TreeReply.Protection protection = protections.get(point.name());
    return protection != null && protection.lockedUntilMs() != 0;
  }

  /** Whether only the settings of the job that writes to this side keep a snapshot. */
  boolean belongsToJob(Point point) {
    return !isLocked(point)
        && (isRound(point) || heldBy(CopyHolds.HISTORY).contains(point))
        && holds(point).stream()
            .allMatch(hold ->
                Set.of(CopyHolds.COPY, CopyHolds.SITE, CopyHolds.HISTORY).contains(hold.holder()));
  }

  /** The newest note of a holder. */
  Optional<JobNote> note(String holder) {
    return points.reversed().stream()
        .flatMap(point -> holds(point).stream())
        .filter(hold -> hold.holder().equals(holder))
        .flatMap(hold -> JobNotes.read(hold).stream())
        .findFirst();
  }

  void hold(Point point, String holder) throws IOException {
    protector.hold(point, holder, "", null);
  }

  /** Makes one snapshot the only one with this holder. */
  void moveHold(Point point, String holder, JobNote note) throws IOException {
    protector.hold(point, holder, PreviousRelease.text(note), note);
    release(holder, heldBy(holder).stream().filter(other -> !other.equals(point)).toList());
  }

  void release(String holder) throws IOException {
    release(holder, heldBy(holder));
  }

  void release(String holder, List<Point> held) throws IOException {
    for (Point point : held) {
      protector.release(point, holder);
    }
  }

  void checkLockTerm(Duration term) throws IOException {
    protector.checkLockTerm(term);
  }

  void lock(Point point, Duration term) throws IOException {
    protector.lock(point, term);
  }

  /** Removes those that are neither locked nor held, and returns their number. */
  int remove(List<Point> unwanted) throws IOException {
    int removed = 0;
    for (Point point : unwanted) {
      try {
        if (!isLocked(point)) {
          replica.remove(point);
          removed++;
        }
      } catch (AshlarException e) {
        if (!Snapshots.isProtected(e) && e.code() != ErrorCode.NOT_FOUND) {
          throw e;
        }
      }
    }
    return removed;
  }

  /** The roles of a side. Empty for a replica outside a cluster, or one that does not exist. */
  static Optional<SideRoles> roles(Replica replica) throws AshlarException {
    return Calls.orElse(
        () ->
            switch (replica) {
              case ReplicatedDirectory tree ->
                  Optional.of(
                      SideRoles.of(tree.fs(), tree.fs().resolve(tree.path()).attr().inode()));
              case SideRoles.OfVolume log -> Optional.of(log.roles());
              default -> Optional.<SideRoles>empty();
            },
        Optional.<SideRoles>empty(),
        ErrorCode.NOT_FOUND);
  }

  /** The state of this side if it is demoted, unlike a directory that contains it. */
  Optional<ReplicaState> demotion(SideRoles roles) throws AshlarException {
    return roles.states().stream()
        .filter(state ->
            state.role() == ReplicaState.Role.DEMOTED && state.volume().equals(roles.volume()))
        .filter(state -> !heldBy(CopyHolds.SOURCE + state.job()).isEmpty())
        .findFirst();
  }

  /** Whether a snapshot is a round of any job. */
  static boolean isRound(Point point) {
    return point.name().startsWith(ROUND_PREFIX) && SnapshotNames.isGenerated(point.name());
  }

  /** Starts the names of the rounds of a job. */
  static String prefix(String id) {
    return ROUND_PREFIX + id + "-";
  }
}
