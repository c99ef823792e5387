package dev.ashlar.volume.store;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.testing.Seed;
import dev.ashlar.volume.engine.MapComparison;
import dev.ashlar.volume.engine.Volume;
import dev.ashlar.volume.engine.VolumeConfig;
import dev.ashlar.volume.log.Epoch;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The space and the reads that snapshots cost, counted on a store in memory. */
final class StoreCostTest {
  private static final VolumeConfig CONFIG =
      new VolumeConfig(
          256, 64, 512, 1024, () -> 8 << 20, 1L << 40, () -> 0, Runnable::run, () -> {});

  private final Random random = Seed.random();
  private final MemoryFamily family = new MemoryFamily(CONFIG, Store.PAGE_ROWS);
  private final List<Guest> guests = new ArrayList<>();
  private final List<Snapshot> snapshots = new ArrayList<>();
  private int lastTag;

  StoreCostTest() throws AshlarException {}

  private record Snapshot(int hour, Epoch epoch, Tags tags) {}

  private final class Guest {
    int lane = guests.size() + 1;
    final MemoryFile file;
    final Volume volume;
    final Tags tags;
    Epoch epoch;

    Guest(Epoch epoch, Tags tags) throws AshlarException {
      this.tags = tags.copy();
      file = family.stub(epoch, tags.bytes());
      volume = family.open(file);
      guests.add(this);
    }

    void overwrite(int count) throws AshlarException {
      for (int i = 0; i < count; i++) {
        tags.write(volume, random.nextInt(tags.blocks().length), 1, ++lastTag);
      }
    }

    Snapshot snapshot(int hour) throws AshlarException {
      epoch = family.absorb(volume, file, null, lane);
      return new Snapshot(hour, epoch, tags.copy());
    }
  }

  private Guest filled(int blocks) throws AshlarException {
    Guest guest = new Guest(Epoch.EMPTY, new Tags(new int[blocks]));
    guest.tags.write(guest.volume, 0, blocks, ++lastTag);
    return guest;
  }

  private void settle(double freeShare, boolean idle) throws AshlarException {
    Set<Epoch> current = guests.stream().map(guest -> guest.epoch).collect(Collectors.toSet());
    family.store.setCurrent(current);
    family.keepOnly(
        Stream.concat(current.stream(), snapshots.stream().map(Snapshot::epoch))
            .collect(Collectors.toSet()));
    family.settle(freeShare, idle);
  }

  /** All that the lanes and logs hold, as a multiple of the distinct blocks. */
  private double spaceFactor() {
    long logs = guests.stream().mapToLong(guest -> guest.file.syncedBlocks().size()).sum();
    List<Tags> states =
        Stream.concat(
                guests.stream().map(guest -> guest.tags), snapshots.stream().map(Snapshot::tags))
            .toList();
    return (double) (family.laneBlocks() + logs) / Tags.distinct(states);
  }

  private Volume open(Snapshot snapshot) throws AshlarException {
    return family.read(family.stub(snapshot.epoch, snapshot.tags.bytes()));
  }

  @ParameterizedTest
  @ValueSource(doubles = {0.5, 0.12})
  void rotatingSnapshotsCostTheirChanges(double freeShare) throws AshlarException {
    Guest guest = filled(8192);
    for (int hour = 0; hour < 25; hour++) {
      snapshots.add(guest.snapshot(hour));
      snapshots.removeIf(old -> old.hour < snapshots.getLast().hour - 1);
      settle(freeShare, false);
      assertTrue(spaceFactor() <= (freeShare > 0.25 ? 1.25 : 1.13), "factor " + spaceFactor());
      guest.overwrite(650);
    }
    for (Snapshot snapshot : snapshots) {
      snapshot.tags.verify(open(snapshot));
    }
  }

  /** Returns the worst space factor under so many snapshots of a directory above the volume. */
  private double underDirectorySnapshots(int kept, boolean rotating, int writes)
      throws AshlarException {
    Guest guest = filled(8192);
    List<Tags> frozen = new ArrayList<>();
    double worst = 0;
    for (int round = 0; round < 16_000 / writes; round++) {
      var _ = guest.snapshot(round);
      settle(0.4, false);
      if (rotating && frozen.size() == kept) {
        frozen.removeFirst();
        family.frozenLanes.removeFirst();
      }
      if (frozen.size() < kept) {
        frozen.add(guest.tags.copy());
        family.frozenLanes.add(family.lane(1).committed());
      }
      List<Tags> states = Stream.concat(frozen.stream(), Stream.of(guest.tags)).toList();
      worst = Math.max(worst, (double) family.laneBlocks() / Tags.distinct(states));
      guest.overwrite(writes);
    }
    guest.tags.verify(guest.volume);
    return worst;
  }

