package dev.ashlar.cluster.crash;

import dev.ashlar.torture.faultfs.Op;
import dev.ashlar.torture.faultfs.Recording;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.function.IntPredicate;

/**
 * Generates the states of a master's directory that a crash could leave at each point of a
 * recording.
 */
final class MasterStates {
  private static final int SECTOR = 512;

  /**
   * One crash state.
   *
   * @param recording the operations before the crash, with unsynced writes split into sectors
   * @param kept selects the operations that reached the disk
   * @param power whether the machine lost power, as opposed to a process kill
   */
  record State(String name, int point, Recording recording, IntPredicate kept, boolean power) {}

  private final Recording recording;
  private final Random random;
  private final Set<Long> ignored = new HashSet<>();

  MasterStates(Recording recording, Random random) {
    this.recording = recording;
    this.random = random;
    Map<Long, String> names = new HashMap<>();
    for (Op op : recording.ops()) {
      if (op instanceof Op.Create(long file, String path)) {
        names.put(file, path);
      }
    }
    names.forEach((file, path) -> {
      if (isIgnoredAtStart(path)) {
        ignored.add(file);
      }
    });
  }

  /**
   * Whether a starting master ignores this file: LMDB's lock file, or an unfinished restore of the
   * store.
   */
  static boolean isIgnoredAtStart(String path) {
    return path.endsWith("lock.mdb") || path.contains("live.restoring");
  }

  /** Returns the crash points worth testing: those after an operation that can affect recovery. */
  List<Integer> points() {
    List<Integer> points = new ArrayList<>();
    points.add(recording.present());
    for (int i = recording.present(); i < recording.ops().size(); i++) {
      boolean matters =
          switch (recording.ops().get(i)) {
            case Op.Write w -> !ignored.contains(w.file()) && !isAllZeros(w.bytes());
            case Op.Resize r -> !ignored.contains(r.file());
            case Op.Zero z -> !ignored.contains(z.file());
            case Op.Sync s -> !ignored.contains(s.file());
            case Op.Create c -> !isIgnoredAtStart(c.path());
            case Op.Remove r -> !isIgnoredAtStart(r.path());
            case Op.Rename _, Op.MakeDirectory _, Op.RemoveDirectory _, Op.SyncDirectory _ -> true;
          };
      if (matters) {
        points.add(i + 1);
      }
    }
    return points;
  }

  private static boolean isAllZeros(byte[] bytes) {
    for (byte b : bytes) {
      if (b != 0) {
        return false;
      }
    }
    return true;
  }

  /** Returns the crash states at one point. */
  List<State> at(int point, int randomStates) {
    Recording split = splitIntoSectors(point);
    int count = split.ops().size();
    BitSet unsynced = split.unsynced(count);
    List<State> all = new ArrayList<>();
    all.add(new State("killed", point, split, _ -> true, false));
    all.add(new State("unsynced lost", point, split, i -> !unsynced.get(i), true));
    if (!unsynced.isEmpty()) {
      all.add(new State("unsynced kept", point, split, _ -> true, true));
      for (int i = 0; i < randomStates; i++) {
        all.add(random(point, split, unsynced, 2 + random.nextInt(6)));
      }
    }
    return all;
  }

  /**
   * Loses a random subset of the unsynced writes, and a random suffix of the unsynced directory
   * operations.
   */
  private State random(int point, Recording split, BitSet unsynced, int oneIn) {
    BitSet lost = new BitSet();
    List<Integer> names = new ArrayList<>();
    for (int i = unsynced.nextSetBit(0); i >= 0; i = unsynced.nextSetBit(i + 1)) {
      if (isDirectoryOperation(split.ops().get(i))) {
        names.add(i);
      } else if (random.nextInt(oneIn) == 0) {
        lost.set(i);
      }
    }
    int keptNames = random.nextInt(names.size() + 1);
    names.subList(keptNames, names.size()).forEach(lost::set);
    return new State(
        "lost " + lost.cardinality() + " of " + unsynced.cardinality(),
        point,
        split,
        i -> !lost.get(i),
        true);
  }

  private static boolean isDirectoryOperation(Op op) {
    return switch (op) {
      case Op.MakeDirectory _, Op.RemoveDirectory _, Op.Create _, Op.Remove _, Op.Rename _ -> true;
      case Op.Write _, Op.Resize _, Op.Zero _, Op.Sync _, Op.SyncDirectory _ -> false;
    };
  }

  /**
   * Returns the operations before this point, with unsynced writes split into sectors, which are
   * written atomically.
   */
  private Recording splitIntoSectors(int point) {
    BitSet unsynced = recording.unsynced(point);
    List<Op> ops = new ArrayList<>();
    for (int i = 0; i < point; i++) {
      Op op = recording.ops().get(i);
      if (op instanceof Op.Write w && unsynced.get(i) && !isAllZeros(w.bytes())) {
        sectors(w, ops);
      } else {
        ops.add(op);
      }
    }
    return new Recording(ops, recording.present());
  }

  private static void sectors(Op.Write w, List<Op> into) {
    int from = 0;
    while (from < w.bytes().length) {
      long at = w.offset() + from;
      int to = (int) Math.min(w.bytes().length, from + SECTOR - at % SECTOR);
      into.add(new Op.Write(w.file(), at, Arrays.copyOfRange(w.bytes(), from, to)));
      from = to;
    }
  }

  /**
   * Returns the renames of the term-and-vote file that are not followed by a sync of its directory.
   */
  List<Op> unsyncedVotes() {
    List<Op> unsynced = new ArrayList<>();
    List<Op> ops = recording.ops();
    for (int i = 0; i < ops.size(); i++) {
      if (ops.get(i) instanceof Op.Rename r && r.to().endsWith("/raft-meta")) {
        unsynced.add(r);
      } else if (ops.get(i) instanceof Op.SyncDirectory d) {
        unsynced.removeIf(o -> o instanceof Op.Rename r && r.to().equals(d.path() + "/raft-meta"));
      }
    }
    return unsynced;
  }
}
