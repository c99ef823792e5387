package dev.ashlar.mount;

import dev.ashlar.client.FileLocks;
import dev.ashlar.client.LockOwner;
import dev.ashlar.linux.Errno;
import dev.ashlar.mount.fuse.KernelCache;
import dev.ashlar.mount.fuse.LockOperations;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.Attr;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Implements FUSE locks as cluster-wide locks. A grant makes the previous holder's writes visible.
 * Thread-safe.
 */
final class MountLocks implements LockOperations {
  private final FileLocks locks;
  private final Inodes inodes;
  private final HandleTable handles;
  private final KernelCache kernel;

  /**
   * The handle through which each owner last locked: the kernel does not unlock flock and OFD
   * locks.
   */
  private final Map<LockOwner, Long> owners = new ConcurrentHashMap<>();

  private final PendingUnlocks releasing = new PendingUnlocks();

  MountLocks(FileLocks locks, Inodes inodes, HandleTable handles, KernelCache kernel) {
    this.locks = locks;
    this.inodes = inodes;
    this.handles = handles;
    this.kernel = kernel;
  }

  private LockOwner owner(Requester requester, int pid) {
    return new LockOwner(
        handles.file(requester.handle()).inode(),
        requester.flock() ? LockOwner.Kind.FLOCK : LockOwner.Kind.RANGE,
        requester.owner(),
        pid);
  }

  @Override
  public Optional<ByteLock> conflict(Requester requester, ByteLock lock) throws IOException {
    LockOwner owner = owner(requester, lock.pid());
    releasing.await(owner.inode());
    return locks
        .test(owner, lock.start(), lock.end(), lock.exclusive())
        .map(other ->
            new ByteLock(
                other.start(), other.end(), other.exclusive(), other.local() ? other.pid() : 0));
  }

  @Override
  public boolean lock(Requester requester, ByteLock lock, boolean wait) throws IOException {
    LockOwner owner = owner(requester, lock.pid());
    releasing.await(owner.inode());
    if (!ErrorNumbers.mapping(
        ErrorCode.TOO_LARGE, Errno.ENOLCK, () -> acquire(owner, lock, wait))) {
      return false;
    }
    owners.put(owner(requester, 0), requester.handle());
    Attr attr = handles.file(requester.handle()).attr();
    if (!handles.isCached(attr)) {
      kernel.invalidatePages(inodes.node(attr.inode()), 0);
      handles.markCached(attr.inode(), attr.version());
    }
    return true;
  }

  private boolean acquire(LockOwner owner, ByteLock lock, boolean wait) throws AshlarException {
    if (!wait) {
      return locks.tryLock(owner, lock.start(), lock.end(), lock.exclusive()).isPresent();
    }
    locks.lock(owner, lock.start(), lock.end(), lock.exclusive());
    return true;
  }

  @Override
  public void unlock(Requester requester, ByteLock lock) throws IOException {
    locks.unlock(owner(requester, lock.pid()), lock.start(), lock.end());
  }

  @Override
  public void closed(Requester requester) throws IOException {
    LockOwner owner = owner(requester, 0);
    owners.remove(owner);
    if (owners.containsValue(requester.handle())) {
      releasing.expect(requester.handle(), owner.inode());
    }
    locks.unlock(owner, 0, FileLocks.END);
  }

  @Override
  public void released(long handle) throws IOException {
    AshlarException failure = null;
    for (LockOwner owner : List.copyOf(owners.keySet())) {
      if (owners.remove(owner, handle)) {
        try (var _ = releasing.begin(owner.inode())) {
          locks.unlock(owner, 0, FileLocks.END);
        } catch (AshlarException e) {
          failure = e;
        }
      }
    }
    releasing.released(handle);
    if (failure != null) {
      throw failure;
    }
  }
}
