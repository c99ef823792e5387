package dev.ashlar.cli.snapshot;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.protocol.message.TreeCommand.ConfigureSchedule;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ScheduleTextTest {
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "1 | 24h,30d,12m | 24 hourly, 30 daily and 12 monthly snapshots",
        "4 | 1y | 1 yearly snapshot, as well as the newest 4 snapshots",
        "24 | none | the newest 24 snapshots"
      })
  void spellsOutTheRetention(int keep, String retain, String expected) {
    assertEquals(
        "The schedule takes a snapshot every 15min, and keeps " + expected + ".",
        ScheduleText.describe(new ConfigureSchedule(1, "", 900_000, keep, retain, 0)));
  }
}
