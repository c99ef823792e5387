package dev.ashlar.chunkserver.store.engine;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.ErrorCode;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Random operations on a {@link StoreWriter}, and their expected outcome. A synced seal or deletion
 * must survive a crash. An unsynced one may or may not.
 */
final class Workload {
  private static final int SLICE = BlockLayout.SLICE_BYTES;
  private static final int CHUNKS = 6;

  /** A block that is being written. */
  private static final class Writing {
    final byte[] whole;
    final long base;
    final int keep;
    final long epoch;
    int done;

    Writing(byte[] whole, long base, int keep, long epoch) {
      this.whole = whole;
      this.base = base;
      this.keep = keep;
      this.epoch = epoch;
      this.done = keep;
    }
  }

  final Map<BlockKey, byte[]> promised = new TreeMap<>();
  final Map<BlockKey, byte[]> mayBe = new HashMap<>();
  final Set<BlockKey> mayBeGone = new HashSet<>();
  private final Map<BlockKey, Writing> writing = new TreeMap<>();

  /** Durably deleted blocks. Some are written again, as by a rebuild. */
  private final List<BlockKey> gone = new ArrayList<>();

  private final Map<Long, Long> versions = new HashMap<>();
  private final Random random;
  private long epochs;
  int refused;

  Workload(long seed) {
    random = new Random(seed);
  }

  /** Performs one random operation. */
  void step(StoreWriter storeWriter, Compactor compactor) throws IOException {
    try {
      switch (random.nextInt(20)) {
        case 0, 1, 2, 3, 4 -> begin(storeWriter);
        case 5, 6, 7, 8, 9, 10 -> go(storeWriter);
        case 11, 12, 13 -> delete(storeWriter);
        case 14 -> storeWriter.mark();
        case 15 -> storeWriter.reclaim();
        case 16 -> compactor.step(false);
        default -> sync(storeWriter);
      }
    } catch (AshlarException e) {
      if (e.code() != ErrorCode.NO_SPACE) {
        throw e;
      }
      refused++;
    }
  }

  void sync(StoreWriter storeWriter) throws IOException {
    storeWriter.sync();
    promised.putAll(mayBe);
    promised.keySet().removeAll(mayBeGone);
    gone.addAll(mayBeGone);
    mayBe.clear();
    mayBeGone.clear();
  }

  private void begin(StoreWriter storeWriter) throws IOException {
    if (!gone.isEmpty() && random.nextInt(5) == 0) {
      again(storeWriter, gone.remove(random.nextInt(gone.size())));
      return;
    }
    long chunk = random.nextInt(CHUNKS);
    long version = versions.merge(chunk, 1L, Long::sum);
    BlockKey base = random.nextBoolean() ? latest(chunk) : null;
    int length = random.nextInt(4) == 0 ? 1 + random.nextInt(300) : 1 + random.nextInt(4 * SLICE);
    byte[] whole = Bytes.random(random.nextLong(), length);
    int keep = 0;
    if (base != null) {
      byte[] from = content(base);
      keep = random.nextInt(from.length / SLICE + 1) * SLICE;
      if (keep > length) {
        whole = Arrays.copyOf(whole, keep);
      }
      System.arraycopy(from, 0, whole, 0, keep);
    }
    BlockKey key = new BlockKey(chunk, version, 3);
    Writing w = new Writing(whole, keep == 0 || base == null ? 0 : base.version(), keep, ++epochs);
    if (keep < whole.length) {
      writing.put(key, w);
      append(storeWriter, key, w);
    } else {
      seal(storeWriter, key, w);
    }
  }

  private void again(StoreWriter storeWriter, BlockKey key) throws IOException {
    byte[] whole = Bytes.random(random.nextLong(), 1 + random.nextInt(2 * SLICE));
    Writing w = new Writing(whole, 0, 0, ++epochs);
    writing.put(key, w);
    append(storeWriter, key, w);
  }

