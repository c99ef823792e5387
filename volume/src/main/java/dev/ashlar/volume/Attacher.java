package dev.ashlar.volume;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.concurrent.Deadline;
import dev.ashlar.protocol.internal.concurrent.Retry;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.text.ShellWords;
import dev.ashlar.volume.attachment.Claim;
import dev.ashlar.volume.attachment.Recall;
import dev.ashlar.volume.engine.Volume;
import dev.ashlar.volume.engine.VolumeConfig;
import java.time.Duration;
import java.util.Optional;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Takes the leases of volumes and opens their logs. Thread-safe.
 *
 * @param process describes this process to others while it writes a volume
 * @param ioTimeout how long I/O waits for unavailable servers before it fails
 * @param claim null unless this attaches for a movable mapping
 */
record Attacher(
    Catalog catalog,
    String process,
    Duration ioTimeout,
    GatewayEndpoint endpoint,
    @Nullable Claim claim) {
  /** Long enough for a gateway to detach after its last client has disconnected. */
  static final Duration DETACH_WAIT = Duration.ofSeconds(4);

  /** Long enough for the lease of a dead gateway to expire, also across a master failover. */
  static final Duration TAKEOVER_WAIT = Duration.ofSeconds(35);

  Attacher(Catalog catalog, String process, Duration ioTimeout) {
    this(catalog, process, ioTimeout, GatewayEndpoint.NONE, null);
  }

  /** Returns an attacher for a gateway, which breaks the leases of its dead predecessor at once. */
  Attacher at(GatewayEndpoint listening) {
    return new Attacher(catalog, process, ioTimeout, listening, claim);
  }

  Attacher claiming(Claim own) {
    return new Attacher(catalog, process, ioTimeout, endpoint, own);
  }

  /** Breaks the lease of an earlier movable mapping, which must have had time to see the claim. */
  void breakEarlierMapping(Claim published) throws AshlarException {
    WriterToken holder = LeasedLog.storedToken(catalog, published.inode());
    if (holder.isOfMovableMapping()
        && catalog.fs.leaseHolder(published.inode()).isPresent()
        && !published.isSuperseded()) {
      var _ = holder.tryBreakLease(catalog, published.inode());
    }
  }

  Retry retry() {
    return new Retry(catalog.world, ioTimeout);
  }

  /**
   * Takes the lease of a volume that nobody uses, as removing or replacing it requires. A client
   * that may write uses it even before its first write. Fails with LEASE_LOST and the user's name
   * after a wait.
   */
  LeasedLog leaseUnused(VolumeName name, Duration wait) throws AshlarException {
    return leaseUnused(name, catalog.get(name).inode(), wait);
  }

  /** The same for the log that a command began with. Fails if its name now belongs to another. */
  LeasedLog leaseUnused(VolumeName name, long inode, Duration wait) throws AshlarException {
    Volumes.requireKind(name, false);
    ClientRegistry registry = new ClientRegistry(catalog);
    return await(
        name,
        wait,
        () -> {
          var _ = catalog.requireSame(name, inode);
          return Calls.orElse(
              () ->
                  registry.writableClient(inode).isPresent()
                      ? Optional.empty()
                      : tryLease(name, inode),
              Optional.empty(),
              ErrorCode.NOT_FOUND);
        });
  }

  /**
   * Takes the lease of any log, regardless of readers. Waits for a dead writer's lease to expire.
   */
  LeasedLog leaseAfterWriter(VolumeName name) throws AshlarException {
    return await(name, TAKEOVER_WAIT, () -> tryLease(name));
  }

  private LeasedLog await(
      VolumeName name, Duration wait, Calls.Call<Optional<LeasedLog>, AshlarException> attempt)
      throws AshlarException {
    Deadline deadline = new Deadline(catalog.world, wait);
    Recall recall = new Recall(catalog.fs, catalog.world);
    do {
      Optional<LeasedLog> log = attempt.run();
      if (log.isPresent()) {
        return log.get();
      }
      recallWriters(recall, catalog.get(name).inode());
    } while (deadline.pause() || recall.pause());
    throw inUseError(name);
  }

  /** Asks unused writable mappings to leave. Mappings settle the lease among themselves. */
  void recallWriters(Recall recall, long inode) throws AshlarException {
    if (!Recall.isMapping(process)
        && new ClientRegistry(catalog)
            .clients(inode).stream()
                .anyMatch(client -> !client.readOnly() && Recall.isMapping(client.gateway()))) {
      recall.request(inode);
    }
  }

  /** Takes the lease of a volume unless another writer holds it. */
  Optional<LeasedLog> tryLease(VolumeName name) throws AshlarException {
    long inode = catalog.get(name).inode();
    // A concurrent rollback may have replaced the log.
    return Calls.orElse(() -> tryLease(name, inode), Optional.empty(), ErrorCode.NOT_FOUND);
  }

  /** Tries to lease one log. Fails with NOT_FOUND if the log was removed or replaced. */
  Optional<LeasedLog> tryLease(VolumeName name, long inode) throws AshlarException {
    if (catalog.fs.leaseHolder(inode).isPresent()) {
      WriterToken holder = LeasedLog.storedToken(catalog, inode);
      boolean preemptible =
          endpoint.isDeadPredecessor(holder)
              || (holder.isCleaner() && !process.equals(WriterToken.CLEANER));
      if (!preemptible || !holder.tryBreakLease(catalog, inode)) {
        return Optional.empty();
      }
    }
    // Another writer may take the lease first.
    return Optional.ofNullable(
        Calls.orNull(() -> leaseUnpublished(name, inode), ErrorCode.LEASE_LOST));
  }

  /** Takes the lease of a log that has not been published under {@code name} yet. */
  LeasedLog leaseUnpublished(VolumeName name, long inode) throws AshlarException {
    return LeasedLog.acquire(catalog, name, inode, process, endpoint, claim);
  }

  /** The error for a volume that another process uses. */
  AshlarException inUseError(VolumeName name) throws AshlarException {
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

  /**
   * Opens a leased log for writing. The result owns the log; a failure closes it.
   *
   * @param format the log is empty and gets an empty volume of the largest size
   */
  AttachedVolume serve(VolumeName name, LeasedLog log, boolean format) throws AshlarException {
    return serve(name, log, () -> Volumes.DEFAULT_MEMORY_BYTES, format);
  }

  /** The same with another memory limit. */
  AttachedVolume serve(VolumeName name, LeasedLog log, LongSupplier memoryBytes, boolean format)
      throws AshlarException {
    try {
      World.Signal batchFull = catalog.world.signal();
      Policy policy = Policy.parse(catalog.fs.getattr(log.inode()).policy());
      VolumeConfig config =
          VolumeConfig.standard(
              catalog.world, catalog.gauge.reserveBytes(policy), memoryBytes, batchFull::raise);

      Volume volume =
          format ? Volume.create(log, Volume.MAX_BYTES, config) : Volume.open(log, config);
      Maintenance maintenance =
          new Maintenance(
              catalog,
              name,
              policy,
              log,
              volume,
              batchFull,
              new CleanerReport(catalog, process, name));
      maintenance.start();
      return new AttachedVolume(
          volume,
          catalog.world,
          ioTimeout,
          log::close,
          new AttachedVolume.Writing(log, maintenance));
    } catch (AshlarException | RuntimeException e) {
      log.close();
      throw e;
    }
  }
}
