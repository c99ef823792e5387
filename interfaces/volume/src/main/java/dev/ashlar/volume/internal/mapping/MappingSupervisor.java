package dev.ashlar.volume.internal.mapping;

import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Program;
import dev.ashlar.cli.internal.process.ClientUnits;
import dev.ashlar.mount.block.LocalDevice;
import dev.ashlar.mount.block.LoopDriver;
import dev.ashlar.mount.block.NbdDriver;
import dev.ashlar.mount.linux.MountSet;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.Calls;
import dev.ashlar.protocol.internal.Deadline;
import dev.ashlar.volume.nbd.NbdClient;
import dev.ashlar.volume.nbd.OpenExport;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Connects a block device to a gateway, and replaces the gateway whenever the connection ends. The
 * gateway answers a write only once it is durable, and the device repeats unanswered requests, so a
 * restart loses nothing.
 */
final class MappingSupervisor {
  private static final Logger LOG = LoggerFactory.getLogger(MappingSupervisor.class);
  private static final Duration RETRY_DELAY = Duration.ofSeconds(2);

  /** Leaves time for a flush within the 90 s that systemd allows by default. */
  private static final Duration USERS_TIMEOUT = Duration.ofSeconds(60);

  private final Mapping mapping;
  private final MappingGateway gateway;
  private final Calls.Call<String, IOException> identity;
  private final Duration ioTimeout;
  private final NbdClient client;
  private final CountDownLatch ended = new CountDownLatch(1);

  /**
   * @param ioTimeout how long I/O waits for a gateway
   */
  MappingSupervisor(
      Mapping mapping,
      MappingGateway gateway,
      Calls.Call<String, IOException> identity,
      Duration ioTimeout) {
    this.mapping = mapping;
    this.gateway = gateway;
    this.identity = identity;
    this.ioTimeout = ioTimeout;
    client = new NbdClient(ioTimeout);
  }

  /** Creates the device, or reconnects the NBD device of a supervisor that died. Needs the lock. */
  LocalDevice start(LocalDevice.Driver driver) throws IOException, InterruptedException {
    OpenExport export = gateway.restart();
    Optional<LocalDevice> existing = mapping.device();
    if (existing.isPresent()) {
      NbdDriver.reconnect(existing.get(), mapping.label(), export.socket());
    } else if (driver == LocalDevice.Driver.NBD) {
      var _ =
          NbdDriver.connect(
              mapping.label(), export.socket(), export.size(), export.flags(), ioTimeout);
    }
    Thread.ofPlatform().daemon().name("mapping-supervisor").start(() -> supervise(driver, export));
    if (driver == LocalDevice.Driver.LOOP) {
      LoopDriver.attach(
          mapping.label(),
          new GatewayDisk(client),
          export.size(),
          export.isReadOnly(),
          mapping.mountPoint(),
          ended::countDown);
    }
    return mapping
        .device()
        .orElseThrow(
            () -> new FailedException("The new device is not listed in /sys/block; mount /sys"));
  }

  /** Waits until the device has been detached, or cannot be served any longer. */
  void awaitEnd() throws InterruptedException {
    ended.await();
  }

  private void supervise(LocalDevice.Driver driver, OpenExport first) {
    try {
      for (Optional<OpenExport> export = Optional.of(first);
          export.isPresent();
          export = reconnect()) {
        try (var socket = export.get().socket()) {
          switch (driver) {
            case NBD -> NbdDriver.awaitHangUp(socket);
            case LOOP -> client.serve(export.get());
          }
        } catch (IOException e) {
          LOG.debug("The connection to the gateway ended: {}", e.getMessage());
        }
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      ended.countDown();
    }
  }

  /** Tries until it succeeds, the device is gone, or the volume is no longer this mapping's. */
  private Optional<OpenExport> reconnect() throws InterruptedException {
    while (true) {
      try {
        boolean sameVolume = hasSameVolume(); // waits for the cluster without the lock
        try (Mapping.Lock _ = Mapping.lock(mapping.directory())) {
          Optional<LocalDevice> device = mapping.device();
          if (device.isPresent() && sameVolume) {
            return Optional.of(reconnect(device.get()));
          }
          if (device.isPresent()) { // the kernel has cached content that may be outdated
            LOG.error(
                "{} was written elsewhere, detached by force, replaced or removed; {} now fails all I/O",
                mapping.volume(),
                device.get().path());
            client.giveUp();
            device.get().detach();
            Mapping.stop(mapping.gateway(), Duration.ZERO);
          }
          return Optional.empty();
        }
      } catch (IOException e) {
        LOG.warn("Cannot reconnect {}, will retry: {}", mapping.volume(), Program.explain(e));
        Thread.sleep(RETRY_DELAY);
      }
    }
  }

  private OpenExport reconnect(LocalDevice device) throws IOException, InterruptedException {
    LOG.warn("{} lost its gateway; starting another", device.path());
    OpenExport export = gateway.restart();
    if (device.driver() == LocalDevice.Driver.NBD) {
      try {
        NbdDriver.reconnect(device, mapping.label(), export.socket());
      } catch (IOException e) {
        export.socket().close();
        throw e;
      }
    }
    LOG.info("{} is connected again", device.path());
    return export;
  }

  private boolean hasSameVolume() throws IOException {
    return Calls.orElse(() -> mapping.continuesAs(identity.run()), false, ErrorCode.NOT_FOUND);
  }

  /**
   * Handles SIGTERM, which reaches a mapping with users if it runs in a unit of its caller's. The
   * flush must not hold the lock: the gateway may have got the signal too, and need a restart.
   */
  void terminate() throws IOException, InterruptedException {
    try {
      Optional<LocalDevice> device = mapping.device();
      if (device.isPresent() && device.get().usage().isPresent()) {
        MountSet mounts = new MountSet(device.get().withDependents(), Set.of());
        if (ClientUnits.isShuttingDown()) {
          var _ =
              Deadline.await(
                  USERS_TIMEOUT, () -> mounts.users().isEmpty() && mounts.unmount().isEmpty());
        }
        mounts.sync();
      }
    } finally {
      stop();
    }
  }

  /** Removes the mapping unless its device is in use. The process ends after this call. */
  void stop() throws IOException, InterruptedException {
    try (Mapping.Lock _ = Mapping.lock(mapping.directory())) {
      Optional<LocalDevice> device = mapping.device();
      Optional<String> usage = device.isEmpty() ? Optional.empty() : device.get().usage();
      if (usage.isPresent()) {
        LOG.warn("Stopping although the device of {} is {}", mapping.volume(), usage.get());
      } else if (mapping.supervisor().process().equals(Optional.of(ProcessHandle.current()))) {
        mapping.remove(true);
      }
    }
  }

  private record GatewayDisk(NbdClient client) implements LoopDriver.Disk {
    @Override
    public void read(long offset, ByteBuffer target) throws IOException {
      client.read(offset, target);
    }

    @Override
    public void write(long offset, ByteBuffer source) throws IOException {
      client.write(offset, source);
    }

    @Override
    public void discard(long offset, long length) throws IOException {
      client.trim(offset, length);
    }

    @Override
    public void flush() throws IOException {
      client.flush();
    }
  }
}
