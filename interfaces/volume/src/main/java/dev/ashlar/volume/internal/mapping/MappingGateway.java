package dev.ashlar.volume.internal.mapping;

import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.internal.process.JavaCommand;
import dev.ashlar.volume.nbd.OpenExport;
import java.io.BufferedReader;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The private {@code ashlar nbd} process of a mapping. */
final class MappingGateway {
  private static final Logger LOG = LoggerFactory.getLogger(MappingGateway.class);
  private static final JavaCommand.Memory MEMORY = new JavaCommand.Memory(1024, 32, 1024);
  private static final Duration START_TIMEOUT = Duration.ofMinutes(5);
  private static final Duration POLL = Duration.ofMillis(20);

  private final Mapping mapping;
  private final List<String> arguments = new ArrayList<>();
  private volatile String lastLine = "";

  /**
   * @param options for {@code ashlar nbd}
   */
  MappingGateway(Mapping mapping, List<String> options) {
    this.mapping = mapping;
    arguments.addAll(List.of("nbd", "--socket=" + mapping.socket(), "--no-tls"));
    arguments.addAll(options);
  }

  /**
   * Starts a gateway and connects to it. The previous one is killed first: a write that it still
   * held could otherwise be applied after the repeated write and its successors.
   */
  OpenExport restart() throws IOException, InterruptedException {
    Mapping.stop(mapping.gateway(), Duration.ZERO);
    Files.deleteIfExists(mapping.socket());
    Process process =
        new ProcessBuilder(JavaCommand.gateway(MEMORY, arguments))
            .redirectErrorStream(true)
            .start();
    try {
      mapping.gateway().claim(process.pid());
      Thread logger =
          Thread.ofPlatform().daemon().name("gateway-log").start(() -> copyLog(process));
      long deadline = System.nanoTime() + START_TIMEOUT.toNanos();
      while (!process.waitFor(POLL.toMillis(), TimeUnit.MILLISECONDS)) {
        SocketChannel socket;
        try {
          socket = SocketChannel.open(UnixDomainSocketAddress.of(mapping.socket()));
        } catch (IOException e) {
          if (System.nanoTime() - deadline > 0) {
            throw new FailedException(
                "The mapping's gateway did not start within "
                    + START_TIMEOUT.toMinutes()
                    + " minutes",
                e);
          }
          continue;
        }
        return requireIntact(OpenExport.negotiate(socket, mapping.volume()));
      }
      var _ = logger.join(START_TIMEOUT);
      throw new FailedException("The mapping's gateway did not start: " + lastLine);
    } catch (IOException | InterruptedException e) {
      process.destroyForcibly();
      throw e;
    }
  }

  /** After a loss the gateway offers an earlier state, read-only, which the device must not see. */
  private OpenExport requireIntact(OpenExport export) throws IOException {
    if (export.isReadOnly() && !mapping.readOnly()) {
      export.socket().close();
      throw new FailedException(
          "Volume "
              + mapping.volume()
              + " has lost recent writes. Bring back the failed disks, run 'ashlar volume salvage "
              + mapping.volume()
              + "', or map an earlier state with --read-only");
    }
    return export;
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
