package dev.ashlar.replication.job;

import dev.ashlar.client.transfer.Replica.Point;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.names.Retention;
import dev.ashlar.protocol.internal.names.ScheduledNames;
import dev.ashlar.protocol.message.JobNote;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The retention settings of a {@link ReplicationJob}: which snapshots its copy keeps.
 *
 * @param keep the number of newest rounds
 * @param lock how long snapshots on the copy are locked; zero for no locks
 * @param withSnapshots whether the source's own snapshots are sent too
 */
public record JobSettings(int keep, Retention retain, Duration lock, boolean withSnapshots) {
  public static final int DEFAULT_KEEP = 2;

  /** Today and seven whole days. */
  public static final Retention DEFAULT_RETAIN = Retention.parse("24h,8d");

  /** The limit on a directory's snapshots, minus those that a transfer needs. */
  static final int MAX_SNAPSHOTS = 1_020;

  private static final int MAX_LOCKED = 400;

  /** The settings that a user has given; null keeps the earlier value. */
  public record Options(
      @Nullable Integer keep,
      @Nullable Retention retain,
      @Nullable Duration lock,
      @Nullable Boolean withSnapshots,
      @Nullable Duration every) {
    public static final Options NONE = new Options(null, null, null, null);

    public Options(
        @Nullable Integer keep,
        @Nullable Retention retain,
        @Nullable Duration lock,
        @Nullable Boolean withSnapshots) {
      this(keep, retain, lock, withSnapshots, null);
    }
  }

  /** Fails with IllegalArgumentException if the periods are malformed. */
  public static JobSettings of(JobNote.Job job) {
    return new JobSettings(
        job.keep(),
        Retention.parse(job.retain()),
        Duration.ofMillis(job.lockMs()),
        job.withSnapshots());
  }

  /**
   * @param every zero if the rounds have no interval
   */
  JobNote.Job forJob(String id, Duration every) {
    return new JobNote.Job(
        id, keep, retain.toString(), lock.toMillis(), withSnapshots, every.toMillis());
  }

  /** Only the newest rounds, as 0.4.0 keeps them. */
  static JobSettings last(int rounds) {
    return new JobSettings(rounds, Retention.NONE, Duration.ZERO, false);
  }

  /**
   * For a job without stored settings, which 0.4.0 has started or which was ended. It keeps as many
   * rounds, days and months as it finds.
   */
  static JobSettings initial(List<Point> rounds, boolean week) {
    int keep = Math.max(DEFAULT_KEEP, rounds.size());
    Retention retain = DEFAULT_RETAIN.including(rounds.stream().map(JobSettings::time).toList());
    return week && keep + retain.maxKept() <= MAX_SNAPSHOTS
        ? new JobSettings(keep, retain, Duration.ZERO, false)
        : last(keep);
  }

  /** A snapshot's time for retention: its arrival, or the time in its scheduled name if earlier. */
  private static Instant time(Point point) {
    Instant arrived = Instant.EPOCH.plusNanos(point.createdNs());
    return ScheduledNames.matches(point.name())
        ? Collections.min(List.of(arrived, ScheduledNames.time(point.name())))
        : arrived;
  }

  JobSettings with(Options given) throws AshlarException {
    JobSettings changed =
        new JobSettings(
            Objects.requireNonNullElse(given.keep, keep),
            Objects.requireNonNullElse(given.retain, retain),
            Objects.requireNonNullElse(given.lock, lock),
            Objects.requireNonNullElse(given.withSnapshots, withSnapshots));
    if (changed.maxRounds() > Math.max(MAX_SNAPSHOTS, changed.keep)) {
      throw new AshlarException(
          ErrorCode.INVALID,
          "The copy would keep up to %s snapshots, but has room for %s: lower --keep (%s) or --retain (%s)"
              .formatted(changed.maxRounds(), MAX_SNAPSHOTS, changed.keep, changed.retain));
    }
    return changed;
  }

  /** The most snapshots of rounds that the copy has at a time. */
  long maxRounds() {
    return (long) keep + retain.maxKept() + (lock.isZero() ? 0 : lock.dividedBy(lockPeriod()) + 1);
  }

  /** Locking every round would exceed the limit on snapshots, so one in each period is locked. */
  Duration lockPeriod() {
    return Stream.of(
            Duration.ofSeconds(1),
            Duration.ofMinutes(1),
            Duration.ofHours(1),
            Duration.ofDays(1),
            Duration.ofDays(7))
        .filter(period -> lock.dividedBy(period) <= MAX_LOCKED)
        .findFirst()
        .orElse(lock.dividedBy(MAX_LOCKED));
  }

  boolean isSameLockPeriod(Point one, Point other) {
    long period = lockPeriod().toMillis();
    return time(one).toEpochMilli() / period == time(other).toEpochMilli() / period;
  }

  List<Point> expired(List<Point> oldestFirst, Instant now) {
    return retain.expired(oldestFirst, JobSettings::time, keep, now);
  }

  /**
   * The rounds of a stopped job that would have expired if it had gone on until now.
   *
   * @param later the number of rounds that another job has made since
   */
  List<Point> expiredByAge(List<Point> oldestFirst, int later, Instant now) {
    List<Point> timeline = new ArrayList<>(oldestFirst);
    Instant last = oldestFirst.isEmpty() ? now : time(oldestFirst.getLast());
    int hours = 0;
    for (Instant at = now;
        at.isAfter(last);
        at = at.minus(Duration.ofHours(++hours < MAX_SNAPSHOTS ? 1 : 24))) {
      timeline.add(oldestFirst.size(), new Point("", 0, Instant.EPOCH.until(at, ChronoUnit.NANOS)));
    }
    // The last two rounds tell the job's interval.
    Duration interval =
        oldestFirst.size() < 2
            ? Duration.ofDays(1)
            : Duration.between(time(oldestFirst.get(oldestFirst.size() - 2)), last);
    long missed =
        Math.max(later, Duration.between(last, now).toHours() / Math.max(1, interval.toHours()));
    int newest = timeline.size() - oldestFirst.size() + (int) Math.max(0, keep - missed);
    return retain.expired(timeline, JobSettings::time, newest, now).stream()
        .filter(oldestFirst::contains)
        .toList();
  }
}
