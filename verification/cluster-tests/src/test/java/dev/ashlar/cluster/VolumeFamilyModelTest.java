package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.testing.Seed;
import dev.ashlar.volume.attachment.AttachedVolume;
import dev.ashlar.volume.catalog.VolumeRef;
import java.util.Arrays;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Compares volumes, snapshots and clones in a real cluster with a reference, through random events.
 */
@Tag("extended")
class VolumeFamilyModelTest extends StoreFixture {
  private static final int BLOCKS = 3_000;

  private final Random random = Seed.random();
  private final Map<String, int[]> states = new TreeMap<>();
  private final Map<String, AttachedVolume> attached = new HashMap<>();
  private int counter = 1;

  @Test
  void everyStateKeepsItsContentAndGarbageStaysBounded() throws Exception {
    states.put("v0", createFilled("v0", BLOCKS));
    for (int event = 1; event <= Seed.rounds(1) * 300; event++) {
      happen();
      if (event % 60 == 0) {
        verifyAll();
      }
    }
    for (String volume : List.copyOf(attached.keySet())) {
      detach(volume);
    }
    absorbAll();
    long distinct =
        states.values().stream()
            .flatMapToLong(tags ->
                IntStream.range(0, BLOCKS)
                    .filter(i -> tags[i] != 0)
                    .mapToLong(i -> (long) i << 32 | tags[i]))
            .distinct()
            .count();
    roundsUntil(
        "the garbage to go", () -> allocatedBytes("v") <= 1.4 * distinct * BLOCK + (4 << 20));
    verifyAll();

    for (String volume : names(false)) {
      volumes.removeWithSnapshots(name(volume));
    }
    roundsUntil("the stores to go", () -> allocatedBytes("v") == 0);
  }

  private List<String> names(boolean snapshots) {
    return states.keySet().stream().filter(name -> name.contains("@") == snapshots).toList();
  }

  private String any(List<String> names) {
    return names.get(random.nextInt(names.size()));
  }

  private void happen() throws Exception {
    String volume = any(names(false));
    String snapshot = names(true).isEmpty() ? null : any(names(true));
    int choice = random.nextInt(100);
    if (choice < 35) {
      change(volume);
    } else if (choice < 47) {
      flush(volume);
      String taken = volume + "@s" + ++counter;
      volumes.snapshot(name(taken));
      states.put(taken, states.get(volume).clone());
    } else if (choice < 53) {
      detach(volume);
    } else if (choice < 55) {
      restartJob();
    } else if (choice < 85 || snapshot == null) {
      round();
      assertEquals(Map.of(), jobFailures());
    } else {
      use(snapshot, choice);
    }
  }

  private void use(String snapshot, int choice) throws Exception {
    String volume = name(snapshot).volume();
    if (choice < 92) {
      volumes.remove(name(snapshot));
      states.remove(snapshot);
    } else if (choice < 95) {
      detach(volume);
      volumes.rollback(name(snapshot));
      states.put(volume, states.get(snapshot).clone());
      for (VolumeRef safety : volumes.names(volume + "@before-")) {
        volumes.remove(safety);
      }
    } else if (names(false).size() < 3) {
      roundsUntil("the snapshot to be absorbed", () -> isStub(snapshot));
      String clone = "v" + ++counter;
      volumes.cloneSnapshot(name(snapshot), name(clone));
      states.put(clone, states.get(snapshot).clone());
    } else {
      detach(volume);
      String renamed = random.nextBoolean() ? "v" + ++counter : null;
      if (renamed == null) {
        volumes.removeWithSnapshots(name(volume));
      } else {
        volumes.rename(name(volume), name(renamed));
      }
      for (String each : List.copyOf(states.keySet())) {
        int[] tags = name(each).volume().equals(volume) ? states.remove(each) : null;
        if (tags != null && renamed != null) {
          states.put(renamed + each.substring(volume.length()), tags);
        }
      }
    }
  }

  private void change(String volume) throws AshlarException {
    if (!attached.containsKey(volume)) {
      attached.put(volume, volumes.attach(name(volume), MEMORY));
    }
    int[] tags = states.get(volume);
    for (int remaining = 1 + random.nextInt(60); remaining > 0; remaining--) {
      int block = random.nextInt(BLOCKS);
      int count = 1 + random.nextInt(Math.min(BLOCKS - block, random.nextInt(10) == 0 ? 300 : 4));
      if (random.nextInt(10) == 0) {
        attached.get(volume).trim((long) block * BLOCK, (long) count * BLOCK);
        Arrays.fill(tags, block, block + count, 0);
      } else {
        write(attached.get(volume), tags, block, count, ++counter);
      }
    }
  }

  private void flush(String volume) throws AshlarException {
    if (attached.containsKey(volume)) {
      attached.get(volume).flush();
    }
  }

  private void detach(String volume) throws AshlarException {
    if (attached.containsKey(volume)) {
      attached.remove(volume).close();
    }
  }

  private void verifyAll() throws AshlarException {
    for (Map.Entry<String, int[]> state : states.entrySet()) {
      String name = state.getKey();
      if (attached.containsKey(name)) {
        verify(attached.get(name), state.getValue(), name);
        flush(name);
      }
      verify(name, state.getValue());
      String other = any(List.copyOf(states.keySet()));
      flush(other);
      BitSet missed = differences(states.get(other), state.getValue());
      missed.andNot(changes(other, name));
      assertEquals(new BitSet(), missed, other + " to " + name);
    }
  }
}
