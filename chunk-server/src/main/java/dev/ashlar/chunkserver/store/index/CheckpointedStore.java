package dev.ashlar.chunkserver.store.index;

import dev.ashlar.chunkserver.store.io.NoSpaceException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * Buffers commits in memory and writes them to a durable store in one transaction, the checkpoint.
 * After any crash the durable store holds the last checkpoint, and recovery replays the log from
 * the position recorded there.
 *
 * <p>Each checkpoint also stores a digest of all entries. It is updated from the changed entries
 * alone and verified after opening, so a mix of old and new pages cannot pass for a checkpoint.
 *
 * <p>Readers take no lock: a buffered key has one version per commit, and a reader ignores versions
 * newer than the commit at which it started.
 */
final class CheckpointedStore implements OrderedStore {
  static final byte[] DIGEST_KEY = IndexKeys.meta('c');

  /** The digest without this entry. Earlier releases leave it unchanged, like the summary. */
  private static final byte[] SUMMARIZED_KEY = IndexKeys.meta('t');

  /** Charged per change on top of its bytes, so that the buffer also bounds the pages to write. */
  private static final long CHANGE_OVERHEAD_BYTES = 400;

  private static final long FULL_BYTES = 4 << 20;

  /** A null value is a deletion. */
  @SuppressWarnings("ArrayRecordComponent")
  private record Version(long commit, byte @Nullable [] value, @Nullable Version older) {
    @Nullable Version asOf(long lastCommit) {
      Version version = this;
      while (version != null && version.commit > lastCommit) {
        version = version.older;
      }
      return version;
    }
  }

  /** The changes since one checkpoint. Frozen once the next checkpoint replaces it. */
  private static final class Buffer {
    final NavigableMap<byte[], Version> changes =
        new ConcurrentSkipListMap<>(Arrays::compareUnsigned);
    volatile long lastCommit;
  }

  private final OrderedStore durable;
  private final List<byte[]> uncommitted = new ArrayList<>();
  private final View committedView = new MergedView(0);
  private final View pendingView = new MergedView(1);

  /**
   * An upper bound of the durable keys, for each first byte of a key. New chunks have the highest
   * ids, so the lookups that precede a write rarely reach the durable store.
   */
  private final Map<Byte, byte[]> highestDurable = new ConcurrentHashMap<>();

  private volatile Buffer buffer = new Buffer();
  private volatile boolean closed;
  private long bufferedBytes;
  private long digest;
  private boolean digestMatches;
  private boolean summarized;

  /** Takes ownership of the durable store. Reads all of it, unless it is large and summarized. */
  CheckpointedStore(OrderedStore durable) throws IOException {
    this.durable = durable;
    try {
      byte[] stored = durable.committed().get(DIGEST_KEY);
      byte[] mark = durable.committed().get(SUMMARIZED_KEY);
      long marked =
          IndexValues.number(SUMMARIZED_KEY, mark, 0)
              - positionHash(durable.committed())
              + hash(SUMMARIZED_KEY, mark);
      summarized = mark != null && Arrays.equals(stored, digestEntry(marked));
      List<byte[]> lastKeys = summarized ? durable.lastKeysIfLarge() : null;
      if (lastKeys != null) {
        lastKeys.forEach(this::noteDurable);
        digest = marked;
      } else {
        durable.verifyNow();
        durable
            .committed()
            .scan(
                new byte[1],
                (key, value) -> {
                  noteDurable(key);
                  digest += Arrays.equals(key, DIGEST_KEY) ? 0 : hash(key, value);
                  return true;
                });
      }
      digestMatches = Arrays.equals(stored, digestEntry(digest));
      summarized &= digestMatches;
    } catch (IOException | RuntimeException e) {
      durable.close();
      throw e;
    }
  }

  /** Whether the last checkpoint has kept the {@link IndexSummary} up to date. */
  boolean summarized() {
    return summarized;
  }

  /** The last checkpoint. */
  View checkpointed() {
    return new View() {
      @Override
      public byte @Nullable [] get(byte[] key) throws IOException {
        return mayBeDurable(key) ? durable.committed().get(key) : null;
      }

      @Override
      public void scan(byte[] from, Visitor visitor) throws IOException {
        durable.committed().scan(from, visitor);
      }

      @Override
      public void scan(byte[] from, byte[] prefix, Visitor visitor) throws IOException {
        if (mayBeDurable(from)) {
          durable.committed().scan(from, prefix, visitor);
        }
      }
    };
  }

  /** The keys that may differ from the last checkpoint, in order. */
  NavigableSet<byte[]> changedKeys() {
    return buffer.changes.navigableKeySet();
  }

