package dev.ashlar.volume.engine;

import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;

/**
 * Decides how many of the concurrent writers share a commit. One batch of all writers is best where
 * every commit costs seeks. Two batches that take turns are best where one can use the network or
 * the CPU while the other commits. Occasional trials show which has the higher throughput. Not
 * thread-safe.
 */
final class FlushBatchSize {
  private static final int COMMITS_PER_PERIOD = 12;

  /** A change is soon tried again, because other work may have slowed the periods before it. */
  private static final int MIN_PERIODS_BETWEEN_TRIALS = 2;

  private static final int MAX_PERIODS_BETWEEN_TRIALS = 32;

  /** The first trial of a single batch is late, because two batches are usually faster. */
  private static final int PERIODS_BEFORE_FIRST_TRIAL = 4;

  private record Commit(int writers, long endNs) {}

  // The most concurrent writers while the current batch gathered, and the one before it.
  private int peak;
  private int previousPeak;

  private boolean hasCommitted;
  private boolean halves = true;
  private int periodsBetweenTrials = PERIODS_BEFORE_FIRST_TRIAL;

  /** The periods since the last trial. */
  private int periods;

  /** The time per write in the last of them. */
  private long usualNs;

  private final List<Commit> period = new ArrayList<>();

  /** Notes the number of writers that wait or commit now. */
  void observe(int concurrent) {
    peak = Math.max(peak, concurrent);
  }

  /** The number of writers that is worth waiting for. */
  int wanted() {
    return Math.ceilDiv(Math.max(peak, previousPeak), halves && hasCommitted ? 2 : 1);
  }

  /** Notes that a batch takes no more writers. */
  void closed() {
    previousPeak = peak;
    peak = 0;
  }

  /** Notes the end of a commit. */
  void committed(int batchSize, long nowNs) {
    hasCommitted = true; // the number of writers is known now
    period.add(new Commit(batchSize, nowNs));
    if (period.size() == COMMITS_PER_PERIOD) {
      // Each sample spans two commits, because the two batches may differ in size.
      // The median ignores a single stall.
      long[] perWriteNs =
          IntStream.range(2, COMMITS_PER_PERIOD)
              .mapToLong(i ->
                  (period.get(i).endNs - period.get(i - 2).endNs)
                      / (period.get(i).writers + period.get(i - 1).writers))
              .sorted()
              .toArray();
      endPeriod(perWriteNs[(perWriteNs.length - 1) / 2]);
      period.clear();
    }
  }

  private void endPeriod(long medianNs) {
    if (periods++ < periodsBetweenTrials) {
      usualNs = medianNs;
      halves ^= periods == periodsBetweenTrials;
      return;
    }
    // If the times are within 3 %, two batches are chosen. They lose less time to late writers,
    // and the median does not show that loss.
    boolean trialWon = halves ? medianNs * 31 / 32 < usualNs : medianNs < usualNs * 31 / 32;
    halves ^= !trialWon;
    periodsBetweenTrials =
        trialWon
            ? MIN_PERIODS_BETWEEN_TRIALS
            : Math.min(4 * periodsBetweenTrials, MAX_PERIODS_BETWEEN_TRIALS);
    periods = 0;
  }
}
