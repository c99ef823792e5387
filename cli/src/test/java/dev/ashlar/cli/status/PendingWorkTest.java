package dev.ashlar.cli.status;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.message.MonitorReply.Backlog;
import org.junit.jupiter.api.Test;

final class PendingWorkTest {
  private long nowNs;

  @Test
  void reencodingAdvancesOnlyWhileItsChunksGetFewer() {
    PendingWork work = new PendingWork(true, () -> nowNs);
    assertEquals(
        "40 chunks with a narrower code to re-encode", work.describe(new Backlog(40, false, 0, 0)));
    assertFalse(work.hasAdvanced());
    nowNs += 3_000_000_000L;
    assertTrue(work.describe(new Backlog(30, false, 0, 0)).contains("(about 10"));
    assertTrue(work.hasAdvanced());
    assertTrue(work.describe(new Backlog(30, true, 0, 0)).endsWith("waits for space"));
    assertFalse(work.hasAdvanced());
    for (int chunks : new int[] {35, 31}) {
      work.describe(new Backlog(chunks, true, chunks, 0));
      assertFalse(work.hasAdvanced(), "clients write and delete while the work is blocked");
    }
    work.describe(new Backlog(31, true, 99, 1));
    assertTrue(work.hasAdvanced(), "a block was moved");
    assertEquals("", work.describe(Backlog.NONE));
  }

  @Test
  void movesCountUnlessTheyAreIgnored() {
    Backlog moving = new Backlog(0, false, 7, 0);
    assertEquals(
        "7 blocks to move for drains and rebalancing",
        new PendingWork(true, () -> 0).describe(moving));
    assertEquals("", new PendingWork(false, () -> 0).describe(moving));
  }
}
