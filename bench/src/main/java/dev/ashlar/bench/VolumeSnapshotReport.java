package dev.ashlar.bench;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.NullMarked;

/**
 * Checks the counts of {@link VolumeSnapshotCase}. Times depend on the machine, and are not judged.
 *
 * @param small the results at a tenth of the size, by the name of their step
 * @param large the results at the whole size
 */
@NullMarked
record VolumeSnapshotReport(Map<String, Result> small, Map<String, Result> large) {
  static final List<String> OPERATIONS = List.of("snapshot", "clone", "rollback", "removal");

  private static final double MAX_SPACE_RATIO = 1.4;

  /** Four segments. */
  private static final double SPACE_SLACK_MIB = 128;

  private static final double MAX_READ_RATIO = 2;

  /** A constant cost may double and grow by a few, because the cluster has work of its own. */
  private static final double MAX_GROWTH = 2;

  private static final double COUNT_NOISE = 10;

  /** Returns the requirements that are not met. */
  List<String> failures() {
    List<String> failures = new ArrayList<>();
    for (Map<String, Result> results : List.of(small, large)) {
      Result space = step(results, "space-at-rest");
      check(
          space,
          "used-MiB",
          MAX_SPACE_RATIO * space.figure("distinct-MiB") + SPACE_SLACK_MIB,
          failures);
      Result scan = step(results, "scan-requests");
      check(scan, "with-snapshots", MAX_READ_RATIO * scan.figure("without-snapshots"), failures);
    }
    checkConstant("metadata", "rows/snapshot", failures);
    for (String operation : OPERATIONS) {
      for (String figure : List.of("entries", "entries-with-job", "rows")) {
        checkConstant(operation, figure, failures);
      }
    }
    return failures;
  }

  private void checkConstant(String name, String figure, List<String> failures) {
    double from = Math.max(0, step(small, name).figure(figure));
    check(step(large, name), figure, MAX_GROWTH * from + COUNT_NOISE, failures);
  }

  private static void check(Result result, String figure, double limit, List<String> failures) {
    if (result.figure(figure) > limit) {
      failures.add(
          String.format(
              Locale.ROOT,
              "volume %s: %s is %.0f, but may be at most %.0f",
              result.name(),
              figure,
              result.figure(figure),
              limit));
    }
  }

  private static Result step(Map<String, Result> results, String name) {
    return Objects.requireNonNull(results.get(name), name);
  }
}
