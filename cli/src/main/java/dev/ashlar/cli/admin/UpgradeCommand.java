package dev.ashlar.cli.admin;

import dev.ashlar.cli.ClusterOptions;
import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.Confirmation;
import dev.ashlar.cli.DescribedCommand;
import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Json;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.cli.status.ProcessesQuery;
import dev.ashlar.client.ClusterAdmin;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.Release;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.FeatureReply.Features;
import dev.ashlar.protocol.message.MonitorReply.ServerRelease;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import org.apache.commons.cli.Options;

/** upgrade: raises the cluster's feature level. */
public final class UpgradeCommand extends DescribedCommand {
  private static final Pattern NUMBER = Pattern.compile("[0-9]{1,9}");

  public UpgradeCommand() {
    super(
        "upgrade [--status] [--yes] [--ignore-servers NAME,...] [--json]",
        "enable this version's features after all servers have been updated",
        """
        Raises the feature level if every master and chunk server supports it. The cluster stays
        online and no file data moves.

        The level cannot be lowered: older masters cannot open the cluster afterwards. On a terminal,
        the command therefore asks first. It fails and names the servers that are behind.
        """,
        "ashlar upgrade --status",
        "ashlar upgrade");
  }

  @Override
  public Options options() {
    return ClusterOptions.all()
        .addOption(CommandOptions.flag("status", "show the feature level and change nothing"))
        .addOption(
            CommandOptions.value(
                "ignore-servers",
                "NAME,...",
                "do not wait for these chunk servers, which will never return"))
        .addOption(CommandOptions.flag("yes", "do not ask before raising the level"))
        .addOption(CommandOptions.flag("json", "print one JSON object"));
  }

  @Override
  public int run(Invocation in) throws UsageException, IOException {
    in.operands(0, 0, "no operand");
    if (in.has("status") && in.has("ignore-servers")) {
      throw new UsageException("--status cannot be combined with --ignore-servers");
    }
    try (Connection connection = Connection.open(in)) {
      ClusterAdmin admin = connection.fs().admin();
      Features features = in.has("status") ? admin.features() : upgrade(admin, in);
      in.terminal().out().println(in.has("json") ? Json.pretty(features) : describe(features));
      List<String> behind = behind(admin);
      if (!behind.isEmpty()) {
        in.terminal().out().flush();
        in.terminal().err().println("Not updated and restarted yet: " + String.join(", ", behind));
      }
      return ExitCode.GOOD;
    }
  }

  private static Features upgrade(ClusterAdmin admin, Invocation in) throws IOException {
    Features before = admin.features();
    if (before.supported() < FeatureLevel.LATEST) {
      throw notRaised(admin, before); // the leader would stop at its own level, and report success
    }
    if (before.level() < before.supported() && !in.has("yes")) {
      confirm(in.terminal(), before);
    }
    String ignored = in.text("ignore-servers");
    Features features =
        admin.upgrade(ignored == null ? List.of() : List.of(ignored.split(",", -1)));
    if (features.level() < FeatureLevel.LATEST) {
      throw notRaised(admin, features); // an older master has taken over meanwhile
    }
    return features;
  }

  /** Only a person is asked. */
  private static void confirm(Terminal terminal, Features f) throws IOException {
    if (Confirmation.isPossible(terminal)
        && !Confirmation.ask(
            terminal,
            "Raise the feature level from "
                + f.level()
                + " to "
                + f.supported()
                + "? No host can go back to an older release afterwards.")) {
      throw new FailedException("Not confirmed: the cluster stays at feature level " + f.level());
    }
  }

  private static FailedException notRaised(ClusterAdmin admin, Features f) throws AshlarException {
    return new FailedException(
        "The cluster is still at feature level "
            + f.level()
            + ", because these servers run an older release: "
            + String.join(", ", behind(admin))
            + ". Install Ashlar "
            + Release.VERSION
            + " on their hosts, restart them, and run 'ashlar upgrade' again");
  }

  private static List<String> behind(ClusterAdmin admin) throws AshlarException {
    List<ServerRelease> known = ProcessesQuery.fetch(admin).servers();
    ClusterStatus status = admin.status();
    Map<String, String> addresses = new HashMap<>();
    status.masters().forEach(m -> addresses.put("master " + m.name(), m.clientAddress()));
    status.servers().forEach(s -> addresses.put("chunk server " + s.name(), s.address()));
    List<String> behind = new ArrayList<>();
    for (ServerRelease server : known) {
      String name = (server.master() ? "master " : "chunk server ") + server.name();
      if (addresses.containsKey(name) && isOlder(server.release())) {
        behind.add(
            Terminal.harmless(name + " (" + server.release() + " at " + addresses.get(name) + ")"));
      }
    }
    return behind.stream().sorted().toList();
  }

  /** Whether a release is older than this one, apart from fixes, which add no feature level. */
  static boolean isOlder(String release) {
    return Arrays.compare(majorAndMinor(release), majorAndMinor(Release.VERSION)) < 0;
  }

  private static int[] majorAndMinor(String release) {
    return NUMBER
        .matcher(release)
        .results()
        .limit(2)
        .mapToInt(n -> Integer.parseInt(n.group()))
        .toArray();
  }

  static String describe(Features f) {
    String level = "Feature level " + f.level();
    if (f.supported() < FeatureLevel.LATEST) {
      return level
          + ": the leading master runs an older version. Update and restart all servers, then run 'ashlar upgrade'";
    }
    if (f.level() < f.supported()) {
      return level + "; run 'ashlar upgrade' to raise it to " + f.supported();
    }
    return level + ": the cluster is up to date";
  }
}
