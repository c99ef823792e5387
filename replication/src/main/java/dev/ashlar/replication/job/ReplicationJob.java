package dev.ashlar.replication.job;

import dev.ashlar.client.DirectoryQuotas;
import dev.ashlar.client.Paths;
import dev.ashlar.client.transfer.Change;
import dev.ashlar.client.transfer.ChangeSink;
import dev.ashlar.client.transfer.ObservedSink;
import dev.ashlar.client.transfer.Replica;
import dev.ashlar.client.transfer.Replica.Point;
import dev.ashlar.client.transfer.SideRoles;
import dev.ashlar.client.transfer.TreeRestore;
import dev.ashlar.client.tree.NewDirectories;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.Plural;
import dev.ashlar.protocol.SnapshotNames;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.names.CopyHolds;
import dev.ashlar.protocol.message.JobNote;
import dev.ashlar.protocol.message.ReplicaState;
import dev.ashlar.replication.directory.CopyLocks;
import dev.ashlar.replication.directory.CopyNote;
import dev.ashlar.replication.directory.CopySettings;
import dev.ashlar.replication.directory.DirectorySide;
import dev.ashlar.replication.directory.LockedVersions;
import dev.ashlar.replication.directory.ReplicatedDirectory;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Replicates a directory or volume by sending a snapshot in each round. It keeps no state of its
 * own: the snapshots and holds on both sides tell where to continue after any interruption.
 *
 * @param progress receives each record
 * @param notices receives messages for the user
 */