  /** At least the highest key of a table in the last checkpoint, null if it is empty. */
  byte @Nullable [] highestCheckpointed(byte table) {
    return highestDurable.get(table);
  }

  @Override
  public void scanUnordered(Visitor visitor) throws IOException {
    durable.scanUnordered((key, value) -> changedKeys().contains(key) || visitor.visit(key, value));
    for (byte[] key : changedKeys()) {
      byte[] value = committedView.get(key);
      if (value != null) {
        visitor.visit(key, value);
      }
    }
  }

  @Override
  public boolean verified() throws IOException {
    return durable.verified();
  }

  @Override
  public boolean isReadOnly() {
    return durable.isReadOnly();
  }

  /** Whether the durable store is exactly what a checkpoint wrote. */
  boolean digestMatches() {
    return digestMatches;
  }

  boolean hasChanges() {
    return bufferedBytes > 0;
  }

  boolean full() {
    return bufferedBytes >= FULL_BYTES;
  }

  boolean overfull() {
    return bufferedBytes >= 16 * FULL_BYTES;
  }

  /**
   * Makes all commits durable. Uncommitted changes stay pending.
   *
   * @param summary the changed entries of the summary; a null value is a deletion
   * @throws NoSpaceException if the file system is full; the buffer and the previous checkpoint
   *     remain valid
   */
  void checkpoint(Map<byte[], byte @Nullable []> summary) throws IOException {
    Buffer old = open();
    if (summarized && !hasChanges()) {
      return;
    }
    Buffer next = new Buffer();
    long nextDigest = digest;
    long nextBytes = 0;
    try {
      for (Map.Entry<byte[], Version> change : old.changes.entrySet()) {
        Version newest = change.getValue();
        Version committed = newest.asOf(old.lastCommit);
        if (committed != null) {
          nextDigest += write(change.getKey(), committed.value);
        }
        if (newest.commit > old.lastCommit) {
          next.changes.put(change.getKey(), new Version(1, newest.value, null));
          nextBytes += charge(change.getKey(), newest.value);
        }
      }
      for (Map.Entry<byte[], byte @Nullable []> entry : summary.entrySet()) {
        nextDigest += write(entry.getKey(), entry.getValue());
      }
      long unmarked = nextDigest - hash(SUMMARIZED_KEY, durable.pending().get(SUMMARIZED_KEY));
      long mark = unmarked + positionHash(durable.pending());
      nextDigest += write(SUMMARIZED_KEY, IndexValues.number(SUMMARIZED_KEY, mark));
      durable.put(DIGEST_KEY, digestEntry(nextDigest));
      durable.commit();
    } finally {
      durable.rollback();
    }
    digest = nextDigest;
    digestMatches = true;
    summarized = true;
    bufferedBytes = nextBytes;
    buffer = next;
  }

  /** Part of the mark, because releases before 0.4.0 change rows without changing the digest. */
  private static long positionHash(View view) throws IOException {
    byte[] key = IndexKeys.meta(IndexKeys.POSITION);
    return hash(key, view.get(key));
  }

  /** Writes or deletes a durable entry, and returns the change of the digest. */
  private long write(byte[] key, byte @Nullable [] value) throws IOException {
    byte[] before = durable.pending().get(key);
    if (value != null) {
      noteDurable(key);
      durable.put(key, value);
    } else if (before != null) {
      durable.delete(key);
    }
    return hash(key, value) - hash(key, before);
  }

  private void noteDurable(byte[] key) {
    if (!mayBeDurable(key)) {
      highestDurable.put(key[0], key);
    }
  }

  private boolean mayBeDurable(byte[] key) {
    byte[] highest = highestDurable.get(key[0]);
    return highest != null && Arrays.compareUnsigned(key, highest) <= 0;
  }

  static long hash(byte[] key, byte @Nullable [] value) {
    if (value == null) {
      return 0;
    }
    CRC32C crc = new CRC32C();
    crc.update(key);
    long hash = crc.getValue() << 32;
    crc.update(value);
    hash = (hash | crc.getValue()) * 0xFF51AFD7ED558CCDL;
    return hash ^ hash >>> 32;
  }

  private static byte[] digestEntry(long digest) {
    return IndexValues.number(DIGEST_KEY, digest);
  }

  private static long charge(byte[] key, byte @Nullable [] value) {
    return CHANGE_OVERHEAD_BYTES + key.length + (value == null ? 0 : value.length);
  }

  @Override
  public View committed() {
    return committedView;
  }

  @Override
  public View pending() {
    return pendingView;
  }

  @Override
  public void put(byte[] key, byte[] value) throws IOException {
    change(key.clone(), value.clone());
  }

  @Override
  public void delete(byte[] key) throws IOException {
    change(key.clone(), null);
  }

