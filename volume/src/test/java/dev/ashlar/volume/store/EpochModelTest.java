package dev.ashlar.volume.store;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.testing.Seed;
import dev.ashlar.volume.engine.MapComparison;
import dev.ashlar.volume.engine.MemoryLog;
import dev.ashlar.volume.engine.Volume;
import dev.ashlar.volume.log.Epoch;
import dev.ashlar.volume.log.LogBase;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;

/** Compares volumes, snapshots and clones in a store with a reference, through random events. */
final class EpochModelTest {
  private static final int BLOCKS = 700;

  private final Random random = Seed.random();
  private final List<Head> heads = new ArrayList<>();
  private final List<Snapshot> snapshots = new ArrayList<>();
  private MemoryFamily family;
  private Sweep sweep;
  private int lastTag;
  private int lastLane;

  private record Snapshot(Epoch epoch, Tags tags) {}

  private final class Head {
    final int lane = ++lastLane;
    final MemoryFile file;
    Volume volume;
    Tags tags;
    Tags flushed;

    /** The last log that was absorbed over the present base. */
    MemoryFamily.Absorbed absorbed;

    Head(Snapshot from) throws AshlarException {
      tags = from.tags.copy();
      flushed = from.tags;
      file = family.stub(from.epoch, tags.bytes());
      volume = family.open(file);
    }

    void flush() throws AshlarException {
      volume.flush();
      flushed = tags.copy();
    }

    Epoch epoch() {
      return volume.layering().base().epoch();
    }
  }

  @Test
  void everyStateKeepsItsContentAndGarbageStaysBounded() throws AshlarException {
    for (int round = 0; round < Seed.rounds(4); round++) {
      family = new MemoryFamily(MemoryLog.tinyConfig(1 << 20), 4 + 10 * (round % 3));
      heads.clear();
      snapshots.clear();
      sweep = null;
      heads.add(new Head(new Snapshot(Epoch.EMPTY, new Tags(new int[BLOCKS]))));
      for (int event = 1; event <= 600; event++) {
        happen();
        if (event % 50 == 0) {
          verifyAll();
        }
      }
      verifySpace();
    }
  }

  private void happen() throws AshlarException {
    Head head = heads.get(random.nextInt(heads.size()));
    int choice = random.nextInt(100);
    if (choice < 45) {
      change(head);
    } else if (choice < 50) {
      head.flush();
      head.volume = family.open(head.file);
    } else if (choice < 55) {
      var _ = head.volume.clean(true);
    } else if (choice < 60 && !snapshots.isEmpty()) { // a clone, or a rollback
      heads.add(new Head(snapshots.get(random.nextInt(snapshots.size()))));
      if (heads.size() > 3 || random.nextBoolean()) {
        heads.remove(head);
      }
    } else if (choice < 68 && snapshots.size() > 3) {
      snapshots.remove(random.nextInt(snapshots.size()));
    } else {
      runJob(head, choice);
    }
  }

  private void change(Head head) throws AshlarException {
    for (int remaining = 1 + random.nextInt(20); remaining > 0; remaining--) {
      int block = random.nextInt(BLOCKS);
      int count = 1 + random.nextInt(Math.min(BLOCKS - block, random.nextInt(8) == 0 ? 80 : 3));
      switch (random.nextInt(8)) {
        case 0 -> head.tags.trim(head.volume, block, count);
        case 1 -> head.tags.patch(head.volume, block, ++lastTag);
        default -> head.tags.write(head.volume, block, count, ++lastTag);
      }
    }
  }

