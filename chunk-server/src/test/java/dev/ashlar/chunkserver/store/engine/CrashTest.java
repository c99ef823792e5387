package dev.ashlar.chunkserver.store.engine;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.chunkserver.store.DiskOptions;
import dev.ashlar.chunkserver.store.index.BlockIndex;
import dev.ashlar.chunkserver.store.index.OrderedStore;
import dev.ashlar.chunkserver.store.log.BlockLog;
import dev.ashlar.chunkserver.store.log.BlockRow;
import dev.ashlar.testing.Seed;
import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** A crash, a kill or an I/O error at every change that a random run makes to its disk. */
@ExtendWith(QuietLog.class)
@Tag("extended")
class CrashTest {
  private static final DiskOptions OPTIONS =
      DiskOptions.DEFAULTS.withSegment(128 << 10).withReserve(0).withPunch(4096);
  private static final int STEPS = 160;
  private static final int SEEDS = Integer.getInteger("ashlar.seeds", 2);

  /** One run of a store, from its start to a crash. */
  private static final class Life {
    final SimDisk disk;
    final OrderedStore index;
    final StoreState state;
    final StoreWriter core;
    final Compactor compactor;

    Life(SimDisk disk, OrderedStore index) throws IOException {
      this.disk = disk;
      this.index = index;
      state = new StoreState(new BlockLog(disk, 99, OPTIONS.segmentBytes()), new BlockIndex(index));
      core = StoreWriter.recover(state, disk, OPTIONS);
      compactor = new Compactor(state, core, new TurnWorld());
    }
  }

  private static Life run(Workload load, Life life, int steps) {
    try {
      for (int i = 0; i < steps; i++) {
        load.step(life.core, life.compactor);
      }
      load.sync(life.core);
    } catch (IOException e) {
      assertTrue(String.valueOf(e.getMessage()).startsWith("simulated"), () -> "Unexpected: " + e);
    }
    return life;
  }

  private static int changes(long seed) throws IOException {
    Life life =
        run(new Workload(seed), new Life(new SimDisk(new Random(seed)), new MemoryStore()), STEPS);
    StoreChecks.counters(life.state);
    return life.disk.changes;
  }

  @Test
  void acknowledgedBlocksSurviveAPowerCutAtEveryPoint() throws IOException {
    long first = Seed.value();
    for (long seed = first; seed < first + SEEDS; seed++) {
      int changes = changes(seed);
      for (int stop = 1; stop <= changes; stop++) {
        crash(seed, stop, true);
      }
    }
  }

  @Test
  void acknowledgedBlocksSurviveAKillAtEveryPoint() throws IOException {
    long first = Seed.value();
    for (long seed = first; seed < first + SEEDS; seed++) {
      int changes = changes(seed);
      for (int stop = 1; stop <= changes; stop++) {
        crash(seed, stop, false);
      }
    }
  }

  /** Two crashes in a row, each just after a segment file was created, leave a gap in the ids. */
  @Test
  void segmentsThatNeverGotAHeaderDoNotInvalidateTheIndex() throws IOException {
    crash(239_391, 60, true);
  }

  private static void crash(long seed, int stop, boolean power) throws IOException {
    Workload load = new Workload(seed);
    Random random = new Random(seed * 31 + stop);
    try {
      SimDisk disk = new SimDisk(random);
      disk.stopAt = stop;
      Life life = begin(disk, new MemoryStore());
      if (life == null) {
        return;
      }
      run(load, life, STEPS);
      life = restart(life.disk, life.index, power, random);
      StoreChecks.blocks(life.state, load);
      StoreChecks.counters(life.state);
      StoreChecks.noDamage(life.state);
      load.restarted(life.state);
      // A second run, which ends with the other kind of crash.
      life.disk.stopAt = life.disk.changes + 1 + random.nextInt(60);
      run(load, life, STEPS);
      life = restart(life.disk, life.index, !power, random);
      StoreChecks.blocks(life.state, load);
      StoreChecks.counters(life.state);
      StoreChecks.noDamage(life.state);
      load.restarted(life.state);
      run(load, life, 20);
      StoreChecks.blocks(life.state, load);
      rebuiltEquals(life);
    } catch (AssertionError | RuntimeException | IOException e) {
      throw new AssertionError(
          "seed "
              + seed
              + " stopped at change "
              + stop
              + (power ? " by a power cut" : " by a kill"),
          e);
    }
  }

  private static @Nullable Life begin(SimDisk disk, OrderedStore index) {
    try {
      return new Life(disk, index);
    } catch (IOException e) {
      return null;
    }
  }

  /** Restarts the store, sometimes after another crash during recovery. */
  private static Life restart(SimDisk disk, OrderedStore index, boolean power, Random random)
      throws IOException {
    SimDisk next = power ? disk.afterPowerCut() : disk.afterKill();
    OrderedStore left = power ? new MemoryStore() : index;
    left.rollback();
    if (random.nextInt(3) == 0) {
      next.stopAt = 1 + random.nextInt(5);
      Life life = begin(next, left);
      if (life != null) {
        life.disk.stopAt = Integer.MAX_VALUE;
        return life;
      }
      return restart(next, left, power, random);
    }
    return new Life(next, left);
  }

  private static void rebuiltEquals(Life life) throws IOException {
    List<BlockRow> before = StoreChecks.rows(life.state);
    Life again = new Life(life.disk.afterKill(), new MemoryStore());
    List<BlockRow> after = StoreChecks.rows(again.state);
    assertEquals(
        before.stream().map(BlockRow::key).toList(), after.stream().map(BlockRow::key).toList());
    for (int i = 0; i < before.size(); i++) {
      assertEquals(content(before.get(i)), content(after.get(i)), "rebuilt " + after.get(i).key());
      assertEquals(before.get(i).extents(), after.get(i).extents());
    }
  }

  /** Returns a block's fields without its extent addresses. */
  private static List<Object> content(BlockRow b) {
    return List.of(b.key(), b.group(), b.epoch(), b.length(), b.root(), Arrays.toString(b.crcs()));
  }
}
