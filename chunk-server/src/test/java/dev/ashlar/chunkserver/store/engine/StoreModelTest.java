package dev.ashlar.chunkserver.store.engine;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.chunkserver.store.DiskOptions;
import dev.ashlar.chunkserver.store.index.BlockIndex;
import dev.ashlar.chunkserver.store.index.OrderedStore;
import dev.ashlar.chunkserver.store.log.BlockLog;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.testing.Seed;
import java.io.IOException;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/**
 * Long random runs with restarts, lost indexes, full disks and disks that cannot punch, compared
 * with a model all the time.
 */
@ExtendWith(QuietLog.class)
@Tag("extended")
class StoreModelTest {
  private static final DiskOptions OPTIONS =
      DiskOptions.DEFAULTS.withSegment(96 << 10).withReserve(0).withPunch(4096);
  private static final int SEEDS = Integer.getInteger("ashlar.seeds", 2) * 5;
  private static final int STEPS = 1500;

  @Test
  void agreesWithTheModel() {
    long first = Seed.value();
    for (long seed = first; seed < first + SEEDS; seed++) {
      try {
        run(seed);
      } catch (AssertionError | IOException | RuntimeException e) {
        throw new AssertionError("seed " + seed, e);
      }
    }
  }

  private static void run(long seed) throws IOException {
    Random random = new Random(seed);
    SimDisk disk = new SimDisk(random);
    OrderedStore index = new MemoryStore();
    Workload load = new Workload(seed);
    boolean punching = seed % 2 == 0;
    boolean smallDisk = seed % 3 == 0;
    int files = 0;
    int refused = 0;
    for (int done = 0; done < STEPS; ) {
      disk.punching = punching;
      disk.capacity = smallDisk ? 700 << 10 : Long.MAX_VALUE;
      StoreState state = state(disk, index);
      StoreWriter writer;
      try {
        writer = StoreWriter.recover(state, disk, OPTIONS);
      } catch (AshlarException e) {
        // Without a reserve, recovery may lack the space to void a seal whose bytes were lost.
        // The disk then stays closed until space is freed.
        assertEquals(ErrorCode.NO_SPACE, e.code());
        disk = disk.afterKill();
        index.rollback();
        state = state(disk, index);
        writer = StoreWriter.recover(state, disk, OPTIONS);
        refused++;
      }
      StoreChecks.blocks(state, load);
      StoreChecks.counters(state);
      load.restarted(state);
      Compactor compactor = new Compactor(state, writer, new TurnWorld());
      for (int steps = random.nextInt(400); steps >= 0; steps--, done++) {
        load.step(writer, compactor);
        if (random.nextInt(100) == 0) {
          load.sync(writer);
          StoreChecks.blocks(state, load);
          StoreChecks.counters(state);
        }
      }
      files = Math.max(files, disk.list().size());
      boolean powerCut = random.nextBoolean();
      disk = powerCut ? disk.afterPowerCut() : disk.afterKill();
      index.rollback();
      if (powerCut || random.nextInt(3) == 0) {
        index = new MemoryStore();
      }
    }
    assertTrue(files > 2, "too little was written");
    assertTrue(smallDisk || refused == 0, "a disk with room did not start");
  }

  private static StoreState state(SimDisk disk, OrderedStore index) throws IOException {
    return new StoreState(new BlockLog(disk, 99, OPTIONS.segmentBytes()), new BlockIndex(index));
  }
}
