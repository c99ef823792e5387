package dev.ashlar.client.internal.posix;

import dev.ashlar.client.internal.session.ClientLease;
import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.client.internal.session.Detached;
import dev.ashlar.client.internal.session.Waits;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.concurrent.Retry;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.PosixCommand;
import dev.ashlar.protocol.message.PosixCommand.LockKey;
import dev.ashlar.protocol.message.PosixCommand.LockRange;
import dev.ashlar.protocol.message.PosixReply;
import dev.ashlar.protocol.message.PosixRequest;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;

/**
 * This client's file locks. The commands of one owner run in order on background threads, each
 * until its outcome is known. So an unlock always takes effect, and a lock that is granted after
 * its caller gave up is released again. Thread-safe.
 */
public final class LockManager {
  private static final long PUBLISH_RETRY_MS = 500;
  private static final int MAX_QUEUED_PER_OWNER = 4_096;

  /** One owner's locks on one inode. Guarded by the manager's monitor. */
  private static final class Owned {
    final LockKey key;
    volatile List<LockRange> ranges = List.of();
    volatile int pid;
    long clientLease;
    int queued;
    CompletableFuture<Boolean> last = CompletableFuture.completedFuture(true);

    Owned(LockKey key) {
      this.key = key;
    }
  }

  private final ClientServices services;
  private final ClientLease lease;
  private final OpenFileTable files;
  private final Map<LockKey, Owned> owners = new LinkedHashMap<>();

  public LockManager(ClientServices services, ClientLease lease, OpenFileTable files) {
    this.services = services;
    this.lease = lease;
    this.files = files;
    lease.onLoss(this::lost);
    lease.onRevocation(inode -> lost(owned -> owned.key.inode() == inode));
  }

  /** Returns the fencing token, or empty if the range is still blocked after {@code waitNs}. */
  public OptionalLong lock(LockKey key, int pid, LockRange range, long waitNs)
      throws AshlarException {
    long startNs = services.world().nanoTime();
    OptionalLong token = attempt(key, pid, range);
    while (token.isEmpty()) {
      long leftNs = waitNs - (services.world().nanoTime() - startNs);
      if (leftNs <= 0) {
        break;
      }
      if (test(key, range, leftNs).isEmpty()) {
        token = attempt(key, pid, range);
      }
    }
    return token;
  }

  /** A conflicting lock that is still there after a wait of up to {@code waitNs}. */
  public Optional<PosixReply.Blocked> test(LockKey key, LockRange range, long waitNs)
      throws AshlarException {
    MasterReply reply =
        lease.poll(
            waitNs,
            waitMs -> new PosixRequest.TestLock(lease.current(), key, range, waitMs),
            MasterReply.class);
    return reply instanceof PosixReply.Blocked blocked ? Optional.of(blocked) : Optional.empty();
  }

  public boolean isLocal(PosixReply.Blocked lock) {
    return lock.clientLease() == lease.current();
  }

  private OptionalLong attempt(LockKey key, int pid, LockRange range) throws AshlarException {
    CompletableFuture<OptionalLong> result = new CompletableFuture<>();
    synchronized (this) {
      Owned owned = owners.computeIfAbsent(key, Owned::new);
      if (owned.queued >= MAX_QUEUED_PER_OWNER) {
        throw new AshlarException(
            ErrorCode.UNAVAILABLE,
            "Too many lock requests for file " + key.inode() + " are waiting for the masters");
      }
      owned.pid = pid;
      var _ =
          enqueue(owned, () -> acquire(owned, range, result))
              .exceptionally(result::completeExceptionally);
    }
    try {
      return await(result, "Locking file " + key.inode());
    } catch (AshlarException e) {
      result.completeExceptionally(e);
      if (result.isCompletedExceptionally()) {
        throw e;
      }
      return result.join(); // decided at the last moment
    }
  }

  private void acquire(Owned owned, LockRange range, CompletableFuture<OptionalLong> result)
      throws AshlarException {
    if (result.isDone()) {
      return;
    }
    if (!range.exclusive()) {
      publishBeforeReleasing(owned, range);
    }
    List<LockRange> before = new ArrayList<>();
    OptionalLong token =
        update(
            owned,
            held -> {
              before.clear();
              before.addAll(held);
              return LockRanges.with(held, range);
            });
    if (token.isEmpty() && owned.key.flock()) {
      release(owned, range); // as on Linux; otherwise two upgrading owners would deadlock
    }
    if (!result.complete(token) && token.isPresent()) {
      var _ = update(owned, held -> held.isEmpty() ? held : LockRanges.afterUndoing(before, range));
    }
  }

