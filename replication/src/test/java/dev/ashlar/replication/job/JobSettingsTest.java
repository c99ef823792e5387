package dev.ashlar.replication.job;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.transfer.Replica.Point;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.internal.names.Retention;
import dev.ashlar.protocol.message.JobNote;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.replication.previous.PreviousRelease;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class JobSettingsTest {
  private static final JobSettings NEW = JobSettings.initial(List.of(), true);

  @Test
  void newJobKeepsAWeek() {
    List<Point> rounds = new ArrayList<>();
    Duration time = Duration.ofDays(20_000);
    for (int round = 0; round < 30 * 24 * 12; round++) {
      time = time.plusMinutes(5);
      rounds.add(new Point("r" + round, round, time.toNanos()));
      rounds.removeAll(NEW.expired(rounds, Instant.EPOCH.plus(time)));
      assertTrue(rounds.size() <= NEW.maxRounds());
      assertTrue(rounds.getFirst().guid() <= Math.max(0, round - 7 * 24 * 12));
    }
  }

  private static Point round(Duration time) {
    return new Point("r" + time, time.toHours(), time.toNanos());
  }

  @Test
  void jobWithoutSettingsKeepsExistingMonthlySnapshots() {
    List<Point> months =
        IntStream.range(0, 12).mapToObj(i -> round(Duration.ofDays(20_000 + 31 * i))).toList();
    JobSettings adopted = JobSettings.initial(months, true);
    List<Point> rounds = new ArrayList<>(months);
    for (int hour = 1; hour <= 48; hour++) {
      Duration time = Duration.ofDays(20_000 + 31 * 11).plusHours(hour);
      rounds.add(round(time));
      rounds.removeAll(adopted.expired(rounds, Instant.EPOCH.plus(time)));
    }
    assertTrue(rounds.containsAll(months));
  }

  @Test
  void historyOfAStoppedJobExpiresByAge() {
    List<Point> rounds =
        IntStream.range(0, 3).mapToObj(i -> round(Duration.ofDays(20_000 + i))).toList();
    Instant stopped = Instant.EPOCH.plus(Duration.ofDays(20_002));
    assertEquals(List.of(), NEW.expiredByAge(rounds, 3, stopped.plusSeconds(60)));
    assertEquals(
        rounds.subList(0, 1), NEW.expiredByAge(rounds, 3, stopped.plus(Duration.ofDays(6))));
    assertEquals(rounds, NEW.expiredByAge(rounds, 3, stopped.plus(Duration.ofDays(8))));
    assertEquals(
        rounds.subList(0, 2), JobSettings.last(3).expiredByAge(rounds, 2, stopped.plusSeconds(60)));
    assertEquals(
        rounds.subList(0, 1),
        JobSettings.last(3).expiredByAge(rounds, 1, stopped.plus(Duration.ofHours(30))));
  }

  @Test
  void locksOfAnyDurationStayWithinTheSnapshotLimit() throws AshlarException {
    for (Duration term = Duration.ofSeconds(1);
        term.toDays() < 20_000;
        term = term.multipliedBy(2)) {
      assertTrue(NEW.with(new JobSettings.Options(null, null, term, null)).maxRounds() < 500);
    }
    JobSettings.Options week = new JobSettings.Options(null, null, Duration.ofDays(7), null);
    assertEquals(Duration.ofHours(1), NEW.with(week).lockPeriod());
    assertThrows(AshlarException.class, () -> JobSettings.last(1_000).with(week));
  }

  /** The text is the stored format. */
  @Test
  void noteKeepsItsFormat() {
    String text =
        "0a1b2c3d/3/24h,30d,12m/604800/true 99887766/2/none/0/false 1798536088026 /my files at a:7420";
    JobNote note =
        new JobNote(
            new JobSettings(3, Retention.parse("24h,30d,12m"), Duration.ofDays(7), true)
                .forJob("0a1b2c3d", Duration.ZERO),
            JobSettings.last(2).forJob("99887766", Duration.ZERO),
            1798536088026L,
            "/my files at a:7420");
    assertEquals(text, PreviousRelease.text(note));
    assertEquals(Optional.of(note), read(text));
    assertEquals(Optional.empty(), read(text.replace("/3/", "/0/")));
    assertEquals(Optional.empty(), read("a user's own note"));
  }

  @Test
  void textKeepsTheIntervalAndThatOfAnOlderReleaseHasNone() {
    for (String interval : List.of("", "/300")) {
      String text = "0a1b2c3d/2/24h,8d/0/false" + interval + " - 1700000000000 /p at site:7420";
      JobNote note = read(text).orElseThrow();
      assertEquals(interval.isEmpty() ? 0 : 300_000, note.job().everyMs());
      assertEquals(text, PreviousRelease.text(note));
    }
  }

  private static Optional<JobNote> read(String text) {
    return JobNotes.read(new TreeReply.Hold("job", text, null));
  }
}
