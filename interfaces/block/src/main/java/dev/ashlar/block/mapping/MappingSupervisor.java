package dev.ashlar.block.mapping;

import dev.ashlar.block.nbd.NbdClient;
import dev.ashlar.block.nbd.OpenExport;
import dev.ashlar.cli.Program;
import dev.ashlar.cli.process.ClientUnits;
import dev.ashlar.mount.block.LocalDevice;
import dev.ashlar.mount.block.LoopDriver;
import dev.ashlar.mount.block.NbdDriver;
import dev.ashlar.mount.linux.MountSet;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.concurrent.Deadline;
import dev.ashlar.protocol.internal.concurrent.WorkerThread;
import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.time.Duration;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Connects a block device to its mapping set's gateway, and again whenever the connection ends. The
 * gateway answers a write only once it is durable, and the device repeats unanswered requests, so a
 * restart of the gateway loses nothing.
 */
final class MappingSupervisor {
  private static final Logger LOG = LoggerFactory.getLogger(MappingSupervisor.class);
  private static final Duration RETRY_DELAY = Duration.ofSeconds(1);

  /** How long the gateway may take to answer the last requests and release the volume. */
  private static final Duration RELEASE_TIMEOUT = Duration.ofSeconds(10);

  /** Leaves time for a flush within the 90 s that systemd allows by default. */
  private static final Duration USERS_TIMEOUT = Duration.ofSeconds(60);

  private final Mapping mapping;
  private final MappingGateway gateway;
  private final Duration ioTimeout;
  private final Runnable onEnd;
  private final NbdClient client;

  /** Held while a connection is in use. */
  private final ReentrantLock serving = new ReentrantLock();

  private volatile @Nullable SocketChannel socket;
  private volatile boolean disconnected;

  /**
   * @param ioTimeout how long I/O waits for a gateway
   * @param onEnd runs once the device is detached, or cannot be served any longer
   */
  MappingSupervisor(Mapping mapping, MappingGateway gateway, Duration ioTimeout, Runnable onEnd) {
    this.mapping = mapping;
    this.gateway = gateway;
    this.ioTimeout = ioTimeout;
    this.onEnd = onEnd;
    client = new NbdClient(ioTimeout);
  }

  /** Creates the device, or begins to reconnect the NBD device of a supervisor that died. */
  void start() throws IOException, InterruptedException {
    OpenExport export = mapping.device().isPresent() ? null : open();
    if (export != null && mapping.driver() == LocalDevice.Driver.NBD) {
      NbdDriver.connect(mapping.label(), export.socket(), export.size(), export.flags(), ioTimeout);
    }
    new WorkerThread("mapping-supervisor").start(() -> supervise(export));
    if (export != null && mapping.driver() == LocalDevice.Driver.LOOP) {
      LoopDriver.attach(
          mapping.label(),
          new GatewayDisk(client),
          export.size(),
          export.isReadOnly(),
          mapping.mountPoint(),
          this::disconnect);
    }
  }

  private OpenExport open() throws IOException, InterruptedException {
    SocketChannel opened = gateway.connect();
    socket = opened;
    if (disconnected) {
      opened.close();
    }
    return OpenExport.negotiate(opened, MappingExports.name(mapping));
  }

  private void supervise(@Nullable OpenExport first) {
    try {
      for (OpenExport export = first != null ? first : reconnect();
          export != null;
          export = reconnect()) {
        serve(export);
      }
      client.giveUp();
      stop();
    } catch (IOException | InterruptedException e) {
      LOG.error("Cannot remove the mapping of {}: {}", mapping.volume(), Program.explain(e));
    } finally {
      onEnd.run();
    }
  }

  private void serve(OpenExport export) {
    serving.lock();
    try (SocketChannel used = export.socket()) {
      switch (mapping.driver()) {
        case NBD -> NbdDriver.awaitHangUp(used);
        case LOOP -> client.serve(export);
      }
    } catch (IOException e) {
      LOG.debug("The connection to the gateway ended: {}", e.getMessage());
    } finally {
      serving.unlock();
    }
  }

  /** Tries until it succeeds, the device is gone, or the volume is no longer this mapping's. */
  private @Nullable OpenExport reconnect() throws IOException, InterruptedException {
    boolean nbd = mapping.driver() == LocalDevice.Driver.NBD;
    if (nbd && !disconnected) {
      startRequestTimeout();
    }
    while (!disconnected && !(nbd && mapping.device().isEmpty())) {
      try {
        OpenExport export = open();
        if (nbd) {
          try (MappingLock _ = MappingLock.of(mapping.directory())) {
            NbdDriver.reconnect(
                mapping.device().orElseThrow(EOFException::new).index(),
                mapping.label(),
                export.socket());
          }
        }
        LOG.warn("{} had lost its gateway, and is connected again", mapping.volume());
        return export;
      } catch (IOException e) {
        closeSocket();
        if (e instanceof AshlarException refusal && refusal.code() == ErrorCode.PERMISSION) {
          abandonDevice(refusal);
          return null;
        }
        mapping.report(new Mapping.Problem("reconnecting", Program.explain(e)));
        LOG.warn("Cannot reconnect {}, will retry: {}", mapping.volume(), Program.explain(e));
        Thread.sleep(RETRY_DELAY);
      }
    }
    return null;
  }

  private void startRequestTimeout() {
    try {
      Optional<LocalDevice> device = mapping.device();
      if (device.isPresent()) {
        NbdDriver.startRequestTimeout(device.get().index(), mapping.label());
      }
    } catch (IOException e) {
      LOG.debug("The device is being detached: {}", e.getMessage());
    }
  }

  /** The kernel has cached content that may be outdated. */
  private void abandonDevice(AshlarException reason) throws IOException {
    client.giveUp();
    try (MappingLock _ = MappingLock.of(mapping.directory())) {
      Optional<LocalDevice> device = mapping.device();
      if (device.isPresent()) {
        mapping.report(new Mapping.Problem("refused", reason.getMessage()));
        LOG.error(
            "{} of {} now fails all I/O: {}",
            device.get().path(),
            mapping.volume(),
            reason.getMessage());
        mapping.detach(device.get());
      }
    }
  }

  /** Lets the gateway release the volume, and fails all further I/O. */
  void disconnect() {
    disconnected = true;
    client.giveUp();
    SocketChannel current = socket;
    try {
      if (current != null) {
        current.shutdownOutput();
      }
      if (serving.tryLock(RELEASE_TIMEOUT.toNanos(), TimeUnit.NANOSECONDS)) {
        serving.unlock();
      }
    } catch (IOException e) {
      LOG.debug("The connection has ended already: {}", e.getMessage());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      closeSocket();
    }
  }

  /** The kernel's NBD driver has a descriptor of its own, which only a shutdown ends. */
  private void closeSocket() {
    try (SocketChannel current = socket) {
      if (current != null) {
        current.shutdownInput();
      }
    } catch (IOException e) {
      LOG.debug("The connection has ended already: {}", e.getMessage());
    }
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

  /** Removes the mapping unless its device is in use, or it has been removed already. */
  private void stop() throws IOException, InterruptedException {
    try (MappingLock _ = MappingLock.of(mapping.directory())) {
      if (!mapping.isCurrent()) {
        return;
      }
      Optional<LocalDevice> device = mapping.device();
      Optional<String> usage = device.isEmpty() ? Optional.empty() : device.get().usage();
      if (usage.isEmpty()) {
        mapping.remove(true);
      } else {
        LOG.warn("Stopping although the device of {} is {}", mapping.volume(), usage.get());
        mapping.supervisor().release();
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
