package dev.ashlar.bench;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.testing.SourceTree;
import java.io.IOException;
import java.nio.file.Files;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

final class ScaleReportTest {
  private final Map<String, Result> printed = new HashMap<>();

  @Test
  void aFixedCostIsNotMultiplied() {
    // 3 s to start, and 100 s for the whole reference cluster
    assertEquals(List.of(), check("restart", seconds(4), seconds(13)));
    assertEquals(103, printed.get("growth restart s").figure("reference"), 1e-9);
    assertEquals(3.25, printed.get("growth restart s").figure("factor"), 1e-9);
  }

  @Test
  void theExtrapolationContinuesTheLineAtAnyFraction() {
    for (double fraction : new double[] {0.025, 0.5, 1}) {
      Result small = seconds(3 + 10 * fraction);
      Result large = seconds(3 + 100 * fraction);
      var _ =
          new ScaleReport(
                  fraction,
                  Map.of("restart", seconds(3)),
                  Map.of("restart", small),
                  Map.of("restart", large))
              .print(result -> printed.put(result.name(), result));
      assertEquals(103, printed.get("growth restart s").figure("reference"), 1e-9);
    }
  }

  @Test
  void aCostThatFallsCountsAsConstant() {
    assertEquals(List.of(), check("restart", seconds(5), seconds(4)));
    assertEquals(4, printed.get("growth restart s").figure("reference"));
  }

  @Test
  void growthBeyondTheDataFailsUnlessItIsNoise() {
    assertEquals(List.of(), check("restart", seconds(2), seconds(20)));
    assertEquals(List.of(), check("restart", seconds(0.01), seconds(0.9)));
    assertEquals(
        List.of("restart s grows faster than the data: from 2.00 to 30.00"),
        check("restart", seconds(2), seconds(30)));
  }

  @Test
  void aFixedCostDoesNotHideQuadraticGrowth() {
    assertEquals(List.of(), check("restart", seconds(10), seconds(11), seconds(20)));
    assertEquals(List.of(), check("restart", seconds(12), seconds(11), seconds(20)));
    assertEquals(
        List.of("restart s grows faster than the data: from 11.00 to 110.00"),
        check("restart", seconds(10), seconds(11), seconds(110)));
  }

  @Test
  void theLengthOfTheArchivedLogIsNoGrowth() {
    // Measured times. The nearly empty cluster took longer than the next size.
    assertEquals(List.of(), check("restore-test", restore(17), restore(4.7), restore(26)));
    assertEquals(
        List.of("restore-test s grows faster than the data: from 6.00 to 303.00"),
        check("restore-test", restore(3), restore(6), restore(303)));
  }

  @Test
  void memoryBeyondTheGuideFailsAtEitherSizeAndWhenExtrapolated() {
    String step = ProcessKind.MOUNT.step();
    assertEquals(List.of(), check(step, memory(200, 20), memory(400, 21)));
    assertEquals(410, printed.get("growth memory mount " + ScaleReport.PEAK).figure("reference"));
    assertEquals(
        List.of("memory mount takes 600 MiB, but the hardware guide states 512"),
        check(step, memory(600, 20), memory(400, 20)));
    assertEquals(
        List.of("memory mount extrapolates to 700 MiB, but the hardware guide states 512"),
        check(step, memory(200, 20), memory(400, 50)));
  }

  @Test
  void theLimitsAreThoseOfTheHardwareGuide() throws IOException {
    String guide = Files.readString(SourceTree.ROOT.resolve("docs/start/HARDWARE.md"));
    Map<String, Integer> limits = new HashMap<>();
    limits.put("`fsck`, `metadata backup`", ScaleReport.COMMAND_LIMIT_MIB);
    for (ProcessKind kind : ProcessKind.values()) {
      limits.put(kind.guideRow(), kind.limitMib());
    }
    limits.forEach((row, mib) ->
        assertTrue(guide.contains("\n| " + row + " | " + mib + " |"), row + ": " + mib));
  }

  @Test
  void theWholeHasTheCountsOfTheReferenceCluster() {
    ReferenceSize whole = new ReferenceSize(1);
    int volumeChunks = whole.volumeChunks().stream().mapToInt(chunks -> chunks).sum();
    assertEquals(30, whole.volumeChunks().size());
    assertEquals(30L << 40, volumeChunks * (32L << 20));
    assertEquals(
        2.7e6, volumeChunks + whole.files() / 1000.0 * (ReferenceSize.UNPACKED_FILES + 1), 1e4);
  }

  @Test
  void badOptionsAreUsageErrors() throws Exception {
    for (String arguments :
        List.of(
            "scale --fraction=0",
            "scale --fraction=1.5",
            "scale --fraction=NaN",
            "scale --fraction=0.1 --files=5",
            "scale --volumes --fraction=0.1",
            "scale --volumes --size=9",
            "meta --volumes",
            "meta --fraction=0.1")) {
      assertEquals(2, Main.measure(arguments.split(" ", -1)), arguments);
    }
  }

  private List<String> check(String step, Result small, Result large) {
    Result empty = seconds(0).with(ScaleReport.LIVE_HEAP, 0);
    return check(step, empty, small, large);
  }

  private List<String> check(String step, Result empty, Result small, Result large) {
    return new ScaleReport(0.1, Map.of(step, empty), Map.of(step, small), Map.of(step, large))
        .print(result -> printed.put(result.name(), result));
  }

  private static Result seconds(double seconds) {
    return Result.of("").with("s", seconds);
  }

  private static Result restore(double seconds) {
    return seconds(seconds).with("archive-MB", 1);
  }

  private static Result memory(double peakMib, double liveMib) {
    return Result.of("").with(ScaleReport.PEAK, peakMib).with(ScaleReport.LIVE_HEAP, liveMib);
  }
}
