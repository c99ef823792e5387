package dev.ashlar.bench;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

final class VolumeSnapshotReportTest {
  private final Map<String, Result> small = results();
  private final Map<String, Result> large = results();

  private static Map<String, Result> results() {
    Stream<Result> others =
        Stream.of(
            Result.of("space-at-rest").with("distinct-MiB", 1000).with("used-MiB", 1500),
            Result.of("scan-requests").with("without-snapshots", 50).with("with-snapshots", 100),
            Result.of("metadata").with("rows/snapshot", 5));
    return Stream.concat(others, VolumeSnapshotReport.OPERATIONS.stream().map(Result::of))
        .collect(Collectors.toMap(Result::name, result -> result));
  }

  @Test
  void figuresWithinTheirBoundsPass() {
    small.get("removal").with("rows", -20);
    large.get("clone").with("entries", 10);
    assertEquals(List.of(), new VolumeSnapshotReport(small, large).failures());
  }

  @Test
  void eachExceededBoundIsNamed() {
    small.get("space-at-rest").with("used-MiB", 1600);
    large.get("scan-requests").with("with-snapshots", 101);
    large.get("metadata").with("rows/snapshot", 50);
    large.get("rollback").with("entries", 11);
    assertEquals(
        List.of(
            "volume space-at-rest: used-MiB is 1600, but may be at most 1528",
            "volume scan-requests: with-snapshots is 101, but may be at most 100",
            "volume metadata: rows/snapshot is 50, but may be at most 20",
            "volume rollback: entries is 11, but may be at most 10"),
        new VolumeSnapshotReport(small, large).failures());
  }
}
