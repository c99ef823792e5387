package dev.ashlar.master.history;

import static dev.ashlar.master.history.Points.DAY_MS;
import static dev.ashlar.master.history.Points.START_MS;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.internal.capacity.CapacityForecast;
import dev.ashlar.protocol.internal.capacity.CapacityForecast.State;
import dev.ashlar.protocol.internal.capacity.HistoryPoint;
import dev.ashlar.protocol.internal.capacity.HistoryPoint.Space;
import dev.ashlar.protocol.internal.capacity.HistoryPoint.Transfers;
import dev.ashlar.testing.Seed;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.function.DoublePredicate;
import java.util.function.DoubleUnaryOperator;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.MethodSource;

/** Synthetic years, in which time is in days and space in percent of 100 TB. */
@ParameterizedClass
@MethodSource("seeds")
class ForecasterTest {
  private static final double PERCENT = 1e12;
  private static final double NOISE = 0.02;
  private static final int SAMPLES_PER_DAY = 6;

  private final Random random;

  /** Shifts the cycles against the calendar. */
  private final double phase;

  private DoubleUnaryOperator capacity = _ -> 100;
  private DoublePredicate outage = _ -> false;
  private DoublePredicate off = _ -> false;
  private double cost = 1;

  ForecasterTest(long seed) {
    random = new Random(new Random(seed).nextLong());
    phase = random.nextDouble(31);
  }

  static LongStream seeds() {
    return LongStream.range(0, Seed.rounds(1)).map(i -> Seed.value() + i);
  }

  /**
   * The course of one year, which ends early at 80%.
   *
   * @param warned the times at which health had the warning
   * @param raised how often the warning began
   * @param fullAt infinite if the cluster stayed below 80%
   */
  private record Year(List<Double> warned, int raised, double fullAt, CapacityForecast last) {
    void assertQuietFrom(double day) {
      assertEquals(Double.POSITIVE_INFINITY, fullAt);
      assertEquals(List.of(), warned.stream().filter(time -> time >= day).limit(3).toList());
    }

    void assertOneWarning(double minDaysAhead, double maxDaysAhead) {
      assertEquals(1, raised, "warnings");
      double ahead = fullAt - warned.getFirst();
      assertTrue(ahead >= minDaysAhead && ahead <= maxDaysAhead, ahead + " days ahead");
      assertTrue(fullAt - warned.getLast() < 1, "the warning ended early");
    }
  }

  private Year simulate(DoubleUnaryOperator used) {
    List<HistoryPoint> days = new ArrayList<>();
    List<Double> warned = new ArrayList<>();
    int raised = 0;
    boolean warning = false;
    CapacityForecast last = null;
    for (int sample = 0; sample < 366 * SAMPLES_PER_DAY; sample++) {
      double time = sample / (double) SAMPLES_PER_DAY;
      if (off.test(time)) {
        continue;
      }
      double percent = used.applyAsDouble(time) + random.nextDouble(NOISE);
      if (percent >= 0.8 * capacity.applyAsDouble(time) && !outage.test(time)) {
        return new Year(warned, raised, time, last);
      }
      HistoryPoint point = measurement(time, percent);
      boolean sameDay = !days.isEmpty() && days.getLast().timeMs() == point.timeMs();
      days.add(sameDay ? days.removeLast().followedBy(point) : point);
      last = Forecaster.forecast(days, false, cost);
      boolean before = warning;
      warning = Forecaster.warning(last, before).isPresent();
      if (warning) {
        warned.add(time);
        raised += before ? 0 : 1;
      }
    }
    return new Year(warned, raised, Double.POSITIVE_INFINITY, last);
  }

  private HistoryPoint measurement(double time, double percent) {
    long used = (long) (percent * PERCENT);
    long usable = (long) (capacity.applyAsDouble(time) * PERCENT);
    return point(
        (int) time,
        new Space(used, used, used, usable, outage.test(time) ? 0 : usable, 0, 0),
        Space.NONE);
  }

