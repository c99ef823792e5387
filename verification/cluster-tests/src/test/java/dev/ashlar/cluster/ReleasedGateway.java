package dev.ashlar.cluster;

import dev.ashlar.volume.nbd.NbdClient;
import dev.ashlar.volume.nbd.OpenExport;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;

/** An NBD gateway of an earlier release, on a Unix socket. */
final class ReleasedGateway implements AutoCloseable {
  private final Path socket;
  private final Path log;
  private final Process process;

  /** A client's connection to one export. */
  record Connection(SocketChannel socket, NbdClient client) implements AutoCloseable {
    @Override
    public void close() throws IOException {
      socket.close();
    }
  }

  ReleasedGateway(String release, String cluster, Path dir) throws IOException {
    socket = dir.resolve("nbd");
    log = dir.resolve("nbd.log");
    process =
        Releases.start(
            release, log, "nbd", "--cluster=" + cluster, "--socket=" + socket, "--io-timeout=5s");
  }

  /** Fails with the gateway's reason if it refuses the export. */
  Connection open(String name) throws IOException {
    InProcessCluster.await("the gateway", () -> Files.readString(log).contains("Serving "));
    SocketChannel channel = SocketChannel.open(UnixDomainSocketAddress.of(socket));
    OpenExport export;
    try {
      export = OpenExport.negotiate(channel, name);
    } catch (IOException e) {
      channel.close();
      throw e;
    }
    NbdClient client = new NbdClient(Duration.ofSeconds(30));
    Thread.ofPlatform()
        .daemon()
        .start(() -> {
          try {
            client.serve(export);
          } catch (IOException _) {
            client.giveUp(); // the next request reports it
          }
        });
    return new Connection(channel, client);
  }

  @Override
  public void close() {
    process.destroyForcibly().onExit().join();
  }
}
