package dev.ashlar.master.state.snapshot;

import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.SafetyDetails;
import dev.ashlar.master.state.table.SnapshotRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Objects;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Keeps the number of {@link SafetySnapshots} within its limits, at the expense of routine jobs.
 *
 * <p>A <em>series</em> is a set of snapshots for which the same credentials have run the same
 * command line, and deleted similar amounts. Only a series gives one up, so the snapshot of another
 * command or of an unusual run stays. A job with a long series displaces no other. A series is
 * thinned where it is densest, and keeps its oldest and its newest members.
 */
public record SafetyLimits(Tables t) {
  /** For one name of limited credentials, or for all credentials without limits together. */
  public static final int MAX_PER_TAKER_AND_DIRECTORY = 64;

  public static final int MAX_PER_LIMITED_TAKER = 128;
  private static final int MAX_OF_LIMITED_TAKERS = SafetySnapshots.MAX_IN_ALL / 2;

  /** Fewer similar runs are no routine. */
  private static final int MIN_SERIES = 4;

  private static final int NEWEST_KEPT = 8;

  private record Run(SafetySnapshots.Row row, SnapshotRow snapshot, SafetyDetails details) {
    Series series(boolean byDirectory) {
      return new Series(
          details.taker(),
          details.job(),
          byDirectory ? snapshot.directory() : 0,
          magnitude(details.deletedEntries()),
          magnitude(details.lostBytes()));
    }

    /** Is equal for numbers within one power of four. */
    private static int magnitude(long amount) {
      return Math.ceilDiv(Long.SIZE - Long.numberOfLeadingZeros(amount), 2);
    }
  }

  private record Series(String taker, long job, long directory, int entries, int bytes) {}

  private record Limit(int max, String scope, Predicate<Run> covers) {}

  /** Returns the id of the snapshot that a new one displaces, or 0 if there is room. */
  long makeRoom(long directory, String taker, long job) {
    List<SafetySnapshots.Row> rows = SafetySnapshots.all(t);
    if (rows.size() < MAX_PER_TAKER_AND_DIRECTORY) {
      return 0;
    }
    List<Run> runs = runs(rows);
    boolean isLimited = !taker.isEmpty();
    Predicate<Run> here = run -> run.snapshot.directory() == directory;
    Predicate<Run> own = run -> run.details.taker().equals(taker);
    List<Limit> reached =
        Stream.of(
                new Limit(MAX_PER_TAKER_AND_DIRECTORY, "of yours in the directory", here.and(own)),
                new Limit(MAX_PER_LIMITED_TAKER, "of yours", own.and(_ -> isLimited)),
                new Limit(SnapshotRow.MAX_SAFETY_PER_DIRECTORY, "in the directory", here),
                new Limit(
                    MAX_OF_LIMITED_TAKERS,
                    "of limited credentials",
                    run -> isLimited && !run.details.taker().isEmpty()),
                new Limit(SafetySnapshots.MAX_IN_ALL, "in the cluster", _ -> true))
            .filter(limit -> runs.stream().filter(limit.covers).count() >= limit.max)
            .toList();
    if (reached.isEmpty()) {
      return 0;
    }
    List<Run> candidates =
        runs.stream()
            .filter(run -> reached.stream().allMatch(limit -> limit.covers.test(run)))
            .filter(run -> SafetySnapshots.isRemovable(t, run.row))
            .toList();
    Comparator<List<Run>> ownThenLongest =
        Comparator.<List<Run>, Boolean>comparing(
                series -> series.size() > NEWEST_KEPT && series.getFirst().details.job() == job)
            .thenComparingInt(List::size);
    // A job may also work in another directory each time.
    List<Run> series =
        Stream.of(true, false)
            .flatMap(byDirectory -> series(candidates, byDirectory))
            .max(ownThenLongest)
            .orElseThrow(() ->
                new Refusal(
                    ErrorCode.TOO_LARGE,
                    "There are already %d safety snapshots %s: remove some with 'ashlar snapshot rm'"
                        .formatted(reached.getFirst().max, reached.getFirst().scope)));
    return densest(series).row.id();
  }

  /** Selects the snapshots that belong to a series within their directory, in the same order. */
  public List<SafetySnapshots.Row> routine(List<SafetySnapshots.Row> rows) {
    if (t.level() < FeatureLevel.PRIVATE_SAFETY_SNAPSHOTS) {
      return List.of();
    }
    return series(runs(rows), true)
        .flatMap(List::stream)
        .map(Run::row)
        .sorted(Comparator.comparingLong(SafetySnapshots.Row::id))
        .toList();
  }

  private List<Run> runs(List<SafetySnapshots.Row> rows) {
    return rows.stream()
        .map(row -> {
          SnapshotRow snapshot = SafetySnapshots.snapshot(t, row);
          return new Run(row, snapshot, Objects.requireNonNull(SafetyDetails.of(t, snapshot)));
        })
        .toList();
  }

  private static Stream<List<Run>> series(List<Run> runs, boolean byDirectory) {
    return runs.stream()
        .filter(run -> run.details.job() != 0)
        .collect(
            Collectors.groupingBy(
                run -> run.series(byDirectory), LinkedHashMap::new, Collectors.toList()))
        .values()
        .stream()
        .filter(series -> series.size() >= MIN_SERIES);
  }

  /** The member whose removal leaves the shortest gap. */
  private static Run densest(List<Run> series) {
    return series.get(
        IntStream.range(1, Math.max(2, series.size() - NEWEST_KEPT))
            .boxed()
            .min(
                Comparator.comparingLong(i ->
                    series.get(i + 1).snapshot.createdNs()
                        - series.get(i - 1).snapshot.createdNs()))
            .orElseThrow());
  }
}
