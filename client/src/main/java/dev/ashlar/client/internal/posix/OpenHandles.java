package dev.ashlar.client.internal.posix;

import dev.ashlar.client.internal.session.ClientLease;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The handles of one {@link SharedFile}, and the report of lost writes to them. Thread-safe. */
record OpenHandles(
    long inode, ClientLease clientLease, UnreportedLosses losses, Set<SharedHandle> all) {
  private static final Logger LOG = LoggerFactory.getLogger(OpenHandles.class);

  OpenHandles(long inode, ClientLease clientLease, UnreportedLosses losses) {
    this(inode, clientLease, losses, ConcurrentHashMap.newKeySet());
  }

  SharedHandle add(SharedHandle handle) {
    all.add(handle);
    return handle;
  }

  void remove(SharedHandle handle) {
    all.remove(handle);
  }

  boolean isEmpty() {
    return all.isEmpty();
  }

  boolean anyWritable() {
    return all.stream().anyMatch(SharedHandle::writable);
  }

  boolean anyFailed() {
    return all.stream().anyMatch(SharedHandle::hasFailed);
  }

  void check(SharedHandle handle) throws AshlarException {
    var _ = clientLease.current(); // fences the handle if a lock was lost
    if (handle.writable() && handle.hasFailed()) {
      losses.reported(inode);
    }
    handle.check();
  }

  /** Throws any unreported write loss of this handle or of a closed one. Called after an fsync. */
  void reportAnyLoss(SharedHandle handle) throws AshlarException {
    check(handle);
    try {
      handle.reportLoss(true);
    } catch (AshlarException e) {
      losses.reported(inode);
      throw e;
    }
    losses.report(inode);
  }

  /**
   * @param reported whether an fsync of the lost writes has already failed
   */
  AshlarException noteLoss(AshlarException cause, boolean reported) {
    AshlarException loss = changesLost(cause);
    LOG.warn("{}", loss.getMessage());
    all.forEach(handle -> handle.noteLoss(loss));
    if (!reported) {
      losses.add(inode, loss);
    }
    return loss;
  }

  AshlarException changesLost(AshlarException cause) {
    return new AshlarException(
        ErrorCode.LEASE_LOST,
        "Unsynced writes to file "
            + inode
            + " may be lost ("
            + cause.getMessage()
            + "): open the file again",
        cause);
  }

  void failWritable(AshlarException failure) {
    all.stream().filter(SharedHandle::writable).forEach(handle -> handle.fail(failure));
  }

  void failAll(AshlarException failure) {
    all.forEach(handle -> handle.fail(failure));
  }
}
