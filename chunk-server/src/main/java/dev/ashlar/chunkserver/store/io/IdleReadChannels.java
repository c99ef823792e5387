package dev.ashlar.chunkserver.store.io;

import java.util.LinkedHashSet;

/**
 * An LRU list of a disk's segments whose read channel is open but idle. Beyond the limit, the least
 * recently used channel is closed. Thread-safe.
 */
final class IdleReadChannels {
  /** A file with a read channel. */
  interface Reader {
    /** Closes the read channel unless it is in use again. */
    void closeUnused();
  }

  private final int capacity;

  /** Least recently used first. May include files that are in use again. */
  private final LinkedHashSet<Reader> unused = new LinkedHashSet<>();

  IdleReadChannels(int capacity) {
    this.capacity = capacity;
  }

  /** Records that a file's last user has released it. The caller must not hold any file's lock. */
  void unused(Reader file) {
    Reader oldest;
    synchronized (this) {
      unused.addLast(file);
      oldest = unused.size() > capacity ? unused.removeFirst() : null;
    }
    if (oldest != null) {
      oldest.closeUnused();
    }
  }

  /** Removes a file that was closed permanently. */
  synchronized void remove(Reader file) {
    unused.remove(file);
  }
}
