package dev.ashlar.client.internal.file;

import static org.junit.jupiter.api.Assertions.assertTrue;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Compares the time of a stream of fsyncs with the times of always and never using the journal. */
class LargeFsyncsTest {
  private static final int MIB = 1 << 20;
  private static final int FSYNCS = 5_000;
  private static final long MS = 1_000_000;

  /** The share of time that trials of the slower way may cost. */
  private static final double TOLERANCE = 1.15;

  private final LargeFsyncs fsyncs = new LargeFsyncs();
  private int stalledCommit = -1;
  private long smallBytes;

  /** The mean time of an fsync, without stalls. A journal's commit takes {@code endMs}. */
  private double meanMs(long commitMs, long appendMs, long perJournal, long endMs) {
    long totalMs = 0;
    int records = 0;
    for (int i = 0; i < FSYNCS; i++) {
      if (!fsyncs.prefersJournal()) {
        fsyncs.committed((i == stalledCommit ? 3_000 : commitMs) * MS);
        totalMs += commitMs;
        continue;
      }
      boolean stalls = i % 500 >= 495;
      fsyncs.appended(MIB, (stalls ? 800 : appendMs) * MS);
      totalMs += appendMs;
      if (++records % perJournal == 0) {
        long bytes = perJournal * MIB;
        fsyncs.journalEnded();
        fsyncs.journalCommitted(bytes + smallBytes, endMs * MS);
        totalMs += endMs * bytes / (bytes + smallBytes);
      }
    }
    return (double) totalMs / FSYNCS;
  }

  private static void assertNear(double bestMs, double actualMs) {
    assertTrue(actualMs <= TOLERANCE * bestMs, actualMs + " ms, but " + bestMs + " are possible");
  }

  @ParameterizedTest(name = "{0}")
  @CsvSource({
    "hard disks behind a fast network, 15, 4, 64, 15",
    "a small gain, 22, 16, 64, 22",
    "a slow commit of the journal cancels the gain, 33, 21, 20, 600",
    "a slow commit of the journal cancels a large gain, 20, 5, 20, 500",
    "a slow network, 26, 40, 64, 26",
    "fast disks, 4, 6, 64, 4"
  })
  void fsyncsAreAboutAsFastAsTheBetterFixedChoice(
      String setup, long commitMs, long appendMs, long perJournal, long endMs) {
    double journalMs = appendMs + (double) endMs / perJournal;
    assertNear(
        Math.min((double) commitMs, journalMs), meanMs(commitMs, appendMs, perJournal, endMs));
  }

  @Test
  void rareLargeRecordsAreNotChargedForTheCommitOfSmallOnes() {
    smallBytes = 15L * MIB;
    assertNear(5 + 100 / 16.0, meanMs(20, 5, 1, 100));
  }

  @Test
  void journalIsAbandonedWhenCommitsBecomeFaster() {
    assertNear(10, meanMs(40, 9, 64, 40));
    assertNear(4, meanMs(4, 9, 64, 4));
  }

  @ParameterizedTest
  @CsvSource({"0", "1", "2", "3"})
  void stalledCommitDoesNotMakeASlowerJournalWin(int commit) {
    stalledCommit = commit;
    assertNear(26, meanMs(26, 40, 64, 26));
  }
}
