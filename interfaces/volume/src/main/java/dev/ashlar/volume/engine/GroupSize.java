package dev.ashlar.volume.engine;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;

/**
 * Decides how many of the concurrent writers share a commit. One group of all writers is best where
 * every commit costs seeks. Two groups that take turns are best where one can use the network or
 * the CPU while the other commits. Occasional trials show which has the lower latency. Not
 * thread-safe.
 */
final class GroupSize {
  static final int COMMITS_PER_PERIOD = 8;
  private static final int MIN_PERIODS_BETWEEN_TRIALS = 2;
  private static final int MAX_PERIODS_BETWEEN_TRIALS = 32;

  /** The slowest commits of a period do not count, so that a stall changes no decision. */
  private static final int IGNORED_COMMITS = 3;

  private record Commit(int writers, long waitedNs) {}

  // The most concurrent writers while the current group gathered, and the one before it.
  private int peak;
  private int previousPeak;

  private boolean halves;
  private int periodsBetweenTrials = MIN_PERIODS_BETWEEN_TRIALS;

  /** The periods since the last trial. */
  private int periods;

  /** The mean latency of the last of them. */
  private long usualNs;

  private final List<Commit> period = new ArrayList<>();

  /** Notes the number of writers that wait or commit now. */
  void observe(int concurrent) {
    peak = Math.max(peak, concurrent);
  }

  /** The number of writers that is worth waiting for. */
  int wanted() {
    return Math.ceilDiv(Math.max(peak, previousPeak), halves ? 2 : 1);
  }

  /** Notes that a group takes no more writers. */
  void closed() {
    previousPeak = peak;
    peak = 0;
  }

  /**
   * Notes a commit.
   *
   * @param totalNs the sum of its writers' latencies
   */
  void committed(int groupSize, long totalNs) {
    period.add(new Commit(groupSize, totalNs));
    if (period.size() == COMMITS_PER_PERIOD) {
      period.sort(Comparator.comparingLong(commit -> commit.waitedNs / commit.writers));
      List<Commit> counted = period.subList(0, COMMITS_PER_PERIOD - IGNORED_COMMITS);
      endPeriod(
          counted.stream().mapToLong(Commit::waitedNs).sum()
              / counted.stream().mapToLong(Commit::writers).sum());
      period.clear();
    }
  }

  private void endPeriod(long meanNs) {
    if (periods++ < periodsBetweenTrials) {
      usualNs = meanNs;
      halves ^= periods == periodsBetweenTrials;
      return;
    }
    // Two groups cost twice the commits, yet need no margin: the latency leaves out the time to
    // receive a group's requests, which favors one group.
    boolean trialWon = halves ? meanNs < usualNs : meanNs <= usualNs;
    halves ^= !trialWon;
    periodsBetweenTrials =
        trialWon
            ? MIN_PERIODS_BETWEEN_TRIALS
            : Math.min(4 * periodsBetweenTrials, MAX_PERIODS_BETWEEN_TRIALS);
    periods = 0;
  }
}
