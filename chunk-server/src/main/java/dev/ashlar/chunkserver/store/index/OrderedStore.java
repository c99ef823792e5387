package dev.ashlar.chunkserver.store.index;

import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A transactional key-value store, sorted in unsigned byte order, with a single writer thread. Any
 * thread may read committed data; the writer also sees its pending changes. In a disk's index
 * store, a commit is atomic and durable.
 */
public interface OrderedStore extends AutoCloseable {
  /** Receives the entries of a scan and may keep the arrays. Returns false to end the scan. */
  @FunctionalInterface
  interface Visitor {
    boolean visit(byte[] key, byte[] value) throws IOException;
  }

  /** Read access to the store. */
  interface View {
    byte @Nullable [] get(byte[] key) throws IOException;

    /** Visits keys from {@code from} (included) upwards. The visitor must not change the store. */
    void scan(byte[] from, Visitor visitor) throws IOException;

    /** Like {@link #scan(byte[], Visitor)}, but ends at the first key without the prefix. */
    default void scan(byte[] from, byte[] prefix, Visitor visitor) throws IOException {
      scan(from, (key, value) -> startsWith(key, prefix) && visitor.visit(key, value));
    }

    static boolean startsWith(byte[] key, byte[] prefix) {
      return key.length >= prefix.length
          && Arrays.equals(key, 0, prefix.length, prefix, 0, prefix.length);
    }
  }

  /** The committed data. Any thread; each call on the view sees a consistent snapshot. */
  View committed();

  /** Committed and not yet committed changes. Owning thread only. */
  View pending();

  /**
   * The highest committed key of each table, if the store is too large to be read at a start. A
   * key's first byte names its table. Otherwise null.
   */
  default @Nullable List<byte[]> lastKeysIfLarge() throws IOException {
    return null;
  }

  /** Visits all committed entries in the cheapest order. Nothing may be committed meanwhile. */
  default void scanUnordered(Visitor visitor) throws IOException {
    committed().scan(new byte[1], visitor);
  }

  /** Completes the verification of the store's file. Call it before the first commit. */
  default void verifyNow() throws IOException {}

  /**
   * Whether the whole file has been verified. If not, this happens in the background from now on.
   *
   * @throws IndexException if it is damaged
   */
  default boolean verified() throws IOException {
    return true;
  }

  /** Whether changes are impossible. An index then keeps its own in memory. */
  default boolean isReadOnly() {
    return false;
  }

  void put(byte[] key, byte[] value) throws IOException;

  void delete(byte[] key) throws IOException;

  void commit() throws IOException;

  /** Discards the uncommitted changes. */
  void rollback();

  /** The store's size on disk. */
  long bytes();

  /**
   * Waits for readers, discards uncommitted changes and closes. Later reads fail with an
   * IOException.
   */
  @Override
  void close();
}
