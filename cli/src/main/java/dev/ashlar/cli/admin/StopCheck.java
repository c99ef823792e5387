package dev.ashlar.cli.admin;

import dev.ashlar.cli.Action;
import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Json;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.cli.status.FollowerLag;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.Plural;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.internal.concurrent.Deadline;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.Inventory;
import dev.ashlar.protocol.message.MonitorReply;
import dev.ashlar.protocol.message.MonitorReply.ServerActivity;
import java.io.IOException;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;

/**
 * {@code ashlar server ok-to-stop}: whether the cluster can do without a whole host for a while.
 */
final class StopCheck {
  static final Action ACTION =
      Action.withExitCode(
          "ok-to-stop [NAME]",
          "exit with 0 if this host, or that of a server, can stop with all its chunk servers and masters",
          StopCheck::run,
          CommandOptions.flag("json", "print a JSON object"));

  private record Result(boolean ok, Set<String> addresses, List<String> obstacles) {}

  private StopCheck() {}

  private static int run(Invocation in) throws UsageException, IOException, InterruptedException {
    try (Connection connection = Connection.open(in);
        FollowerLag poll = new FollowerLag(in)) {
      AshlarFileSystem fs = connection.fs();
      ClusterStatus status = RiskCommand.leaderStatus(fs);
      Set<String> addresses = addresses(in, status, fs.admin().activity().servers());
      Set<String> absent = new HashSet<>();
      Set<String> leaving = new HashSet<>(addresses);
      for (Inventory.Server server : fs.admin().inventory().servers()) {
        if (addresses.contains(host(server.address()))
            || server.maintenanceLeftMs() > 0
            || !server.state().equals("up")) {
          absent.add(server.name());
        }
        if (server.maintenanceLeftMs() > 0) {
          leaving.add(host(server.address()));
        }
      }
      List<String> obstacles = new ArrayList<>();
      // A follower applies an entry a moment after the leader.
      var _ = Deadline.await(Duration.ofSeconds(5), () -> poll.behind(status).isEmpty());
      List<String> behind = poll.behind(status);
      long masters =
          status.masters().stream()
              .filter(master ->
                  !leaving.contains(host(master.clientAddress()))
                      && !behind.contains(master.name()))
              .count();
      if (masters <= status.masters().size() / 2) {
        obstacles.add(
            "only "
                + masters
                + " of "
                + Plural.of(status.masters().size(), "master")
                + " would run");
      }
      Set<ClusterStatus.Disk> lost =
          status.disks().stream()
              .filter(disk -> absent.contains(disk.server()))
              .collect(Collectors.toSet());
      if (!RiskCommand.analyze(fs, lost).safe()) {
        obstacles.add(
            "data would be unreadable without " + String.join(", ", new TreeSet<>(absent)));
      }
      MonitorReply.Ssds ssds = fs.admin().ssds();
      List<ClusterStatus.Disk> remaining =
          status.disks().stream()
              .filter(disk -> !lost.contains(disk) && disk.state().equals("up"))
              .toList();
      long ssdsLeft = remaining.stream().filter(disk -> ssds.contains(disk.id())).count();
      if (tooFew(remaining.size() - ssdsLeft, Policy.parse(status.policy()))) {
        obstacles.add("too few disks would remain for writing");
      }
      if (lost.stream().anyMatch(disk -> ssds.contains(disk.id()) && disk.state().equals("up"))
          && status.groups().stream()
              .filter(group -> group.chunks() > 0)
              .map(group -> Policy.parse(group.policy()))
              .anyMatch(policy -> policy.ssd() && tooFew(ssdsLeft, policy))) {
        obstacles.add("too few SSDs would remain for writing");
      }
      if (in.has("json")) {
        in.terminal()
            .out()
            .println(Json.pretty(new Result(obstacles.isEmpty(), addresses, obstacles)));
        return obstacles.isEmpty() ? ExitCode.GOOD : ExitCode.FAILED;
      }
      if (!obstacles.isEmpty()) {
        throw new FailedException(
            "The host cannot stop now: "
                + String.join("; ", obstacles)
                + ". See 'ashlar health', and wait with 'ashlar wait-healthy --ignore-moves'");
      }
      in.terminal()
          .out()
          .println(
              "The cluster stays available without the host at "
                  + Terminal.harmless(String.join(", ", addresses))
                  + ".");
      return ExitCode.GOOD;
    }
  }

  /** Whether not even a narrower code fits on this many disks. */
  private static boolean tooFew(long disks, Policy policy) {
    return disks <= Math.min(1, policy.m());
  }

  /** The addresses of the host. Chunk servers on one machine may use several. */
  private static Set<String> addresses(
      Invocation in, ClusterStatus status, List<ServerActivity> machines)
      throws UsageException, IOException {
    Map<String, String> byName = new HashMap<>();
    status.masters().forEach(master -> byName.put(master.name(), host(master.clientAddress())));
    status.servers().forEach(server -> byName.put(server.name(), host(server.address())));
    Set<String> addresses = new TreeSet<>();
    for (Map.Entry<String, String> known : byName.entrySet()) {
      if (in.operands().isEmpty()
          ? isLocal(known.getValue())
          : in.operands().contains(known.getKey())) {
        addresses.add(known.getValue());
      }
    }
    if (addresses.isEmpty()) {
      throw new UsageException(
          (in.operands().isEmpty()
                  ? "No server runs on this host"
                  : "There is no server '" + in.operands().getFirst() + "'")
              + ": give a name from 'ashlar status'");
    }
    Set<String> own =
        machines.stream()
            .filter(server -> addresses.contains(byName.getOrDefault(server.server(), "")))
            .map(ServerActivity::machine)
            .collect(Collectors.toSet());
    machines.stream()
        .filter(server -> own.contains(server.machine()))
        .forEach(server -> addresses.add(byName.getOrDefault(server.server(), "")));
    return addresses;
  }

  private static String host(String address) {
    return address.substring(0, Math.max(0, address.lastIndexOf(':')));
  }

  private static boolean isLocal(String host) throws IOException {
    try {
      return !host.isEmpty()
          && NetworkInterface.getByInetAddress(InetAddress.getByName(host)) != null;
    } catch (UnknownHostException e) {
      return false; // a name that does not resolve here is that of another host
    }
  }
}
