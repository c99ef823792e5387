package dev.ashlar.protocol.internal.names;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class RetentionTest {
  private final List<Instant> kept = new ArrayList<>();

  private void take(String retention, Instant time, Instant now) {
    kept.add(time);
    kept.removeAll(Retention.parse(retention).expired(kept, t -> t, 1, now));
  }

  private void takeEvery(String retention, Duration every, String from, String to) {
    for (Instant t = at(from); !t.isAfter(at(to)); t = t.plus(every)) {
      take(retention, t, t);
    }
  }

  private static Instant at(String time) {
    return Instant.parse(time + ":00Z");
  }

  private void assertKept(String... times) {
    assertEquals(Stream.of(times).map(RetentionTest::at).toList(), kept);
  }

  @Test
  void keepsTheFirstSnapshotOfEachPeriodAndTheNewest() {
    takeEvery("2h,2d,2w,2m,2y", Duration.ofMinutes(30), "2025-12-30T00:00", "2026-03-12T10:30");
    assertKept(
        "2025-12-30T00:00",
        "2026-01-01T00:00",
        "2026-02-01T00:00",
        "2026-03-01T00:00",
        "2026-03-02T00:00",
        "2026-03-09T00:00",
        "2026-03-11T00:00",
        "2026-03-12T00:00",
        "2026-03-12T09:00",
        "2026-03-12T10:00",
        "2026-03-12T10:30");
  }

  @Test
  void pauseRemovesNoMoreThanOneSnapshotWould() {
    takeEvery("3d", Duration.ofDays(1), "2026-01-01T00:00", "2026-01-03T00:00");
    take("3d", at("2027-01-01T00:00"), at("2027-01-01T00:00"));
    assertKept("2026-01-02T00:00", "2026-01-03T00:00", "2027-01-01T00:00");
  }

  @Test
  void snapshotsFromAClockThatIsAheadEvictNoOthers() {
    takeEvery("2d", Duration.ofDays(1), "2026-01-01T00:00", "2026-01-02T00:00");
    take("2d", at("2026-08-01T00:00"), at("2026-01-02T01:00"));
    assertKept("2026-01-01T00:00", "2026-01-02T00:00", "2026-08-01T00:00");
    take("2d", at("2026-01-03T00:00"), at("2026-01-03T00:00"));
    assertKept("2026-01-02T00:00", "2026-08-01T00:00", "2026-01-03T00:00");
  }

  @Test
  void printingAndParsingRoundTrip() {
    assertEquals("24h,30d,12m", Retention.parse("12M, 24h,30d").toString());
    assertEquals("24h,12m", Retention.parse("24h,12mo").toString());
    assertEquals(Retention.NONE, Retention.parse(Retention.NONE.toString()));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "",
        "24",
        "h",
        "0d",
        "-1d",
        "1d,",
        "1d,2d",
        "5s",
        "1.5d",
        "600h,401d",
        "99999999999d"
      })
  void refusesOtherText(String text) {
    assertThrows(IllegalArgumentException.class, () -> Retention.parse(text));
  }
}
