package dev.ashlar.volume.files;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.volume.files.LaneRead.Fragment;
import dev.ashlar.volume.log.BaseImage;
import dev.ashlar.volume.log.BaseSource;
import dev.ashlar.volume.log.Epoch;
import dev.ashlar.volume.log.LogSource;
import dev.ashlar.volume.log.Prefetcher;
import dev.ashlar.volume.store.LanePosition;
import dev.ashlar.volume.store.PageCache;
import dev.ashlar.volume.store.StoreImage;
import dev.ashlar.volume.store.Version;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * Reads one epoch from one version of a store. It closes that version when its last user has
 * released it. Thread-safe.
 */
final class StoreView {
  /** A clone reads long runs from its origin's lane and from its own. */
  private static final int READ_AHEAD_LANES = 2;

  /** Shorter reads do not take the read-ahead from another lane. */
  private static final int LONG_READ_BYTES = 64 << 10;

  /** A lookup covers nearby targets too, because they are likely in the same leaf. */
  private static final int NEAR_BLOCKS = 256;

  final PinnedStore store;
  final StoreImage image;
  private final BaseSource.Resources resources;
  private final AtomicInteger users = new AtomicInteger(1);

  /** By lane, the least recently used first. Guarded by its own monitor. */
  private final Map<Integer, Prefetcher> prefetchers = new LinkedHashMap<>(4, 0.75f, true);

  /** Takes over the store, also if it fails. */
  StoreView(PinnedStore store, Epoch epoch, PageCache cache, BaseSource.Resources resources)
      throws AshlarException {
    this.store = store;
    int lanes = Math.clamp(store.laneCount(), 1, READ_AHEAD_LANES);
    this.resources =
        new BaseSource.Resources(
            () -> 2 * resources.memoryBytes().getAsLong() / lanes,
            resources.clock(),
            resources.readers());
    try {
      image = new StoreImage(store.index(), store.root(), cache, epoch);
    } catch (AshlarException | RuntimeException e) {
      store.close();
      throw e;
    }
  }

  /** Returns false if the view has been closed. */
  boolean tryRetain() {
    return users.getAndUpdate(count -> count == 0 ? 0 : count + 1) > 0;
  }

  void release() {
    if (users.decrementAndGet() == 0) {
      store.close();
    }
  }

  void read(List<BaseImage.Target> targets) throws AshlarException {
    Map<Integer, List<Fragment>> byLane = new TreeMap<>();
    for (int from = 0, to; from < targets.size(); from = to) {
      to = from + 1;
      while (to < targets.size()
          && targets.get(to).offset() - end(targets.get(to - 1)) < NEAR_BLOCKS * BLOCK_BYTES) {
        to++;
      }
      locate(targets.subList(from, to), byLane);
    }
    long requestBytes = targets.stream().mapToLong(each -> each.buffer().remaining()).sum();
    for (Map.Entry<Integer, List<Fragment>> lane : byLane.entrySet()) {
      fetch(lane.getKey(), lane.getValue(), requestBytes);
    }
  }

  private static long end(BaseImage.Target target) {
    return target.offset() + target.buffer().remaining();
  }

  /** Zeroes the parts of the targets that have no data, and lists the others. */
  private void locate(List<BaseImage.Target> targets, Map<Integer, List<Fragment>> byLane)
      throws AshlarException {
    List<Version> versions =
        image.visible(
            targets.getFirst().offset() / BLOCK_BYTES,
            Math.ceilDiv(end(targets.getLast()), BLOCK_BYTES));
    List<BaseImage.Target> zeros = new ArrayList<>();
    int next = 0;
    for (BaseImage.Target target : targets) {
      for (long at = target.offset(), to; at < end(target); at = to) {
        while (next < versions.size() && versions.get(next).end() * BLOCK_BYTES <= at) {
          next++;
        }
        long start =
            next < versions.size() ? versions.get(next).block() * BLOCK_BYTES : end(target);
        to = Math.min(end(target), start > at ? start : versions.get(next).end() * BLOCK_BYTES);
        ByteBuffer part =
            target.buffer().slice().slice((int) (at - target.offset()), (int) (to - at));
        if (start > at) {
          zeros.add(new BaseImage.Target(at, part));
        } else {
          LanePosition position = versions.get(next).start();
          byLane
              .computeIfAbsent(position.lane(), _ -> new ArrayList<>())
              .add(new Fragment(position.offset() + at - start, part));
        }
      }
    }
    BaseImage.EMPTY.read(zeros);
  }

  private void fetch(int lane, List<Fragment> fragments, long requestBytes) throws AshlarException {
    LogSource file = store.lane(lane);
    long bytes = fragments.stream().mapToLong(part -> part.target().remaining()).sum();
    Prefetcher prefetcher = prefetcher(lane, file, bytes >= LONG_READ_BYTES);
    if (prefetcher != null) { // the gaps would be read anyway, so they do not end a run
      for (List<Fragment> group : LaneRead.group(fragments, requestBytes)) {
        prefetcher.noteRead(group.getFirst().offset(), LaneRead.spanBytes(group));
      }
    }
    List<Fragment> missing = new ArrayList<>();
    for (Fragment part : fragments) {
      long rest =
          prefetcher == null ? part.offset() : prefetcher.copy(part.offset(), part.target());
      if (part.target().hasRemaining()) {
        missing.add(new Fragment(rest, part.target().slice()));
      }
    }
    if (!missing.isEmpty()) {
      LaneRead.run(file, missing, requestBytes);
    }
  }

  private @Nullable Prefetcher prefetcher(int lane, LogSource file, boolean mayReplace) {
    synchronized (prefetchers) {
      if (!prefetchers.containsKey(lane) && prefetchers.size() == READ_AHEAD_LANES) {
        if (!mayReplace) {
          return null;
        }
        prefetchers.remove(prefetchers.keySet().iterator().next());
      }
      return prefetchers.computeIfAbsent(lane, _ -> new Prefetcher(file, resources));
    }
  }

  /** The memory of the read-ahead, after dropping what no longer fits. */
  long readAheadBytes() {
    return allPrefetchers().stream().mapToLong(Prefetcher::fitIntoMemory).sum();
  }

  void releaseIdleMemory() {
    allPrefetchers().forEach(Prefetcher::releaseIfIdle);
  }

  private List<Prefetcher> allPrefetchers() {
    synchronized (prefetchers) {
      return List.copyOf(prefetchers.values());
    }
  }
}
