package dev.ashlar.client.internal.file;

import static org.junit.jupiter.api.Assertions.assertTrue;

import org.junit.jupiter.api.Test;

class LargeFsyncsTest {
  private static int journaled(long commitMs, long appendMs) {
    return journaled(commitMs, appendMs, 64, commitMs);
  }

  /** How many of 1,000 fsyncs go to journals, whose commits take {@code endMs}. */
  private static int journaled(long commitMs, long appendMs, int perJournal, long endMs) {
    LargeFsyncs fsyncs = new LargeFsyncs();
    int records = 0;
    for (int i = 0; i < 1_000; i++) {
      if (!fsyncs.prefersJournal()) {
        fsyncs.committed(commitMs * 1_000_000);
        continue;
      }
      boolean stalls = i % 500 >= 495;
      fsyncs.appended((stalls ? 800 : appendMs) * 1_000_000);
      if (++records % perJournal == 0) {
        fsyncs.journalEnded();
        fsyncs.journalCommitted(endMs * 1_000_000);
      }
    }
    return records;
  }

  @Test
  void hardDisksBehindAFastNetworkUseTheJournalDespiteStalls() {
    assertTrue(journaled(15, 4) > 950);
  }

  @Test
  void aSmallGainCountsIfTheDataIsStripedMeanwhile() {
    assertTrue(journaled(22, 17) > 900);
  }

  @Test
  void aGainThatTheFinalCommitTakesBackDoesNotCount() {
    assertTrue(journaled(33, 21, 20, 400) < 100);
  }

  @Test
  void rareLargeRecordsDoNotPayForTheCommitOfSmallOnes() {
    assertTrue(journaled(20, 5, 1, 100) > 800);
  }

  @Test
  void aWinningJournalIsStillComparedWithCommits() {
    assertTrue(journaled(20, 5, 1, 20) < 900);
  }

  @Test
  void aSlowNetworkAvoidsTheJournal() {
    assertTrue(journaled(26, 28) < 50);
  }

  @Test
  void fastDisksAvoidTheJournal() {
    assertTrue(journaled(4, 4) < 75);
  }
}
