package dev.ashlar.host.setup;

import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Program;
import dev.ashlar.cli.UsageException;
import dev.ashlar.host.setup.machine.Host;
import dev.ashlar.host.setup.membership.Cluster;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.internal.concurrent.Deadline;
import dev.ashlar.protocol.internal.concurrent.Retry;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.List;

/**
 * Keeps the cluster available while several hosts shut down at once. systemd closes the gate after
 * this host's clients have stopped, and before its servers do.
 *
 * <p>A host first enters maintenance, which tells the others that it no longer needs the cluster.
 * It goes on at once if the cluster can do without the hosts that are away. Otherwise it waits
 * until all are away.
 */
record ShutdownGate(Host host) {
  /** Exists while the maintenance is this class's, and not the operator's. */
  private static final String MARKER = "maintenance-for-shutdown";

  /** No longer than the masters wait for a silent server anyway. */
  private static final Duration MAINTENANCE = Duration.ofMinutes(10);

  private static final Duration MASTER_DEADLINE = Duration.ofSeconds(20);
  private static final Duration MAX_WAIT = Duration.ofMinutes(3);

  void close(Invocation in) throws UsageException, IOException, InterruptedException {
    if (!host.machine.run(List.of("systemctl", "is-system-running")).output().equals("stopping")) {
      return;
    }
    String name = host.requireServer(in.terminal()).name();
    try (Cluster cluster =
        new Cluster(host, Cluster.settings(host), in.terminal(), MASTER_DEADLINE)) {
      if (cluster.server(name).filter(server -> server.maintenanceLeftMs() == 0).isPresent()) {
        host.write(host.pending.resolve(MARKER), "");
        cluster.beginMaintenance(name, MAINTENANCE);
      }
      try {
        cluster.run("server", "ok-to-stop", name);
      } catch (FailedException e) {
        cluster.warn(Program.explain(e) + " Waiting for the other hosts' clients.");
        if (!Deadline.await(
            MAX_WAIT,
            () ->
                cluster.servers().stream()
                    .noneMatch(server ->
                        server.maintenanceLeftMs() == 0 && server.state().equals("up")))) {
          cluster.warn("The other hosts are not shutting down, so this one stops without them");
        }
      }
    } catch (AshlarException e) {
      if (!Retry.isTemporary(e)) {
        throw e;
      }
      in.terminal()
          .out()
          .println("Stopping, since the cluster is unavailable: " + Program.explain(e));
    }
  }

  void open(Invocation in) throws UsageException, IOException, InterruptedException {
    if (!Files.exists(host.pending.resolve(MARKER))) {
      return;
    }
    String name = host.requireServer(in.terminal()).name();
    try (Cluster cluster = Cluster.open(host, in.terminal())) {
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
    host.machine.delete(host.pending.resolve(MARKER));
  }
}
