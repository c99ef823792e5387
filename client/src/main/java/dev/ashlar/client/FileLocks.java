package dev.ashlar.client;

import dev.ashlar.client.internal.delegation.WriteBack;
import dev.ashlar.client.internal.posix.LockManager;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.PosixCommand;
import java.time.Duration;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.TimeUnit;

/**
 * Advisory locks that hold across the cluster and survive a failover. Thread-safe.
 *
 * <p>A range includes {@code start} and excludes {@code end}. A new lock replaces the owner's locks
 * on the same bytes. Each grant has a fencing token that is greater than all earlier ones. Waiters
 * are not ordered, and deadlocks are not detected.
 *
 * <p>Writes through {@link OpenFile} are published before an exclusive lock ends, and the next
 * holder reads them. If the masters do not hear from this client for a lease term (and the
 * {@linkplain PosixOptions#withGrace grace period}, unless another client wants them), its locks
 * end and its handles on the locked files fail with LEASE_LOST.
 */
public final class FileLocks {
  /** The end of a range that covers the rest of the file. */
  public static final long END = Long.MAX_VALUE;

  private final LockManager manager;

  private final WriteBack writeBack;

  FileLocks(LockManager manager, WriteBack writeBack) {
    this.writeBack = writeBack;
    this.manager = manager;
  }

  /** Returns the fencing token, or empty if another owner is in the way. */
  public OptionalLong tryLock(LockOwner owner, long start, long end, boolean exclusive)
      throws AshlarException {
    return tryLock(owner, start, end, exclusive, Duration.ZERO);
  }

  /**
   * Returns the fencing token, or empty if another owner is still in the way after {@code wait}.
   */
  public OptionalLong tryLock(
      LockOwner owner, long start, long end, boolean exclusive, Duration wait)
      throws AshlarException {
    writeBack.handOver(owner.inode());
    return manager.lock(
        key(owner),
        owner.pid(),
        range(start, end, exclusive),
        Math.max(0, TimeUnit.NANOSECONDS.convert(wait)));
  }

  /**
   * Waits for the lock and returns its fencing token. A call that fails or is interrupted acquires
   * nothing.
   */
  public long lock(LockOwner owner, long start, long end, boolean exclusive)
      throws AshlarException {
    return tryLock(owner, start, end, exclusive, Duration.ofNanos(Long.MAX_VALUE)).orElseThrow();
  }

  /**
   * Unlocks a range; sends nothing if it is not locked. After a timeout or an interrupt, it
   * completes in the background.
   */
  public void unlock(LockOwner owner, long start, long end) throws AshlarException {
    manager.unlock(key(owner), range(start, end, false));
  }

  /** Returns a lock that would block this one. */
  public Optional<LockConflict> test(LockOwner owner, long start, long end, boolean exclusive)
      throws AshlarException {
    return manager
        .test(key(owner), range(start, end, exclusive), 0)
        .map(b ->
            new LockConflict(
                b.range().start(),
                b.range().end(),
                b.range().exclusive(),
                b.pid(),
                b.host(),
                manager.isLocal(b)));
  }

  /** Whether the owner has any lock that is not known to be lost. Sends nothing. */
  public boolean holds(LockOwner owner) {
    return manager.holds(key(owner));
  }

  /**
   * The {@link System#nanoTime} from which the masters count the term of this client's locks, or
   * empty if it has lost them. Only the first call may send a request.
   */
  public OptionalLong confirmedNs() throws AshlarException {
    return manager.renewedNs();
  }

  private static PosixCommand.LockKey key(LockOwner owner) {
    return new PosixCommand.LockKey(
        owner.inode(), owner.kind() == LockOwner.Kind.FLOCK, owner.id());
  }

  private static PosixCommand.LockRange range(long start, long end, boolean exclusive)
      throws AshlarException {
    if (start < 0 || end <= start) {
      throw new AshlarException(
          ErrorCode.INVALID,
          "Invalid lock range " + start + " to " + end + ": it must be non-empty and not negative");
    }
    return new PosixCommand.LockRange(start, end, exclusive);
  }
}
