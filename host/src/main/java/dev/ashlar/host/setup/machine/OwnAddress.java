package dev.ashlar.host.setup.machine;

import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.config.Addresses;
import dev.ashlar.cli.config.Setting;
import java.io.IOException;
import java.net.BindException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.NetworkInterface;
import java.net.ServerSocket;
import java.net.SocketException;
import java.nio.channels.DatagramChannel;
import java.util.List;

/** Finds and checks the address at which the other hosts reach this one. */
public final class OwnAddress {
  /** An address for documentation, which selects the default route. Nothing is sent to it. */
  private static final String ANYWHERE = "192.0.2.1:9";

  private OwnAddress() {}

  /** The source address of the route to a master or else to the world, or this host's only one. */
  public static String detect(List<String> masters) throws UsageException, IOException {
    Setting target = Setting.flag("A master", masters.isEmpty() ? ANYWHERE : masters.getFirst());
    try (DatagramChannel channel = DatagramChannel.open()) {
      channel.connect(Addresses.resolve(target, Host.MASTER_PORT));
      return text(((InetSocketAddress) channel.getLocalAddress()).getAddress());
    } catch (SocketException noRoute) {
      List<String> all =
          NetworkInterface.networkInterfaces()
              .flatMap(NetworkInterface::inetAddresses)
              .filter(address -> !address.isLoopbackAddress() && !address.isLinkLocalAddress())
              .map(OwnAddress::text)
              .toList();
      if (all.size() != 1) {
        throw new UsageException(
            "Choose this host's address with --address; it has "
                + (all.isEmpty() ? "none" : String.join(", ", all)),
            noRoute);
      }
      return all.getFirst();
    }
  }

  private static String text(InetAddress address) {
    return bracketed(address.getHostAddress().replaceFirst("%.*", ""));
  }

  /** Puts an IPv6 address into brackets, so that a port can follow. */
  public static String bracketed(String host) {
    return host.matches("[^\\[].*:.*:.*") ? "[" + host + "]" : host;
  }

  /** Whether a network interface of this host has the address of a master. */
  public static boolean isLocal(String master) throws UsageException, IOException {
    Setting setting = Setting.flag("The master's address", master);
    return NetworkInterface.getByInetAddress(
            Addresses.resolve(setting, Host.MASTER_PORT).getAddress())
        != null;
  }

  /** Fails unless other hosts could reach a server at this address, and its port is free. */
  static void requireFree(String host, int port) throws UsageException, IOException {
    InetSocketAddress address =
        Addresses.resolve(Setting.flag("--address", host + ":" + port), port);
    if (address.getAddress().isLoopbackAddress() || address.getAddress().isAnyLocalAddress()) {
      throw new UsageException(
          "Other hosts cannot reach "
              + host
              + ", which is "
              + address.getAddress().getHostAddress()
              + ": give --address the address of a network interface");
    }
    if (NetworkInterface.getByInetAddress(address.getAddress()) == null) {
      throw new UsageException(host + " is no address of this host: see 'ip address'");
    }
    try (ServerSocket socket = new ServerSocket()) {
      socket.bind(address);
    } catch (BindException e) {
      throw new FailedException(
          "Cannot listen on %s:%d (%s): stop the program that uses the port, or choose another --address"
              .formatted(host, port, e.getMessage()),
          e);
    }
  }
}
