package dev.ashlar.files;

import dev.ashlar.client.FileLocks;
import dev.ashlar.client.LockGrant;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;

/**
 * A lock from {@link AshlarFiles#lock}. It survives a failover of the masters. If this client is
 * cut off or paused for 15 s, a client that wants the lock gets it. Thread-safe.
 */
public final class PathLock implements Closeable {
  private final Session session;
  private final FileLocks locks;
  private final Path path;
  private final LockGrant grant;

  PathLock(Session session, Path path, LockGrant grant) {
    this.session = session;
    this.locks = session.posix().locks();
    this.path = path;
    this.grant = grant;
  }

  /**
   * A number that is greater than those of all earlier grants. A system that the lock protects can
   * refuse lower numbers, and so ignore a holder that has lost the lock without noticing.
   */
  public long fencingToken() {
    return grant.token();
  }

  /** Returns false once the lock is released, or known to be lost. It asks no server. */
  public boolean isValid() {
    return session.fileSystem().isOpen() && locks.holds(grant.owner());
  }

  /** Releases the lock, if it is still held. The file stays. */
  @Override
  public void close() throws IOException {
    if (session.fileSystem().isOpen()) {
      session.run(path, () -> locks.unlock(grant.owner(), 0, FileLocks.END));
    }
  }
}
