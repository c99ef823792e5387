package dev.ashlar.volume.attachment;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.concurrent.Retry;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.engine.Volume;
import dev.ashlar.volume.engine.VolumeConfig;
import dev.ashlar.volume.lease.LeaseAcquirer;
import dev.ashlar.volume.lease.LeasedLog;
import dev.ashlar.volume.lease.WriterRole;
import java.time.Duration;
import java.util.function.LongSupplier;

/**
 * Attaches volumes for writing: it opens a leased log as a block device, and starts the threads
 * that write and clean the log. The attached volume owns the log, and a failure closes the log.
 * Thread-safe.
 *
 * @param leases acquires the logs
 * @param ioTimeout how long I/O waits for unavailable servers before it fails
 */
public record Attacher(LeaseAcquirer leases, Duration ioTimeout) {
  @FunctionalInterface
  private interface Opener {
    Volume open(VolumeConfig config) throws AshlarException;
  }

  public Catalog catalog() {
    return leases.catalog();
  }

  public WriterRole writer() {
    return leases.writer();
  }

  /** The same attacher for another role of this process. */
  public Attacher as(WriterRole other) {
    return new Attacher(new LeaseAcquirer(catalog(), other), ioTimeout);
  }

  public Retry retry() {
    return new Retry(catalog().world, ioTimeout);
  }

  public AttachedVolume attach(VolumeRef name, LeasedLog log) throws AshlarException {
    return attach(name, log, () -> VolumeConfig.DEFAULT_MEMORY_BYTES);
  }

  public AttachedVolume attach(VolumeRef name, LeasedLog log, LongSupplier memoryBytes)
      throws AshlarException {
    return start(name, log, memoryBytes, config -> Volume.open(log, config));
  }

  /** Formats an empty log as a volume of the largest size. The caller then sets the real size. */
  public AttachedVolume attachEmpty(VolumeRef name, LeasedLog log) throws AshlarException {
    return start(
        name,
        log,
        () -> VolumeConfig.DEFAULT_MEMORY_BYTES,
        config -> Volume.create(log, Volume.MAX_BYTES, config));
  }

  private AttachedVolume start(
      VolumeRef name, LeasedLog log, LongSupplier memoryBytes, Opener opener)
      throws AshlarException {
    Catalog catalog = catalog();
    try {
      World.Signal batchFull = catalog.world.signal();
      Policy policy = Policy.parse(catalog.fs.getattr(log.inode()).policy());
      long reserveBytes = catalog.gauge.reserveBytes(policy);
      Volume volume =
          opener.open(
              VolumeConfig.standard(catalog.world, reserveBytes, memoryBytes, batchFull::raise));
      CleanerReport report = new CleanerReport(catalog, writer().process(), name);
      Maintenance maintenance =
          new Maintenance(catalog, name, policy, log, volume, batchFull, report);
      maintenance.start();
      AttachedVolume.Writing writing = new AttachedVolume.Writing(log, maintenance);
      return new AttachedVolume(volume, catalog.world, ioTimeout, log::close, writing);
    } catch (AshlarException | RuntimeException e) {
      log.close();
      throw e;
    }
  }
}
