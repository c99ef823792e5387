package dev.ashlar.replication.job;

import dev.ashlar.client.transfer.Replica.Point;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Plural;
import dev.ashlar.protocol.SnapshotNames;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.names.CopyHolds;
import dev.ashlar.protocol.internal.names.ScheduledNames;
import dev.ashlar.protocol.message.JobNote;
import dev.ashlar.protocol.message.JobNote.Job;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Applies retention in one round of a {@link ReplicationJob}: holds, locks and removes snapshots.
 *
 * <p>A job owns the snapshots whose names have its id, and holds its base (the newest common
 * snapshot) on both sides. The hold on the copy stores its settings. Nothing on the source decides
 * which rounds the copy keeps.
 *
 * <p>After a failover, a job runs against the direction of an earlier one, its <em>reverse</em>. It
 * releases the reverse's holds, carries its settings until it returns, and lets its history expire
 * as if its rounds went on. Other jobs that share a side are left alone.
 */
final class JobHistory {

  final JobSettings settings;
  private final JobSettings earlier;
  private final ReplicationJob.Side from;
  private final ReplicationJob.Side to;
  private final Consumer<String> notices;
  private final Job job;
  private final @Nullable Job reverse;

  /** The id that this job had before its copy was renamed. */
  private final @Nullable String formerId;

  /** Fails if the copy cannot have these settings. Changes nothing. */
  JobHistory(
      ReplicationJob.Side from,
      ReplicationJob.Side to,
      SnapshotList source,
      SnapshotList copy,
      @Nullable Point base,
      JobSettings.Options given,
      Consumer<String> notices)
      throws IOException {
    this.notices = notices;
    this.from = from;
    this.to = to;
    List<Point> rounds = copy.named(SnapshotList.prefix(to.id()));
    Job incoming = source.note(CopyHolds.COPY).map(JobNote::job).orElse(null);
    Optional<JobNote> reversed =
        incoming == null ? Optional.empty() : copy.note(CopyHolds.SOURCE + incoming.id());
    Optional<JobNote> own = copy.note(CopyHolds.COPY);
    requireOwnId(source, to);
    formerId = own.map(note -> note.job().id()).filter(id -> !id.equals(to.id())).orElse(null);
    earlier =
        own.map(JobNote::job)
            .or(() ->
                copy.note(CopyHolds.SOURCE + from.id()).or(() -> reversed).map(JobNote::reverse))
            .map(JobSettings::of)
            .orElse(JobSettings.initial(rounds, given.keep() == null));
    settings = earlier.with(given);
    if (!settings.lock().equals(earlier.lock())) {
      copy.checkLockTerm(settings.lock());
    }
    Duration every =
        own.map(JobNote::job)
            .or(() -> reversed.map(JobNote::reverse))
            .map(each -> Duration.ofMillis(each.everyMs()))
            .orElse(Duration.ZERO);
    job = settings.forJob(to.id(), Objects.requireNonNullElse(given.every(), every));
    if (incoming != null) {
      reverse = reversed.isPresent() ? incoming : null;
    } else if (base != null
        && SnapshotNames.isTimed(SnapshotList.prefix(from.id()), base.name())
        && !rounds.isEmpty()) {
      // The reverse job could not store its settings, or has lost them.
      reverse =
          JobSettings.initial(source.named(SnapshotList.prefix(from.id())), true)
              .forJob(from.id(), Duration.ZERO);
    } else {
      reverse = own.map(JobNote::reverse).orElse(null);
    }
  }

  /** The id is a short hash of the copy's name, which two names can share. */
  private static void requireOwnId(SnapshotList source, ReplicationJob.Side to)
      throws AshlarException {
    String other = source.note(CopyHolds.SOURCE + to.id()).map(JobNote::peer).orElse("");
    int name = other.lastIndexOf(" at ");
    if (name > 0 && !to.title().startsWith(other.substring(0, name + " at ".length()))) {
      throw new AshlarException(
          ErrorCode.EXISTS,
          "The job for "
              + other
              + " has the same ID, "
              + to.id()
              + ": give this copy another name with --as");
    }
  }

  /**
   * Keeps a schedule from removing a snapshot of the source before it has become the base. Returns
   * false if it is gone already.
   */
  boolean reserve(Point snapshot) throws IOException {
    SnapshotList source = new SnapshotList(from.replica());
    return source.has(snapshot)
        && Calls.attempt(
            () -> source.hold(snapshot, CopyHolds.SOURCE + job.id()), ErrorCode.NOT_FOUND);
  }

  /** Adds a snapshot that has arrived to the history of the copy. */
  void protect(Point sent) throws IOException {
    protect(new SnapshotList(to.replica()), sent);
  }

