package dev.ashlar.chunkserver.store.engine;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.chunkserver.store.DiskOptions;
import dev.ashlar.chunkserver.store.index.BlockIndex;
import dev.ashlar.chunkserver.store.log.BlockLog;
import dev.ashlar.protocol.BlockKey;
import java.io.IOException;
import java.util.List;
import java.util.Random;
import java.util.function.LongSupplier;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class PunchRateTest {
  private static final long MIB = 1 << 20;
  private static final long TICK_NS = 50_000_000;

  /** The bytes punched in ten seconds of requests, with a constant backlog. */
  private static long punchedWhileBusy(long backlog) {
    PunchRate rate = new PunchRate(0);
    long punched = 0;
    for (int tick = 1; tick <= 200; tick++) {
      for (long left = rate.allowance(tick * TICK_NS, tick, backlog);
          left > 0 && punched < backlog;
          left -= MIB) {
        rate.spend(MIB);
        punched += MIB;
      }
    }
    return punched;
  }

  @Test
  void aBusyDiskSpreadsItsBacklogOverTwoMinutes() {
    assertEquals(1000, (int) (punchedWhileBusy(12_000 * MIB) / MIB), 20);
    assertEquals(44, (int) (punchedWhileBusy(200 * MIB) / MIB), 2, "but at least 4 MiB a second");
  }

  @ParameterizedTest
  @CsvSource({"8000, 1", "500, 10", "10, 40"})
  void aStepIsBoundedByTime(long microsPerHole, int holes) throws IOException {
    SimDisk disk = new SimDisk(new Random(1));
    DiskOptions options = DiskOptions.DEFAULTS.withReserve(0).withPunch(4096);
    StoreState state =
        new StoreState(
            new BlockLog(disk, 99, options.segmentBytes()), new BlockIndex(new MemoryStore()));
    StoreWriter writer = StoreWriter.recover(state, disk, options);
    byte[] bytes = Bytes.random(1, 8192);
    for (int chunk = 1; chunk <= 40; chunk++) {
      BlockKey key = new BlockKey(chunk, 1, 0);
      writer.write(Bytes.write(key, 1, 0, 0, 0, bytes), Bytes.direct(bytes));
      writer.seal(key, Bytes.GROUP, 1, 0, 0, bytes.length);
      writer.delete(List.of(key));
    }
    writer.sync();
    writer.reclaimer.step(0, _ -> {}, () -> true); // only collects the holes
    LongSupplier punched = () -> 40 - writer.reclaimer.unpunchedBytes() / bytes.length;

    writer.reclaim(new PunchRate(0), () -> punched.getAsLong() * microsPerHole * 1000);

    assertEquals(holes, punched.getAsLong());
  }

  @Test
  void anIdleDiskIsNotLimited() {
    PunchRate rate = new PunchRate(0);
    assertEquals(PunchRate.BURST_BYTES, rate.allowance(TICK_NS, 1, 100 * MIB));
    assertEquals(PunchRate.BURST_BYTES, rate.allowance(100 * TICK_NS, 1, 100 * MIB));
    assertEquals(Long.MAX_VALUE, rate.allowance(101 * TICK_NS, 1, 100 * MIB));
  }
}