  public void unlock(LockKey key, LockRange range) throws AshlarException {
    CompletableFuture<Boolean> done;
    synchronized (this) {
      Owned owned = owners.get(key);
      if (owned == null) {
        return;
      }
      done = enqueue(owned, () -> release(owned, range));
    }
    var _ = await(done, "Unlocking file " + key.inode());
  }

  private void release(Owned owned, LockRange range) throws AshlarException {
    try {
      publishBeforeReleasing(owned, range);
    } finally {
      if (owned.ranges.stream().anyMatch(range::overlaps)) {
        var _ = update(owned, held -> LockRanges.without(held, range));
      }
    }
  }

  /** Writes made under an exclusive lock become visible before it ends, or never. */
  private void publishBeforeReleasing(Owned owned, LockRange range) throws AshlarException {
    SharedFile file = files.find(owned.key.inode()).orElse(null);
    while (file != null && LockRanges.anyExclusive(owned.ranges, range)) {
      try {
        file.publish();
        return;
      } catch (AshlarException e) {
        if (e.code() == ErrorCode.LEASE_LOST) {
          throw e; // the writes are gone already
        }

        boolean closed = lease.isClosed();
        boolean dropped = (closed || !Retry.isOutage(e)) && file.tryAbandon(e);
        if (dropped || closed) {
          throw e;
        }
        Waits.sleep(services.world(), PUBLISH_RETRY_MS);
      }
    }
  }

  private OptionalLong update(Owned owned, UnaryOperator<List<LockRange>> change)
      throws AshlarException {
    return lease.call(clientLease -> {
      List<LockRange> next = change.apply(owned.ranges);
      MasterReply reply =
          services
              .masters()
              .submitUntilDecided(
                  new PosixCommand.SetLocks(clientLease, owned.key, owned.pid, next),
                  MasterReply.class);
      if (!(reply instanceof PosixReply.Granted granted)) {
        return OptionalLong.empty();
      }
      synchronized (this) {
        owned.ranges = next;
        owned.clientLease = clientLease;
      }
      if (lease.current() != clientLease) {
        lost(clientLease);
        throw new AshlarException(
            ErrorCode.LEASE_LOST,
            "The client's lease expired while it locked file " + owned.key.inode());
      }
      Attr attr = granted.attr();
      if (attr != null) {
        var _ = files.current(attr);
      }
      return OptionalLong.of(granted.token());
    });
  }

  private synchronized CompletableFuture<Boolean> enqueue(
      Owned owned, Calls.Action<AshlarException> job) {
    CompletableFuture<Boolean> previous = owned.last.exceptionally(_ -> false);
    owned.last =
        Detached.start(
            services.world(),
            "ashlar-client-lock",
            () -> {
              try {
                Waits.await(services.world(), previous);
                job.run();
              } finally {
                dequeue(owned);
              }
            });
    owned.queued++;
    return owned.last;
  }

  private synchronized void dequeue(Owned owned) {
    if (--owned.queued == 0 && owned.ranges.isEmpty()) {
      owners.remove(owned.key);
    }
  }

  /** The job may have to publish writes of any size first. */
  private <T> T await(CompletableFuture<T> result, String operation) throws AshlarException {
    return Detached.await(
        services.world(),
        result,
        services.config().masterDeadline(),
        services::writeProgress,
        operation);
  }

  public boolean holds(LockKey key) {
    if (lease.current() == 0 || lease.isClosed()) {
      return false;
    }
    synchronized (this) {
      Owned owned = owners.get(key);
      return owned != null && !owned.ranges.isEmpty();
    }
  }

  /** See {@link ClientLease#renewedNs}. A lease without a renewal gets one first. */
  public OptionalLong renewedNs() throws AshlarException {
    if (lease.renewedNs().isEmpty()) {
      lease.confirm();
    }
    return lease.renewedNs();
  }

  private void lost(long clientLease) {
    lost(owned -> owned.clientLease == clientLease);
  }

  /** Programs cannot be told that they lost a lock, so their I/O on the file must fail. */
  private synchronized void lost(Predicate<Owned> affected) {
    for (Owned owned : owners.values()) {
      if (affected.test(owned) && !owned.ranges.isEmpty()) {
        owned.ranges = List.of();
        files
            .find(owned.key.inode())
            .ifPresent(file ->
                file.fence(
                    new AshlarException(
                        ErrorCode.LEASE_LOST,
                        "A lock on file "
                            + file.inode()
                            + " was lost when the client's lease expired: open and lock the file again")));
      }
    }
    owners.values().removeIf(owned -> owned.queued == 0 && owned.ranges.isEmpty());
  }
}
