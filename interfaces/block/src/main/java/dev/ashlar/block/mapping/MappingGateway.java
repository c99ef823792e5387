package dev.ashlar.block.mapping;

import dev.ashlar.cli.FailedException;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.concurrent.Deadline;
import dev.ashlar.protocol.internal.concurrent.WorkerThread;
import java.io.BufferedReader;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.TimeoutException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Keeps the gateway process of a mapping set running. Thread-safe. */
final class MappingGateway {
  private static final Logger LOG = LoggerFactory.getLogger(MappingGateway.class);
  private static final Duration START_TIMEOUT = Duration.ofMinutes(5);
  private static final Duration POLL = Duration.ofMillis(20);
  private static final Duration CHECK_INTERVAL = Duration.ofSeconds(10);
  private static final Duration GREETING_TIMEOUT = Duration.ofMinutes(1);

  private final MappingSet set;
  private final MappingSettings settings;
  private boolean started;
  private volatile String lastLine = "";

  MappingGateway(MappingSet set, MappingSettings settings) {
    this.set = set;
    this.settings = settings;
  }

  /** Connects to the gateway, which is started if necessary. */
  synchronized SocketChannel connect() throws IOException, InterruptedException {
    Optional<SocketChannel> socket = started ? tryConnect() : Optional.empty();
    return socket.isPresent() ? socket.get() : restart();
  }

  private Optional<SocketChannel> tryConnect() {
    try {
      return Optional.of(SocketChannel.open(set.gatewaySocket()));
    } catch (IOException e) {
      return Optional.empty();
    }
  }

  /**
   * The previous gateway is killed first: a write that it still held could otherwise be applied
   * after the repeated write and its successors.
   */
  private SocketChannel restart() throws IOException, InterruptedException {
    MappingSet.stop(set.gateway(), Duration.ZERO);
    Files.deleteIfExists(set.gatewaySocket().getPath());
    var _ = IoFlusher.mark(); // not all threads of a command in the foreground have it
    Process process =
        new ProcessBuilder(ProcessCommands.gateway(set, settings))
            .redirectErrorStream(true)
            .start();
    try {
      set.gateway().claim(process.pid());
      WorkerThread logger = new WorkerThread("gateway-log").start(() -> copyLog(process));
      Deadline deadline = new Deadline(RealWorld.INSTANCE, START_TIMEOUT);
      while (!process.waitFor(POLL)) {
        Optional<SocketChannel> socket = tryConnect();
        if (socket.isPresent()) {
          started = true;
          new WorkerThread("gateway-watch").start(() -> killIfFrozen(process));
          return socket.get();
        }
        if (deadline.expired()) {
          throw new FailedException(
              "The mapping's gateway did not start within "
                  + START_TIMEOUT.toMinutes()
                  + " minutes");
        }
      }
      var _ = logger.join(START_TIMEOUT);
      throw new FailedException("The mapping's gateway did not start: " + lastLine);
    } catch (IOException | InterruptedException e) {
      process.destroyForcibly();
      throw e;
    }
  }

  /** I/O may wait for the cluster without a limit, so its delay says nothing about the gateway. */
  private void killIfFrozen(Process process) throws InterruptedException {
    while (!process.waitFor(CHECK_INTERVAL)) {
      try (SocketChannel socket = SocketChannel.open(set.gatewaySocket())) {
        MappingSet.within(GREETING_TIMEOUT, () -> socket.read(ByteBuffer.allocate(1)));
      } catch (TimeoutException e) {
        LOG.warn("Killing gateway {}, which does not answer", process.pid());
        process.destroyForcibly();
      } catch (IOException e) {
        LOG.debug("The gateway is stopping: {}", e.getMessage());
      }
    }
  }

  private void copyLog(Process process) {
    try (BufferedReader output = process.inputReader(StandardCharsets.UTF_8)) {
      for (String line = output.readLine(); line != null; line = output.readLine()) {
        LOG.info("Gateway {}: {}", process.pid(), line);
        lastLine = line;
      }
    } catch (IOException e) {
      LOG.debug("The gateway's output ended: {}", e.getMessage());
    }
  }
}
