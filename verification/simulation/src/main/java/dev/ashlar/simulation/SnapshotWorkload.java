package dev.ashlar.simulation;

import dev.ashlar.cli.fill.UsedData;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.FileReader;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.TreeReply.Snapshot;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/**
 * Creates, reads and deletes directory snapshots while the other workloads change the files. A
 * snapshot must hold what a read during its creation could have returned, and never change. Every
 * third is locked, and must then outlast nine tenths of its term under any clocks.
 */
@NullMarked
final class SnapshotWorkload {
  private static final int MAX_SNAPSHOTS = 4;
  private static final int FILES_PER_STEP = 4;
  private static final Duration LOCK = Duration.ofSeconds(30);
  private static final long NEVER = Long.MAX_VALUE;

  /** The log of a volume is listed but not read, because its holes make it huge. */
  private static final String VOLUMES = VolumeFiles.DIRECTORY + "/";

  private final Model model;
  private final WriteBackWorkload trees;
  private final Map<String, Taken> byName = new TreeMap<>();

  /** A snapshot whose creation has begun. */
  private static final class Taken {
    /** The path of the directory; empty for the root. */
    final String directory;

    final long begunNs;
    final Consumer<Map<String, Attr>> checkTrees;
    final Map<String, byte[]> contents = new HashMap<>();
    @Nullable Map<String, Attr> listing;
    long existedNs = NEVER;
    long deletedNs = NEVER;
    boolean deletionBegun;

    /** No deletion can succeed before this time. */
    long lockedUntilNs;

    Taken(String directory, long begunNs, Consumer<Map<String, Attr>> checkTrees) {
      this.directory = directory;
      this.begunNs = begunNs;
      this.checkTrees = checkTrees;
    }

    boolean mayBeGone(SimWorld world) {
      return deletionBegun && world.nowNs() >= lockedUntilNs;
    }
  }

  SnapshotWorkload(Model model, WriteBackWorkload trees) {
    this.model = model;
    this.trees = trees;
  }

  void step(AshlarFileSystem fs, SimWorld world) throws AshlarException {
    List<Snapshot> all = list(fs, world);
    RandomGenerator random = world.random();
    if (all.isEmpty() || (all.size() < MAX_SNAPSHOTS && random.nextBoolean())) {
      boolean locked = byName.size() % 3 == 1;
      Snapshot created =
          create(fs, world, model.randomDirectory(random), locked ? LOCK : Duration.ZERO);
      verify(fs, world, created, FILES_PER_STEP);
    } else if (random.nextInt(3) == 0) {
      var _ = delete(fs, world, all.get(random.nextInt(all.size())));
    } else {
      verify(fs, world, all.get(random.nextInt(all.size())), FILES_PER_STEP);
    }
  }

  /** Reads all files of all snapshots. */
  boolean verifyAll(AshlarFileSystem fs, SimWorld world) throws AshlarException {
    for (Snapshot snapshot : list(fs, world)) {
      verify(fs, world, snapshot, Integer.MAX_VALUE);
    }
    return true;
  }

  boolean deleteAll(AshlarFileSystem fs, SimWorld world) throws AshlarException {
    for (Snapshot snapshot : list(fs, world)) {
      while (!delete(fs, world, snapshot)) {
        world.pause(LOCK.toNanos() / 10);
      }
    }
    return true;
  }

  private Taken taken(Snapshot snapshot) {
    return Objects.requireNonNull(byName.get(snapshot.name()));
  }

  /** Lists the snapshots and checks them against the model, which settles unknown creations. */
  private List<Snapshot> list(AshlarFileSystem fs, SimWorld world) throws AshlarException {
    long fromNs = world.nowNs();
    List<Snapshot> all = fs.snapshots().list(0);
    all.stream().map(this::taken).forEach(t -> t.existedNs = Math.min(t.existedNs, world.nowNs()));
    byName.forEach((name, taken) -> {
      boolean listed = all.stream().anyMatch(snapshot -> snapshot.name().equals(name));
      if (listed ? taken.deletedNs < fromNs : taken.existedNs < fromNs && !taken.mayBeGone(world)) {
        throw new Violation(
            "Snapshot " + name + (listed ? " is listed after its deletion" : " has vanished"));
      }
    });
    return all;
  }

  /** Takes a snapshot of a directory, whose path is empty for the root. */
  Snapshot create(AshlarFileSystem fs, SimWorld world, String directory) throws AshlarException {
    return create(fs, world, directory, Duration.ZERO);
  }

