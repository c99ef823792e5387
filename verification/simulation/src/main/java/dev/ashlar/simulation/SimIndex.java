package dev.ashlar.simulation;

import dev.ashlar.chunkserver.store.index.IndexException;
import dev.ashlar.chunkserver.store.index.OrderedStore;
import java.io.IOException;
import java.util.Arrays;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Random;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** An in-memory stand-in for a disk's LMDB index. Each commit survives a power cut. */
final class SimIndex implements OrderedStore {
  private static final byte[] GONE = new byte[0];

  private final NavigableMap<byte[], byte[]> committed = new TreeMap<>(Arrays::compareUnsigned);

  /** The uncommitted changes; the {@link #GONE} instance marks a deletion. */
  private final NavigableMap<byte[], byte[]> changes = new TreeMap<>(Arrays::compareUnsigned);

  /** The entries that the last commit overwrote, with {@link #GONE} for new keys. */
  private final NavigableMap<byte[], byte[]> undo = new TreeMap<>(Arrays::compareUnsigned);

  private final SimDisk.Faults faults;
  private boolean readOnly;

  SimIndex(SimDisk.Faults faults) {
    this.faults = faults;
  }

  SimIndex open(boolean onlyToRead) {
    readOnly = onlyToRead;
    return this;
  }

  @Override
  public boolean isReadOnly() {
    return readOnly;
  }

  private void checkReadable() throws IndexException {
    if (faults.failIndexReads) {
      throw new IndexException("Input/output error", null);
    }
  }

  /** Reverts a random part of the last commit, as a drive that ignores flushes might. */
  void tear(Random random) {
    undo.forEach((k, v) -> {
      if (random.nextBoolean()) {
        changes.put(k, v);
      }
    });
    apply();
  }

  @Override
  public View committed() {
    return new MapView(committed);
  }

  @Override
  public View pending() {
    if (changes.isEmpty()) {
      return committed();
    }
    return new View() {
      @Override
      public byte @Nullable [] get(byte[] key) throws IOException {
        checkReadable();
        byte[] own = changes.get(key);
        byte[] value = own == null ? committed.get(key) : own;
        return value == null || value == GONE ? null : value.clone();
      }

      @Override
      public void scan(byte[] from, Visitor visitor) throws IOException {
        NavigableMap<byte[], byte[]> merged = new TreeMap<>(committed.tailMap(from, true));
        changes
            .tailMap(from, true)
            .forEach((k, v) -> {
              if (v == GONE) {
                merged.remove(k);
              } else {
                merged.put(k, v);
              }
            });
        new MapView(merged).scan(from, visitor);
      }
    };
  }

  @Override
  public void put(byte[] key, byte[] value) {
    changes.put(key.clone(), value.clone());
  }

  @Override
  public void delete(byte[] key) {
    changes.put(key.clone(), GONE);
  }

  @Override
  public void commit() throws IOException {
    if (readOnly) {
      throw new Violation("A read-only index is changed");
    }
    if (faults.failWrites || faults.failSync) {
      throw new IOException("Input/output error");
    }
    apply();
  }

  private void apply() {
    undo.clear();
    changes.forEach((k, v) -> {
      undo.put(k, committed.getOrDefault(k, GONE));
      if (v == GONE) {
        committed.remove(k);
      } else {
        committed.put(k, v);
      }
    });
    changes.clear();
  }

  @Override
  public void rollback() {
    changes.clear();
  }

  @Override
  public long bytes() {
    return 0;
  }

  @Override
  public void close() {
    rollback();
  }

  private final class MapView implements View {
    private final NavigableMap<byte[], byte[]> map;

    MapView(NavigableMap<byte[], byte[]> map) {
      this.map = map;
    }

    @Override
    public byte @Nullable [] get(byte[] key) throws IOException {
      checkReadable();
      byte[] value = map.get(key);
      return value == null ? null : value.clone();
    }

    @Override
    public void scan(byte[] from, Visitor visitor) throws IOException {
      checkReadable();
      for (Map.Entry<byte[], byte[]> e : map.tailMap(from, true).entrySet()) {
        if (!visitor.visit(e.getKey().clone(), e.getValue().clone())) {
          return;
        }
      }
    }
  }
}