  private void change(byte[] key, byte @Nullable [] value) throws IOException {
    Buffer current = open();
    Version newest = current.changes.get(key);
    Version older = newest == null ? null : newest.asOf(current.lastCommit);
    current.changes.put(key, new Version(current.lastCommit + 1, value, older));
    uncommitted.add(key);
    bufferedBytes += charge(key, value);
  }

  @Override
  public void commit() throws IOException {
    Buffer current = open();
    long commit = current.lastCommit + 1; // only the owning thread writes it
    current.lastCommit = commit;
    uncommitted.clear();
  }

  @Override
  public void rollback() {
    Buffer current = buffer;
    for (byte[] key : uncommitted) {
      current.changes.computeIfPresent(key, (_, newest) -> newest.asOf(current.lastCommit));
    }
    uncommitted.clear();
  }

  @Override
  public long bytes() {
    return durable.bytes();
  }

  /** Discards everything since the last checkpoint. */
  @Override
  public void close() {
    closed = true;
    durable.close();
  }

  private Buffer open() throws IndexException {
    if (closed) {
      throw new IndexException("The index is closed", null);
    }
    return buffer;
  }

  /** The buffer laid over the durable store. */
  private final class MergedView implements View {
    /** 1 to include the open transaction, else 0. */
    private final int commitsAhead;

    MergedView(int commitsAhead) {
      this.commitsAhead = commitsAhead;
    }

    @Override
    public byte @Nullable [] get(byte[] key) throws IOException {
      Buffer current = open();
      long lastCommit = current.lastCommit + commitsAhead;
      Version newest = current.changes.get(key);
      Version version = newest == null ? null : newest.asOf(lastCommit);
      if (version == null) {
        return mayBeDurable(key) ? durable.committed().get(key) : null;
      }
      return version.value == null ? null : version.value.clone();
    }

    @Override
    public void scan(byte[] from, Visitor visitor) throws IOException {
      scan(from, new byte[0], visitor);
    }

    @Override
    public void scan(byte[] from, byte[] prefix, Visitor visitor) throws IOException {
      while (!new Merge(from, prefix, commitsAhead, visitor).run()) {
        // A checkpoint replaced the buffer before the first entry was visited.
      }
    }
  }

  /**
   * One scan. It picks its commit only after the durable store has fixed its snapshot. If the
   * buffer is still current then, the snapshot contains either none of its commits or all of them.
   */
  private final class Merge implements Visitor {
    private final byte[] from;
    private final byte[] prefix;
    private final int commitsAhead;
    private final Visitor visitor;
    private final Buffer source = buffer;
    private @Nullable Iterator<Map.Entry<byte[], Version>> changes;
    private Map.@Nullable Entry<byte[], Version> next;
    private long lastCommit;
    private boolean stopped;

    Merge(byte[] from, byte[] prefix, int commitsAhead, Visitor visitor) {
      this.from = from;
      this.prefix = prefix;
      this.commitsAhead = commitsAhead;
      this.visitor = visitor;
    }

    /** Returns false if nothing was visited and the scan must be repeated. */
    boolean run() throws IOException {
      if (prefix.length == 0 || mayBeDurable(from)) {
        durable.committed().scan(from, prefix, this);
      }
      if (!stopped && start()) {
        while (!stopped && next != null) {
          visitChange(next, null);
        }
      }
      return changes != null;
    }

    private boolean start() throws IndexException {
      if (changes == null) {
        lastCommit = source.lastCommit + commitsAhead;
        if (open() != source) {
          return false;
        }
        changes = source.changes.tailMap(from, true).entrySet().iterator();
        advance();
      }
      return true;
    }

    @Override
    public boolean visit(byte[] key, byte[] value) throws IOException {
      stopped = !start();
      while (!stopped && next != null && Arrays.compareUnsigned(next.getKey(), key) < 0) {
        visitChange(next, null);
      }
      if (stopped) {
        return false;
      }
      if (next != null && Arrays.equals(next.getKey(), key)) {
        visitChange(next, value);
      } else {
        stopped = !visitor.visit(key, value);
      }
      return !stopped;
    }

    private void visitChange(Map.Entry<byte[], Version> change, byte @Nullable [] stored)
        throws IOException {
      Version version = change.getValue().asOf(lastCommit);
      byte[] value = version == null ? stored : version.value;
      stopped = value != null && !visitor.visit(change.getKey().clone(), value.clone());
      advance();
    }

    private void advance() {
      Map.Entry<byte[], Version> entry =
          changes != null && changes.hasNext() ? changes.next() : null;
      next = entry != null && View.startsWith(entry.getKey(), prefix) ? entry : null;
    }
  }
}