  @ParameterizedTest
  @CsvSource({
    "2, true, 160, 1.4",
    "2, true, 650, 1.65",
    "7, true, 160, 1.65",
    "1, false, 650, 1.25"
  })
  @Tag("extended")
  void snapshotsOfADirectoryDoNotKeepGarbageForEver(
      int kept, boolean rotating, int writes, double bound) throws AshlarException {
    double factor = underDirectorySnapshots(kept, rotating, writes);
    assertTrue(factor <= bound, "factor " + factor);
  }

  @Test
  void storeThatIsOpenedAgainHasNoWorkLeft() throws AshlarException {
    Guest guest = filled(1024);
    var _ = guest.snapshot(0);
    guest.tags.write(guest.volume, 0, 1024, ++lastTag);
    var _ = guest.snapshot(1);
    settle(0.5, false);
    family.reopen();
    assertEquals(Optional.empty(), family.nextSweep(0.5, false));
  }

  @Test
  void blocksThatAllClonesHaveTrimmedAreFreed() throws AshlarException {
    Guest origin = filled(4096);
    Snapshot template = origin.snapshot(0);

    var _ = new Guest(template.epoch, template.tags);
    for (Guest guest : guests) {
      for (int block = 0; block < 4096; block += 4) {
        guest.tags.trim(guest.volume, block, 3);
      }
      var _ = guest.snapshot(0);
    }
    settle(0.5, true);
    assertEquals(1024, family.store.liveBytes() / BLOCK_BYTES);
    assertTrue(spaceFactor() <= 1.2, "factor " + spaceFactor());
    for (Guest guest : guests) {
      guest.tags.verify(guest.volume);
    }
  }

  @Test
  void agedVolumeIsReadInOrderAndMovedBlocksAreNoChanges() throws AshlarException {
    Guest guest = filled(8192);
    for (int hour = 0; hour < 6; hour++) {
      guest.overwrite(650);
      snapshots.add(guest.snapshot(hour));
    }
    assertTrue(seeksOfScan(guest) > 2000);
    settle(0.5, true);
    assertTrue(seeksOfScan(guest) <= 2 * 8192 / 256, seeksOfScan(guest) + " seeks");
    assertTrue(spaceFactor() <= 1.13, "factor " + spaceFactor());

    Snapshot before = snapshots.get(2);
    Snapshot after = snapshots.getLast();
    MapComparison maps = new MapComparison(open(before), open(after), 0);
    for (int block = 0; block < 8192; block++) {
      assertEquals(
          before.tags.blocks()[block] != after.tags.blocks()[block],
          maps.run((long) block * BLOCK_BYTES, BLOCK_BYTES).changed());
    }
  }

  private int seeksOfScan(Guest guest) throws AshlarException {
    MemoryFile lane = family.lane(guest.lane);
    lane.seeks = 0;
    guest.tags.verify(guest.volume);
    return lane.seeks;
  }

  @Test
  void sweepCountsWhatEachSnapshotHasToItself() throws AshlarException {
    Guest guest = filled(1024);
    for (int count : new int[] {100, 30, 0}) {
      snapshots.add(guest.snapshot(0));
      if (count > 0) {
        guest.tags.write(guest.volume, 0, count, ++lastTag);
      }
    }
    settle(0.5, false);
    assertEquals(
        List.of(100L, 30L, 30L),
        snapshots.stream()
            .map(each -> family.store.root().state(each.epoch).exclusiveBlocks())
            .toList());
  }

  /** Hourly snapshots under the retention 24h,30d,12m, in a cluster that is 70 % full. */
  @Test
  @Tag("slow")
  void yearOfSnapshotsEndsWithinTheBounds() throws AshlarException {
    Guest guest = filled(8192);
    family.alwaysRecounts = false;
    double worst = 0;
    for (int hour = 0; hour < 365 * 24; hour++) {
      guest.overwrite(7); // 2 % a day
      snapshots.add(guest.snapshot(hour));
      int now = hour;
      snapshots.removeIf(old ->
          now - old.hour >= (old.hour % 720 == 0 ? 12 * 720 : old.hour % 24 == 0 ? 30 * 24 : 24));
      settle(0.3 - 0.7 * Math.max(0, worst - 1), hour % 24 == 3);
      worst = hour % 240 == 0 ? spaceFactor() : worst;
      assertTrue(worst <= 1.4, "factor " + worst);
    }
    settle(0.2, true);
    System.out.printf(
        "%d snapshots, factor %.2f, %d seeks for 32 MiB, %.1f bytes copied for each written, index %d KiB%n",
        snapshots.size(),
        spaceFactor(),
        seeksOfScan(guest),
        family.lane(guest.lane).writtenBlocks / (365 * 24 * 7.0),
        family.index.syncedBlocks().size() * 4);
    assertTrue(spaceFactor() <= 1.2);
    assertTrue(seeksOfScan(guest) <= 16 * 32);
    for (Snapshot snapshot : snapshots) {
      snapshot.tags.verify(open(snapshot));
    }
  }
}
