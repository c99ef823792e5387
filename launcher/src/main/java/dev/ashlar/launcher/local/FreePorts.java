package dev.ashlar.launcher.local;

import dev.ashlar.cli.FailedException;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.IntStream;

/** Finds unused ports below the kernel's ephemeral range. */
public final class FreePorts {
  private static final int FIRST = 11_000;
  private static final int LAST = 31_000;
  private static final int ATTEMPTS = 200;

  private FreePorts() {}

  /** Returns the first of {@code count} consecutive free ports. */
  public static int base(int count) throws FailedException {
    for (int attempt = 0; attempt < ATTEMPTS; attempt++) {
      int base = ThreadLocalRandom.current().nextInt(FIRST, LAST - count);
      if (IntStream.range(base, base + count)
          .allMatch(port -> isFree(ClusterSettings.HOST, port))) {
        return base;
      }
    }
    throw new FailedException(
        "Cannot find " + count + " consecutive free ports between " + FIRST + " and " + LAST);
  }

  /** Whether a server could listen on this port. */
  static boolean isFree(String host, int port) {
    try (ServerSocket socket = new ServerSocket()) {
      socket.setReuseAddress(true); // like the servers, so that TIME_WAIT is no conflict
      socket.bind(new InetSocketAddress(host, port));
      return true;
    } catch (IOException e) {
      return false;
    }
  }
}
