package dev.ashlar.chunkserver.scrub;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.chunkserver.Damage;
import dev.ashlar.chunkserver.store.BlockStore;
import dev.ashlar.chunkserver.store.BlockWrite;
import dev.ashlar.chunkserver.store.DiskOptions;
import dev.ashlar.chunkserver.store.engine.DiskStore;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.Checksums;
import dev.ashlar.protocol.message.MasterRequest.BadBlock;
import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DiskScrubTest {
  private static final int BLOCKS = 10;
  private static final int BYTES = 20_000;
  private static final long PERIOD_MS = Duration.ofDays(30).toMillis();

  @TempDir private Path dir;
  private DiskStore store;
  private long nowMs = 5_000_000;
  private final List<BadBlock> bad = new ArrayList<>();
  private boolean told = true;
  private final Map<String, Integer> calls = new HashMap<>();

  @BeforeEach
  void open() throws Exception {
    store = DiskStore.open(dir, DiskOptions.DEFAULTS);
    for (int i = 1; i <= BLOCKS; i++) {
      ByteBuffer bytes = ByteBuffer.allocateDirect(BYTES).put(content(i)).flip();
      store
          .writeAndSeal(
              new BlockWrite(new BlockKey(i, 1, 0), 1, 1, 0, 0, 0, Checksums.slices(bytes)), bytes)
          .get(30, TimeUnit.SECONDS);
    }
  }

  @AfterEach
  void close() {
    store.close();
  }

  private BlockStore observed() {
    return (BlockStore)
        Proxy.newProxyInstance(
            getClass().getClassLoader(),
            new Class<?>[] {BlockStore.class},
            (_, method, arguments) -> {
              calls.merge(method.getName(), 1, Integer::sum);
              try {
                return method.invoke(store, arguments);
              } catch (InvocationTargetException e) {
                throw e.getCause();
              }
            });
  }

  private DiskScrub scrub() {
    DiskScrub scrub =
        new DiskScrub(
            dir,
            observed(),
            new ScrubSettings(
                Duration.ofMillis(PERIOD_MS),
                BYTES * 1_000L,
                ScrubHours.ALWAYS,
                () -> nowMs,
                () -> nowMs,
                () -> false),
            b -> told && bad.add(b));
    scrub.resume();
    return scrub;
  }

  /** Runs the scrub on its own schedule until {@code endMs}. Returns the number of steps. */
  private int runUntil(DiskScrub scrub, long endMs) throws IOException {
    int steps = 0;
    while (scrub.nextMs() <= endMs) {
      nowMs = Math.max(nowMs, scrub.nextMs());
      scrub.step();
      steps++;
    }
    nowMs = endMs;
    return steps;
  }

  @Test
  void onePassStartsInEachPeriod() throws IOException {
    DiskScrub scrub = scrub();
    long start = nowMs;
    assertEquals(BLOCKS + 1, runNow(scrub));
    assertEquals(start + BLOCKS, scrub.progress().completedMs());
    assertEquals(0, runUntil(scrub, start + PERIOD_MS - 1));
    assertEquals(BLOCKS + 1, runNow(scrub));
    assertEquals(start + 2 * PERIOD_MS, scrub().nextMs());
    assertTrue(scrub.overdue().isEmpty());
    assertTrue(bad.isEmpty());
  }

  @Test
  void restartResumesThePassAndKeepsItsDeadline() throws IOException {
    DiskScrub scrub = scrub();
    long start = nowMs;
    int before = runUntil(scrub, start + 3);
    scrub.save();
    DiskScrub again = scrub();
    assertEquals(4L * BYTES, again.progress().doneBytes());
    assertEquals(BLOCKS + 1 - before, runNow(again));
    assertEquals(start + PERIOD_MS, again.nextMs());
  }

  private static BlockKey key(int i) {
    return new BlockKey(i, 1, 0);
  }

  private static byte[] content(int i) {
    byte[] bytes = new byte[BYTES];
    Arrays.fill(bytes, (byte) i);
    return bytes;
  }

  /** Flips a bit in the files of the disk. */
  private void damage(int i) throws IOException {
    Damage.flipBit(dir, content(i), 5);
  }

  private List<BlockKey> found() {
    return bad.stream().map(BadBlock::block).toList();
  }

  /** Runs for long enough to finish a pass, and returns the number of steps. */
  private int runNow(DiskScrub scrub) throws IOException {
    return runUntil(scrub, nowMs + 2 * BLOCKS);
  }

  @Test
  void oneDamagedBlockStartsNoPassButASecondDoes() throws IOException {
    DiskScrub scrub = scrub();
    runNow(scrub);
    damage(3);
    damage(5);
    damage(8);
    scrub.damaged(key(3));
    scrub.damaged(key(3));
    assertEquals(0, runNow(scrub));
    scrub.damaged(key(5));
    DiskScrub afterKill = scrub();
    assertTrue(afterKill.notice().startsWith("damage was found"), afterKill.notice());
    assertEquals(BLOCKS + 1, runNow(afterKill));
    assertEquals(List.of(key(3), key(5), key(8)), found());
    assertEquals("", afterKill.notice());
  }

  @Test
  void damageThatAPassHasFoundStartsNoOtherEvenAfterARestart() throws IOException {
    damage(1);
    damage(10);
    assertEquals(BLOCKS + 1, runNow(scrub()));
    assertEquals(List.of(key(1), key(10)), found());
    DiskScrub again = scrub();
    assertEquals(2, again.damagedBlocks());
    again.damaged(key(1));
    again.damaged(key(10));
    assertEquals(0, runNow(again));
  }

  @Test
  void earlyPassesAreThreePeriodsApart() throws IOException {
    DiskScrub scrub = scrub();
    for (int period = 0; period < 7; period++) {
      runUntil(scrub, nowMs + PERIOD_MS + 1_000);
      scrub = scrub();
      scrub.damaged(key(100 + period));
      scrub.damaged(key(200 + period));
      assertEquals(period % 3 == 0, !scrub.notice().isEmpty(), "period " + period);
    }
  }

  @Test
  void unreportedDamageIsReportedAgain() throws IOException {
    DiskScrub scrub = scrub();
    damage(3);
    damage(8);
    told = false;
    runNow(scrub);
    told = true;
    runUntil(scrub, nowMs + 10_000);
    assertEquals(List.of(key(3), key(8)), found());
  }

  @Test
  void lostBlockIsLeftAloneUntilItIsReplaced() throws Exception {
    damage(3);
    DiskScrub scrub = scrub();
    runUntil(scrub, nowMs + 3 * KnownDamage.MAX_BACKOFF_MS);
    calls.clear();
    runUntil(scrub, nowMs + PERIOD_MS / 2);
    assertTrue(bad.size() < 10, bad.size() + " reports");
    assertTrue(
        calls.getOrDefault("stat", 0) < 5, calls::toString); // a mark or a checkpoint may follow
    assertEquals(1, scrub.damagedBlocks());
    ByteBuffer bytes = ByteBuffer.allocateDirect(BYTES).put(content(3)).flip();
    store
        .replace(new BlockWrite(key(3), 1, 1, 0, 0, 0, Checksums.slices(bytes)), bytes)
        .get(30, TimeUnit.SECONDS);
    runUntil(scrub, nowMs + KnownDamage.MAX_BACKOFF_MS);
    assertEquals(0, scrub.damagedBlocks());
  }

  @Test
  void unrepairedDamageIsReportedWithBackoff() throws Exception {
    DiskScrub scrub = scrub();
    runNow(scrub);
    damage(3);
    scrub.damaged(key(3));
    runUntil(scrub, nowMs + KnownDamage.FIRST_BACKOFF_MS);
    assertEquals(List.of(key(3)), found());
    runUntil(scrub, nowMs + 2 * KnownDamage.FIRST_BACKOFF_MS - 1);
    assertEquals(1, bad.size());
    store.delete(List.of(key(3))).get(30, TimeUnit.SECONDS);
    runUntil(scrub, nowMs + 3 * KnownDamage.FIRST_BACKOFF_MS);
    assertEquals(1, bad.size(), "It is gone");
  }

  /** An append shares the damaged bytes, and the reported version may be deleted afterwards. */
  @Test
  void damageInheritedByANewerVersionIsReportedForIt() throws Exception {
    DiskScrub scrub = scrub();
    runNow(scrub);
    damage(3);
    scrub.damaged(key(3));
    runNow(scrub);
    BlockKey newer = new BlockKey(3, 2, 0);
    int keep = BlockLayout.SLICE_BYTES;
    ByteBuffer more = ByteBuffer.allocateDirect(100);
    store
        .writeAndSeal(new BlockWrite(newer, 1, 1, 1, keep, keep, Checksums.slices(more)), more)
        .get(30, TimeUnit.SECONDS);
    store.delete(List.of(key(3))).get(30, TimeUnit.SECONDS);
    runUntil(scrub, nowMs + KnownDamage.FIRST_BACKOFF_MS);
    assertEquals(List.of(newer), found());
    assertEquals("", scrub.notice(), "That is no new damage");
    runUntil(scrub, nowMs + KnownDamage.FIRST_BACKOFF_MS);
    assertEquals(List.of(newer, newer), found());
  }

  @Test
  void aScrubThatCouldNotRunIsOverdueUntilItCaughtUp() throws IOException {
    DiskScrub scrub = scrub();
    scrub.step();
    nowMs += PERIOD_MS + 1;
    assertTrue(scrub.overdue().startsWith("scrub overdue since "), scrub.overdue());
    scrub.save();
    DiskScrub again = scrub();
    assertFalse(again.overdue().isEmpty());
    runNow(again);
    assertTrue(again.overdue().isEmpty());
  }

  @Test
  void temporarilyUnreadableBlockIsCheckedLater() throws IOException {
    DiskScrub scrub = scrub();
    long start = nowMs;
    Thread.currentThread().interrupt();
    try {
      scrub.step();
    } finally {
      assertTrue(Thread.interrupted());
    }
    assertTrue(scrub.nextMs() > nowMs);
    assertEquals(BLOCKS + 1, runUntil(scrub, start + PERIOD_MS / 2 - 1));
    assertTrue(bad.isEmpty());
  }
}
