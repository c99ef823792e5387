package dev.ashlar.simulation;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.volume.attachment.AttachedVolume;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.lifecycle.VolumeService;
import dev.ashlar.volume.reclaim.VolumeReclaimer;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.IntStream;

/**
 * An administrator writes, snapshots, clones, rolls back, renames and removes small volumes, while
 * two jobs compete for their stores. All three stop at random moments, for up to minutes. Every
 * state whose commands have succeeded must keep its content.
 */
final class FamilyWorkload {
  static final String ADMINISTRATOR = "family";
  static final List<String> JOBS = List.of("keeper1", "keeper2");

  private static final long MS = 1_000_000;
  private static final int BLOCKS = 96;
  private static final int MAX_VOLUMES = 4;
  private static final int MAX_SNAPSHOTS = 8;
  private static final Duration IO_TIMEOUT = Duration.ofSeconds(30);
  private static final long MEMORY_BYTES = 4 << 20;

  /** These say that the cluster has given up data that it should have kept. */
  private static final Set<ErrorCode> LOSSES =
      Set.of(ErrorCode.VERSION_GONE, ErrorCode.CORRUPT, ErrorCode.NOT_FOUND);

  private final Random random;
  private final Trace trace;
  private final Function<String, Machine> machines;

  /**
   * The number in each block, by the name of a volume or a snapshot. A state leaves it while its
   * outcome is unknown.
   */
  private final NavigableMap<String, int[]> states = new TreeMap<>();

  private int lastNumber;
  private boolean checks = true;

  FamilyWorkload(Random random, Trace trace, Function<String, Machine> machines) {
    this.random = random;
    this.trace = trace;
    this.machines = machines;
  }

  /** Ends the checks, because the masters are about to go back in time. */
  void allowLoss() {
    checks = false;
  }

  /** One round of a job, in which it may stop itself or the administrator. */
  void maintain(VolumeReclaimer job, String name, SimWorld world) throws AshlarException {
    disturb(random.nextBoolean() ? name : ADMINISTRATOR, world);
    for (int rounds = 0; rounds < 8 && job.round().toSeconds() == 0; rounds++) {
      world.pause(100 * MS);
    }
  }

  /**
   * Sometimes stops a machine within the next moments, long enough for its leases to expire or not.
   */
  private void disturb(String name, SimWorld world) {
    if (random.nextInt(12) == 0) {
      long delayNs = random.nextLong(60 * MS);
      long pauseNs = random.nextLong(MS << random.nextInt(8, 18));
      world.startLight(
          "disturbance",
          () -> {
            world.pause(delayNs);
            machines.apply(name).pause(pauseNs);
          });
    }
  }

  /** A few commands of the administrator. */
  void step(AshlarFileSystem fs, SimWorld world) throws AshlarException {
    if (fs.featureLevel() < FeatureLevel.LATEST) {
      return;
    }
    VolumeService volumes = new VolumeService(fs, world, ADMINISTRATOR, IO_TIMEOUT);
    for (int i = 0; i < 4; i++) {
      disturb(JOBS.get(random.nextInt(JOBS.size())), world);
      change(volumes);
    }
    if (!states.isEmpty()) {
      check(volumes, pick(List.copyOf(states.keySet())));
    }
  }

  private String pick(List<String> names) {
    return names.get(random.nextInt(names.size()));
  }

  private void change(VolumeService volumes) throws AshlarException {
    List<String> live = states.keySet().stream().filter(name -> !name.contains("@")).toList();
    List<String> snapshots = states.keySet().stream().filter(name -> name.contains("@")).toList();
    String fresh = "f" + ++lastNumber;
    int roll = random.nextInt(20);
    if (live.isEmpty() && snapshots.isEmpty()) {
      create(volumes, fresh);
    } else if (!snapshots.isEmpty()
        && (live.isEmpty() || (roll < 2 && live.size() < MAX_VOLUMES))) {
      String source = pick(snapshots);
      volumes.cloneSnapshot(VolumeRef.parse(source), VolumeRef.parse(fresh));
      states.put(fresh, content(source).clone());
      trace.count(Coverage.VOLUME_CLONED);
    } else if (!snapshots.isEmpty() && roll < 4) {
      rollBack(volumes, pick(snapshots));
    } else if (!snapshots.isEmpty() && (roll < 7 || snapshots.size() >= MAX_SNAPSHOTS)) {
      String snapshot = pick(snapshots);
      states.remove(snapshot);
      volumes.remove(VolumeRef.parse(snapshot));
    } else if (roll == 7 && live.size() > 1) {
      String volume = pick(live);
      familyOf(volume).clear();
      states.remove(volume);
      volumes.removeWithSnapshots(VolumeRef.parse(volume));
    } else if (roll == 8) {
      rename(volumes, pick(live), fresh);
    } else {
      String volume = pick(live);
      write(volumes, volume);
      if (random.nextBoolean()) {
        volumes.snapshot(new VolumeRef(volume, fresh));
        states.put(volume + "@" + fresh, content(volume).clone());
      }
    }
  }

