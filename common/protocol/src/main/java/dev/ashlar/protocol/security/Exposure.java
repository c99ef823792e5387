package dev.ashlar.protocol.security;

import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Recognises servers that are reachable from a network without authentication. */
public final class Exposure {
  private static final Logger LOG = LoggerFactory.getLogger(Exposure.class);
  private static final Pattern LOOPBACK =
      Pattern.compile("(?i)(localhost|127(\\.\\d+){3}|\\[?[0:]*:0*1]?):\\d+");

  private Exposure() {}

  /** Judges HOST:PORT by its text, and so never waits for a name service. */
  public static boolean isLoopback(String address) {
    return LOOPBACK.matcher(address).matches();
  }

  /** False for a Unix socket, and for a name that is not resolved. */
  public static boolean isBeyondLoopback(SocketAddress address) {
    return address instanceof InetSocketAddress inet
        && !inet.isUnresolved()
        && !inet.getAddress().isLoopbackAddress();
  }

  /** Logs the warning, unless there are credentials or the address is local to this machine. */
  public static void warnIfOpen(
      String server, SocketAddress address, @Nullable Credentials credentials) {
    if (credentials == null
        && address instanceof InetSocketAddress inet
        && isBeyondLoopback(inet)) {
      LOG.warn(
          "{} listens on {}:{} without credentials: anyone who reaches this port can read and delete data. See docs/operate/SECURITY.md",
          server,
          inet.getHostString(),
          inet.getPort());
    }
  }
}
