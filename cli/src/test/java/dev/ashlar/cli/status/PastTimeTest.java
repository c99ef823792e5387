package dev.ashlar.cli.status;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.time.Instant;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class PastTimeTest {
  private static final Instant NOW = Instant.parse("2026-12-01T12:00:00Z");

  @ParameterizedTest
  @CsvSource({
    "12h, 2026-12-01T00:00:00Z",
    "1.5 hours, 2026-12-01T10:30:00Z",
    "2026-11-30, 2026-11-30T00:00:00Z",
    "2026-11-30T14:00, 2026-11-30T14:00:00Z",
    "2026-11-30 14:00:05, 2026-11-30T14:00:05Z",
    "2026-11-30T14:00:05Z, 2026-11-30T14:00:05Z",
    "2026-11-30T14:00+02:00, 2026-11-30T12:00:00Z"
  })
  void acceptsDurationsDatesAndTimes(String text, String expected) {
    assertEquals(Instant.parse(expected), PastTime.parse(text, NOW));
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "7", "monday", "2026-02-30", "30.11.2026", "2026-11-30T25:00", "3M"})
  void refusesAnythingElse(String text) {
    assertThrows(IllegalArgumentException.class, () -> PastTime.parse(text, NOW));
  }
}
