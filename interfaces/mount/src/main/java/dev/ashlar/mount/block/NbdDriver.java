package dev.ashlar.mount.block;

import dev.ashlar.linux.Errno;
import dev.ashlar.linux.Libc;
import dev.ashlar.linux.Programs;
import java.io.IOException;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Scanner;

/**
 * The kernel's NBD client, configured through netlink (linux/nbd-netlink.h). It takes over sockets
 * that have finished the handshake. When a socket dies, the device waits for another one and sends
 * the unanswered requests again.
 *
 * <p>The kernel looks at each unanswered request every 30 s. What it does then depends on whether
 * the device has a request timeout:
 *
 * <ul>
 *   <li>With one, it drops the socket and queues the request for the next one. The request fails if
 *       no socket comes within the I/O timeout.
 *   <li>Without one, it repeats the request only if the socket has been replaced.
 * </ul>
 *
 * <p>So a device has a request timeout only while its socket is dead. Otherwise the server decides
 * when a request fails, and a slow request disturbs no other.
 */
public final class NbdDriver {
  private static final Duration REQUEST_TIMEOUT = Duration.ofSeconds(30);
  private static final long NO_TIMEOUT = 0;

  private static final Duration MODPROBE_TIMEOUT = Duration.ofSeconds(30);
  private static final String FAMILY = "nbd";

  private static final int CMD_CONNECT = 1;
  private static final int CMD_DISCONNECT = 2;
  private static final int CMD_RECONFIGURE = 3;
  private static final int ATTR_INDEX = 1;
  private static final int ATTR_SIZE_BYTES = 2;
  private static final int ATTR_BLOCK_SIZE_BYTES = 3;
  private static final int ATTR_TIMEOUT = 4;
  private static final int ATTR_SERVER_FLAGS = 5;
  private static final int ATTR_CLIENT_FLAGS = 6;
  private static final int ATTR_SOCKETS = 7;
  private static final int ATTR_DEAD_CONN_TIMEOUT = 8;
  private static final int ATTR_BACKEND_IDENTIFIER = 10;
  private static final long CFLAG_DISCONNECT_ON_CLOSE = 2;
  private static final int SOCK_ITEM = 1;
  private static final int SOCK_FD = 1;

  private NbdDriver() {}

  /** Loads the driver if necessary. Devices have had backend identifiers since Linux 5.14. */
  public static boolean isAvailable() {
    Scanner version = new Scanner(System.getProperty("os.version")).useDelimiter("\\D+");
    if (version.nextInt() * 1000 + version.nextInt() < 5014) {
      return false;
    }
    try {
      if (!Files.exists(Path.of("/sys/module", FAMILY))) {
        var _ = Programs.run(List.of("modprobe", "-q", FAMILY), MODPROBE_TIMEOUT);
      }
      var _ = Netlink.family(FAMILY); // before Linux 6.4, absent in other network namespaces
      return true;
    } catch (IOException | Errno e) {
      return false;
    }
  }

  /**
   * Creates a device.
   *
   * @param flags the export's transmission flags
   * @param ioTimeout how long I/O waits for a new socket before it fails
   */
  public static void connect(
      String label, SocketChannel socket, long size, int flags, Duration ioTimeout)
      throws IOException {
    try {
      var _ =
          withSocket(CMD_CONNECT, label, socket)
              .putLong(ATTR_SIZE_BYTES, size)
              .putLong(ATTR_BLOCK_SIZE_BYTES, LocalDevice.SECTOR_BYTES)
              .putLong(ATTR_SERVER_FLAGS, flags)
              .putLong(ATTR_DEAD_CONN_TIMEOUT, ioTimeout.toSeconds())
              .query(ATTR_INDEX)
              .getInt();
    } catch (Errno e) {
      throw new IOException(
          "The NBD driver refused a new device ("
              + e.getMessage()
              + "); see dmesg, or add --driver loop",
          e);
    }
  }

  /** Replaces the dead socket of a device. The kernel checks the label. */
  public static void reconnect(int index, String label, SocketChannel socket) throws IOException {
    try {
      withSocket(CMD_RECONFIGURE, label, socket).putInt(ATTR_INDEX, index).send();
    } catch (Errno e) {
      throw new IOException(
          "Cannot reconnect /dev/nbd" + index + " (" + e.getMessage() + "); see dmesg", e);
    }
  }

  /**
   * Lets the requests of a dead socket fail after the I/O timeout, unless the device reconnects.
   */
  public static void startRequestTimeout(int index, String label) throws IOException {
    try {
      new Netlink(Netlink.family(FAMILY), CMD_RECONFIGURE)
          .put(ATTR_BACKEND_IDENTIFIER, label)
          .putInt(ATTR_INDEX, index)
          .putLong(ATTR_TIMEOUT, REQUEST_TIMEOUT.toSeconds())
          .send();
    } catch (Errno e) {
      throw new IOException(
          "Cannot set the timeout of /dev/nbd" + index + ": " + e.getMessage(), e);
    }
  }

  /** Waits until the server or the kernel has given up a socket. */
  public static void awaitHangUp(SocketChannel socket) throws IOException {
    Libc.awaitHangUp(descriptor(socket));
  }

  static void grow(int index, String label, long size) {
    new Netlink(Netlink.family(FAMILY), CMD_RECONFIGURE)
        .put(ATTR_BACKEND_IDENTIFIER, label)
        .putInt(ATTR_INDEX, index)
        .putLong(ATTR_SIZE_BYTES, size)
        .send();
  }

  /** Sets whether the kernel disconnects the device when its last user closes it. */
  static void setDisconnectOnClose(int index, String label, boolean enabled) {
    new Netlink(Netlink.family(FAMILY), CMD_RECONFIGURE)
        .put(ATTR_BACKEND_IDENTIFIER, label)
        .putInt(ATTR_INDEX, index)
        .putLong(ATTR_CLIENT_FLAGS, enabled ? CFLAG_DISCONNECT_ON_CLOSE : 0)
        .send();
  }

  static void disconnect(int index) {
    new Netlink(Netlink.family(FAMILY), CMD_DISCONNECT).putInt(ATTR_INDEX, index).send();
  }

  private static Netlink withSocket(int command, String label, SocketChannel socket)
      throws IOException {
    return new Netlink(Netlink.family(FAMILY), command)
        .put(ATTR_BACKEND_IDENTIFIER, label)
        .putLong(ATTR_TIMEOUT, NO_TIMEOUT)
        .nest(ATTR_SOCKETS, 12)
        .nest(SOCK_ITEM, 8)
        .putInt(SOCK_FD, descriptor(socket));
  }

  /** Every JVM of this program opens sun.nio.ch. */
  private static int descriptor(SocketChannel socket) throws IOException {
    try {
      return (int) Class.forName("sun.nio.ch.SelChImpl").getMethod("getFDVal").invoke(socket);
    } catch (ReflectiveOperationException e) {
      throw new IOException("This JDK hides the descriptors of sockets; add --driver loop", e);
    }
  }
}