  private byte[] content(BlockKey key) {
    byte[] known = promised.get(key);
    return known == null ? mayBe.getOrDefault(key, new byte[0]) : known;
  }

  private @Nullable BlockKey latest(long chunk) {
    @Nullable BlockKey found = null;
    for (Map<BlockKey, byte[]> map : List.of(promised, mayBe)) {
      for (BlockKey key : map.keySet()) {
        if (key.chunk() == chunk
            && !mayBeGone.contains(key)
            && (found == null || key.version() > found.version() || random.nextInt(4) == 0)) {
          found = key;
        }
      }
    }
    return found;
  }

  private void go(StoreWriter storeWriter) throws IOException {
    if (writing.isEmpty()) {
      begin(storeWriter);
      return;
    }
    BlockKey key = List.copyOf(writing.keySet()).get(random.nextInt(writing.size()));
    Writing w = writing.get(key);
    if (w != null) {
      if (w.done < w.whole.length) {
        append(storeWriter, key, w);
      } else {
        seal(storeWriter, key, w);
      }
    }
  }

  private void append(StoreWriter storeWriter, BlockKey key, Writing w) throws IOException {
    int bytes = Math.min(w.whole.length - w.done, (1 + random.nextInt(3)) * SLICE);
    byte[] part = Arrays.copyOfRange(w.whole, w.done, w.done + bytes);
    try {
      storeWriter.write(
          Bytes.write(key, w.epoch, w.base, w.keep, w.done, part), Bytes.direct(part));
      w.done += bytes;
    } catch (AshlarException e) {
      abandon(key, e);
    }
  }

  private void seal(StoreWriter storeWriter, BlockKey key, Writing w) throws IOException {
    try {
      mayBe.put(key, w.whole);
      storeWriter.seal(key, Bytes.GROUP + key.chunk() % 2, w.epoch, w.base, w.keep, w.whole.length);
      writing.remove(key);
    } catch (AshlarException e) {
      mayBe.remove(key);
      abandon(key, e);
    }
  }

  /** Abandons a write that was fenced by a newer epoch, lost its base, or hit a full disk. */
  private void abandon(BlockKey key, AshlarException e) throws AshlarException {
    if (e.code() != ErrorCode.STALE_EPOCH
        && e.code() != ErrorCode.VERSION_GONE
        && e.code() != ErrorCode.NO_SPACE
        && e.code() != ErrorCode.CONFLICT) {
      throw e;
    }
    writing.remove(key);
    refused++;
  }

  private void delete(StoreWriter storeWriter) throws IOException {
    List<BlockKey> keys = new ArrayList<>(promised.keySet());
    keys.addAll(mayBe.keySet());
    keys.addAll(writing.keySet());
    if (keys.isEmpty()) {
      return;
    }
    List<BlockKey> some = new ArrayList<>();
    for (int i = 0; i <= random.nextInt(3); i++) {
      some.add(keys.get(random.nextInt(keys.size())));
    }
    some.removeAll(mayBeGone);
    some.forEach(writing::remove);
    mayBeGone.addAll(some);
    try {
      storeWriter.delete(some);
    } catch (AshlarException e) {
      // So few deletions fit into one append, so none of them was applied.
      mayBeGone.removeAll(some);
      throw e;
    }
  }

  /** After a restart, drops open writes and learns the outcome of unacknowledged operations. */
  void restarted(StoreState state) throws IOException {
    writing.clear();
    for (BlockKey key : mayBeGone) {
      if (state.index.row(state.index.committed(), key) == null) {
        promised.remove(key);
        mayBe.remove(key);
      }
    }
    for (Map.Entry<BlockKey, byte[]> e : mayBe.entrySet()) {
      if (state.index.row(state.index.committed(), e.getKey()) != null) {
        promised.put(e.getKey(), e.getValue());
      }
    }
    mayBe.clear();
    mayBeGone.clear();
  }
}
