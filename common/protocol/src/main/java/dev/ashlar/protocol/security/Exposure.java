package dev.ashlar.protocol.security;

import java.net.InetSocketAddress;
import java.net.SocketAddress;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The warning for servers that are reachable from a network without authentication. */
public final class Exposure {
  private static final Logger LOG = LoggerFactory.getLogger(Exposure.class);

  private Exposure() {}

  /** Logs the warning, unless there are credentials or the address is local to this machine. */
  public static void warnIfOpen(
      String server, SocketAddress address, @Nullable Credentials credentials) {
    if (credentials == null
        && address instanceof InetSocketAddress inet
        && !inet.getAddress().isLoopbackAddress()) {
      LOG.warn(
          "{} listens on {}:{} without credentials: anyone who reaches this port can read and delete data. See docs/operate/SECURITY.md",
          server,
          inet.getHostString(),
          inet.getPort());
    }
  }
}
