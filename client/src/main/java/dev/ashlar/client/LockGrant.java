package dev.ashlar.client;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import java.time.Duration;
import java.util.OptionalLong;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/** A granted flock(2) lock on a path, with its fencing token. Each has an owner of its own. */
public record LockGrant(LockOwner owner, long token) {
  private static final AtomicLong OWNERS = new AtomicLong();

  /**
   * Creates the file if it is missing. Starts over if the previous holder removed or replaced it.
   * Returns null after the timeout.
   */
  public static @Nullable LockGrant acquire(
      AshlarFileSystem fs, FileLocks locks, String path, boolean exclusive, Duration timeout)
      throws AshlarException {
    long startNs = System.nanoTime();
    long id = OWNERS.getAndIncrement();
    while (true) {
      LockOwner owner =
          new LockOwner(
              findOrCreate(fs, path),
              LockOwner.Kind.FLOCK,
              id,
              (int) ProcessHandle.current().pid());
      OptionalLong token =
          locks.tryLock(
              owner, 0, FileLocks.END, exclusive, timeout.minusNanos(System.nanoTime() - startNs));
      if (token.isEmpty()) {
        return null;
      }
      boolean current = false;
      try {
        current = findOrCreate(fs, path) == owner.inode();
      } finally {
        if (!current) {
          locks.unlock(owner, 0, FileLocks.END);
        }
      }
      if (current) {
        return new LockGrant(owner, token.getAsLong());
      }
    }
  }

  private static long findOrCreate(AshlarFileSystem fs, String path) throws AshlarException {
    Calls.Call<Attr, AshlarException> find = () -> fs.resolve(path).attr();
    Calls.Call<Attr, AshlarException> create =
        () -> fs.mknod(fs.resolve(Paths.parent(path)).attr().inode(), Paths.name(path), 0644, "");
    return Calls.recover(
            find, () -> Calls.recover(create, find, ErrorCode.EXISTS), ErrorCode.NOT_FOUND)
        .inode();
  }
}
