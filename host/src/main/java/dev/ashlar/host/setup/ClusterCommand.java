package dev.ashlar.host.setup;

import dev.ashlar.cli.Action;
import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.CompoundCommand;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Program;
import dev.ashlar.cli.UsageException;
import dev.ashlar.host.setup.machine.Host;
import dev.ashlar.host.setup.machine.Plan;
import dev.ashlar.host.setup.membership.Cluster;
import dev.ashlar.host.setup.membership.Invitation;
import dev.ashlar.linux.Programs;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.internal.concurrent.Retry;
import dev.ashlar.protocol.message.Inventory;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.apache.commons.cli.Option;

/** {@code ashlar cluster}: stops and starts all hosts in order, through SSH. */
public final class ClusterCommand extends CompoundCommand {
  private static final String SSH = "ssh -o BatchMode=yes -o ConnectTimeout=10";
  private static final int SSH_FAILED = 255;

  private final Host host;

  /** The hosts that were stopped, one to a line, because a stopped cluster cannot name them. */
  private final Path stoppedHosts;

  public ClusterCommand(Host host) {
    super(
        "cluster",
        "stop or start the whole cluster in order",
        """
        Run it as root on a server. It reaches the others with 'ssh NAME', under their names in 'ashlar server list'.
        First stop the programs that use the cluster, and unmount it on hosts that are only clients.
        """,
        "ashlar cluster stop",
        "ashlar cluster start",
        "ashlar cluster host-stopping",
        "ashlar cluster host-started");
    this.host = host;
    stoppedHosts = host.pending.resolve("stopped-hosts");
  }

  @Override
  public List<Action> subcommands() {
    Option ssh =
        CommandOptions.value(
            "ssh",
            "COMMAND",
            "the program that runs a command on another host (default: " + SSH + ")");
    return List.of(
        Action.of(
            "stop",
            "stop mounts, mapped volumes and gateways, back up the metadata, and stop the servers",
            this::stop,
            ssh,
            Plan.DRY_RUN),
        Action.of(
            "start",
            "start the servers, wait for them, then start the gateways, mounts and mapped volumes that start at boot",
            this::start,
            ssh,
            Plan.DRY_RUN),
        Action.of(
            "host-stopping",
            "for systemd: keep this host's servers running while other hosts shut down their clients",
            new ShutdownGate(host)::close),
        Action.of(
            "host-started",
            "for systemd: end the maintenance that this host's shutdown has begun",
            new ShutdownGate(host)::open));
  }

  private void stop(Invocation in) throws UsageException, IOException, InterruptedException {
    try (Closeable _ = host.lock();
        Cluster cluster = Cluster.open(host, in.terminal())) {
      List<String> stopped = Host.lines(stoppedHosts); // by a run that was interrupted
      List<Inventory.Server> servers = serversOrNone(cluster, !stopped.isEmpty());
      List<String> hosts =
          servers.isEmpty()
              ? stopped
              : servers.stream()
                  .filter(server -> server.state().equals("up") || stopped.contains(server.name()))
                  .map(Inventory.Server::name)
                  .toList();
      systemctl(in, hosts, "--version");
      Plan plan = new Plan();
      plan.add(
          "Stop the mounts, mappings and gateways on " + String.join(", ", hosts),
          () -> {
            host.write(stoppedHosts, String.join("\n", hosts));
            try {
              systemctl(in, hosts, "stop", Host.CLIENTS_UNIT);
            } catch (FailedException e) {
              throw new FailedException(
                  e.getMessage()
                      + ". If a program uses a mount or a volume, 'journalctl -u ashlar-unmount' names it",
                  e);
            }
          });
      if (!servers.isEmpty()) {
        plan.add("Back up the metadata onto the disks", () -> backUp(cluster));
        plan.add(
            "Put the servers into maintenance, so that a late one causes no rebuild",
            () -> {
              for (String name : hosts) {
                cluster.beginMaintenance(name, Duration.ofDays(30));
              }
            });
      }
      // A leader would report the data as unavailable.
      plan.add("Stop the masters", () -> systemctl(in, hosts, "stop", Host.MASTER_UNIT));
      plan.add(
          "Stop the chunk servers; 'ashlar cluster start' on this host resumes",
          () -> systemctl(in, hosts, "stop", Host.SERVER_UNIT));
      plan.execute(in);
    }
  }

  private static List<Inventory.Server> serversOrNone(Cluster cluster, boolean mayBeDown)
      throws IOException {
    try {
      return cluster.servers();
    } catch (AshlarException e) {
      if (mayBeDown && Retry.isTemporary(e)) {
        return List.of();
      }
      throw e;
    }
  }

