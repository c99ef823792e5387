package dev.ashlar.chunkserver.scrub;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import dev.ashlar.chunkserver.scrub.ScrubPace.Reason;
import dev.ashlar.chunkserver.store.BlockStore;
import dev.ashlar.protocol.message.MasterRequest.DiskReport;
import dev.ashlar.protocol.message.MasterRequest.DiskState;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.time.ZoneId;
import java.time.ZoneOffset;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** A pass over a disk of the reference cluster, with the default period and rate. */
class ScrubPaceTest {
  private static final long HOUR_MS = 3_600_000;
  private static final int BLOCK_BYTES = 64 << 20;
  private static final int BLOCKS = 167_000;
  private static final DiskReport DISK =
      new DiskReport(1, "/d", DiskState.UP, 0, (long) BLOCKS * BLOCK_BYTES, 0, BLOCKS, "");

  private long nowMs;
  private boolean contended;

  private ScrubPace pace(String hours, ZoneId zone) {
    BlockStore store =
        (BlockStore)
            Proxy.newProxyInstance(
                getClass().getClassLoader(), new Class<?>[] {BlockStore.class}, (_, _, _) -> DISK);
    return new ScrubPace(
        new ScrubSettings(
            Duration.ofDays(30),
            64 << 20,
            ScrubHours.parse(hours, zone),
            () -> nowMs,
            () -> nowMs,
            () -> contended),
        store);
  }

  @ParameterizedTest
  @CsvSource({
    "PERIOD, 0-24, false, 46",
    "PERIOD, 0-24, true, 360",
    "DAMAGE, 0-24, true, 186",
    "REQUEST, 0-24, true, 186",
    "PERIOD, 0-6, false, 172",
    "PERIOD, 0-6, true, 342",
    "DAMAGE, 0-6, false, 172",
    "REQUEST, 0-6, false, 46"
  })
  void passEndsWithinHalfThePeriod(Reason reason, String hours, boolean busy, long expectedHours) {
    contended = busy;
    ScrubPace pace = pace(hours, ZoneOffset.UTC);
    for (int i = 0; i < BLOCKS; i++) {
      nowMs = Math.max(nowMs, pace.nextMs(0, reason));
      pace.charge(BLOCK_BYTES, reason);
    }
    assertEquals((double) expectedHours, (double) nowMs / HOUR_MS, 1);
  }

  @Test
  void fullRateReturnsAsSoonAsTheDisksAreFree() {
    ScrubPace pace = pace("0-24", ZoneOffset.UTC);
    contended = true;
    pace.charge(BLOCK_BYTES, Reason.PERIOD);
    assertEquals(7_760, pace.nextMs(0, Reason.PERIOD));
    contended = false;
    assertEquals(1_000, pace.nextMs(0, Reason.PERIOD));
  }

  @Test
  void smallBlocksAddUp() {
    ScrubPace pace = pace("0-24", ZoneOffset.UTC);
    for (int i = 0; i < 16_384; i++) {
      pace.charge(4_096, Reason.PERIOD);
      nowMs = pace.nextMs(0, Reason.PERIOD);
    }
    assertEquals(1_000, nowMs);
  }

  @Test
  void hoursAreLocalAndMayIncludeMidnight() {
    ScrubPace pace = pace("22:30-6", ZoneOffset.ofHours(2));
    assertEquals(3 * HOUR_MS, pace.nextMs(3 * HOUR_MS, Reason.PERIOD));
    assertEquals(41 * HOUR_MS / 2, pace.nextMs(4 * HOUR_MS, Reason.PERIOD));
    assertEquals("22:30-6", ScrubHours.parse("22:30-6", ZoneOffset.UTC).text());
    assertEquals("0-24", ScrubHours.ALWAYS.text());
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "night", "22", "6-6", "22-25", "1:60-3", "1-24:30", "1-2,3-4"})
  void badHoursAreRefused(String text) {
    assertThrows(IllegalArgumentException.class, () -> ScrubHours.parse(text, ZoneOffset.UTC));
  }
}
