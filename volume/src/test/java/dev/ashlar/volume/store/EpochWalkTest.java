package dev.ashlar.volume.store;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.volume.engine.Volume;
import dev.ashlar.volume.engine.VolumeConfig;
import dev.ashlar.volume.log.Epoch;
import dev.ashlar.volume.log.RangeSet;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Walks of an index with many leaves and three epochs. */
final class EpochWalkTest {
  private static final int BLOCKS = 512;
  private static final VolumeConfig CONFIG =
      new VolumeConfig(
          256, 64, 512, 1024, () -> 8 << 20, 1L << 40, () -> 0, Runnable::run, () -> {});

  private final MemoryFamily family = new MemoryFamily(CONFIG, 16);
  private final List<Epoch> epochs = new ArrayList<>();

  EpochWalkTest() throws AshlarException {
    Tags tags = new Tags(new int[BLOCKS]);
    MemoryFile file = family.stub(Epoch.EMPTY, tags.bytes());
    Volume volume = family.open(file);
    for (int step = 2; step <= 4; step++) {
      for (int block = 0; block < BLOCKS; block += step) {
        tags.write(volume, block, 1, step);
      }
      epochs.add(family.absorb(volume, file, null, 1));
    }
  }

  private static final class Seen implements EpochWalk.Visitor {
    final List<Version> versions = new ArrayList<>();
    int leaves;

    @Override
    public void visit(List<Version> ofLeaf) {
      versions.addAll(ofLeaf);
      leaves++;
    }

    @Override
    public void lost(long fromBlock, long toBlock) {
      throw new AssertionError("No page is lost");
    }

    RangeSet positions() {
      RangeSet set = new RangeSet();
      versions.forEach(
          version -> set.add(version.position(), version.position() + version.count()));
      return set;
    }

    List<Version> at(long block) {
      return versions.stream().filter(v -> v.block() <= block && block < v.end()).toList();
    }
  }

  @Test
  void walkOfAllEpochsListsTheDataOfEach() throws AshlarException {
    Seen all = new Seen();
    EpochWalk.runAll(family.index, family.store.root(), all);
    Seen each = new Seen();
    for (Epoch epoch : epochs) {
      EpochWalk.run(family.index, family.store.root(), epoch, each);
    }
    assertEquals(each.positions().ranges(), all.positions().ranges());
  }

  @Test
  void walkOfOneBlockReadsOneLeaf() throws AshlarException {
    Seen whole = new Seen();
    EpochWalk.run(family.index, family.store.root(), epochs.get(1), whole);
    assertTrue(whole.leaves > 10, whole.leaves + " leaves");
    for (int block = 0; block < BLOCKS; block++) {
      Seen part = new Seen();
      EpochWalk.run(
          family.index, family.store.root(), epochs.get(1), RangeSet.of(block, block + 1), part);
      assertEquals(1, part.leaves);
      assertEquals(whole.at(block), part.at(block));
    }
  }
}
