package dev.ashlar.cli.gateway;

import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.UsageException;
import dev.ashlar.protocol.security.Exposure;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import org.apache.commons.cli.Option;

/** {@code --insecure}: the consent that a server without credentials listens beyond loopback. */
public final class InsecureOption {
  public static final String NAME = "insecure";

  private InsecureOption() {}

  public static Option option() {
    return CommandOptions.flag(
        NAME,
        "listen beyond loopback without credentials; anyone who reaches the port has full access");
  }

  /**
   * Refuses an address of a server that has neither credentials nor this option.
   *
   * @param flag the option that gave the address
   * @param remedy how to give this server credentials
   */
  public static void requireLoopback(String flag, SocketAddress address, String remedy)
      throws UsageException {
    if (address instanceof InetSocketAddress inet && Exposure.isBeyondLoopback(inet)) {
      throw new UsageException(
          "--%s would listen on %s:%d without credentials, open to anyone who reaches that port: %s, or allow it with --%s"
              .formatted(flag, inet.getHostString(), inet.getPort(), remedy, NAME));
    }
  }
}
