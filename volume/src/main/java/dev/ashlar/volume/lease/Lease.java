package dev.ashlar.volume.lease;

import dev.ashlar.client.FileHandle;
import dev.ashlar.protocol.AshlarException;

/** The write lease of a volume's log. */
public interface Lease {
  /** The handle of the latest {@link #renew}. */
  FileHandle handle();

  /**
   * Takes the lease again after it has expired. Returns false if another process has had it. The
   * caller aborts the earlier handle.
   */
  boolean renew() throws AshlarException;

  /** Whether the lease has been taken away in a manner that its handle does not show. */
  default boolean wasTaken() throws AshlarException {
    return false;
  }
}
