package dev.ashlar.volume.lease;

import dev.ashlar.linux.BootId;
import java.io.IOException;
import java.net.SocketAddress;
import java.net.UnixDomainSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.UUID;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Identifies the socket that this process listens on. Only one process can hold it, so a restarted
 * gateway uses it to recognise the leases of its dead predecessor. Host names and loopback
 * addresses are not unique, so the kernel's boot id is included.
 *
 * @param socket a hash of the boot id and the socket's address, in the form of a UUID; empty if the
 *     endpoint is unknown
 */
public record GatewayEndpoint(String socket) {
  public static final GatewayEndpoint NONE = new GatewayEndpoint("");

  private static final Logger LOG = LoggerFactory.getLogger(GatewayEndpoint.class);
  private static final Pattern FORMAT = Pattern.compile("([^/]+)/(\\d{1,18})/(.*)");
  private static final long PID = ProcessHandle.current().pid();

  /**
   * Distinguishes this process from a predecessor with the same pid, as in a restarted container.
   */
  private static final String INSTANCE = UUID.randomUUID().toString();

  /** The endpoint of an address that this process has bound. */
  public static GatewayEndpoint of(SocketAddress bound) {
    try {
      String scope;
      if (bound instanceof UnixDomainSocketAddress unix) {
        Path path = unix.getPath().toAbsolutePath();
        Object directory =
            Files.readAttributes(path.getParent(), BasicFileAttributes.class).fileKey();
        scope = directory + "/" + path.getFileName();
      } else {
        scope = Files.readSymbolicLink(Path.of("/proc/self/ns/net")) + "/" + bound;
      }
      String place = BootId.readLine() + scope;
      return new GatewayEndpoint(
          UUID.nameUUIDFromBytes(place.getBytes(StandardCharsets.UTF_8)).toString());
    } catch (IOException e) {
      LOG.info("After a crash, this gateway will wait for its leases to expire: {}", e.toString());
      return NONE;
    }
  }

  public boolean isKnown() {
    return !socket.isEmpty();
  }

  /** Identifies this process at this endpoint; empty if the endpoint is unknown. */
  public String detail() {
    return socket.isEmpty() ? "" : socket + "/" + PID + "/" + INSTANCE;
  }

  /**
   * Whether a {@link #detail} is from a process that listened here and has ended. One that is still
   * shutting down, or whose socket file was deleted, keeps its lease.
   */
  public boolean isDeadPredecessor(String detail) {
    Matcher other = FORMAT.matcher(detail);
    if (!other.matches() || !other.group(1).equals(socket) || other.group(3).equals(INSTANCE)) {
      return false;
    }
    long pid = Long.parseLong(other.group(2));
    // A killed process that its parent has not reaped yet has no command.
    return pid == PID || ProcessHandle.of(pid).flatMap(p -> p.info().command()).isEmpty();
  }
}
