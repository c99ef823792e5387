package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Stream;

/** Two S3 gateway processes behind a TCP load balancer, which can kill one in mid-transfer. */
final class GatewayPair implements AutoCloseable {
  private static final int KILL_AFTER_BYTES = 2 << 20;

  private final LocalCluster cluster;
  private final ServerSocket listener = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
  private final int firstPort = LocalCluster.freePorts();
  private final Process[] gateways = new Process[2];
  private final AtomicBoolean armed = new AtomicBoolean();

  GatewayPair(LocalCluster cluster) throws IOException {
    this.cluster = cluster;
    Thread.startVirtualThread(this::accept);
  }

  String address() {
    return "127.0.0.1:" + listener.getLocalPort();
  }

  /** Runs a task, and kills the first gateway that transfers 2 MiB on one of its connections. */
  void killOneDuring(Runnable task) throws IOException {
    for (int i = 0; i < gateways.length; i++) {
      if (gateways[i] == null || !gateways[i].isAlive()) {
        start(i);
      }
    }
    armed.set(true);
    task.run();
    assertEquals(1, Stream.of(gateways).filter(Process::isAlive).count());
  }

  private void start(int number) throws IOException {
    Path log = cluster.dir().resolve("logs/gateway-" + number + ".log");
    gateways[number] =
        new ProcessBuilder(
                Shell.command(
                    "s3",
                    "--cluster",
                    cluster.address(),
                    "--listen",
                    "127.0.0.1:" + (firstPort + number)))
            .redirectErrorStream(true)
            .redirectOutput(log.toFile())
            .start();
    InProcessCluster.await("the gateway listens", () -> Files.readString(log).contains("Serving"));
  }

  private void accept() {
    for (int turn = 0; !listener.isClosed(); turn++) {
      try {
        Socket client = listener.accept();
        int number = gateways[turn % 2].isAlive() ? turn % 2 : (turn + 1) % 2;
        Thread.startVirtualThread(() -> forward(client, number));
      } catch (IOException e) {
        return; // closed
      }
    }
  }

  private void forward(Socket client, int number) {
    try (client;
        Socket server = new Socket(InetAddress.getLoopbackAddress(), firstPort + number)) {
      Thread.startVirtualThread(() -> copy(client, server, number));
      copy(server, client, number);
    } catch (IOException e) {
      // The gateway has just died, and the client retries.
    }
  }

  private void copy(Socket from, Socket to, int number) {
    byte[] buffer = new byte[64 << 10];
    try (to) {
      long total = 0;
      InputStream in = from.getInputStream();
      for (int count = in.read(buffer); count >= 0; count = in.read(buffer)) {
        to.getOutputStream().write(buffer, 0, count);
        total += count;
        if (total > KILL_AFTER_BYTES && armed.compareAndSet(true, false)) {
          gateways[number].destroyForcibly().onExit().join();
          return;
        }
      }
    } catch (IOException e) {
      // One side is gone, and the other has been closed.
    }
  }

  @Override
  public void close() throws IOException {
    listener.close();
    Stream.of(gateways).filter(Objects::nonNull).forEach(p -> p.destroyForcibly().onExit().join());
  }
}
