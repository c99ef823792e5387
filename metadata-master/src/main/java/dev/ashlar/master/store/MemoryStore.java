package dev.ashlar.master.store;

import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Deque;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * A sorted map for tests and simulation. A snapshot is a copy, made when the first reader comes
 * after a commit.
 */
public final class MemoryStore implements KeyValueStore {
  private final NavigableMap<byte[], byte[]> live = new TreeMap<>(Arrays::compareUnsigned);
  private Applied applied = Applied.NOTHING;
  private @Nullable View snapshot;
  private boolean writing;

  @Override
  public synchronized ReadTxn read() {
    if (snapshot == null) {
      snapshot = new View(new TreeMap<>(live), applied);
    }
    return snapshot;
  }

  @Override
  public synchronized WriteTxn write() {
    if (writing) {
      throw new StoreException("A write transaction is already open");
    }
    writing = true;
    return new Write();
  }

  @Override
  public synchronized Applied applied() {
    return applied;
  }

  @Override
  public void close() {}

  private static class View implements ReadTxn {
    private final NavigableMap<byte[], byte[]> map;
    Applied position;

    View(NavigableMap<byte[], byte[]> map, Applied position) {
      this.map = map;
      this.position = position;
    }

    @Override
    public byte @Nullable [] get(byte[] key) {
      byte[] value = map.get(key);
      return value == null ? null : value.clone();
    }

    @Override
    public void scan(byte[] from, byte @Nullable [] toExclusive, Visitor visitor) {
      for (Map.Entry<byte[], byte[]> e : map.tailMap(from, true).entrySet()) {
        if (toExclusive != null && Arrays.compareUnsigned(e.getKey(), toExclusive) >= 0
            || !visitor.visit(e.getKey().clone(), e.getValue().clone())) {
          return;
        }
      }
    }

    @Override
    public Applied applied() {
      return position;
    }

    @Override
    public void close() {}
  }

  /** Changes the live map in place, and undoes that if it is closed without a commit. */
  private final class Write extends View implements WriteTxn {
    private record Undo(byte[] key, byte @Nullable [] before) {}

    private final Deque<Undo> undo = new ArrayDeque<>();
    private boolean open = true;

    Write() {
      super(live, applied);
    }

    @Override
    public void put(byte[] key, byte[] value) {
      byte[] k = key.clone();
      undo.push(new Undo(k, live.put(k, value.clone())));
    }

    @Override
    public void delete(byte[] key) {
      undo.push(new Undo(key.clone(), live.remove(key)));
    }

    @Override
    public void setApplied(Applied to) {
      position = to;
    }

    @Override
    public void commit() {
      undo.clear();
      synchronized (MemoryStore.this) {
        applied = position;
        snapshot = null;
      }
    }

    @Override
    public void close() {
      if (open) {
        open = false;
        undo.forEach(u -> live.compute(u.key, (_, _) -> u.before));
        synchronized (MemoryStore.this) {
          writing = false;
        }
      }
    }
  }
}
