package dev.ashlar.client.internal.session;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.rpc.LeaderFinder;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

/**
 * Tests the parts of a client's session: sequence numbers, leader discovery, hedged reads and
 * server health.
 */
class SessionPartsTest {
  private static final BlockPlace SSD = new BlockPlace("s", 1, false);
  private static final BlockPlace HARD_DISK = new BlockPlace("s", 2, false);
  private static final long MS = 1_000_000;

  @Test
  void ackedBelowIsTheOldestUnansweredSequenceNumber() {
    SeqWindow window = new SeqWindow();
    assertEquals(1, window.begin());
    assertEquals(1, window.ackedBelow());
    assertEquals(2, window.begin());
    assertEquals(3, window.begin());
    window.end(2);
    assertEquals(1, window.ackedBelow());
    window.end(1);
    assertEquals(3, window.ackedBelow());
    window.end(3);
    assertEquals(4, window.ackedBelow());
  }

  @Test
  void leaderSearchRotatesAndFollowsHints() {
    LeaderFinder finder = new LeaderFinder(List.of("a:1", "b:1"));
    assertEquals("a:1", finder.current());
    finder.failed("b:1"); // a stale failure of another address is ignored
    assertEquals("a:1", finder.current());
    finder.failed("a:1");
    assertEquals("b:1", finder.current());
    assertTrue(finder.hint("b:1", "c:1"));
    assertEquals("c:1", finder.current());
    assertFalse(finder.hint("c:1", "c:1"));
    assertFalse(finder.hint("c:1", ""));
    assertEquals(List.of("a:1", "b:1", "c:1"), finder.all());
  }

  @Test
  void hedgedReadsAreLimitedToAFractionOfReads() {
    HedgeBudget budget = new HedgeBudget(0.05);
    int reserve = 0;
    while (budget.trySpend()) {
      reserve++;
    }
    assertTrue(reserve > 0 && reserve <= 16);
    int extra = 0;
    for (int i = 0; i < 10_000; i++) {
      budget.credit();
      extra += budget.trySpend() ? 1 : 0;
    }
    assertTrue(extra >= 490 && extra <= 500, "extra " + extra);
  }

  @Test
  void serverBackoffGrowsAndResetsOnSuccess() {
    AtomicLong clock = new AtomicLong(5);
    ServerHealth health = new ServerHealth(clock::get);
    assertFalse(health.isAvoided(SSD));
    health.recordFailure(HARD_DISK, ErrorCode.UNAVAILABLE);
    health.recordFailure(
        HARD_DISK, ErrorCode.UNAVAILABLE); // a repeated failure does not extend the backoff
    assertTrue(health.isAvoided(SSD));
    clock.addAndGet(2_001 * MS);
    assertFalse(health.isAvoided(SSD));
    health.recordFailure(HARD_DISK, ErrorCode.UNAVAILABLE);
    clock.addAndGet(3_999 * MS);
    assertTrue(health.isAvoided(SSD));
    clock.addAndGet(2 * MS);
    assertFalse(health.isAvoided(SSD));
    health.recordLatency(SSD, MS);
    health.recordFailure(HARD_DISK, ErrorCode.UNAVAILABLE);
    clock.addAndGet(2_001 * MS);
    assertFalse(health.isAvoided(SSD));
  }

  /** Otherwise a write's second detour, or its next attempt, could return to the first disk. */
  @Test
  void diskWithADetourIsAvoidedBeyondItsBackoff() {
    AtomicLong clock = new AtomicLong(5);
    ServerHealth health = new ServerHealth(clock::get);
    health.recordFailure(HARD_DISK, ErrorCode.TIMEOUT);
    health.recordDetour();
    clock.addAndGet(9_000 * MS);
    health.recordFailure(SSD, ErrorCode.TIMEOUT);
    health.recordDetour();
    assertTrue(health.isAvoided(HARD_DISK));
    assertEquals(2, health.avoidedDisks().length);
    clock.addAndGet(3_000 * MS);
    assertFalse(health.isAvoided(HARD_DISK));
    assertTrue(health.isAvoided(SSD));
    assertTrue(health.forgetDetours());
    assertFalse(health.isAvoided(SSD));
    assertFalse(health.forgetDetours());
  }

