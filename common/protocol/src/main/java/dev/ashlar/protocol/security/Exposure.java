package dev.ashlar.protocol.security;

import dev.ashlar.linux.LocalFiles;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Recognises servers that are reachable from a network without authentication. */
public final class Exposure {
  private static final Logger LOG = LoggerFactory.getLogger(Exposure.class);
  private static final Pattern LOOPBACK =
      Pattern.compile("(?i)(localhost|127(\\.\\d+){3}|\\[?[0:]*:0*1]?):\\d+");

  /**
   * An empty file in the directory of a master or a disk. Releases before 0.8.0 listened anywhere
   * without consent, and only their servers, which lack this file, may go on doing so.
   */
  public static final String MARKER = "needs-consent";

  private Exposure() {}

  /** Notes that the server of a directory needs credentials or consent beyond loopback. */
  public static void confine(Path directory) throws IOException {
    if (!isConfined(directory)) {
      LocalFiles.syncParent(Files.write(directory.resolve(MARKER), new byte[0]));
    }
  }

  public static boolean isConfined(Path directory) {
    return Files.exists(directory.resolve(MARKER));
  }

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
