package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.ChunkRequest;
import dev.ashlar.testing.Seed;
import dev.ashlar.volume.attachment.AttachedVolume;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.lifecycle.KeptVolume;
import dev.ashlar.volume.lifecycle.VolumeService;
import java.io.IOException;
import java.time.Duration;
import java.util.Arrays;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;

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

  /** Its commands pause before each request to the masters; null in the test without pauses. */
  private VolumeService pausing;

  /** The volume or snapshot of the command that is paused, or null. */
  private VolumeRef subject;

  /** Whether the paused command has lost its source or its lease, and may therefore fail. */
  private boolean disturbed;

  private boolean jobIsPaused;
  private boolean ended;

  private interface Step {
    void run(VolumeService service) throws AshlarException;
  }

  @Test
  void everyStateKeepsItsContentAndGarbageStaysBounded() throws Exception {
    pausing = null;
    live(300);
    long distinct =
        states.values().stream()
            .flatMapToLong(tags ->
                IntStream.range(0, BLOCKS)
                    .filter(i -> tags[i] != 0)
                    .mapToLong(i -> (long) i << 32 | tags[i]))
            .distinct()
            .count();
    roundsUntil("the garbage to go", () -> storedBytes() <= 1.4 * distinct * BLOCK + (4 << 20));
    verifyAndRemoveAll();
  }

  @Test
  void everyStateKeepsItsContentWhileCommandsPauseAtEveryStep() throws Exception {
    pausing =
        new VolumeService(
            pausedBy(this::duringCommand), RealWorld.INSTANCE, "paused", Duration.ofSeconds(30));
    live(150);
    verifyAndRemoveAll();
  }

  @Override
  AshlarFileSystem jobClient() throws IOException {
    return pausing == null ? fs : pausedBy(this::duringJob);
  }

  private AshlarFileSystem pausedBy(Executable meanwhile) throws AshlarException {
    InterceptedClient client = own(new InterceptedClient(ClientConfig.of(cluster.address())));
    Thread caller = Thread.currentThread();
    client.intercept((request, forward) -> {
      if (Thread.currentThread().equals(caller) && !(request instanceof ChunkRequest)) {
        assertDoesNotThrow(meanwhile);
      }
      return forward.get();
    });
    return client.files();
  }

  /** The job goes on, other volumes change, and sometimes the command loses what it began with. */
  private void duringCommand() throws Exception {
    if (subject == null) {
      return;
    }
    round();
    assertEquals(Map.of(), jobFailures());
    int choice = random.nextInt(40);
    if (choice < 10) {
      happen();
    } else if (choice == 10 && subject.isSnapshot() && states.remove(subject.toString()) != null) {
      disturbed = true;
      Calls.attempt(() -> volumes.remove(subject), ErrorCode.NOT_FOUND);
    } else if (choice == 11 && !attached.containsKey(subject.volume())) {
      disturbed = true;
      Calls.attempt(() -> volumes.detachByForce(subject.withoutSnapshot()), ErrorCode.NOT_FOUND);
    }
  }

  private void duringJob() throws Exception {
    if (!ended && random.nextInt(60) == 0) {
      jobIsPaused = true;
      happen();
      jobIsPaused = false;
    }
  }

  /**
   * Returns whether a command has succeeded. Meanwhile, random events spare the volume of its
   * subject.
   */
  private boolean perform(String name, Step command) throws AshlarException {
    if (pausing == null || subject != null || jobIsPaused) {
      command.run(volumes);
      return true;
    }
    subject = name(name);
    disturbed = false;
    try {
      command.run(pausing);
      return true;
    } catch (AshlarException e) {
      if (!disturbed) {
        throw e;
      }
      return false;
    } finally {
      subject = null;
    }
  }

  private void live(int events) throws Exception {
    ended = false;
    states.put("v0", createFilled("v0", BLOCKS));
    for (int event = 1; event <= Seed.rounds(1) * events; event++) {
      happen();
      if (event % (events / 5) == 0) {
        verifyAll();
      }
    }
    ended = true;
    for (String volume : List.copyOf(attached.keySet())) {
      detach(volume);
    }
    absorbAll();
  }

  private void verifyAndRemoveAll() throws IOException {
    verifyAll();
    for (String volume : names(false)) {
      volumes.removeWithSnapshots(name(volume));
    }
    states.clear();
    roundsUntil("the stores to go", () -> catalog().stores().isEmpty() && storedBytes() == 0);
  }

  private long storedBytes() throws AshlarException {
    return allocatedBytes("v") + allocatedBytes(".");
  }

  private List<String> names(boolean snapshots) {
    return states.keySet().stream()
        .filter(name -> name.contains("@") == snapshots)
        .filter(name -> subject == null || !VolumeScript.volumeOf(name).equals(subject.volume()))
        .toList();
  }

  private String any(List<String> names) {
    return names.get(random.nextInt(names.size()));
  }

  private void happen() throws Exception {
    if (names(false).isEmpty()) {
      return;
    }
    String volume = any(names(false));
    String snapshot = names(true).isEmpty() ? null : any(names(true));
    int choice = random.nextInt(100);
    if (choice < 35) {
      change(volume);
    } else if (choice < 47) {
      flush(volume);
      String taken = volume + "@s" + ++counter;
      if (perform(volume, service -> service.snapshot(name(taken)))) {
        states.put(taken, states.get(volume).clone());
      }
    } else if (choice < 53) {
      detach(volume);
    } else if (choice >= (pausing == null ? 85 : 65) && snapshot != null) {
      use(snapshot);
    } else if (!jobIsPaused && choice < 55) {
      restartJob();
    } else if (!jobIsPaused) {
      round();
      assertEquals(Map.of(), jobFailures());
    }
  }

  private void use(String snapshot) throws Exception {
    String volume = name(snapshot).volume();
    int[] content = states.get(snapshot).clone();
    int choice = random.nextInt(15);
    if (choice < (pausing == null ? 7 : 3)) {
      if (perform(snapshot, service -> service.remove(name(snapshot)))) {
        states.remove(snapshot);
      }
    } else if (choice < (pausing == null ? 10 : 7)) {
      detach(volume);
      if (perform(snapshot, service -> service.rollback(name(snapshot)))) {
        states.put(volume, content);
      }
    } else if (names(false).size() < 3) {
      if (pausing == null) { // the copy of a log would break the bound on garbage
        roundsUntil("the snapshot to be absorbed", () -> isStub(snapshot));
      }
      String clone = "v" + ++counter;
      if (perform(snapshot, service -> service.cloneSnapshot(name(snapshot), name(clone)))) {
        states.put(clone, content);
      }
    } else {
      move(volume);
    }
  }

  /** Removes a volume, renames it, or removes it and brings it back under another name. */
  private void move(String volume) throws AshlarException {
    detach(volume);
    int choice = random.nextInt(4);
    String renamed = choice < 2 ? null : "v" + ++counter;
    Step command =
        switch (choice) {
          case 0, 1 -> service -> service.removeWithSnapshots(name(volume));
          case 2 -> service -> service.rename(name(volume), name(renamed));
          default ->
              service -> {
                KeptVolume kept =
                    service.kept().remove(name(volume), service.identity(name(volume)), true);
                service.kept().undelete(kept, name(renamed));
              };
        };
    assertTrue(perform(volume, command));
    for (String each : List.copyOf(states.keySet())) {
      int[] tags = name(each).volume().equals(volume) ? states.remove(each) : null;
      if (tags != null && renamed != null) {
        states.put(renamed + each.substring(volume.length()), tags);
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
    assertEquals(
        states.keySet(),
        volumes.names("v").stream().map(VolumeRef::toString).collect(Collectors.toSet()));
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
