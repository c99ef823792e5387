package dev.ashlar.chunkserver.store.index;

import dev.ashlar.chunkserver.store.log.Extent;
import dev.ashlar.chunkserver.store.log.ExtentLists;
import dev.ashlar.chunkserver.store.log.LogAddress;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.Checksums;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The sums over an index that a store keeps in memory, or a difference between such sums. Each
 * checkpoint updates them in the index, so that a start need not read the rows. Not thread-safe.
 */
public final class IndexSummary {
  /** What a counter's id and its two sums mean. */
  public enum Kind {
    /** A placement group, its number of blocks, and their digest. */
    GROUP('g'),
    /** A segment, its live bytes, and the record overhead of the blocks sealed in it. */
    SEGMENT('s'),
    /** A chunk that has a fence but no block, then 1 and 0. */
    UNUSED_FENCE('u');

    private final char letter;

    Kind(char letter) {
      this.letter = letter;
    }
  }

  public record Counter(Kind kind, long id, long first, long second) {}

  private record Name(Kind kind, long id) {}

  /** No counter has two zeros. */
  private final Map<Name, Counter> counters =
      new TreeMap<>(Comparator.comparing(Name::kind).thenComparingLong(Name::id));

  /** The extents of the versions of one block, which may share bytes. */
  private final List<Extent> versions = new ArrayList<>();

  private @Nullable BlockKey lastBlock;

  public List<Counter> counters() {
    return List.copyOf(counters.values());
  }

  private void add(Kind kind, long id, long first, long second) {
    counters.compute(
        new Name(kind, id),
        (_, old) -> {
          long a = first + (old == null ? 0 : old.first);
          long b = second + (old == null ? 0 : old.second);
          return a == 0 && b == 0 ? null : new Counter(kind, id, a, b);
        });
  }

  void add(IndexSummary other) {
    other.counters.values().forEach(c -> add(c.kind, c.id, c.first, c.second));
  }

  /** Adds (sign 1) or subtracts (sign -1) the counters that a checkpoint has stored. */
  void addStored(OrderedStore.View view, int sign) throws IOException {
    for (Kind kind : Kind.values()) {
      byte[] prefix = IndexKeys.meta(kind.letter);
      view.scan(
          prefix,
          prefix,
          (key, value) -> {
            ByteBuffer sums = IndexValues.checked(key, value);
            add(
                kind,
                ByteBuffer.wrap(key).getLong(prefix.length),
                sign * sums.getLong(),
                sign * sums.getLong());
            return true;
          });
    }
  }

  /** Adds or subtracts the rows with a key prefix, which must not split the versions of a block. */
  void addRows(OrderedStore.View view, byte[] prefix, int sign) throws IOException {
    IndexValues.rows(
        view,
        prefix,
        prefix.length,
        row -> {
          BlockKey key = row.key();
          if (lastBlock != null
              && (lastBlock.chunk() != key.chunk() || lastBlock.index() != key.index())) {
            addVersions(sign);
          }
          lastBlock = key;
          versions.addAll(row.extents());
          add(Kind.GROUP, row.group(), sign, sign * Checksums.digest(key, row.root()));
          add(Kind.SEGMENT, row.sealTo(), 0, (long) sign * row.recordBytes());
          return true;
        });
    addVersions(sign);
  }

  private void addVersions(int sign) {
    for (Extent e : ExtentLists.merge(versions)) {
      add(Kind.SEGMENT, LogAddress.segment(e.address()), (long) sign * e.length(), 0);
    }
    versions.clear();
  }

  void addUnusedFence(long chunk, int sign) {
    add(Kind.UNUSED_FENCE, chunk, sign, 0);
  }

  /** The entries that add this difference to the stored counters. A null value is a deletion. */
  Map<byte[], byte @Nullable []> entries(OrderedStore.View stored) throws IOException {
    Map<byte[], byte @Nullable []> entries = new TreeMap<>(Arrays::compareUnsigned);
    for (Counter change : counters.values()) {
      byte[] key = IndexKeys.counter(change.kind.letter, change.id);
      byte[] value = stored.get(key);
      ByteBuffer old = value == null ? ByteBuffer.allocate(16) : IndexValues.checked(key, value);
      long first = old.getLong() + change.first;
      long second = old.getLong() + change.second;
      entries.put(
          key,
          first == 0 && second == 0
              ? null
              : IndexValues.withCrc(key, ByteBuffer.allocate(16).putLong(first).putLong(second)));
    }
    return entries;
  }
}
