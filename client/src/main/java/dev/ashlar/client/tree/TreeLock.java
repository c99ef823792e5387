package dev.ashlar.client.tree;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.FileLocks;
import dev.ashlar.client.LockOwner;
import dev.ashlar.client.PosixFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.names.ReceiveMarker;
import java.io.Closeable;
import java.time.Duration;

/**
 * Keeps two transfers from changing one directory at a time, and allows the holder to change the
 * old versions of buckets below it. The lock ends when its process dies.
 */
public final class TreeLock implements Closeable {
  /** Outlasts the lease of a process that was killed. */
  private static final Duration WAIT = Duration.ofSeconds(35);

  private final PosixFileSystem posix;
  private final LockOwner owner;

  public TreeLock(AshlarFileSystem fs, long directory) throws AshlarException {
    posix = new PosixFileSystem(fs);
    owner = new LockOwner(directory, LockOwner.Kind.RANGE, 1, 0);
    try {
      if (posix
          .locks()
          .tryLock(owner, ReceiveMarker.TREE_LOCK_START, FileLocks.END, true, WAIT)
          .isEmpty()) {
        throw new AshlarException(
            ErrorCode.CONFLICT,
            "Another restore, receive or replicate is changing this directory: wait for it to end");
      }
    } catch (AshlarException e) {
      try (posix) {
        throw e;
      }
    }
  }

  public PosixFileSystem posix() {
    return posix;
  }

  /** Fails if the lock is known to be lost, for example after a long pause of this process. */
  public void check() throws AshlarException {
    if (!posix.locks().holds(owner)) {
      throw new AshlarException(
          ErrorCode.LEASE_LOST,
          "The transfer was out of touch with the masters for too long: run it again");
    }
  }

  @Override
  public void close() throws AshlarException {
    posix.close();
  }
}
