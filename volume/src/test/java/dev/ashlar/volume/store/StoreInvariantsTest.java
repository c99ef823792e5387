package dev.ashlar.volume.store;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.internal.errors.Invariant;
import dev.ashlar.volume.engine.MemoryLog;
import dev.ashlar.volume.engine.Volume;
import dev.ashlar.volume.log.Epoch;
import dev.ashlar.volume.log.LogBase;
import dev.ashlar.volume.log.NumberList;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;

/** A store or a log whose order has gone astray stops before it frees anything. */
final class StoreInvariantsTest {
  private static final int BLOCKS = 64;

  private final MemoryFamily family = new MemoryFamily(MemoryLog.tinyConfig(8 << 20), 16);
  private final Tags tags = new Tags(new int[BLOCKS]);
  private final MemoryFile file = family.stub(Epoch.EMPTY, tags.bytes());
  private final Volume volume = family.open(file);
  private final Epoch epoch;

  StoreInvariantsTest() throws AshlarException {
    tags.write(volume, 0, BLOCKS, 1);
    epoch = family.absorb(volume, file, null, 1);
  }

  /** The step fails, and the volume still has its content. */
  private void assertStops(Executable step) throws AshlarException {
    long stored = family.laneBlocks();
    assertThrows(Invariant.Violation.class, step);
    assertEquals(stored, family.laneBlocks());
    tags.verify(family.read(file));
  }

  @Test
  void sweepStopsAtAKeptEpochWithoutItsLine() throws AshlarException {
    family.store.root.lineage.lines().clear();
    assertStops(() -> family.settle(1, true));
  }

  @Test
  void sweepStopsAtAnEpochThatIsNotYoungerThanItsParent() throws AshlarException {
    family.store.root.lineage.lines().put(epoch.line(), new Lineage.Line(epoch, epoch.number()));
    assertStops(() -> family.settle(1, true));
  }

  @Test
  void epochOfAComparedLogIsNotReleased() throws AshlarException {
    family.store.addLog(1, epoch, volume.layering(), null);
    assertStops(() -> family.keepOnly(Set.of()));
  }

  @Test
  void logBuildsOnlyOnACommittedEpoch() throws AshlarException {
    Epoch next = family.store.newEpoch(epoch);
    family.store.keep(next, family.store.root.state(epoch));
    assertStops(() -> family.store.requireCommitted(next));
    family.store.commit();
    family.store.requireCommitted(next);
  }

  @Test
  void indexIsNotFreedBeyondItsFirstPage() throws AshlarException {
    family.store.requirePagesFrom(0);
    assertStops(() -> family.store.requirePagesFrom(family.store.index.end()));
  }

  @Test
  void laneWithASegmentBeyondItsEndIsNeitherPunchedNorOverwritten() throws AshlarException {
    NumberList table = new NumberList();
    table.add(0); // the ends of the lanes are missing
    table.add(1);
    table.add(LanePosition.pack(1, 0) / Segments.BLOCKS);
    table.add(BLOCKS); // written
    table.add(BLOCKS); // live
    family.store.root.segments = family.store.index.append(table.encode(), StoreRoot.NO_EPOCH);
    family.store.index.appendRoot();
    family.syncIndex();
    assertStops(family::reopen);
    Segments segments = new Segments();
    segments.restore(StoreRoot.read(family.index, family.store.root.segments));
    assertStops(() -> segments.add(1));
  }

  @Test
  void logTakesNoBaseThatLacksItsContent() throws AshlarException {
    long floor = volume.layering().base().floor();
    for (LogBase wrong :
        List.of(
            new LogBase(MemoryFamily.ID, Epoch.EMPTY, floor),
            new LogBase(MemoryFamily.ID, epoch, floor - 1),
            new LogBase(MemoryFamily.ID, epoch, volume.layering().blocks() + 1))) {
      assertStops(() -> volume.layering().rebase(wrong));
    }
  }
}