  /** A stop must also work when the cluster is too full or too degraded for a backup. */
  private static void backUp(Cluster cluster) {
    try {
      cluster.masters().awaitArchive();
    } catch (IOException e) {
      cluster.warn("There is no new backup: " + Program.explain(e));
    }
  }

  /** After a boot, the servers run by themselves, so then this works on any host. */
  private void start(Invocation in) throws UsageException, IOException, InterruptedException {
    try (Closeable _ = host.lock();
        Cluster cluster = Cluster.open(host, in.terminal())) {
      List<String> first = Files.exists(stoppedHosts) ? Host.lines(stoppedHosts) : names(cluster);
      List<String> hosts = new ArrayList<>();
      List<String> started = new ArrayList<>();
      Plan plan = new Plan();
      plan.add(
          "Start the servers on " + String.join(", ", first),
          () -> startServers(in, cluster, first, started));
      plan.add(
          "Start any others that are in maintenance, wait for all, and end the maintenance",
          () -> {
            // The note may be from an earlier stop, after which another host started the cluster.
            cluster.awaitService(
                Host.MASTER_UNIT, "The masters have no leader:", () -> !names(cluster).isEmpty());
            names(cluster).stream().filter(first::contains).forEach(hosts::add);
            started.retainAll(hosts);
            List<String> others =
                cluster.servers().stream()
                    .filter(
                        server -> server.maintenanceLeftMs() > 0 && !first.contains(server.name()))
                    .map(Inventory.Server::name)
                    .toList();
            startServers(in, cluster, others, started);
            // One that cannot be reached may be away for repair, and keeps its maintenance.
            others.stream().filter(started::contains).forEach(hosts::add);
            cluster.awaitService(
                Host.SERVER_UNIT,
                "Not all servers are up:",
                () ->
                    cluster.servers().stream()
                        .allMatch(server ->
                            server.state().equals("up") || !started.contains(server.name())));
            for (String name : hosts) {
              cluster.endMaintenance(name);
            }
          });
      plan.add(
          "Start the mounts, mappings and gateways",
          () -> {
            for (String name : started) {
              // The target alone would not wait for its members.
              List<String> start = new ArrayList<>(List.of("start"));
              systemctl(
                      in,
                      name,
                      List.of("list-dependencies", "--plain", "--full", Host.CLIENTS_UNIT))
                  .lines()
                  .filter(line -> !line.startsWith("   "))
                  .map(String::strip)
                  .forEach(start::add);
              var _ = systemctl(in, name, start);
            }
            if (started.size() < hosts.size()) {
              throw new FailedException(
                  "The cluster runs, but without the hosts that could not be reached. Their data will be rebuilt unless they return soon");
            }
            host.machine.delete(stoppedHosts);
            cluster.describe();
          });
      plan.execute(in);
    }
  }

  private static List<String> names(Cluster cluster) throws IOException {
    return cluster.servers().stream().map(Inventory.Server::name).toList();
  }

  /**
   * @param started receives the hosts that could be reached
   */
  private void startServers(
      Invocation in, Cluster cluster, List<String> hosts, List<String> started)
      throws UsageException, IOException {
    for (String name : hosts) {
      try {
        systemctl(in, List.of(name), "start", Host.MASTER_UNIT, Host.SERVER_UNIT);
        started.add(name);
      } catch (FailedException e) {
        cluster.warn(Program.explain(e));
      }
    }
  }

  private void systemctl(Invocation in, List<String> hosts, String... arguments)
      throws UsageException, IOException {
    for (String name : hosts) {
      var _ = systemctl(in, name, List.of(arguments));
    }
  }

  private String systemctl(Invocation in, String name, List<String> arguments)
      throws UsageException, IOException {
    boolean remote = !name.equals(host.requireServer(in.terminal()).name());
    List<String> command = new ArrayList<>();
    if (remote) {
      command.addAll(List.of(in.text("ssh", SSH).strip().split("\\s+", -1)));
      command.add(Invitation.checkName(name));
    }
    command.add("systemctl");
    // The remote shell parses the words again.
    arguments.forEach(word -> command.add(remote ? word.replaceAll("[^\\w.@-]", "\\\\$0") : word));
    Programs.Result result = host.machine.run(command);
    if (result.exitCode() != 0) {
      throw new FailedException(
          "'%s' failed on %s (%s)%s"
              .formatted(
                  String.join(" ", command),
                  name,
                  result.errors(),
                  result.exitCode() == SSH_FAILED ? ": make that command work, or see --ssh" : ""));
    }
    return result.output();
  }
}
