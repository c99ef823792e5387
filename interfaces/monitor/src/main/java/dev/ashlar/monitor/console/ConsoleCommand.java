package dev.ashlar.monitor.console;

import dev.ashlar.cli.ClusterOptions;
import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.DescribedCommand;
import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Json;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.monitor.cluster.MasterPoll;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.text.ShellWords;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.security.Credentials;
import dev.ashlar.protocol.security.IdentityRole;
import java.io.IOException;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.net.URI;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import org.apache.commons.cli.Options;
import org.jspecify.annotations.Nullable;

/** {@code ashlar console}: prints the address of the web console. */
public final class ConsoleCommand extends DescribedCommand {
  private static final Duration TIMEOUT = Duration.ofSeconds(15);
  private static final Duration MASTER_TIMEOUT = Duration.ofSeconds(5);

  public ConsoleCommand() {
    super(
        "console [--master NAME] [--json]",
        "print a link to the web console",
        """
        Finds a master that runs with --http, also without a quorum. In a secure cluster it needs
        admin credentials, and the link logs one browser in.
        """,
        "ashlar console",
        "xdg-open \"$(ashlar console --master master-2)\"");
  }

  @Override
  public Options options() {
    return ClusterOptions.all()
        .addOption(CommandOptions.value("master", "NAME", "use the console of this master"))
        .addOption(CommandOptions.flag("json", "print a JSON object"));
  }

  @Override
  public int run(Invocation in) throws UsageException, IOException {
    in.operands(0, 0, "options only");
    try (Connection connection = Connection.open(in, TIMEOUT);
        MasterPoll poll = new MasterPoll(connection.fs().credentials())) {
      Credentials credentials = connection.fs().credentials();
      if (credentials != null && credentials.identity().role() != IdentityRole.ADMIN) {
        throw new AshlarException(
            ErrorCode.PERMISSION,
            "The console needs credentials with --role admin. On a server from 'ashlar init' or 'join', root has them: log in with 'ssh -L 7429:127.0.0.1:7429 root@SERVER', run 'ashlar console' there, and open its link here");
      }
      String name = in.text("master");
      Map<String, String> consoles =
          poll.consoles(addresses(connection.fs().admin().status(), name), MASTER_TIMEOUT);
      if (consoles.isEmpty()) {
        throw new FailedException(
            (name == null
                    ? "No running master serves a console: restart one"
                    : name + " is down or serves no console: restart it")
                + " with --http HOST:PORT");
      }
      String address = choose(consoles, ConsoleCommand::isThisHost);
      String link = poll.loginLink(address, MASTER_TIMEOUT);
      in.terminal()
          .out()
          .println(in.has("json") ? Json.pretty(Map.of("url", link)) : Terminal.harmless(link));
      if (credentials != null) {
        in.terminal()
            .err()
            .println(
                "The link works once, within " + Logins.LINK_LIFETIME.toMinutes() + " minutes.");
      }
      if (needsTunnel(address, link, ConsoleCommand::isThisHost)) {
        in.terminal()
            .err()
            .println(
                Terminal.harmless(
                    "This console listens only on its own host. Open the link while %s runs."
                        .formatted(
                            ShellWords.command(
                                "ssh -N -L %s:127.0.0.1:%s %s",
                                URI.create(link).getPort(),
                                URI.create(link).getPort(),
                                host(address)))));
      }
    }
    return ExitCode.GOOD;
  }

  /** Takes the URLs by their masters' addresses, and prefers one that opens on this host. */
  static String choose(Map<String, String> consoles, Predicate<String> isThisHost) {
    return consoles.entrySet().stream()
        .min(
            Comparator.comparing(
                console -> needsTunnel(console.getKey(), console.getValue(), isThisHost)))
        .orElseThrow()
        .getKey();
  }

  private static boolean needsTunnel(String master, String url, Predicate<String> isThisHost) {
    return url.matches("https?://(127\\.[\\d.]+|localhost|\\[[0:]+1]):.*")
        && !isThisHost.test(host(master));
  }

  private static String host(String address) {
    return address.substring(0, address.lastIndexOf(':'));
  }

  private static boolean isThisHost(String host) {
    try {
      InetAddress address = InetAddress.getByName(host);
      return address.isLoopbackAddress() || NetworkInterface.getByInetAddress(address) != null;
    } catch (IOException e) {
      return false;
    }
  }

  private static List<String> addresses(ClusterStatus status, @Nullable String name)
      throws UsageException {
    List<String> addresses =
        status.masters().stream()
            .filter(master -> name == null || master.name().equals(name))
            .sorted(Comparator.comparing(ClusterStatus.Master::name))
            .map(ClusterStatus.Master::clientAddress)
            .toList();
    if (name != null && addresses.isEmpty()) {
      throw new UsageException(
          "There is no master '" + name + "': 'ashlar status' lists the names");
    }
    return addresses;
  }
}
