package dev.ashlar.chunkserver.store.engine;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.chunkserver.store.DiskOptions;
import dev.ashlar.chunkserver.store.index.BlockIndex;
import dev.ashlar.chunkserver.store.io.DiskIo;
import dev.ashlar.chunkserver.store.io.RealDiskIo;
import dev.ashlar.chunkserver.store.log.BlockLog;
import dev.ashlar.protocol.BlockKey;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import java.util.function.LongSupplier;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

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

  private BlockLog log;

  /** A writer that has deleted 40 blocks of 8 KiB. */
  private StoreWriter afterDeletions(DiskIo disk) throws IOException {
    DiskOptions options = DiskOptions.DEFAULTS.withReserve(0).withPunch(4096);
    log = new BlockLog(disk, 99, options.segmentBytes());
    StoreState state = new StoreState(log, new BlockIndex(new MemoryStore()));
    StoreWriter writer = StoreWriter.recover(state, disk, options);
    byte[] bytes = Bytes.random(1, 8192);
    for (int chunk = 1; chunk <= 40; chunk++) {
      BlockKey key = new BlockKey(chunk, 1, 0);
      writer.write(Bytes.write(key, 1, 0, 0, 0, bytes), Bytes.direct(bytes));
      writer.seal(key, Bytes.GROUP, 1, 0, 0, bytes.length);
      writer.delete(List.of(key));
    }
    writer.sync();
    return writer;
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void holesInASpareWaitUntilItEndsOrTheDiskIsIdle(boolean idle, @TempDir Path dir)
      throws IOException {
    Files.write(dir.resolve("spare-0"), new byte[1 << 20]);
    StoreWriter writer = afterDeletions(new RealDiskIo(dir));
    try {
      PunchRate rate = new PunchRate(0);
      writer.reclaim(rate, () -> 0);
      assertEquals(40 * 8192, writer.reclaimer.unpunchedBytes());

      if (!idle) {
        log.roll();
      }
      writer.reclaim(rate, () -> idle ? 100 * TICK_NS : 0);
      assertEquals(0, writer.reclaimer.unpunchedBytes());
    } finally {
      log.close();
    }
  }

  @ParameterizedTest
  @CsvSource({"8000, 1", "500, 10", "10, 40"})
  void aStepIsBoundedByTime(long microsPerHole, int holes) throws IOException {
    StoreWriter writer = afterDeletions(new SimDisk(new Random(1)));
    writer.reclaimer.step(0, _ -> {}, () -> true); // only collects the holes
    LongSupplier punched = () -> 40 - writer.reclaimer.unpunchedBytes() / 8192;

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
