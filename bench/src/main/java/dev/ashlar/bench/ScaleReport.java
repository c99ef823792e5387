package dev.ashlar.bench;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.NullMarked;

/**
 * Compares the costs at two sizes, extrapolates them to the reference cluster, and checks that no
 * cost grows faster than the data and that no process exceeds its memory.
 *
 * <p>An extrapolation continues the line through both measurements, so a fixed cost counts once. It
 * also multiplies their noise, which is therefore printed beside it.
 *
 * @param fraction the larger size, as a fraction of the reference cluster
 * @param empty the results of a nearly empty cluster, which are the fixed costs
 * @param small the results at a tenth of that size, by the name of their step
 * @param large the results at that size
 */
@NullMarked
record ScaleReport(
    double fraction,
    Map<String, Result> empty,
    Map<String, Result> small,
    Map<String, Result> large) {
  static final String PEAK = "peak-anonymous-MiB";
  static final String LIVE_HEAP = "live-heap-MiB";
  static final String COMMAND_PEAK = "peak-resident-MiB";

  /** The memory that docs/start/HARDWARE.md gives fsck and a metadata backup. */
  static final int COMMAND_LIMIT_MIB = 512;

  /** Ten times the data, and a quarter more for the noise of a shared machine. */
  private static final double MAX_GROWTH = 12.5;

  private static final double HEAP_NOISE_MIB = 4;
  private static final double RESIDENT_NOISE_MIB = 32;

  /**
   * A restore replays the archive's log since the last base. Even in a nearly empty cluster, that
   * log has between 0 and 1 MiB. Restores of small clusters vary by up to this much on two cores.
   */
  private static final double REPLAY_NOISE_SECONDS = 15;

  /**
   * One figure of one step.
   *
   * @param noise the difference between two runs that means nothing, in the figure's unit
   */
  private record Cost(String step, String figure, double noise) {}

  private static final List<Cost> COSTS =
      List.of(
          new Cost("counts", "chunks", 0),
          new Cost("counts", "volume-extents", 0),
          new Cost("store", "files-MB", 2),
          new Cost("store", "volumes-MB", 2),
          new Cost("store", "MB", 2),
          new Cost("snapshot-round", "s", 1),
          new Cost("snapshot-round", "written-MB/master", 5),
          new Cost("volume-info", "s", 0.1),
          new Cost("health", "s", 0.05),
          new Cost("health", "request-ms", 1),
          new Cost("df", "s", 0.05),
          new Cost("df", "request-ms", 1),
          new Cost("fsck", "s", 1),
          new Cost("fsck", "cluster-cpu-s", 1),
          new Cost("backup", "s", 1),
          new Cost("backup", "MB", 0),
          new Cost("restore-test", "s", REPLAY_NOISE_SECONDS),
          new Cost("restore-test", "archive-MB", 1),
          new Cost("recovery", "restore-s", REPLAY_NOISE_SECONDS),
          new Cost("recovery", "s", REPLAY_NOISE_SECONDS + 3),
          new Cost("idle", "cluster-%-of-a-core", 2),
          new Cost("idle", "written-MB/s", 0.05),
          new Cost("day", "cpu-s", 2000),
          new Cost("day", "written-GB", 5),
          new Cost("failover", "to-next-change-s", 1),
          new Cost("restart", "s", 1),
          new Cost("power-cut", "s", 2),
          new Cost("dead-disk", "to-first-rebuilt-block-s", 1),
          new Cost("dead-disk", "health-s", 0.2));

  /** Prints a result for each cost, and returns the requirements that are not met. */
  List<String> print(Consumer<Result> out) {
    List<String> failures = new ArrayList<>();
    for (Cost cost : COSTS) {
      if (large.containsKey(cost.step)) {
        out.accept(growth(cost, failures));
      }
    }
    for (ProcessKind kind : ProcessKind.values()) {
      if (large.containsKey(kind.step())) {
        Cost heap = new Cost(kind.step(), LIVE_HEAP, HEAP_NOISE_MIB);
        out.accept(growth(heap, failures));
        out.accept(memory(new Cost(kind.step(), PEAK, 0), heap, kind.limitMib(), failures));
      }
    }
    for (String command : List.of("fsck", "backup")) {
      if (large.containsKey(command)) {
        Cost peak = new Cost(command, COMMAND_PEAK, RESIDENT_NOISE_MIB);
        out.accept(memory(peak, peak, COMMAND_LIMIT_MIB, failures));
      }
    }
    return failures;
  }

  private Result growth(Cost cost, List<String> failures) {
    double from = value(small, cost);
    double to = value(large, cost);
    if (to > limit(cost, from)) {
      failures.add(
          String.format(
              Locale.ROOT,
              "%s %s grows faster than the data: from %.2f to %.2f",
              cost.step,
              cost.figure,
              from,
              to));
    }
    return compare(cost).with("reference", to + increase(cost)).with("noise", noise(cost));
  }

  /** The most that a cost may be at the larger size, both with and without its fixed part. */
  private double limit(Cost cost, double from) {
    // Figures without noise are counts, which rounding distorts in a nearly empty cluster.
    double fixed = cost.noise == 0 ? 0 : Math.min(value(empty, cost), from);
    return Math.min(
        MAX_GROWTH * Math.max(from, cost.noise), fixed + MAX_GROWTH * (from - fixed + cost.noise));
  }

  /**
   * A JVM's peak depends more on its collector than on its data. The extrapolation therefore adds
   * only the increase of {@code growing} to the higher of the two peaks.
   */
  private Result memory(Cost peak, Cost growing, int limitMib, List<String> failures) {
    double measured = Math.max(value(small, peak), value(large, peak));
    double reference = measured + increase(growing);
    if (measured > limitMib) {
      failures.add(
          String.format(
              Locale.ROOT,
              "%s takes %.0f MiB, but the hardware guide states %d",
              peak.step,
              measured,
              limitMib));
    } else if (reference - noise(growing) > limitMib) {
      failures.add(
          String.format(
              Locale.ROOT,
              "%s extrapolates to %.0f MiB, but the hardware guide states %d",
              peak.step,
              reference,
              limitMib));
    }
    return compare(peak)
        .with("reference", reference)
        .with("noise", noise(growing))
        .with("limit", limitMib);
  }

  private Result compare(Cost cost) {
    double from = value(small, cost);
    double to = value(large, cost);
    Result result =
        Result.of("growth " + cost.step + " " + cost.figure).with("small", from).with("large", to);
    return from > 0 ? result.with("factor", to / from) : result;
  }

  /** From the larger size to the reference cluster. A cost that has fallen counts as constant. */
  private double increase(Cost cost) {
    return Math.max(0, value(large, cost) - value(small, cost)) * leverage();
  }

  private double noise(Cost cost) {
    return cost.noise * leverage();
  }

  /** The distance to the reference cluster, in units of the distance between the two sizes. */
  private double leverage() {
    return (1 - fraction) / (0.9 * fraction);
  }

  private static double value(Map<String, Result> results, Cost cost) {
    Result result = results.get(cost.step);
    if (result == null || !result.figures().containsKey(cost.figure)) {
      throw new IllegalStateException(cost.step + " has not measured " + cost.figure);
    }
    return result.figure(cost.figure);
  }
}
