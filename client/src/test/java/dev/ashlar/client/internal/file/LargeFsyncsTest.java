package dev.ashlar.client.internal.file;

import static org.junit.jupiter.api.Assertions.assertTrue;

import org.junit.jupiter.api.Test;

class LargeFsyncsTest {
  private static final int MIB = 1 << 20;

  private int stalledCommit = -1;
  private long smallBytes;

  private int journaled(long commitMs, long appendMs) {
    return journaled(commitMs, appendMs, 64, commitMs);
  }

  /** How many of 1,000 fsyncs go to journals, whose commits take {@code endMs}. */
  private int journaled(long commitMs, long appendMs, long perJournal, long endMs) {
    LargeFsyncs fsyncs = new LargeFsyncs();
    int records = 0;
    for (int i = 0; i < 1_000; i++) {
      if (!fsyncs.prefersJournal()) {
        fsyncs.committed((i == stalledCommit ? 3_000 : commitMs) * 1_000_000);
        continue;
      }
      boolean stalls = i % 500 >= 495;
      fsyncs.appended(MIB, (stalls ? 800 : appendMs) * 1_000_000);
      if (++records % perJournal == 0) {
        fsyncs.journalEnded();
        fsyncs.journalCommitted(perJournal * MIB + smallBytes, endMs * 1_000_000);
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
    assertTrue(journaled(20, 5, 20, 500) < 100);
  }

  @Test
  void rareLargeRecordsDoNotPayForTheCommitOfSmallOnes() {
    smallBytes = 15L * MIB;
    assertTrue(journaled(20, 10, 1, 100) > 800);
  }

  @Test
  void aWinningJournalIsStillComparedWithCommits() {
    assertTrue(journaled(20, 5, 1, 20) < 900);
  }

  @Test
  void aStalledCommitDoesNotMakeTheJournalWin() {
    for (stalledCommit = 0; stalledCommit < 4; stalledCommit++) {
      assertTrue(journaled(26, 32) < 100, "commit " + stalledCommit);
    }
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
