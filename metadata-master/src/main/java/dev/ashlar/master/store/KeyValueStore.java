package dev.ashlar.master.store;

/**
 * An ordered map of byte strings with snapshot reads and one writer. Keys have 1 to 511 bytes and
 * compare as unsigned bytes. Any storage failure is a {@link StoreException}, after which the
 * process must stop and the writes since the last snapshot are suspect.
 *
 * <p>Only {@link WriteTxn#put} refuses a longer key. To every other method such a key is absent,
 * because a command may look up a name that a client has chosen, and must not fail in every master.
 */
public interface KeyValueStore extends AutoCloseable {
  /**
   * Opens a snapshot for reading, on any platform or virtual thread. The same thread must close it
   * soon, because the pages that it sees cannot be reused meanwhile.
   */
  ReadTxn read();

  /**
   * Opens the single write transaction, always on the same platform thread. It must be closed
   * before the next is opened, and has no effect unless committed.
   */
  WriteTxn write();

  /** Position of the newest committed transaction. */
  Applied applied();

  /**
   * Returns a message for the operator if the store is nearly full, and otherwise an empty string.
   * Existing rows can still be changed and deleted.
   */
  default String full() {
    return "";
  }

  @Override
  void close();
}