  private void runJob(Head head, int choice) throws AshlarException {
    family.crashIn = random.nextInt(4) == 0 ? random.nextInt(20) : -1;
    try {
      if (choice < 78) {
        head.flush();
        head.absorbed = family.absorb(head.file, head.absorbed, head.lane);
        snapshots.add(new Snapshot(head.absorbed.epoch(), head.flushed));
        // The writer knows of the snapshot, and so moves none of its blocks.
        head.volume.setClonedLogBytes(head.file.size());
      } else if (choice < 84) {
        rebase(head);
      } else {
        release();
        sweep =
            sweep != null
                ? sweep
                : family.nextSweep(random.nextDouble(), random.nextBoolean()).orElse(null);
        for (int steps = random.nextInt(12); sweep != null && steps > 0; steps--) {
          sweep = sweep.step() ? sweep : null;
        }
      }
      family.crashIn = -1;
    } catch (AshlarException e) {
      assertEquals("crash", e.getMessage());
      family.reopen();
      sweep = null;
    }
  }

  /** The writer goes on between the absorption and its new base. */
  private void rebase(Head head) throws AshlarException {
    head.flush();
    MemoryFamily.Absorbed absorbed = family.absorb(head.file, head.absorbed, head.lane);
    change(head);
    head.volume
        .layering()
        .rebase(
            new LogBase(MemoryFamily.ID, absorbed.epoch(), absorbed.file().size() / BLOCK_BYTES));
    head.absorbed = null;
  }

  private void release() throws AshlarException {
    Set<Epoch> needed = new HashSet<>();
    snapshots.forEach(snapshot -> needed.add(snapshot.epoch));
    for (Head head : heads) {
      needed.add(head.epoch());
      needed.add(head.absorbed == null ? Epoch.EMPTY : head.absorbed.epoch());
    }
    family.store.setCurrent(heads.stream().map(Head::epoch).collect(Collectors.toSet()));
    family.keepOnly(needed);
  }

  private Volume open(Snapshot snapshot) throws AshlarException {
    return family.read(family.stub(snapshot.epoch, snapshot.tags.bytes()));
  }

  private void verifyAll() throws AshlarException {
    for (Head head : heads) {
      head.tags.verify(head.volume);
    }
    for (Snapshot snapshot : snapshots) {
      snapshot.tags.verify(open(snapshot));
      assertEquals(
          Tags.distinct(List.of(snapshot.tags)),
          family.store.root().state(snapshot.epoch).mappedBlocks());
      Snapshot other = snapshots.get(random.nextInt(snapshots.size()));
      verifyDifference(
          other.tags, snapshot.tags, new MapComparison(open(other), open(snapshot), 0));
    }
  }

  /** Every changed block is listed. */
  private static void verifyDifference(Tags before, Tags after, MapComparison maps)
      throws AshlarException {
    for (long at = 0; at < after.bytes(); ) {
      MapComparison.Run run = maps.run(at, after.bytes() - at);
      for (long end = at + run.length(); at < end; at += BLOCK_BYTES) {
        int block = (int) (at / BLOCK_BYTES);
        assertTrue(
            run.changed() || before.blocks()[block] == after.blocks()[block], "block " + block);
        assertEquals(run.changed() && after.blocks()[block] != 0, run.hasData());
      }
    }
  }

  private void verifySpace() throws AshlarException {
    List<Tags> states = new ArrayList<>(snapshots.stream().map(Snapshot::tags).toList());
    for (Head head : heads) {
      var _ = family.absorb(head.volume, head.file, head.absorbed, head.lane);
      head.absorbed = null;
      states.add(head.tags);
      assertTrue(head.file.syncedBlocks().size() < 2 * 64, "the log keeps what was absorbed");
    }
    release();
    family.settle(0.5, true);
    verifyAll();
    long distinct = Tags.distinct(states);
    // A writer that was reopened may have moved a few blocks before it knew of a snapshot.
    assertTrue(
        family.store.liveBytes() <= 1.05 * distinct * BLOCK_BYTES,
        family.store.liveBytes() / BLOCK_BYTES + " live for " + distinct);
    assertTrue(
        family.laneBlocks() <= distinct * 1.16 + 64, family.laneBlocks() + " for " + distinct);
  }
}
