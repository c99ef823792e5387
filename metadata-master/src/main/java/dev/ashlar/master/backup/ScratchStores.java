package dev.ashlar.master.backup;

import dev.ashlar.master.raft.LogApplier;
import dev.ashlar.master.store.KeyValueStore;
import java.io.IOException;

/** Provides temporary stores, into which a leader restores the archive. */
public interface ScratchStores {
  /**
   * An empty store, and a state machine of its own.
   *
   * @param removal runs once the store is closed
   */
  record Scratch(KeyValueStore store, LogApplier applier, Runnable removal)
      implements AutoCloseable {
    @Override
    public void close() {
      store.close();
      removal.run();
    }
  }

  /** Fails with NO_SPACE if the master could run out of space itself. */
  Scratch open() throws IOException;
}