  Snapshot create(AshlarFileSystem fs, SimWorld world, String directory, Duration lock)
      throws AshlarException {
    long inode = fs.resolve(directory + "/").attr().inode();
    String name = "s" + byName.size();
    Taken taken =
        new Taken(directory, world.nowNs(), directory.isEmpty() ? trees.snapshotCheck() : _ -> {});
    taken.lockedUntilNs = taken.begunNs + lock.toNanos() * 88 / 100; // clocks also drift
    byName.put(name, taken);
    Snapshot snapshot = fs.snapshots().create(inode, name, lock);
    taken.existedNs = Math.min(taken.existedNs, world.nowNs());
    world.note("created snapshot " + directory + "/@" + name);
    return snapshot;
  }

  /** Returns false if the snapshot is locked. */
  private boolean delete(AshlarFileSystem fs, SimWorld world, Snapshot snapshot)
      throws AshlarException {
    taken(snapshot).deletionBegun = true;
    try {
      fs.snapshots().delete(snapshot.directory(), snapshot.name());
    } catch (AshlarException e) {
      if (e.reason() != ErrorReason.SNAPSHOT_LOCKED) {
        throw e;
      }
      return false;
    }
    if (!taken(snapshot).mayBeGone(world)) {
      throw new Violation("Snapshot " + snapshot.name() + " was deleted while it was locked");
    }
    taken(snapshot).deletedNs = world.nowNs();
    world.note("deleted snapshot " + snapshot.name());
    return true;
  }

  /** Checks all names, and the content of up to {@code limit} files. */
  private void verify(AshlarFileSystem fs, SimWorld world, Snapshot snapshot, int limit)
      throws AshlarException {
    Taken taken = taken(snapshot);
    String reader = "snapshot " + snapshot.name();
    try {
      Map<String, Attr> listing = new TreeMap<>();
      walk(fs, snapshot.root(), taken.directory, listing);
      checkListing(taken, listing, reader);
      List<Map.Entry<String, Attr>> files = new ArrayList<>(listing.entrySet());
      files.removeIf(file -> file.getValue().isDirectory() || file.getKey().startsWith(VOLUMES));
      files.removeIf(file -> file.getKey().startsWith(UsedData.ROOT + "/")); // too much to remember
      Collections.shuffle(files, world.random());
      for (Map.Entry<String, Attr> file : files.subList(0, Math.min(limit, files.size()))) {
        checkContent(taken, file.getKey(), read(fs, file.getValue()), reader);
      }
    } catch (AshlarException e) {
      if ((e.code() == ErrorCode.NOT_FOUND || e.code() == ErrorCode.VERSION_GONE)
          && !taken.mayBeGone(world)) {
        throw new Violation("A part of " + reader + " is gone: " + e.getMessage(), e);
      }
      throw e;
    }
  }

  private static void walk(
      AshlarFileSystem fs, long directory, String path, Map<String, Attr> listing)
      throws AshlarException {
    for (MasterReply.Entry entry : fs.readdir(directory, "", 1_000).entries()) {
      listing.put(path + "/" + entry.name(), entry.attr());
      if (entry.attr().isDirectory()) {
        walk(fs, entry.attr().inode(), path + "/" + entry.name(), listing);
      }
    }
  }

  private static byte[] read(AshlarFileSystem fs, Attr file) throws AshlarException {
    try (FileReader reader = fs.reader(file.inode())) {
      ByteBuffer content = ByteBuffer.allocate(Math.toIntExact(reader.size()));
      var _ = reader.read(0, content);
      return content.array();
    }
  }

  private void checkListing(Taken taken, Map<String, Attr> listing, String reader) {
    if (taken.listing == null) {
      taken.listing = listing;
      taken.checkTrees.accept(listing);
      for (NameHistory name : model.names()) {
        if (name.path().startsWith(taken.directory + "/") && !listing.containsKey(name.path())) {
          name.read(null, taken.begunNs, taken.existedNs, reader);
        }
      }
    } else if (!taken.listing.equals(listing)) {
      throw new Violation(
          "The listing of "
              + reader
              + " has changed from "
              + without(taken.listing, listing)
              + " to "
              + without(listing, taken.listing));
    }
  }

  private static List<Map.Entry<String, Attr>> without(Map<String, Attr> a, Map<String, Attr> b) {
    return a.entrySet().stream().filter(entry -> !b.entrySet().contains(entry)).toList();
  }

  private void checkContent(Taken taken, String path, byte[] content, String reader) {
    byte[] first = taken.contents.putIfAbsent(path, content);
    if (first == null) {
      model.names().stream()
          .filter(name -> name.path().equals(path))
          .forEach(name -> name.read(content, taken.begunNs, taken.existedNs, reader));
      model.shared().stream()
          .filter(shared -> shared.path().equals(path))
          .forEach(shared -> shared.read(content, taken.begunNs, taken.existedNs, reader));
    } else if (!Arrays.equals(first, content)) {
      throw new Violation(path + " has changed in " + reader);
    }
  }
}
