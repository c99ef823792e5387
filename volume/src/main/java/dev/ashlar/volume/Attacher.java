package dev.ashlar.volume;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.World;
import dev.ashlar.volume.engine.Volume;
import dev.ashlar.volume.engine.VolumeConfig;
import java.time.Duration;
import java.util.Optional;
import java.util.function.LongSupplier;

/** Takes the leases of volumes and opens their logs. Thread-safe. */
final class Attacher {
  /** Long enough for a gateway to detach after its last client has disconnected. */
  static final Duration DETACH_WAIT = Duration.ofSeconds(4);

  /** Long enough for the lease of a dead gateway to expire, also across a master failover. */
  static final Duration TAKEOVER_WAIT = Duration.ofSeconds(35);

  private final Catalog catalog;
  private final AshlarFileSystem fs;
  private final World world;
  private final String process;
  private final Duration ioTimeout;

  /**
   * @param process describes this process to others while it writes a volume
   * @param ioTimeout how long I/O waits for unavailable servers before it fails
   */
  Attacher(Catalog catalog, String process, Duration ioTimeout) {
    this.catalog = catalog;
    this.process = process;
    this.ioTimeout = ioTimeout;
    fs = catalog.fs;
    world = catalog.world;
  }

  /** Takes the lease of a volume, or fails with LEASE_LOST and the holder's name after a wait. */
  LeasedLog lease(VolumeName name, Duration wait) throws AshlarException {
    Volumes.requireKind(name, false);
    Deadline deadline = new Deadline(world, wait);
    do {
      Optional<LeasedLog> log = tryLease(name);
      if (log.isPresent()) {
        return log.get();
      }
    } while (deadline.pause());
    throw attached(name);
  }

  /** Takes the lease of a volume unless another writer holds it. */
  Optional<LeasedLog> tryLease(VolumeName name) throws AshlarException {
    long inode = catalog.get(name).inode();
    if (fs.leaseHolder(inode).isPresent()) {
      return Optional.empty();
    }
    try {
      return Optional.of(leaseNew(name, inode));
    } catch (AshlarException e) {
      if (e.code() != ErrorCode.LEASE_LOST && e.code() != ErrorCode.NOT_FOUND) {
        throw e;
      }
      return Optional.empty(); // another writer, or a rollback, was faster
    }
  }

  /** Takes the lease of a log that has not been published under {@code name} yet. */
  LeasedLog leaseNew(VolumeName name, long inode) throws AshlarException {
    return LeasedLog.acquire(catalog, name, inode, process);
  }

  /** The error for a volume whose lease another process holds. */
  AshlarException attached(VolumeName name) throws AshlarException {
    return new AshlarException(
        ErrorCode.LEASE_LOST,
        name.title()
            + " is attached by "
            + catalog.writer(catalog.get(name).inode()).orElse("another process")
            + "; disconnect its clients first. If that process has died, try again in 15 seconds");
  }

  /**
   * Opens a leased log for writing. The result owns the log; a failure closes it.
   *
   * @param format the log is empty and gets an empty volume of the largest size
   */
  AttachedVolume serve(VolumeName name, LeasedLog log, LongSupplier memoryBytes, boolean format)
      throws AshlarException {
    try {
      World.Signal batchFull = world.signal();
      VolumeConfig config =
          VolumeConfig.standard(world, reserveBytes(log), memoryBytes, batchFull::raise);
      Volume volume =
          format ? Volume.create(log, Volume.MAX_BYTES, config) : Volume.open(log, config);
      Maintenance maintenance = new Maintenance(catalog, name, log, volume, batchFull);
      maintenance.start();
      return new AttachedVolume(
          volume, world, ioTimeout, log::close, new AttachedVolume.Writing(log, maintenance));
    } catch (AshlarException | RuntimeException e) {
      log.close();
      throw e;
    }
  }

  /** Estimates the reserve: chunk servers keep one block free, and masters about 1 % net. */
  private long reserveBytes(LeasedLog log) throws AshlarException {
    long chunkBytes = Policy.parse(fs.getattr(log.inode()).policy()).chunkBytes();
    return Math.max(chunkBytes, fs.statfs().rawBytes() / 100);
  }
}