  private static HistoryPoint point(int day, Space disks, Space ssds) {
    return new HistoryPoint(
        START_MS + day * DAY_MS, 1, disks, ssds, List.of(), Transfers.NONE, Transfers.NONE, 0, 0);
  }

  /** Rises from 0 to 1 during {@code days}. */
  private static double ramp(double time, double start, double days) {
    return Math.clamp((time - start) / days, 0, 1);
  }

  /** The number of whole periods until this time. */
  private double steps(double time, double period) {
    return Math.floor((time + phase) / period);
  }

  /** Rises from 0 to 1 in each period, and then drops. */
  private double sawtooth(double time, double period) {
    return (time + phase) / period - steps(time, period);
  }

  private double nightlyBackup(double time) {
    return sawtooth(time, 1) < 0.4 ? 1 : 0;
  }

  @Test
  void steadyGrowthIsAnnouncedThirtyDaysAhead() {
    simulate(t -> 30 + 0.2 * t).assertOneWarning(29, 32);
  }

  @Test
  void growthIsSeenThroughNightlyAndWeeklyCycles() {
    simulate(t -> 30 + 0.2 * t + 4 * nightlyBackup(t) + 5 * sawtooth(t, 7))
        .assertOneWarning(26, 40);
  }

  @Test
  void irregularGrowthRaisesOneWarning() {
    double[] sum = new double[367];
    for (int day = 1; day < sum.length; day++) {
      sum[day] = sum[day - 1] + (day % 7 < 2 ? 0 : random.nextDouble(-0.1, 0.66));
    }
    simulate(t -> 30 + sum[(int) t]).assertOneWarning(18, 50);
  }

  @Test
  void growthInStepsIsAnnounced() {
    for (double period : new double[] {7, 10, 14, 21, 30.4}) {
      // The limit is crossed by a step, which comes up to a period after the trend crosses it.
      Year year = simulate(t -> 30 + 0.2 * period * steps(t, period));
      assertFalse(year.warned.isEmpty(), "steps of " + period + " days");
      double ahead = year.fullAt - year.warned.getFirst();
      assertTrue(ahead >= 20 && ahead <= 33 + period, ahead + " days ahead of steps of " + period);
      assertEquals(1, year.raised, "steps of " + period + " days");
    }
  }

  @Test
  void newGrowthIsNoticedWithinThreeWeeks() {
    simulate(t -> 60 + 0.4 * Math.max(0, t - 200 - phase)).assertOneWarning(27, 32);
  }

  @Test
  void oneImportRaisesNoAlarm() {
    for (double days : new double[] {0.1, 2, 6}) {
      for (double start : new double[] {0, 10, 100}) {
        simulate(t -> 20 + 0.005 * t + 56 * ramp(t, start + phase, days)).assertQuietFrom(0);
      }
    }
  }

  @Test
  void alarmOfAnImportOfWeeksEndsSoonAfterIt() {
    simulate(t -> 76 * ramp(t, phase, 28)).assertQuietFrom(phase + 28 + 15);
  }

  @Test
  void warningEndsSoonAfterTheGrowth() {
    Year year = simulate(t -> 40 + 0.2 * Math.min(t, 195));
    assertEquals(1, year.raised);
    year.assertQuietFrom(195 + 15);
  }

  @Test
  void importOnTopOfGrowthDoesNotChangeTheRate() {
    simulate(t -> 20 + 0.1 * t + 35 * ramp(t, 150 + phase, 3)).assertOneWarning(29, 34);
  }

  @Test
  void backupsThatArePrunedAgainRaiseNoAlarm() {
    simulate(t -> 64 + 15 * nightlyBackup(t)).assertQuietFrom(0);
    simulate(t -> 64 + 15 * sawtooth(t, 7)).assertQuietFrom(0);
    simulate(t -> 58 + 8 * nightlyBackup(t) + 13 * sawtooth(t, 7)).assertQuietFrom(0);
    simulate(t -> 64 + 15 * sawtooth(t, 14)).assertQuietFrom(0);
    // Until it has been pruned twice, a backup that is kept for a month looks like growth.
    simulate(t -> 62 + 15 * sawtooth(t, 30.4)).assertQuietFrom(70);
  }

