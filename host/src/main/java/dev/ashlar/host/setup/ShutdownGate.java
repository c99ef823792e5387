package dev.ashlar.host.setup;

import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Program;
import dev.ashlar.cli.UsageException;
import dev.ashlar.linux.Programs;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.Deadline;
import dev.ashlar.protocol.message.Inventory;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/**
 * Keeps the cluster available while several hosts shut down at once. systemd closes the gate after
 * this host's clients have stopped, and before its servers do.
 *
 * <p>A host first enters maintenance, which tells the others that it no longer needs the cluster.
 * It goes on at once if it is the only one that is away. Otherwise it waits until all are.
 */
final class ShutdownGate {
  /** Exists while the maintenance is this class's, and not the operator's. */
  private static final Path MARKER = Host.ETC.resolve("maintenance-for-shutdown");

  /** No longer than the masters wait for a silent server anyway. */
  private static final Duration MAINTENANCE = Duration.ofMinutes(10);

  private static final Duration MASTER_DEADLINE = Duration.ofSeconds(10);
  private static final Duration MAX_WAIT = Duration.ofMinutes(3);

  private ShutdownGate() {}

  static void close(Invocation in) throws UsageException, IOException, InterruptedException {
    if (!Programs.run(List.of("systemctl", "is-system-running")).output().equals("stopping")) {
      return;
    }
    String name = Host.requireServer(in.terminal()).name();
    try (Cluster cluster = new Cluster(Cluster.settings(), in.terminal(), MASTER_DEADLINE)) {
      if (cluster.server(name).filter(server -> server.maintenanceLeftMs() == 0).isPresent()) {
        Host.write(MARKER, "");
        cluster.beginMaintenance(name, MAINTENANCE);
      }
      Deadline deadline = new Deadline(RealWorld.INSTANCE, MAX_WAIT);
      while (!mayStop(name, cluster.servers())) {
        if (!deadline.pause()) {
          in.terminal()
              .out()
              .println(
                  "Another host is away, and the remaining ones are not shutting down: stopping anyway.");
          return;
        }
      }
    } catch (AshlarException e) {
      in.terminal().out().println("The cluster has stopped already: " + Program.explain(e));
    }
  }

  static boolean mayStop(String own, List<Inventory.Server> servers) {
    List<Boolean> othersAway =
        servers.stream()
            .filter(server -> !server.name().equals(own))
            .map(server -> server.maintenanceLeftMs() > 0 || !server.state().equals("up"))
            .toList();
    return !othersAway.contains(true) || !othersAway.contains(false);
  }

  static void open(Invocation in) throws UsageException, IOException {
    if (!Files.exists(MARKER)) {
      return;
    }
    String name = Host.requireServer(in.terminal()).name();
    try (Cluster cluster = Cluster.open(in.terminal())) {
      if (Cluster.await(
              MAINTENANCE,
              () -> cluster.server(name).filter(server -> server.state().equals("up")).isPresent())
          && cluster
              .server(name)
              .filter(server -> server.maintenanceLeftMs() <= MAINTENANCE.toMillis())
              .isPresent()) {
        cluster.endMaintenance(name);
      }
    }
    Files.delete(MARKER);
  }
}
