package dev.ashlar.chunkserver.store.io;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.internal.disk.DiskCondition;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class DiskMeterTest {
  private long nowNs;
  private final DiskMeter meter = new DiskMeter(() -> nowNs);

  private void pass(long ms) {
    nowNs += ms * 1_000_000;
  }

  private DiskCondition condition() {
    return meter.condition(false, null);
  }

  private void sync(long ms, long bytes) {
    try (var _ = meter.begin()) {
      long start = meter.now();
      pass(ms);
      meter.wrote(start, 1, bytes);
    }
  }

  @Test
  void requestsThatWaitForEachOtherShareTheirTime() {
    List<DiskMeter.Request> reads = Stream.generate(meter::begin).limit(4).toList();
    sync(125, 0);
    assertEquals(25_000, condition().writeMicros());
    assertEquals(125_000_000, meter.stalledNs());
    reads.forEach(DiskMeter.Request::close);
    assertEquals(0, meter.stalledNs());
  }

  @Test
  void aLargeWriteCountsAsManyRequests() {
    sync(410, 40 << 20);
    assertEquals(10_000, condition().writeMicros());
  }

  @Test
  void anIdleDiskAsksForAProbeWhichReplacesTheOldValue() {
    assertTrue(meter.needsWrite());
    sync(3_000, 0);
    pass(9_999);
    assertFalse(meter.needsWrite());
    assertEquals(3_000_000, condition().writeMicros());
    pass(1);
    assertTrue(meter.needsWrite());
    sync(8, 0);
    assertEquals(8_000, condition().writeMicros());
  }

  private void rest(long writeMs) {
    meter.allowRest(DiskCondition.Medium.HARD_DISK);
    long start = meter.now();
    pass(8);
    meter.read(start, 1, 4_096);
    sync(writeMs, 4_096);
  }

  /** Probes as a store does, once a second, and returns the number of writes. */
  private int probes(int seconds, long writeMs) {
    int count = 0;
    for (int i = 0; i < seconds; i++) {
      pass(1_000);
      if (meter.needsWrite()) {
        sync(writeMs, 80);
        count++;
      }
    }
    return count;
  }

  @Test
  void aRestingDiskIsProbedOnceADayAndWhenItsDriveVanishes() {
    rest(20);
    meter.drivesWorked(1_000);
    assertEquals(0, probes(86_000, 20));
    assertFalse(meter.needsRead());
    assertEquals(1, probes(86_000, 20));
    meter.drivesWorked(0);
    assertTrue(meter.needsWrite() && meter.needsRead());
    assertEquals(1, probes(600, 20));
    meter.check();
    assertEquals(1, probes(600, 20));
  }

  @Test
  void aLateDiskIsProbedUntilItIsWellOrHasBeenUnusedForLong() {
    rest(800);
    assertEquals(1, probes(600, 20));
    sync(800, 4_096);
    assertTrue(probes(800, 400) > 70);
    assertEquals(400_000.0, (double) condition().writeMicros(), 100);
    var _ = probes(100, 400);
    assertEquals(0, probes(600, 400));
    assertEquals(0, condition().writeMicros());
  }

  @Test
  void aSpinUpIsNoLatencyAndEndsAfter35Seconds() {
    rest(20);
    pass(60_000);
    sync(30_000, 4_096);
    assertEquals(20_000.0, (double) condition().writeMicros(), 100);
    try (var _ = meter.begin()) {
      pass(6_000);
      assertFalse(meter.isWaking(), "It has just answered");
    }
    pass(60_000);
    try (var _ = meter.begin()) {
      pass(34_000);
      assertTrue(meter.isWaking());
      pass(1_000);
      assertFalse(meter.isWaking());
    }
  }

  @Test
  void onlyWorkBeyondOurOwnCountsAsForeignLoad() {
    meter.drivesWorked(1_000_000);
    for (int i = 0; i < 100; i++) {
      sync(50, 0);
    }
    meter.drivesWorked(1_000_600);
    assertEquals(0, condition().foreignLoad());
    pass(5_000);
    meter.drivesWorked(1_001_200);
    assertEquals(120, condition().foreignLoad());
  }

  @Test
  void eachUnreadableBlockIsOneReadError() {
    for (int i = 0; i < 50; i++) {
      meter.failed(new BlockKey(i % 2, 1, 0));
    }
    meter.writeFailed();
    meter.journalDamaged(new BlockKey(7, 1, 1));
    DiskMeter reopened = new DiskMeter(() -> nowNs);
    reopened.continueFrom(meter);
    reopened.failed(new BlockKey(0, 1, 0));
    reopened.journalDamaged(new BlockKey(7, 1, 1));
    assertEquals(1, reopened.condition(false, null).journalErrors());
    assertEquals(2, reopened.condition(false, null).readErrors());
    assertEquals(1, reopened.condition(false, null).writeErrors());
    assertTrue(reopened.couldNotRead(new BlockKey(1, 1, 0)));
    assertFalse(reopened.couldNotRead(new BlockKey(2, 1, 0)));
  }

  @Test
  void oneBadBlockIsOneRecentErrorAndCountsOutlastAReopening() {
    for (int i = 0; i < 50; i++) {
      meter.failed(new BlockKey(1, 1, 0));
    }
    meter.failed(null);
    meter.failed(null);
    DiskMeter reopened = new DiskMeter(() -> nowNs);
    reopened.continueFrom(meter);
    assertEquals(3, reopened.condition(false, null).recentErrors());
    pass(301_000);
    assertEquals(0, reopened.condition(false, null).recentErrors());
    assertEquals(52, reopened.condition(false, null).errors());
  }
}