  @Test
  void cleanUpDoesNotHideTheGrowth() {
    simulate(t -> 40 + 0.2 * t - 10 * ramp(t, 130 + phase, 0.1)).assertOneWarning(29, 32);
  }

  @Test
  void warningEndsWhenDataIsDeleted() {
    Year year = simulate(t -> 40 + 0.2 * t - 60 * ramp(t, 190, 0.1));
    assertEquals(1, year.raised);
    year.assertQuietFrom(190.1);
  }

  @Test
  void warningEndsWhenADiskIsAdded() {
    capacity = t -> t < 190 || (t >= 192 && t < 194) ? 100 : 150;
    outage = t -> t >= 190 && t < 195; // the rebalancing, and a host that is away during it
    Year year = simulate(t -> 40 + 0.2 * Math.min(t, 300));
    assertEquals(1, year.raised);
    year.assertQuietFrom(190);
  }

  @Test
  void outageThatShrinksTheCapacityRaisesNoAlarm() {
    outage = t -> t >= 100 + phase && t < 140 + phase;
    capacity = t -> outage.test(t) ? 72 : 100;
    simulate(t -> 50 + 0.05 * t).assertQuietFrom(0);
  }

  @Test
  void removedDiskCountsAtOnce() {
    capacity = t -> t < 100 ? 100 : 78;
    Year year = simulate(t -> 50 + 0.1 * t);
    year.assertOneWarning(23, 25);
    assertEquals(100, year.warned.getFirst());
  }

  @Test
  void timeWhileTheClusterWasOffHidesNoGrowth() {
    off = t -> t >= 150 && t < 194;
    simulate(t -> 40 + 0.2 * (t < 150 ? t : t - 44)).assertOneWarning(29, 32);
  }

  @Test
  void clockThatJumpsAheadRaisesNoAlarmInAWeeklyCycle() {
    off = t -> t >= 100 && t < 110;
    simulate(t -> 62 + 15 * sawtooth(t < 100 ? t : t - 10, 7)).assertQuietFrom(0);
  }

  @Test
  void youngClusterHasNoForecast() {
    off = t -> t >= 22;
    assertEquals(
        new CapacityForecast(false, State.TOO_LITTLE_HISTORY, 0, 0, 22), simulate(t -> 3 * t).last);
    off = t -> t >= 23;
    assertEquals(State.GROWING, simulate(t -> 3 * t).last.state());
  }

  @Test
  void dataWithMoreRedundancyThanTheDefaultPolicyShrinksTheCapacity() {
    cost = ClassGauge.cost(Map.of("mirror-3", 1000L), "rs-4-2");
    assertEquals(2, cost);
    capacity = t -> 100 - 0.1 * t;
    simulate(t -> 40 + 0.1 * t).assertOneWarning(29, 33);
  }

  @Test
  void eachDeviceClassHasItsOwnForecast() {
    List<HistoryPoint> days = new ArrayList<>();
    Space disks = new Space(900, 900, 900, 1000, 1000, 0, 0);
    for (int day = 0; day < 100; day++) {
      long used = (day - 70L) << 31;
      days.add(
          point(
              day,
              disks,
              day < 70 ? Space.NONE : new Space(used, used, used, 100L << 30, 0, 0, 0)));
    }
    assertEquals(State.REACHED, Forecaster.forecast(days, false, 1).state());
    CapacityForecast ssds = Forecaster.forecast(days, true, 1);
    assertEquals(new CapacityForecast(true, State.GROWING, 2L << 30, 11, 30), ssds);
    assertEquals(
        "The SSDs will be 80% full in about 11 days, at the present growth of 2.00 GiB a day",
        Forecaster.warning(ssds, false).orElseThrow().message());
  }
}
