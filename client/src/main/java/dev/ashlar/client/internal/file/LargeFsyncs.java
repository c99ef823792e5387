package dev.ashlar.client.internal.file;

/**
 * Decides whether the large fsyncs of a file go to a journal on SSDs. That sends their data m+1
 * more times, so it pays only if the network is fast and the file's disks are slow. The times of
 * both ways show that. Guarded by the file's commit lock.
 */
final class LargeFsyncs {
  /** Larger fsyncs count as large. */
  static final int MIN_BYTES = 256 << 10;

  /** Larger fsyncs are always cheaper to stripe at once. */
  static final int MAX_BYTES = 2 << 20;

  private static final int FIRST_COMMITS = 4;
  private static final int MIN_COMMITS_BETWEEN_TRIALS = 16;
  private static final int MAX_COMMITS_BETWEEN_TRIALS = 1_024;

  /** So many quick records in a row show that the journal pays. */
  private static final int PROVEN_RECORDS = 32;

  /** The fsyncs to commit before the next one goes to a journal. */
  private int commitsLeft = FIRST_COMMITS;

  private int commitsBetweenTrials = MIN_COMMITS_BETWEEN_TRIALS;
  private int records;

  // Moving averages.
  private long commitNs;
  private long appendNs;

  boolean prefersJournal() {
    return commitsLeft == 0;
  }

  /** Notes the commit of a large fsync that included little else. */
  void committed(long tookNs) {
    commitNs += (tookNs - commitNs) / 2;
    commitsLeft = Math.max(0, commitsLeft - 1);
  }

  /** A record must be clearly quicker than a commit, because its data is still to be striped. */
  void appended(long tookNs) {
    appendNs += (Math.min(tookNs, commitNs) - appendNs) / 8; // one stall must not decide
    if (appendNs > commitNs * 2 / 3) {
      avoidJournal();
    } else if (++records == PROVEN_RECORDS) {
      commitsBetweenTrials = MIN_COMMITS_BETWEEN_TRIALS;
    }
  }

  /** Makes the next fsync commit, so that the time of a commit stays known. */
  void journalEnded() {
    commitsLeft = Math.max(1, commitsLeft);
  }

  void avoidJournal() {
    commitsLeft = commitsBetweenTrials;
    commitsBetweenTrials = Math.min(4 * commitsBetweenTrials, MAX_COMMITS_BETWEEN_TRIALS);
    records = 0;
    appendNs = 0;
  }
}
