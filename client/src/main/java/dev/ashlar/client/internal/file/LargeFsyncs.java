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
  private static final int JOURNALS_PER_SAMPLE = 8;

  /**
   * Fsyncs stop using the journal once it has cost this many commit times more than it has saved.
   */
  private static final int MAX_LOSS = 2;

  /** The saved time that carries over to the next journal, in commits. */
  private static final int MAX_CREDIT = 8;

  /** The fsyncs to commit before the next one goes to a journal. */
  private int commitsLeft = FIRST_COMMITS;

  private int commitsBetweenTrials = MIN_COMMITS_BETWEEN_TRIALS;
  private int journals;

  /** A moving average. */
  private long commitNs;

  /** The time that records have saved compared with commits. */
  private long savedNs;

  // The large records whose data is not committed yet.
  private int records;
  private long recordBytes;

  boolean prefersJournal() {
    return commitsLeft == 0;
  }

  /** Notes the commit of a large fsync that included little else. */
  void committed(long tookNs) {
    // A stall raises the average only a little. A much quicker commit replaces a stalled start.
    boolean restart = commitNs == 0 || tookNs < commitNs / 4;
    commitNs = restart ? tookNs : (3 * commitNs + Math.min(tookNs, 2 * commitNs)) / 4;
    commitsLeft = Math.max(0, commitsLeft - 1);
  }

  /** A record must be an eighth quicker than a commit, because it costs more CPU and traffic. */
  void appended(int bytes, long tookNs) {
    records++;
    recordBytes += bytes;
    // The loss of one record is capped, so that a single stall cannot turn the journal off.
    save(Math.max(commitNs * 7 / 8 - tookNs, -commitNs / 2));
  }

  /** Charges the large records their share of a journal's commit, at most one commit each. */
  void journalCommitted(long bytes, long tookNs) {
    double share = Math.min(1, (double) recordBytes / Math.max(1, bytes));
    save(-Math.clamp((long) (share * (tookNs - commitNs)), 0, records * commitNs));
    records = 0;
    recordBytes = 0;
    if (savedNs > 0) {
      savedNs = Math.min(savedNs, MAX_CREDIT * commitNs);
      commitsBetweenTrials = MIN_COMMITS_BETWEEN_TRIALS;
    }
  }

  private void save(long ns) {
    savedNs += ns;
    if (savedNs < -MAX_LOSS * commitNs) {
      avoidJournal();
    }
  }

  /** Sometimes makes the next fsync commit, so that the time of a commit stays known. */
  void journalEnded() {
    if (++journals % JOURNALS_PER_SAMPLE == 0 || savedNs <= 0) {
      commitsLeft = Math.max(1, commitsLeft);
    }
  }

  void avoidJournal() {
    commitsLeft = commitsBetweenTrials;
    commitsBetweenTrials = Math.min(4 * commitsBetweenTrials, MAX_COMMITS_BETWEEN_TRIALS);
    savedNs = 0;
    records = 0;
    recordBytes = 0;
  }
}
