package dev.ashlar.simulation;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * A simulated disk, which outlives processes: its files with their unsynced changes, its index
 * checkpoint, and its active faults.
 */
final class SimDisk {

  /** One in this many power cuts loses the index, and another tears its last checkpoint. */
  private static final int INDEX_FAULT_ONE_IN = 8;

  /** A disk that spins down does so after this time without I/O. */
  static final long SPIN_DOWN_NS = 120_000_000_000L;

  /** How much of an unsynced write survives a power cut. */
  private enum Torn {
    NOTHING,
    ALL,
    HALF,
    MOST
  }

  /** The active faults of a disk. */
  static final class Faults {
    boolean slow;
    boolean full;
    boolean failReads;
    boolean failWrites;
    boolean failSync;
    boolean failIndexReads;
    boolean refusesArchive;

    /** The probability that a read returns a flipped bit. */
    double flipReads;

    int loseWrites;
    int misdirectWrites;

    /** While set, all I/O blocks. */
    boolean hangs;

    void end() {
      slow = false;
      full = false;
      failReads = false;
      failWrites = false;
      failSync = false;
      failIndexReads = false;
      refusesArchive = false;
      flipReads = 0;
      loseWrites = 0;
      misdirectWrites = 0;
      hangs = false;
    }
  }

  private final Random random;
  private final Map<String, SimFile> files = new TreeMap<>();
  private final Set<String> durable = new HashSet<>();
  private final Map<String, SimFile> deleted = new HashMap<>();
  private final Map<String, byte[]> archive = new TreeMap<>();
  private final Faults faults = new Faults();
  private final Map<Long, Long> epochs = new HashMap<>();
  private final Map<Long, Long> sealed = new HashMap<>();
  private final long disk;
  private long cluster;
  private byte[] stamp = new byte[0];
  private @Nullable SimIndex index;
  private boolean trusted;
  private long capacity;
  private long spinUpNs;
  private int spinUps;

  /** The end of the last I/O, or of the spin-up that it waits for. */
  private long usedNs;

  SimDisk(long disk, long capacity, Random random) {
    this.disk = disk;
    this.capacity = capacity;
    this.random = random;
  }

  /** Lets the disk spin down. */
  void spinUpNs(long ns) {
    spinUpNs = ns;
  }

  boolean spinsDown() {
    return spinUpNs > 0;
  }

  int spinUps() {
    return spinUps;
  }

  boolean isAsleep(long nowNs) {
    return spinsDown() && nowNs - usedNs >= SPIN_DOWN_NS;
  }

  /** Notes an I/O, and returns how long it waits for the disk to spin up. */
  long use(long nowNs) {
    if (isAsleep(nowNs)) {
      spinUps++;
      usedNs = nowNs + spinUpNs;
    }
    usedNs = Math.max(usedNs, nowNs);
    return usedNs - nowNs;
  }

  long disk() {
    return disk;
  }

  long cluster() {
    return cluster;
  }

  void cluster(long id) {
    cluster = id;
  }

  byte[] stamp() {
    return stamp;
  }

  void stamp(byte[] next) {
    stamp = next;
  }

  /** The files of the metadata archive. */
  Map<String, byte[]> archive() {
    return archive;
  }

  Faults faults() {
    return faults;
  }

  Random random() {
    return random;
  }

  /** The highest lease epoch of an acknowledged write, by chunk. */
  Map<Long, Long> epochs() {
    return epochs;
  }

  /** Like {@link #epochs}, but only for sealed blocks; these epochs survive a power cut. */
  Map<Long, Long> sealed() {
    return sealed;
  }

  /** Returns the index, or null if it is missing or untrusted. */
  @Nullable SimIndex trustedIndex() {
    return trusted ? index : null;
  }

  SimIndex index() {
    SimIndex i = index;
    if (i == null) {
      i = new SimIndex(faults);
      index = i;
    }
    return i;
  }

  void resetIndex() {
    index = null;
    trusted = true;
  }

  void distrustIndex() {
    trusted = false;
  }

  Map<String, SimFile> files() {
    return files;
  }

  long usedBytes() {
    long used = 0;
    for (SimFile f : files.values()) {
      used += f.allocated();
    }
    return used;
  }

  long capacity() {
    return capacity;
  }

  long freeBytes() {
    return faults.full ? 0 : Math.max(0, capacity - usedBytes());
  }

  SimFile create(String name) {
    SimFile file = new SimFile();
    files.put(name, file);
    return file;
  }

  boolean appendsToSpare() {
    return files.values().stream().anyMatch(file -> file.prefilledBytes() > 0);
  }

  void delete(String name) {
    SimFile file = files.remove(name);
    if (file != null && durable.contains(name)) {
      deleted.put(name, file);
    }
  }

  void syncNames() {
    deleted.clear();
    durable.clear();
    durable.addAll(files.keySet());
  }

  /**
   * Applies a process crash: writes stay in the page cache, and the index reverts to its last
   * commit.
   */
  void killed() {
    files.values().forEach(SimFile::writerDied);
    if (index != null) {
      index.rollback();
    }
  }

  /** Applies a power cut: unsynced data and names may be lost or torn. */
  void powerCut() {
    epochs.clear();
    epochs.putAll(sealed);
    killed();
    if (index != null) {
      switch (random.nextInt(INDEX_FAULT_ONE_IN)) {
        case 0 -> index = null;
        case 1 -> index.tear(random);
        default -> {}
      }
    }
    for (Map.Entry<String, SimFile> e : List.copyOf(files.entrySet())) {
      e.getValue().powerCut(this::sectors);
      if (!durable.contains(e.getKey()) && random.nextBoolean()) {
        files.remove(e.getKey());
      }
    }
    for (Map.Entry<String, SimFile> e : new TreeMap<>(deleted).entrySet()) {
      if (random.nextBoolean() && !files.containsKey(e.getKey())) {
        e.getValue().powerCut(this::sectors);
        files.put(e.getKey(), e.getValue());
      }
    }
    syncNames();
  }

  /** Permanently flips one bit of a random file, in both the media and the page cache. */
  boolean flipBit() {
    List<SimFile> candidates = new ArrayList<>(files.values());
    candidates.removeIf(f -> f.size() == 0);
    if (candidates.isEmpty()) {
      return false;
    }
    candidates.get(random.nextInt(candidates.size())).flip(random);
    return true;
  }

  /** Decides for one unsynced sector after another whether it reaches the media. */
  BooleanSupplier sectors() {
    Torn torn = Torn.values()[random.nextInt(Torn.values().length)];
    return () ->
        switch (torn) {
          case NOTHING -> false;
          case ALL -> true;
          case HALF -> random.nextBoolean();
          case MOST -> random.nextInt(8) > 0;
        };
  }
}
