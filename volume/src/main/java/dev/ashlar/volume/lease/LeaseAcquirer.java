package dev.ashlar.volume.lease;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.concurrent.Deadline;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.text.ShellWords;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeInfo;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.catalog.WriterId;
import dev.ashlar.volume.catalog.WriterToken;
import java.time.Duration;
import java.util.Optional;

/**
 * Acquires the write lease of a volume's log for one {@link WriterRole}. The lease admits one
 * writer at a time, and its present holder decides what happens:
 *
 * <pre>
 * nobody                           the lease is acquired
 * the background cleaner           its lease is broken
 * this gateway's dead predecessor  its lease is broken
 * an earlier movable mapping       its lease is broken by {@link #breakEarlierMapping}
 * a mapping that nothing uses      it is asked to leave by {@link #recallMappings}
 * any other writer                 the caller waits until it detaches, or its lease expires
 * </pre>
 *
 * <p>Thread-safe.
 */
public record LeaseAcquirer(Catalog catalog, WriterRole writer) {
  /** Long enough for a gateway to detach after its last client has disconnected. */
  public static final Duration DETACH_WAIT = Duration.ofSeconds(4);

  /** Long enough for the lease of a dead gateway to expire, also across a master failover. */
  public static final Duration TAKEOVER_WAIT = Duration.ofSeconds(35);

  /**
   * Makes one attempt, and returns empty if another writer keeps the lease. Fails with NOT_FOUND if
   * the log was removed or replaced.
   */
  public Optional<LeasedLog> tryAcquire(VolumeRef name, long inode) throws AshlarException {
    if (catalog.fs.leaseHolder(inode).isPresent()) {
      WriterToken holder = catalog.writerToken(inode);
      if (!writer.outranks(holder) || !catalog.tryBreakLease(inode, holder)) {
        return Optional.empty();
      }
    }
    // Another writer may take the lease first.
    return Optional.ofNullable(
        Calls.orNull(() -> LeasedLog.acquire(catalog, name, inode, writer), ErrorCode.LEASE_LOST));
  }

  /** Acquires a log that is still being made for {@code name}, and so has no other writer. */
  public LeasedLog acquireUnpublished(VolumeRef name, long inode) throws AshlarException {
    return LeasedLog.acquire(catalog, name, inode, writer);
  }

  /** Acquires the log that has a name, once its writer has detached or its lease has expired. */
  public LeasedLog acquireAfterWriter(VolumeRef name) throws AshlarException {
    return await(
        name,
        TAKEOVER_WAIT,
        () -> {
          long inode = catalog.get(name).inode();
          return unlessReplaced(() -> tryAcquire(name, inode));
        });
  }

  /**
   * Acquires a volume once it has neither a writer nor a client that may write, as a removal or a
   * replacement requires.
   *
   * @param inode the log that the command began with. The call fails if the name now has another
   */
  public LeasedLog acquireUnused(VolumeRef name, long inode, Duration wait) throws AshlarException {
    name.requireVolume();
    ClientRegistry registry = new ClientRegistry(catalog);
    return await(
        name,
        wait,
        () -> {
          var _ = catalog.requireSame(name, inode);
          return unlessReplaced(() ->
              registry.writableClient(inode).isPresent()
                  ? Optional.empty()
                  : tryAcquire(name, inode));
        });
  }

  @FunctionalInterface
  private interface Attempt extends Calls.Call<Optional<LeasedLog>, AshlarException> {}

  /** A concurrent rollback may replace the log. The next attempt looks the name up again. */
  private static Optional<LeasedLog> unlessReplaced(Attempt attempt) throws AshlarException {
    return Calls.orElse(attempt, Optional.empty(), ErrorCode.NOT_FOUND);
  }

  /** Repeats an attempt, and fails with LEASE_LOST and the user's name after the wait. */
  private LeasedLog await(VolumeRef name, Duration wait, Attempt attempt) throws AshlarException {
    Deadline deadline = new Deadline(catalog.world, wait);
    Recall recall = new Recall(catalog.fs, catalog.world);
    do {
      Optional<LeasedLog> log = attempt.run();
      if (log.isPresent()) {
        return log.get();
      }
      recallMappings(recall, catalog.get(name).inode());
    } while (deadline.pause() || recall.pause());
    throw inUseError(name);
  }

  /** Asks unused writable mappings to leave. Mappings settle the lease among themselves. */
  public void recallMappings(Recall recall, long inode) throws AshlarException {
    if (!Recall.isMapping(writer.process())
        && new ClientRegistry(catalog)
            .clients(inode).stream()
                .anyMatch(client -> !client.readOnly() && Recall.isMapping(client.gateway()))) {
      recall.request(inode);
    }
  }

  /** Breaks the lease of an earlier movable mapping, which must have had time to see the claim. */
  public void breakEarlierMapping(Claim published) throws AshlarException {
    WriterToken holder = catalog.writerToken(published.inode());
    if (holder.id().kind() == WriterId.Kind.MOVABLE
        && catalog.fs.leaseHolder(published.inode()).isPresent()
        && !published.isSuperseded()) {
      var _ = catalog.tryBreakLease(published.inode(), holder);
    }
  }

  /** The error for a volume that another process uses. */
  public AshlarException inUseError(VolumeRef name) throws AshlarException {
    long inode = catalog.get(name).inode();
    Optional<String> user = catalog.writer(inode);
    if (user.isEmpty()) {
      user = new ClientRegistry(catalog).writableClient(inode).map(VolumeInfo.Client::gateway);
    }
    return new AshlarException(
        ErrorCode.LEASE_LOST,
        name.title()
            + " is attached by "
            + user.orElse("another process")
            + "; disconnect its clients first, wait 15 s if that process has died, or run "
            + ShellWords.command("ashlar volume detach --force %s", name));
  }
}
