package dev.ashlar.cli.admin;

import dev.ashlar.cli.Action;
import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.Durations;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Sizes;
import dev.ashlar.cli.UsageException;
import dev.ashlar.client.ClusterAdmin;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.AdminRequest;
import dev.ashlar.protocol.message.Inventory;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/** server: lists chunk servers and takes them out of service. */
public final class ServerCommand extends LifecycleCommand {
  private static final Duration DEFAULT_MAINTENANCE = Duration.ofHours(1);

  public ServerCommand() {
    super(
        "server",
        "list, drain, maintain or remove the chunk servers of a running cluster",
        """
        'server' manages the chunk servers of a running cluster. 'ashlar chunk-server' runs the process of one server.
        An action that would make data unreadable is refused unless --force is given.
        Drains and maintenance survive restarts, and every action can be repeated.
        """,
        "ashlar server list",
        "ashlar server ok-to-stop",
        "ashlar server maintenance server-2 --for 30min",
        "ashlar server drain server-3 --wait",
        "ashlar server resume server-2",
        "ashlar server remove server-3");
  }

  @Override
  public List<Action> subcommands() {
    return List.of(
        listAction(),
        StopCheck.ACTION,
        drainAction("NAME"),
        change(
            "maintenance NAME",
            "let a server be offline for a limited time without starting a rebuild",
            FORCE,
            CommandOptions.value(
                "for",
                "TIME",
                "how long the maintenance lasts (default 1h, or the time left; at most 30d)")),
        change("resume NAME", "end maintenance or a drain, or undo a removal"),
        change("remove NAME", "forget a drained or dead server and its disks", FORCE));
  }

  @Override
  List<?> entries(Inventory inventory, ClusterAdmin admin) {
    return inventory.servers();
  }

  @Override
  void printTables(Invocation in, Inventory inventory, ClusterAdmin admin) {
    printTable(
        in,
        List.of("server", "address", "domain", "state", "mode", "disks", "used", "size", "notes"),
        inventory.servers().stream().map(ServerCommand::row));
  }

  private static List<String> row(Inventory.Server s) {
    String maintenance =
        s.maintenanceLeftMs() == 0
            ? ""
            : "maintenance ends in " + Durations.human(Duration.ofMillis(s.maintenanceLeftMs()));
    return List.of(
        s.name(),
        s.address(),
        s.domain(),
        s.state(),
        s.mode(),
        Integer.toString(s.disks()),
        Sizes.human(s.usedBytes()),
        Sizes.human(s.capacityBytes()),
        notes(Drains.progress(s.drain()), maintenance));
  }

  @Override
  Optional<Inventory.Drain> drainOf(Inventory inventory, String target) {
    return inventory.servers().stream()
        .filter(s -> s.name().equals(target))
        .findFirst()
        .map(Inventory.Server::drain);
  }

  @Override
  AdminRequest request(String action, String server, Invocation in, ClusterAdmin admin)
      throws UsageException, AshlarException {
    var change = AdminRequest.ServerChange.valueOf(action);
    long maintenanceMs = 0;
    if (change == AdminRequest.ServerChange.MAINTENANCE) {
      long leftMs = in.has("for") ? 0 : maintenanceLeftMs(admin, server);
      maintenanceMs = Math.max(leftMs, in.duration("for", DEFAULT_MAINTENANCE).toMillis());
    }
    return new AdminRequest.ChangeServer(change, server, in.has("force"), maintenanceMs, null);
  }

  /** The remaining maintenance time. Without --for, a repeated command must not shorten it. */
  private static long maintenanceLeftMs(ClusterAdmin admin, String server) throws AshlarException {
    return admin.inventory().servers().stream()
        .filter(known -> known.name().equals(server))
        .mapToLong(Inventory.Server::maintenanceLeftMs)
        .sum();
  }
}
