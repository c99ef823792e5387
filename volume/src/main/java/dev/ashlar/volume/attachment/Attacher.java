package dev.ashlar.volume.attachment;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.concurrent.Retry;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.engine.Volume;
import dev.ashlar.volume.engine.VolumeConfig;
import dev.ashlar.volume.lease.GatewayEndpoint;
import dev.ashlar.volume.lease.Holder;
import dev.ashlar.volume.lease.LeasedLog;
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
public record Attacher(Leases leases, Duration ioTimeout) {
  @FunctionalInterface
  private interface Opener {
    Volume open(VolumeConfig config) throws AshlarException;
  }

  public Catalog catalog() {
    return leases.catalog();
  }

  public Holder holder() {
    return leases.holder();
  }

  /** The same attacher for a gateway that has bound a socket. */
  public Attacher listeningAt(GatewayEndpoint endpoint) {
    return new Attacher(new Leases(new Holder(catalog(), holder().process(), endpoint)), ioTimeout);
  }

  public Retry retry() {
    return new Retry(catalog().world, ioTimeout);
  }

  public AttachedVolume attach(VolumeRef name, LeasedLog log) throws AshlarException {
    return attach(name, log, () -> VolumeConfig.DEFAULT_MEMORY_BYTES);
  }

  public AttachedVolume attach(VolumeRef name, LeasedLog log, LongSupplier memoryBytes)
      throws AshlarException {
    return start(
        name,
        log,
        memoryBytes,
        config -> {
          log.formatIfEmpty();
          return Volume.open(log, config);
        });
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
      CleanerReport report = new CleanerReport(catalog, holder().process(), name);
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
