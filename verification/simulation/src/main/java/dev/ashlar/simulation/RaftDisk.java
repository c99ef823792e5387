package dev.ashlar.simulation;

import dev.ashlar.master.raft.LogApplier;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.store.Applied;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.master.store.ReadTxn;
import dev.ashlar.master.store.WriteTxn;
import dev.ashlar.protocol.internal.archive.LogBatch;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;

/** The state of a simulated master that survives restarts: term, vote, log and store. */
final class RaftDisk {
  /** Applied entries between two copies of the store that survive a power cut. */
  private static final long CHECKPOINT_EVERY = 300;

  /** An entry of the log. */
  record Entry(long term, long timeNs, List<byte[]> commands) {}

  private final List<Entry> log = new ArrayList<>();
  private MemoryStore store = new MemoryStore();
  private MemoryStore checkpoint = new MemoryStore();

  private long synced;
  long term;
  boolean slow;
  String votedFor = "";
  LogApplier applier = new BoundedApplier(Changes.ENTRY_BUDGET);

  MemoryStore store() {
    return store;
  }

  /** Returns the index of the last entry, or 0. */
  long last() {
    return log.size();
  }

  long synced() {
    return synced;
  }

  void synced(long index) {
    synced = Math.max(synced, Math.min(index, last()));
  }

  Entry entry(long index) {
    return log.get((int) index - 1);
  }

  /** The entries in a range of indexes, as a real log has them. */
  List<LogBatch.Item> entries(long after, long lastIndex, int maxBytes) {
    List<LogBatch.Item> items = new ArrayList<>();
    long bytes = 0;
    for (long index = Math.max(0, after) + 1; index <= lastIndex && bytes < maxBytes; index++) {
      Entry e = entry(index);
      byte[] payload = new dev.ashlar.master.raft.log.Entry(e.timeNs(), e.commands()).encode();
      items.add(new LogBatch.Item(e.term(), index, payload));
      bytes += payload.length;
    }
    return items;
  }

  long termAt(long index) {
    return index == 0 ? 0 : entry(index).term();
  }

  void append(Entry e) {

    log.add(e);
  }

  /** Removes the entries from this index on. */
  void truncateFrom(long from) {
    log.subList((int) from - 1, log.size()).clear();
    synced = Math.min(synced, last());
  }

  /** Whether this log would win an election against one that ends at a position. */
  boolean isMoreUpToDateThan(Applied other) {
    return termAt(last()) == other.term() ? last() > other.index() : termAt(last()) > other.term();
  }

  /**
   * Becomes a new directory that starts from a store. The earlier entries only keep the indexes.
   */
  void restore(List<Entry> earlier, MemoryStore restored) {
    log.clear();
    log.addAll(earlier);
    synced = last();
    term = termAt(last());
    votedFor = "";
    store = copy(restored);
    checkpoint = copy(restored);
  }

  List<Entry> entriesUpTo(long index) {
    return List.copyOf(log.subList(0, (int) index));
  }

  /** Called after an entry was applied. */
  void applied(long index) {
    if (index - Math.max(0, checkpoint.applied().index()) >= CHECKPOINT_EVERY) {
      checkpoint = copy(store);
    }
  }

  /**
   * Applies a crash. A power cut may lose unsynced entries, and reverts the store to its
   * checkpoint.
   */
  void crashed(boolean power, Random random) {
    if (power) {
      while (last() > synced && random.nextInt(3) > 0) {
        log.removeLast();
      }
      store = copy(checkpoint);
    }
    synced = last();
  }

  private static MemoryStore copy(MemoryStore from) {
    MemoryStore to = new MemoryStore();
    try (ReadTxn read = from.read();
        WriteTxn write = to.write()) {
      read.scan(
          new byte[0],
          null,
          (key, value) -> {
            write.put(key, value);
            return true;
          });
      write.setApplied(read.applied());
      write.commit();
    }
    return to;
  }
}