  private void protect(SnapshotList copy, Point sent) throws IOException {
    Point received = Objects.requireNonNullElse(copy.find(sent), sent);
    boolean scheduled = ScheduledNames.matches(sent.name());
    if (scheduled) {
      copy.hold(received, CopyHolds.HISTORY);
    }
    List<Point> series =
        scheduled
            ? copy.heldBy(CopyHolds.HISTORY)
            : SnapshotList.isRound(sent)
                ? copy.named(SnapshotList.prefix(job.id()))
                : List.of(received);
    if (!settings.lock().isZero()
        && series.stream()
            .noneMatch(
                point -> copy.isLocked(point) && settings.isSameLockPeriod(point, received))) {
      try {
        copy.lock(received, settings.lock());
      } catch (AshlarException e) {
        if (e.code() != ErrorCode.INVALID && e.code() != ErrorCode.TOO_LARGE) {
          throw e;
        }
        notices.accept(
            "The copy's snapshot " + received.name() + " stays unlocked: " + e.getMessage());
      }
    }
  }

  /** Makes a snapshot that has arrived the base of the job. */
  void advance(Point sent) throws IOException {
    SnapshotList copy = new SnapshotList(to.replica());
    protect(copy, sent);
    Point received = Objects.requireNonNullElse(copy.find(sent), sent);
    long takenMs = sent.createdNs() / 1_000_000;
    copy.moveHold(received, CopyHolds.COPY, JobNotes.create(job, reverse, takenMs, from.title()));
    new SnapshotList(from.replica())
        .moveHold(
            sent, CopyHolds.SOURCE + job.id(), JobNotes.create(job, reverse, takenMs, to.title()));
  }

  /** Removes the rounds that the settings no longer keep, to make room for the next one. */
  void expire() throws IOException {
    SnapshotList copy = new SnapshotList(to.replica());
    remove(copy, expired(copy, job, new SnapshotList(from.replica()), 0, copy.now()));
  }

  /** Removes what the round that has sent {@code base} makes unnecessary. */
  void prune(Point base) throws IOException {
    SnapshotList source = new SnapshotList(from.replica());
    SnapshotList copy = new SnapshotList(to.replica());
    List<Point> rounds = copy.named(SnapshotList.prefix(job.id()));
    Instant now = copy.now();
    List<Point> expired = expired(copy, job, source, 0, now);
    List<Point> anyway = expired(copy, earlier.forJob(job.id(), Duration.ZERO), source, 0, now);
    long more =
        expired.stream().filter(point -> !anyway.contains(point) && !copy.isLocked(point)).count();
    if (more > 0) {
      notices.accept("The new limits remove " + Plural.of(more, "snapshot") + " of the copy");
    }
    if (reverse != null) {
      source.release(CopyHolds.COPY);
      copy.release(CopyHolds.SOURCE + reverse.id());
      remove(source, expired(source, reverse, copy, rounds.size(), source.now()));
    }
    remove(copy, expired);
    if (formerId != null) {
      List<Point> bases =
          source.heldBy(CopyHolds.SOURCE + formerId).stream().filter(copy::has).toList();
      source.release(CopyHolds.SOURCE + formerId, bases);
      var _ = source.remove(bases.stream().filter(SnapshotList::isRound).toList());
      notices.accept(
          "The copy was renamed. Its snapshots named "
              + SnapshotList.prefix(formerId)
              + "* stay until you remove them");
    }
    // Remove the reverse job's bases, and other jobs' snapshots that seeded the copy.
    var _ =
        copy.remove(
            copy.where(point ->
                SnapshotList.isRound(point)
                    && !rounds.contains(point)
                    && (source.has(point)
                        || (reverse != null
                            && SnapshotNames.isTimed(
                                SnapshotList.prefix(reverse.id()), point.name())))));
    List<Point> own = source.named(SnapshotList.prefix(job.id()));
    var _ = source.remove(own.subList(0, Math.max(0, own.indexOf(base))));
  }

  /**
   * Returns the snapshots that a job's settings no longer keep. A scheduled snapshot stays at least
   * as long as the other side has it.
   *
   * @param later the number of rounds on the other side that continue this history
   */
  private static List<Point> expired(
      SnapshotList side, Job job, SnapshotList other, int later, Instant now) {
    List<Point> rounds = side.named(SnapshotList.prefix(job.id()));
    return Stream.concat(
            (later == 0
                    ? JobSettings.of(job).expired(rounds, now)
                    : JobSettings.of(job).expiredByAge(rounds, later, now))
                .stream(),
            JobSettings.of(job).expired(side.heldBy(CopyHolds.HISTORY), now).stream()
                .filter(point -> !other.has(point)))
        .toList();
  }

  private static void remove(SnapshotList side, List<Point> expired) throws IOException {
    side.release(
        CopyHolds.HISTORY,
        side.heldBy(CopyHolds.HISTORY).stream()
            .filter(point -> expired.contains(point) && !side.isLocked(point))
            .toList());
    var _ = side.remove(expired);
  }
}
