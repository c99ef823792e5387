package dev.ashlar.host.server;

import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.ProgramInfo;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.config.Addresses;
import dev.ashlar.cli.config.Setting;
import dev.ashlar.cli.gateway.GatewayMonitor;
import dev.ashlar.monitor.HttpSettings;
import dev.ashlar.monitor.Monitor;
import dev.ashlar.protocol.security.Credentials;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.apache.commons.cli.Options;
import org.jspecify.annotations.Nullable;

/** {@code --http} and {@code --http-names}, and the endpoint that they ask for. */
public final class HttpOption implements GatewayMonitor.Factory {
  public static final HttpOption INSTANCE = new HttpOption();
  public static final String NAME = "http";
  public static final String OFF = "off";
  public static final String LOOPBACK = "127.0.0.1";
  public static final int MASTER_PORT = 7429;
  public static final int CHUNK_SERVER_PORT = 7439;
  static final int GATEWAY_PORT = 7449;
  static final String NAMES = "http-names";

  /** Starts a server and adds it to the monitor, if there is one. */
  interface Start {
    AutoCloseable start(@Nullable Monitor monitor) throws IOException;
  }

  private HttpOption() {}

  @Override
  public Options options() {
    return new Options()
        .addOption(
            CommandOptions.value(
                NAME,
                "HOST:PORT",
                "serve /metrics, /healthz and /readyz; a master also serves the console (default off)"))
        .addOption(
            CommandOptions.value(
                NAMES, "NAME,...", "further host names under which --http is reached"));
  }

  @Override
  public void check(Invocation in) throws UsageException {
    var _ = read(in);
  }

  @Override
  public @Nullable Monitor open(Invocation in, @Nullable Credentials credentials, int gateways)
      throws UsageException, FailedException {
    return open(read(in), credentials, gateways);
  }

  private static @Nullable HttpSettings read(Invocation in) throws UsageException {
    List<Setting> names =
        Stream.of(in.text(NAMES, "").split(",", -1))
            .filter(name -> !name.isBlank())
            .map(name -> flag(NAMES, name))
            .toList();
    return parse(flag(NAME, in.text(NAME, OFF)), GATEWAY_PORT, names, "localhost");
  }

  /** For a local cluster. Null if HTTP is off. */
  public static @Nullable HttpSettings parse(String address) throws UsageException {
    return parse(flag(NAME, address), MASTER_PORT, List.of(), LOOPBACK);
  }

  static @Nullable HttpSettings parse(
      @Nullable Setting address, int defaultPort, List<Setting> aliases, String ownHost)
      throws UsageException {
    if (address == null || address.text().equalsIgnoreCase(OFF)) {
      return null;
    }
    InetSocketAddress bind = Addresses.resolve(address, defaultPort);
    List<String> names = new ArrayList<>();
    if (!bind.getAddress().isAnyLocalAddress()) {
      names.add(host(Addresses.hostPort(address, defaultPort)));
    }
    for (Setting alias : aliases) {
      names.add(host(Addresses.hostPort(alias, defaultPort)));
    }
    names.add(ownHost);
    return new HttpSettings(bind, names);
  }

  private static Setting flag(String name, String text) {
    return Setting.flag("--" + name, text.strip());
  }

  static String host(String address) {
    return address.substring(0, address.lastIndexOf(':'));
  }

  /** Opens the endpoint for this many servers. Null if HTTP is off. */
  public static @Nullable Monitor open(
      @Nullable HttpSettings settings, @Nullable Credentials credentials, int servers)
      throws FailedException {
    if (settings == null) {
      return null;
    }
    try {
      return new Monitor(settings, credentials, ProgramInfo.VERSION, servers);
    } catch (IOException e) {
      InetSocketAddress address = settings.address();
      throw new FailedException(
          "Cannot serve HTTP on %s:%s (%s): choose another --http"
              .formatted(address.getHostString(), address.getPort(), e.getMessage()),
          e);
    }
  }

  /** Opens the endpoint, then starts one server. Closing the result stops both. */
  static AutoCloseable serve(
      @Nullable HttpSettings settings, @Nullable Credentials credentials, Start start)
      throws IOException {
    Monitor monitor = open(settings, credentials, 1);
    if (monitor == null) {
      return start.start(null);
    }
    try {
      AutoCloseable server = start.start(monitor);
      return () -> {
        try (server) {
          monitor.close();
        }
      };
    } catch (IOException | RuntimeException e) {
      monitor.close();
      throw e;
    }
  }
}
