package dev.ashlar.replication.site;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.LockOwner;
import dev.ashlar.client.PosixFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import java.io.Closeable;
import java.time.Duration;

/**
 * Keeps two processes from working on one replication job, also on different hosts. It is a range
 * lock on the root directory, which ends when its process dies or freezes.
 */
public final class JobLock implements Closeable {
  /** Below the tree locks and the clients of volumes, and far beyond any user's range. */
  private static final long FIRST_OFFSET = 1L << 61;

  private static final Duration POLL = Duration.ofMinutes(1);

  /** What the lock is for. */
  public enum Kind {
    /** The process that starts the rounds of a job. The others stand by. */
    SERVICE,
    /** One round, or one handover. */
    ROUND
  }

  private final PosixFileSystem posix;
  private final LockOwner owner = new LockOwner(Attr.ROOT, LockOwner.Kind.RANGE, 1, 0);

  /**
   * Waits for as long as another process has the lock.
   *
   * @param onWait runs before each minute of waiting
   */
  public JobLock(AshlarFileSystem fs, String job, Kind kind, Calls.Action<AshlarException> onWait)
      throws AshlarException {
    posix = new PosixFileSystem(fs);
    long offset =
        FIRST_OFFSET + 2 * Integer.toUnsignedLong(job.hashCode()) + (kind == Kind.ROUND ? 1 : 0);
    try {
      for (Duration wait = Duration.ZERO; !tryLock(offset, wait); wait = POLL) {
        onWait.run();
      }
    } catch (AshlarException e) {
      try (posix) {
        throw e;
      }
    }
  }

  private boolean tryLock(long offset, Duration wait) throws AshlarException {
    return posix.locks().tryLock(owner, offset, offset + 1, true, wait).isPresent();
  }

  /** False once the lock is known to be lost, for example after a long pause of this process. */
  public boolean isHeld() {
    return posix.locks().holds(owner);
  }

  @Override
  public void close() throws AshlarException {
    posix.close();
  }
}
