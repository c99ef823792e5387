package dev.ashlar.client.nio;

import dev.ashlar.client.FileLocks;
import dev.ashlar.client.LockOwner;
import dev.ashlar.protocol.message.Attr;
import java.io.Closeable;
import java.io.IOException;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.channels.OverlappingFileLockException;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/** Implements {@link FileLock} with cluster-wide locks, and rejects overlaps as Java requires. */
final class ChannelLocks {

  private final FileLocks cluster;
  private final Set<RangeLock> locks = ConcurrentHashMap.newKeySet();
  private long lastId;

  ChannelLocks(FileLocks cluster) {
    this.cluster = cluster;
  }

  /** Reserves a range in this JVM. The caller must acquire or abandon the result. */
  synchronized RangeLock reserve(
      FileChannel channel, Attr file, long start, long size, boolean shared) {
    long inode = file.inode();
    LockOwner owner =
        new LockOwner(inode, LockOwner.Kind.RANGE, ++lastId, (int) ProcessHandle.current().pid());
    RangeLock lock = new RangeLock(channel, file, start, size, shared, owner);
    if (locks.stream()
        .anyMatch(other -> other.owner.inode() == inode && other.overlaps(start, size))) {
      throw new OverlappingFileLockException();
    }
    locks.add(lock);
    return lock;
  }

  List<Closeable> releasesFor(FileChannel channel) {
    return locks.stream()
        .filter(lock -> lock.channel() == channel)
        .<Closeable>map(lock -> lock::unlock)
        .toList();
  }

  final class RangeLock extends FileLock {
    private final LockOwner owner;

    /** A directory can have only shared locks, which exclude nobody. The masters are not told. */
    private final boolean local;

    RangeLock(
        FileChannel channel, Attr file, long start, long size, boolean shared, LockOwner owner) {
      super(channel, start, size, shared);
      this.owner = owner;
      this.local = file.isDirectory();
    }

    boolean tryAcquire(Duration wait) throws IOException {
      return local
          || cluster.tryLock(owner, position(), position() + size(), !isShared(), wait).isPresent();
    }

    /** Ends the reservation of a lock that was not acquired. */
    void abandon() {
      locks.remove(this);
    }

    @Override
    public boolean isValid() {
      return locks.contains(this) && (local || cluster.holds(owner));
    }

    @Override
    public void release() throws IOException {
      if (!channel().isOpen()) {
        throw new ClosedChannelException();
      }
      unlock();
    }

    void unlock() throws IOException {
      try {
        Uninterruptible.run(() -> cluster.unlock(owner, 0, FileLocks.END));
      } finally {
        locks.remove(this);
      }
    }
  }
}
