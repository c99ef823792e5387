package dev.ashlar.testing;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.util.Random;
import org.jspecify.annotations.Nullable;

/**
 * Allocates ports for servers that a test restarts. They stay free in between, because they lie
 * below the ephemeral range and each test process has its own range.
 */
public final class Ports {
  private static final int FIRST = 26_000;
  private static final int RANGES = 8;
  private static final int COUNT = 800;
  private static final int CLUSTER_PORTS = 100;

  /** Binding the first port of a range reserves that range until the process ends. */
  private static @Nullable ServerSocket range;

  private static int next = new Random().nextInt(COUNT);

  private Ports() {}

  /** Returns an unused loopback port, a different one on each call. */
  public static synchronized int free() throws IOException {
    ServerSocket reservation = range == null ? claim() : range;
    range = reservation;
    for (int tries = 0; tries < COUNT; tries++) {
      int port = reservation.getLocalPort() + 1 + next++ % (COUNT - 1);
      if (isFree(port)) {
        return port;
      }
    }
    throw new IOException(
        "None of " + COUNT + " ports from " + reservation.getLocalPort() + " on is free");
  }

  /** Returns a value for {@code --port}. Clusters use the ports after it, and S3 the one before. */
  public static int forCluster() throws IOException {
    return consecutive(CLUSTER_PORTS) + 1;
  }

  /** Returns the first of {@code count} consecutive unused ports. */
  static synchronized int consecutive(int count) throws IOException {
    int first = free();
    for (int tries = 0, length = 1; tries < 2 * COUNT; tries++) {
      int port = free();
      length = port == first + length ? length + 1 : 1;
      first = port - length + 1;
      if (length == count) {
        return first;
      }
    }
    throw new IOException("No " + count + " ports in a row are free");
  }

  private static ServerSocket claim() throws IOException {
    for (int i = 0; i < RANGES; i++) {
      ServerSocket socket = new ServerSocket();
      try {
        socket.bind(loopback(FIRST + i * COUNT));
        return socket;
      } catch (IOException e) {
        socket.close(); // another test process has this range
      }
    }
    throw new IOException(RANGES + " test processes have all ports from " + FIRST + " on");
  }

  private static boolean isFree(int port) {
    try (ServerSocket s = new ServerSocket()) {
      s.bind(loopback(port));
      return true;
    } catch (IOException e) {
      return false; // taken: the next may be free
    }
  }

  private static InetSocketAddress loopback(int port) {
    return new InetSocketAddress(InetAddress.getLoopbackAddress(), port);
  }
}