  private int[] content(String name) {
    return Objects.requireNonNull(states.get(name));
  }

  private SortedMap<String, int[]> familyOf(String volume) {
    return states.subMap(volume + "@", volume + (char) ('@' + 1));
  }

  private void create(VolumeService volumes, String name) throws AshlarException {
    try {
      volumes.create(VolumeRef.parse(name), (long) BLOCKS * BLOCK_BYTES, "");
    } catch (AshlarException e) {
      throw e;
    } catch (IOException e) {
      throw new Violation("A volume cannot be created", e);
    }
    states.put(name, new int[BLOCKS]);
  }

  /** A volume whose content is unknown may still get a late write, so it is left alone. */
  private void rollBack(VolumeService volumes, String snapshot) throws AshlarException {
    String volume = VolumeRef.parse(snapshot).volume();
    if (states.remove(volume) != null) {
      volumes.rollback(VolumeRef.parse(snapshot));
      states.put(volume, content(snapshot).clone());
      trace.count(Coverage.VOLUME_ROLLED_BACK);
    }
  }

  private void rename(VolumeService volumes, String from, String to) throws AshlarException {
    Map<String, int[]> moved = new TreeMap<>(familyOf(from));
    moved.put(from, content(from));
    states.keySet().removeAll(moved.keySet());
    volumes.rename(VolumeRef.parse(from), VolumeRef.parse(to));
    moved.forEach((name, content) -> states.put(to + name.substring(from.length()), content));
  }

  private void write(VolumeService volumes, String name) throws AshlarException {
    int[] content = content(name);
    try (AttachedVolume volume = volumes.attach(VolumeRef.parse(name), () -> MEMORY_BYTES)) {
      states.remove(name);
      for (int i = random.nextInt(3); i >= 0; i--) {
        int first = random.nextInt(4) == 0 ? 0 : random.nextInt(BLOCKS);
        int count = first == 0 ? BLOCKS : 1 + random.nextInt(Math.min(8, BLOCKS - first));
        int number = random.nextInt(6) == 0 ? 0 : ++lastNumber;
        if (number == 0) {
          volume.trim((long) first * BLOCK_BYTES, (long) count * BLOCK_BYTES);
        } else {
          ByteBuffer data = ByteBuffer.allocate(count * BLOCK_BYTES);
          IntStream.range(0, count)
              .forEach(block -> data.putInt(block * BLOCK_BYTES, number * BLOCKS + first + block));
          volume.write((long) first * BLOCK_BYTES, data);
        }
        Arrays.fill(content, first, first + count, number);
      }
    }
    states.put(name, content);
  }

  private void check(VolumeService volumes, String name) throws AshlarException {
    ByteBuffer data = ByteBuffer.allocate(BLOCKS * BLOCK_BYTES);
    boolean absorbed;
    try (AttachedVolume volume =
        volumes.attachReadOnly(VolumeRef.parse(name), () -> MEMORY_BYTES)) {
      volume.read(0, data);
      absorbed =
          name.contains("@") && volumes.attacher().catalog().get(VolumeRef.parse(name)).size() == 0;
      if (volume.damage().isPresent()) {
        return; // the disks with its newest writes are away
      }
    } catch (AshlarException e) {
      if (checks && LOSSES.contains(e.code())) {
        throw new Violation(name + " cannot be read: " + e.getMessage(), e);
      }
      throw e;
    }
    int[] content = content(name);
    for (int block = 0; checks && block < BLOCKS; block++) {
      int expected = content[block] == 0 ? 0 : content[block] * BLOCKS + block;
      if (data.getInt(block * BLOCK_BYTES) != expected) {
        throw new Violation(
            "Block %d of %s has %d instead of %d"
                .formatted(block, name, data.getInt(block * BLOCK_BYTES), expected));
      }
    }
    if (absorbed && IntStream.of(content).anyMatch(number -> number != 0)) {
      trace.count(Coverage.SNAPSHOT_READ_FROM_STORE);
    }
  }

  /** Reads all states, which a healthy cluster must allow. */
  boolean verifyAll(AshlarFileSystem fs, SimWorld world) throws AshlarException {
    for (String name : states.keySet()) {
      check(new VolumeService(fs, world, "auditor", IO_TIMEOUT), name);
    }
    return true;
  }
}