  /** Otherwise all readers would wait for it whenever its backoff ends. */
  @Test
  void unresponsiveServerIsProbedByOneReaderAtATime() {
    AtomicLong clock = new AtomicLong(5);
    ServerHealth health = new ServerHealth(clock::get);
    health.recordSlow(SSD);
    assertTrue(health.isSuspect(SSD));
    assertFalse(health.claimProbe(SSD));
    clock.addAndGet(251 * MS);
    assertTrue(health.claimProbe(SSD));
    assertFalse(health.claimProbe(SSD));
    clock.addAndGet(2_001 * MS);
    assertTrue(health.isSuspect(SSD));
    assertTrue(health.claimProbe(SSD));
    health.recordLatency(SSD, MS);
    assertFalse(health.isSuspect(SSD));
  }

  @Test
  void busyDiskIsAvoidedOnlyOnceItStopsAnswering() {
    AtomicLong clock = new AtomicLong();
    ServerHealth health = new ServerHealth(clock::get);
    health.recordLatency(HARD_DISK, 100 * MS);
    clock.addAndGet(health.lateNs(HARD_DISK) - 1);
    health.recordSlow(HARD_DISK);
    assertFalse(health.isSuspect(HARD_DISK));
    clock.incrementAndGet();
    health.recordSlow(HARD_DISK);
    assertTrue(health.isSuspect(HARD_DISK));
  }

  @Test
  void aHardDiskIsNotJudgedByTheSsdOfItsServer() {
    ServerHealth health = new ServerHealth(() -> 0);
    for (int i = 0; i < 800; i++) {
      health.recordLatency(i % 100 == 0 ? HARD_DISK : SSD, i % 100 == 0 ? 200 * MS : MS);
    }
    assertEquals(300 * MS, health.lateNs(HARD_DISK));
    assertEquals(1_200 * MS, health.writePatienceNs(HARD_DISK));
    assertEquals(50 * MS, health.lateNs(SSD));
  }

  @Test
  void slownessConcernsOneDiskAndAFailureItsWholeServer() {
    ServerHealth health = new ServerHealth(() -> 0);
    health.recordSlow(HARD_DISK);
    assertFalse(health.isSuspect(SSD));
    health.recordLatency(SSD, MS);
    assertTrue(health.isSuspect(HARD_DISK));
    health.recordFailure(HARD_DISK, ErrorCode.UNAVAILABLE);
    assertTrue(health.isSuspect(SSD));
    assertFalse(health.claimProbe(SSD));
  }

  @Test
  void aDiskThatFailsOrHangsSaysNothingAboutItsSibling() {
    for (ErrorCode code : List.of(ErrorCode.TIMEOUT, ErrorCode.DISK_FAILED, ErrorCode.DATA_AWAY)) {
      ServerHealth health = new ServerHealth(() -> 0);
      health.recordFailure(HARD_DISK, code);
      health.recordLatency(SSD, MS);
      assertTrue(health.isAvoided(HARD_DISK));
      assertFalse(health.isAvoided(SSD));
    }
  }

  @Test
  void anAilingDiskIsReadLastUntilTheLeaderClearsIt() {
    ServerHealth health = new ServerHealth(() -> 0);
    health.setAiling(new long[] {HARD_DISK.disk()});
    health.recordLatency(HARD_DISK, MS);
    assertTrue(health.isSuspect(HARD_DISK));
    assertFalse(health.claimProbe(HARD_DISK));
    assertFalse(health.isSuspect(SSD));
    health.setAiling(new long[0]);
    assertFalse(health.isSuspect(HARD_DISK));
  }

  @Test
  void latenessIsJudgedByEachDisksOwnLatency() {
    ServerHealth health = new ServerHealth(() -> 0);
    long unknown = health.lateNs(SSD);
    for (int i = 0; i < 100; i++) {
      health.recordLatency(SSD, MS);
    }
    assertTrue(health.lateNs(SSD) < unknown);
    assertTrue(health.lateNs(SSD) >= 20 * MS);
    for (int i = 0; i < 100; i++) {
      health.recordLatency(SSD, 400 * MS);
    }
    assertEquals(600 * MS, health.lateNs(SSD));
  }

  @Test
  void aWriterWaitsLessForADiskThatIsKnownToBeFast() {
    ServerHealth health = new ServerHealth(() -> 0);
    for (int i = 0; i < 8; i++) {
      health.recordLatency(SSD, MS);
      health.recordLatency(HARD_DISK, 400 * MS);
    }
    assertEquals(600 * MS, health.writePatienceNs(SSD));
    assertEquals(2_000 * MS, health.writePatienceNs(HARD_DISK));
    assertEquals(2_000 * MS, health.writePatienceNs(new BlockPlace("s", 3, false)));
  }
}
