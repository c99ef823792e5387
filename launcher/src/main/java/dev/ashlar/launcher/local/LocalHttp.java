package dev.ashlar.launcher.local;

import dev.ashlar.cli.FailedException;
import dev.ashlar.host.server.HttpOption;
import dev.ashlar.monitor.cluster.MasterPoll;
import dev.ashlar.protocol.security.Credentials;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** The HTTP addresses of a local cluster's processes; see docs/start/LOCAL-CLUSTER.md. */
public record LocalHttp(ClusterSettings settings) {
  public static final String AUTO = "auto";
  public static final String ANY_PORT = ClusterSettings.HOST + ":0";
  private static final Duration ANSWER_TIMEOUT = Duration.ofSeconds(2);
  private static final int MAX_PORT = 65535;

  /** The value of --http for a cluster in one process. */
  String shared() {
    return of(settings.masterNames().getFirst());
  }

  /** The value of --http for a server that is about to start in its own process. */
  String of(String name) {
    return switch (settings.http()) {
      case HttpOption.OFF -> HttpOption.OFF;
      case AUTO -> automatic(position(name));
      default -> host() + ":" + port(name);
    };
  }

  /** The preferred port lies within the cluster's own range, so no other cluster needs it. */
  private String automatic(int position) {
    if (position >= settings.masters()) {
      return HttpOption.OFF;
    }
    int preferred = settings.raftPort(ClusterSettings.MAX_MASTERS);
    return position == 0 && isAvailable(ClusterSettings.HOST, preferred)
        ? ClusterSettings.HOST + ":" + preferred
        : ANY_PORT;
  }

  /** Fails if these servers cannot have the ports that an explicit address gives them. */
  void requireAvailable(List<String> names) throws FailedException {
    if (settings.http().equals(AUTO) || settings.http().equals(HttpOption.OFF)) {
      return;
    }
    for (String name : settings.processes() ? names : names.subList(0, 1)) {
      if (!isAvailable(host(), port(name))) {
        throw new FailedException(
            "Cannot serve HTTP on "
                + of(name)
                + ": the port is in use, or the address is not this machine's. "
                + (settings.processes()
                    ? "Each process needs one port, from that of --http upwards. "
                    : "")
                + "Choose another --http, or --http auto");
      }
    }
  }

  /** Asks the running masters for the address of a console. */
  Optional<String> console(@Nullable Credentials admin) {
    try (MasterPoll poll = new MasterPoll(admin)) {
      return poll.consoles(settings.masterAddresses(), ANSWER_TIMEOUT).values().stream()
          .findFirst();
    }
  }

  /** Whether the user has named an address for a cluster without credentials. */
  boolean isChosenWithoutCredentials() {
    return !settings.secure() && !List.of(AUTO, HttpOption.OFF).contains(settings.http());
  }

  private int position(String name) {
    int master = settings.masterNames().indexOf(name);
    return master >= 0 ? master : settings.masters() + settings.serverNames().indexOf(name);
  }

  private String host() {
    return settings.http().substring(0, settings.http().lastIndexOf(':'));
  }

  private int port(String name) {
    int first = Integer.parseInt(settings.http().substring(host().length() + 1));
    return first == 0 ? 0 : first + position(name);
  }

  private boolean isAvailable(String host, int port) {
    return port <= MAX_PORT && !settings.ports().contains(port) && FreePorts.isFree(host, port);
  }
}