public record ReplicationJob(
    World world, Side from, Side to, Consumer<Change> progress, Consumer<String> notices) {
  private static final String AT_COPY = "At the copy: ";

  /** The failures of a transfer whose process was paused while another did its work. */
  private static final Set<ErrorCode> OVERTAKEN =
      Set.of(ErrorCode.EXISTS, ErrorCode.NOT_FOUND, ErrorCode.CONFLICT, ErrorCode.LEASE_LOST);

  /**
   * A directory or volume in a cluster.
   *
   * @param id that of the job which writes to this side
   * @param title names it for people
   */
  public record Side(Replica replica, String id, String title) {}

  /** The newest snapshot of the source that the copy has. */
  public Optional<Point> newestCommon() throws IOException {
    return newestCommon(new SnapshotList(from.replica), new SnapshotList(to.replica));
  }

  /** What the copy lacks, for people, if that includes object locks. */
  public List<String> missingLocks() throws IOException {
    CopyNote note =
        onDirectories(CopyNote.NONE, (_, there) -> CopyNote.read(there.fs(), there.top()));
    return note.hasGaps() ? note.lacks() : List.of();
  }

  private static Optional<Point> newestCommon(SnapshotList source, SnapshotList copy) {
    return source.points.reversed().stream().filter(copy::has).findFirst();
  }

  /**
   * Finishes an interrupted transfer, takes a snapshot and transfers that. Returns the snapshot.
   *
   * @param forced whether to replace changes of the copy, which a safety snapshot then keeps
   * @param current whether to wait for the queued operations of mounts with write-back
   */
  public Point round(JobSettings.Options options, boolean forced, boolean current)
      throws IOException {
    Point round = roundOrDemote(options, forced, current);
    SideRoles roles = SnapshotList.roles(from.replica).orElse(null);
    ReplicaState demoted =
        roles == null || !forced
            ? null
            : new SnapshotList(from.replica).demotion(roles).orElse(null);
    if (roles != null && demoted != null && demoted.job().equals(to.id)) {
      roles.reinstate(demoted); // the copy is no longer in use
    }
    return round;
  }

  /**
   * Like {@link #round}, with a snapshot that was taken under the {@link #nextRoundName}.
   *
   * @param former a snapshot of a renamed volume that the other cluster has under the old name
   */
  public Point roundOf(
      Point snapshot, @Nullable Point former, JobSettings.Options options, boolean forced)
      throws IOException {
    try {
      if (forced) {
        new SnapshotList(to.replica).release(CopyHolds.PROMOTED);
      }
      Point round = transferRound(options, forced, true, snapshot, former);
      if (forced) { // see demoteMember
        new SnapshotList(to.replica).release(CopyHolds.SOURCE + from.id);
      }
      return round;
    } catch (IOException | RuntimeException e) {
      try {
        if (to.replica.interrupted().isEmpty() && !new SnapshotList(to.replica).has(snapshot)) {
          var _ = new SnapshotList(from.replica).remove(List.of(snapshot));
        }
      } catch (IOException failure) {
        e.addSuppressed(failure); // the next complete round removes it
      }
      throw e;
    }
  }

  public String nextRoundName() throws IOException {
    return unusedName(
        SnapshotList.prefix(to.id), new SnapshotList(from.replica), new SnapshotList(to.replica));
  }

  public boolean isOwnRound(String snapshot) {
    return SnapshotNames.isTimed(SnapshotList.prefix(to.id), snapshot);
  }

  /** Whether the source holds a round as its base, which is the last step of sending it. */
  public boolean isSettled(String round) throws IOException {
    return new SnapshotList(from.replica)
        .heldBy(CopyHolds.SOURCE + to.id).stream().map(Point::name).toList().equals(List.of(round));
  }

  private Point roundOrDemote(JobSettings.Options options, boolean forced, boolean current)
      throws IOException {
    try {
      return transferRound(options, forced, current, null, null);
    } catch (Promotion.JobStopped e) {
      try {
        var _ = demoteSource();
      } catch (IOException failure) {
        // The job must try again, or both sides would stay in use.
        failure.addSuppressed(e);
        throw failure;
      }
      throw e;
    }
  }

  /**
   * Like {@link #demoteSource}, for a member of a job for a site, which may not have sent a round
   * yet.
   *
   * @param promoted the round that the other site has taken over, or null. Later ones are removed,
   *     so that their writes count as unsent
   */
  public boolean demoteMember(@Nullable String promoted) throws IOException {
    String holder = CopyHolds.SOURCE + to.id;
    SnapshotList own = new SnapshotList(from.replica);
    List<Point> held = own.heldBy(holder);
    Point base =
        Stream.of(
                own.where(point -> point.name().equals(promoted)),
                held,
                own.heldBy(CopyHolds.PROMOTED))
            .flatMap(List::stream)
            .findFirst()
            .orElse(null);
    if (base == null) {
      base = from.replica.snapshot(unusedName(SnapshotList.prefix(to.id), own, own), false);
    }
    if (!held.equals(List.of(base))) {
      JobNote.Job job = JobSettings.initial(List.of(), true).forJob(to.id, Duration.ZERO);
      own.moveHold(
          base,
          holder,
          own.note(holder)
              .orElse(JobNotes.create(job, null, base.createdNs() / 1_000_000, to.title)));
    }
    if (base.name().equals(promoted)) {
      List<Point> later =
          own.points.subList(own.points.indexOf(base) + 1, own.points.size()).stream()
              .filter(point -> isOwnRound(point.name()))
              .toList();
      own.release(CopyHolds.SITE, later);
      var _ = own.remove(later);
    }
    return demoteSource();
  }

  /**
   * Makes the source read-only, so that nothing more is written that the copy lacks. Returns false
   * if it has had no round, or its cluster is too old.
   */
  public boolean demoteSource() throws IOException {
    SnapshotList source = new SnapshotList(from.replica);
    List<Point> rounds = source.heldBy(CopyHolds.SOURCE + to.id);
    SideRoles roles = SnapshotList.roles(from.replica).orElse(null);
    if (roles == null || rounds.isEmpty()) {
      return false;
    }
    roles.demote(rounds.getFirst(), to.id);
    // A snapshot ends the open journals, in which writers could go on without the masters.
    String name = unusedName(SnapshotList.prefix(to.id), source, source);
    from.replica.remove(from.replica.snapshot(name, false));
    source
        .demotion(roles)
        .ifPresent(state ->
            notices.accept(
                state.title()
                    + " is read-only from now on. "
                    + state.listingCommand()
                    + " lists the writes that the copy lacks, which a failback keeps in a snapshot"));
    return true;
  }

  private Point transferRound(
      JobSettings.Options options,
      boolean forced,
      boolean current,
      @Nullable Point taken,
      @Nullable Point former)
      throws IOException {
    from.replica.requireComplete();
    SnapshotList source = new SnapshotList(from.replica);
    SnapshotList copy = new SnapshotList(to.replica);
    boolean handedBack = Promotion.requireHandedBack(source, copy);
    Point common = newestCommon(source, copy).orElse(null);
    boolean force =
        forced
            || (handedBack
                && common != null
                && onDirectories(false, (_, there) -> !Promotion.wasWrittenSince(there, common)));
    JobHistory history = new JobHistory(from, to, source, copy, common, options, notices);
    boolean isNew = copy.points.isEmpty() && !to.replica.hasContent();
    Point start = !isNew ? common : former != null ? former : from.replica.sharedOrigin(to.replica);
    Point base;
    try {
      base = resume(source, copy, start, force);
    } catch (AshlarException e) {
      makeRoom(history, e);
      throw e;
    }
    // A process that was killed may have received a snapshot without holding or locking it.
    Point unsettled =
        base != null
                && !base.equals(former)
                && source.has(base)
                && (!base.equals(common)
                    || (history.settings.withSnapshots() && !SnapshotList.isRound(base)))
            ? base
            : null;

    Point next =
        taken != null
            ? taken
            : from.replica.snapshot(unusedName(SnapshotList.prefix(to.id), source, copy), current);
    Point safety = null;
    Point reserved = null;
    CopyLocks.Result locks = CopyLocks.Result.COMPLETE;
    try {
      if (secureLocked(base, next, force)) {
        from.replica.remove(next);
        next = from.replica.snapshot(next.name(), current);
      }
      to.replica.checkTransfer(from.replica, base, next, force);
      if (base == null && force && to.replica.hasContent()) {
        safety = to.replica.snapshot(unusedName(TreeRestore.SAFETY_PREFIX, source, copy), true);
        notices.accept(
            "Comparing the two sides, which have no snapshot in common; the copy's snapshot "
                + safety.name()
                + " has its state before");
      }
      for (Point point :
          history.settings.withSnapshots()
              ? pending(base, next, copy, history.settings)
              : List.of(next)) {
        if (!point.equals(next) && !history.reserve(point)) {
          continue;
        }
        reserved = point;
        if (!point.equals(next)) {
          to.replica.checkTransfer(from.replica, base, point, force);
        }
        transfer(copy, base == null ? safety : base, base == null && safety != null, point, force);
        safety = null;
        if (unsettled != null) {
          history.protect(unsettled);
          unsettled = null;
        }
        if (point.equals(next)) {
          locks = onDirectories(locks, (here, there) -> CopyLocks.copy(here, there, point, force));
        }
        history.advance(point);
        base = point;
      }
    } catch (IOException | RuntimeException e) {
      withdraw(base, safety, reserved, next, e);
      makeRoom(history, e);
      if (e instanceof AshlarException refusal && refusal.code() == ErrorCode.CONFLICT) {
        var _ =
            Promotion.requireHandedBack(source, new SnapshotList(to.replica)); // during this round
      }
      if (e instanceof AshlarException full && full.code() == ErrorCode.NO_SPACE) {
        throw atCopy(full);
      }
      if (!force
          && e instanceof AshlarException refusal
          && (handedBack || isAhead(copy, source))
          && (refusal.code() == ErrorCode.CONFLICT || refusal.code() == ErrorCode.NOT_EMPTY)) {
        throw new AshlarException(
            refusal.code(),
            handedBack
                ? "The copy was written to after the last fetch of the failback. Stop its applications, and run one round with --force. A snapshot of the copy then keeps those writes"
                : "The copy has a round that the source lacks, so it may be newer. To get its files back, replicate in the other direction with --force. Otherwise: "
                    + refusal.getMessage(),
            refusal);
      }
      throw e;
    }
    if (handedBack) {
      new SnapshotList(to.replica).release(CopyHolds.PROMOTED);
      new SnapshotList(from.replica).release(CopyHolds.PROMOTED);
    }
    finish(history, next, locks);
    return next;
  }

  private void finish(JobHistory history, Point round, CopyLocks.Result locks) throws IOException {
    try {
      onDirectories(
              List.<String>of(), (here, there) -> CopySettings.copy(here, there, round, locks))
          .forEach(lack -> notices.accept("The copy lacks " + lack));
    } finally {
      history.prune(round);
    }
  }

  private interface SiteWork<T> {
    T run(DirectorySide source, DirectorySide copy) throws IOException;
  }

  /** Returns {@code otherwise} for volumes, and for a copy that does not exist yet. */
  private <T> T onDirectories(T otherwise, SiteWork<T> work) throws IOException {
    return from.replica instanceof ReplicatedDirectory source
            && to.replica instanceof ReplicatedDirectory copy
            && Calls.attempt(() -> DirectorySide.of(copy), ErrorCode.NOT_FOUND)
        ? work.run(DirectorySide.of(source), DirectorySide.of(copy))
        : otherwise;
  }

  /** Returns whether the source has changed, so that the round needs another snapshot. */
  private boolean secureLocked(@Nullable Point base, Point next, boolean force) throws IOException {
    int added =
        onDirectories(
            0,
            (here, there) ->
                there.locks().concern(there.top()) && there.managesBuckets()
                    ? LockedVersions.secure(here, there, base, next, force)
                    : 0);
    if (added > 0) {
      notices.accept(
          "Copied "
              + Plural.of(added, "locked version")
              + " that only the copy had to the source, among the old versions");
    }
    return added > 0;
  }

  private static void makeRoom(JobHistory history, Exception failure) {
    try {
      if (failure instanceof AshlarException e && e.code() == ErrorCode.NO_SPACE) {
        history.expire();
      }
    } catch (IOException e) {
      failure.addSuppressed(e);
    }
  }

  /** Whether the source has lost the last round, as after a recovery from a backup. */
  private boolean isAhead(SnapshotList copy, SnapshotList source) {
    List<Point> rounds = copy.named(SnapshotList.prefix(to.id));
    return !rounds.isEmpty() && !source.has(rounds.getLast());
  }

  private String unusedName(String prefix, SnapshotList source, SnapshotList copy) {
    return SnapshotNames.unused(
        prefix,
        world.wallMs(),
        Stream.concat(source.points.stream(), copy.points.stream()).map(Point::name).toList());
  }

  /** Finishes an interrupted transfer, if its snapshots still exist. Returns the base after it. */
  private @Nullable Point resume(
      SnapshotList source, SnapshotList copy, @Nullable Point common, boolean force)
      throws IOException {
    OptionalLong interrupted = to.replica.interrupted();
    if (interrupted.isEmpty()) {
      return common;
    }
    for (Point point : source.points) {
      if (interrupted.getAsLong() == transferId(common, point)) {
        transfer(copy, common, false, point, force);
        return point;
      }
      for (Point safety :
          common == null ? copy.named(TreeRestore.SAFETY_PREFIX) : List.<Point>of()) {
        if (interrupted.getAsLong() == transferId(safety, point)) {
          transfer(copy, safety, true, point, force);
          return point;
        }
      }
    }
    return common;
  }

  private static long transferId(@Nullable Point base, Point snapshot) {
    return new Change.Header("", snapshot.guid(), "", base == null ? 0 : base.guid(), 0).transfer();
  }

  /** The source's own snapshots between the base and this round, and then the round. */
  private List<Point> pending(
      @Nullable Point base, Point next, SnapshotList copy, JobSettings settings)
      throws IOException {
    List<Point> source = from.replica.snapshots();
    List<Point> pending = new ArrayList<>();
    long room =
        JobSettings.MAX_SNAPSHOTS
            - settings.maxRounds()
            - copy.points.size()
            + copy.named(SnapshotList.prefix(to.id)).size();
    List<Point> since =
        source.subList(
            source.stream().map(Point::guid).toList().indexOf(base == null ? 0 : base.guid()) + 1,
            source.size());
    for (Point point : since.stream().takeWhile(point -> !point.equals(next)).toList()) {
      if (SnapshotNames.isGenerated(point.name())) {
        continue;
      }
      if (copy.points.stream().anyMatch(other -> other.name().equals(point.name()))) {
        notices.accept("Skipping " + point.name() + ": the copy has another snapshot of that name");
      } else if (pending.size() >= room) {
        notices.accept("Skipping " + point.name() + ": the copy has too many snapshots");
      } else {
        pending.add(point);
      }
    }
    pending.add(next);
    return pending;
  }

  /**
   * @param copy its snapshots at the start of the round
   * @param compare whether the base is a snapshot that only the copy has
   */
  private void transfer(
      SnapshotList copy, @Nullable Point base, boolean compare, Point snapshot, boolean force)
      throws IOException {
    try {
      send(base, compare, snapshot, force);
    } catch (AshlarException e) {
      if (OVERTAKEN.contains(e.code()) && hasNewRound(copy, base)) {
        throw new AshlarException(
            ErrorCode.LEASE_LOST,
            "Another process has taken over this job and has completed a round: run only one 'ashlar replicate' for each copy",
            e);
      }
      throw e;
    }
  }

  private boolean hasNewRound(SnapshotList earlier, @Nullable Point base) throws IOException {
    return to.replica.snapshots().reversed().stream()
        .takeWhile(point -> base == null || point.guid() != base.guid())
        .anyMatch(point -> isOwnRound(point.name()) && !earlier.has(point));
  }

  private void send(@Nullable Point base, boolean compare, Point snapshot, boolean force)
      throws IOException {
    try (Replica.Receiver receiver = receive(from.replica.header(base, snapshot), force)) {
      ChangeSink sink = new ObservedSink(receiver, progress);
      try {
        var _ =
            Promotion.requireHandedBack(
                new SnapshotList(from.replica), new SnapshotList(to.replica));
        if (compare && base != null) {
          from.replica.sendDifferences(to.replica, base, snapshot, sink);
        } else {
          from.replica.send(base, snapshot, sink);
        }
      } catch (Promotion.JobStopped e) {
        receiver.undo();
        throw e;
      } catch (AshlarException e) {
        if (isRefusal(e)) {
          receiver.undo();
        }
        throw e;
      }
    }
  }

  /** Both sides may have the same name, and a remedy such as a detach must not hit the source. */
  private Replica.Receiver receive(Change.Header header, boolean force) throws IOException {
    try {
      if (!(header.base().isEmpty()
          && from.replica instanceof ReplicatedDirectory source
          && to.replica instanceof ReplicatedDirectory copy)) {
        return to.replica.receive(header, force);
      }
      NewDirectories parents =
          NewDirectories.upTo(copy.fs(), Paths.parent(Paths.normalize(copy.path())));
      Replica.Receiver receiver = copy.receive(header, force);
      try {
        parents.follow(source.fs(), Paths.parent(Paths.normalize(source.path())));
        return receiver;
      } catch (IOException | RuntimeException e) {
        try (receiver) {
          receiver.undo();
          throw e;
        }
      }
    } catch (AshlarException e) {
      throw atCopy(e);
    }
  }

  private static AshlarException atCopy(AshlarException e) {
    String message = String.valueOf(e.getMessage());
    return message.startsWith(AT_COPY)
        ? e
        : new AshlarException(e.code(), AT_COPY + message, e.reason(), e.argument());
  }

  /** Whether a transfer would fail in the same way again until a user acts. */
  public static boolean isRefusal(AshlarException failure) {
    return failure.code() == ErrorCode.NOT_EMPTY
        || failure.reason() == ErrorReason.OBJECT_LOCKED
        || DirectoryQuotas.isExceeded(failure);
  }

  /** Removes the snapshots of a failed round, unless the copy has them or can resume from them. */
  private void withdraw(
      @Nullable Point base,
      @Nullable Point safety,
      @Nullable Point reserved,
      Point next,
      Exception failure) {
    try {
      OptionalLong interrupted = to.replica.interrupted();
      List<Point> copy = to.replica.snapshots();
      if (safety != null && interrupted.isEmpty() && copy.getLast().guid() == safety.guid()) {
        to.replica.remove(safety);
      }
      if (reserved != null
          && interrupted.isEmpty()
          && copy.stream().noneMatch(point -> point.guid() == reserved.guid())) {
        new SnapshotList(from.replica).release(CopyHolds.SOURCE + to.id, List.of(reserved));
      }
      if (!interrupted.equals(OptionalLong.of(transferId(base == null ? safety : base, next)))
          && copy.stream().noneMatch(point -> point.guid() == next.guid())) {
        from.replica.remove(next);
      }
    } catch (IOException | RuntimeException e) {
      failure.addSuppressed(e); // the next complete round removes that of the source
    }
  }
}
