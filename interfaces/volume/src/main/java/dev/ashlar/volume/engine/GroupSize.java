package dev.ashlar.volume.engine;

/**
 * Decides how many of the concurrent writers share a commit. One group of all writers is best where
 * every commit costs seeks. Two groups that take turns are best where one can use the network or
 * the CPU while the other commits. Occasional trials show which has the lower latency. Not
 * thread-safe.
 */
final class GroupSize {
  static final int COMMITS_PER_PERIOD = 8;
  private static final int MIN_PERIODS_BETWEEN_TRIALS = 2;
  private static final int MAX_PERIODS_BETWEEN_TRIALS = 64;

  // The most concurrent writers since the last commit, and between the two before.
  private int peak;
  private int previousPeak;

  private boolean halves;
  private int periodsBetweenTrials = MIN_PERIODS_BETWEEN_TRIALS;

  /** The periods since the last trial. */
  private int periods;

  /** The lowest mean latency of those periods, so that a stall changes no decision. */
  private long bestNs = Long.MAX_VALUE;

  // The current period.
  private int commits;
  private long writers;
  private long waitedNs;

  /** Notes the number of writers that wait or commit now. */
  void observe(int concurrent) {
    peak = Math.max(peak, concurrent);
  }

  /** The number of writers that is worth waiting for. */
  int wanted() {
    return Math.ceilDiv(Math.max(peak, previousPeak), halves ? 2 : 1);
  }

  /**
   * Notes a commit.
   *
   * @param totalNs the sum of its writers' latencies
   */
  void committed(int groupSize, long totalNs) {
    previousPeak = peak;
    peak = 0;
    writers += groupSize;
    waitedNs += totalNs;
    if (++commits == COMMITS_PER_PERIOD) {
      endPeriod(waitedNs / writers);
      commits = 0;
      writers = 0;
      waitedNs = 0;
    }
  }

  private void endPeriod(long meanNs) {
    if (periods++ < periodsBetweenTrials) {
      bestNs = Math.min(bestNs, meanNs);
      halves ^= periods == periodsBetweenTrials;
      return;
    }
    boolean trialWon = meanNs < bestNs;
    halves ^= !trialWon;
    periodsBetweenTrials =
        trialWon
            ? MIN_PERIODS_BETWEEN_TRIALS
            : Math.min(4 * periodsBetweenTrials, MAX_PERIODS_BETWEEN_TRIALS);
    periods = 0;
    bestNs = Long.MAX_VALUE;
  }
}
