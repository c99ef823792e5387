package dev.ashlar.host.setup;

import dev.ashlar.chunkserver.config.ChunkServerConfig;
import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.DescribedCommand;
import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.config.Addresses;
import dev.ashlar.cli.config.Setting;
import dev.ashlar.cli.remote.HostDefaults;
import dev.ashlar.host.setup.install.ServerSetup;
import dev.ashlar.host.setup.machine.Host;
import dev.ashlar.host.setup.machine.OwnAddress;
import dev.ashlar.host.setup.machine.Plan;
import dev.ashlar.host.setup.membership.Cluster;
import dev.ashlar.host.setup.membership.HostCredentials;
import dev.ashlar.host.setup.membership.Quorum;
import dev.ashlar.master.config.MasterConfig;
import dev.ashlar.master.config.MasterConfig.Peer;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.commons.cli.Options;

/** {@code ashlar readdress}: adapts a host to new addresses. It needs no running cluster. */
public final class ReaddressCommand extends DescribedCommand {
  private static final Duration MASTER_DEADLINE = Duration.ofSeconds(5);

  private final Host host;
  private final Duration patience;

  public ReaddressCommand(Host host) {
    this(host, Duration.ofSeconds(30));
  }

  ReaddressCommand(Host host, Duration patience) {
    super(
        "readdress [SERVER]... [--address HOST] [--dry-run]",
        "move this host to its new address",
        """
        Run it after the host's address has changed. It restarts the servers there, and the other hosts learn the address.
        If several servers have moved, name their new addresses, and run the same command on each. If all have moved, also
        run it on each client, and restart the mounts, mappings and gateways.
        """,
        "ashlar readdress",
        "ashlar readdress 10.1.0.1 10.1.0.2 10.1.0.3");
    this.host = host;
    this.patience = patience;
  }

  @Override
  public Options options() {
    return CommandOptions.add(new Options(), ServerSetup.ADDRESS, Plan.DRY_RUN);
  }

  @Override
  public int run(Invocation in) throws UsageException, IOException, InterruptedException {
    List<String> moved = new ArrayList<>();
    for (String server : in.operands()) {
      moved.add(
          Addresses.hostPort(
              Setting.flag("SERVER", OwnAddress.bracketed(server)), Host.MASTER_PORT));
    }
    Path directory = host.configDirectory(in.terminal());
    HostDefaults client = Host.isMarked(directory) ? HostDefaults.read(directory) : null;
    if (client == null) {
      throw new FailedException(
          "Neither 'ashlar init' nor 'join' has set up "
              + directory
              + ": run this command as the user who did, or edit the addresses by hand");
    }
    Plan plan = new Plan();
    MasterConfig master = directory.equals(host.etc) ? host.master(in.terminal()) : null;
    if (master != null) {
      try (Closeable _ = host.lock()) {
        moveServers(plan, in, master, moved, client.masters());
        plan.execute(in);
      }
    } else if (moved.isEmpty() || in.has("address")) {
      throw new UsageException(
          "The address of a client does not matter: name only the new addresses of the servers");
    } else {
      plan.add(
          "Write the masters' addresses to " + directory,
          () ->
              host.set(
                  directory.resolve(HostDefaults.FILE),
                  Map.of("cluster", list(moved.stream(), client.masters().stream()))));
      plan.execute(in);
    }
    return ExitCode.GOOD;
  }

  private static String list(Stream<String> first, Stream<String> rest) {
    return Stream.concat(first, rest).distinct().collect(Collectors.joining(","));
  }

  private void moveServers(
      Plan plan, Invocation in, MasterConfig master, List<String> moved, List<String> known)
      throws UsageException, IOException {
    ChunkServerConfig server = host.requireServer(in.terminal());
    String old = master.clientAddress();
    String address =
        in.has("address")
            ? OwnAddress.bracketed(in.text("address", ""))
            : OwnAddress.isLocal(old)
                ? Quorum.hostOf(old)
                : OwnAddress.detect(moved.isEmpty() ? known : moved);
    Peer self = peerAt(master.name(), address + ":" + Host.MASTER_PORT);
    if (!self.clientAddress().equals(old)) {
      for (int port : List.of(Host.MASTER_PORT, Host.RAFT_PORT, Host.SERVER_PORT)) {
        host.machine.requireFree(address, port);
      }
    }
    String masters =
        list(
            moved.stream(),
            known.stream().map(other -> other.equals(old) ? self.clientAddress() : other));
    // The master asks whoever answers at these addresses, so their names do not matter. A moved
    // server is therefore added under the name of its address. If new addresses are given, the
    // filter drops the peers that an earlier run has added in that way.
    Map<String, Peer> peers = new LinkedHashMap<>();
    master.peers().stream()
        .filter(peer -> moved.isEmpty() || !peer.name().equals(Quorum.hostOf(peer.clientAddress())))
        .forEach(peer -> peers.put(peer.name(), peer));
    peers.replace(self.name(), self);
    moved.forEach(other -> peers.put(Quorum.hostOf(other), peerAt(Quorum.hostOf(other), other)));
    plan.add(
        "Stop the servers, and configure them for " + address,
        () -> {
          host.run("systemctl", "stop", Host.MASTER_UNIT, Host.SERVER_UNIT);
          HostCredentials.issue(host, server.name(), address, null);
          host.set(host.etc.resolve(HostDefaults.FILE), Map.of("cluster", masters));
          host.set(
              host.serverConfig,
              Map.of("listen", address + ":" + Host.SERVER_PORT, "masters", masters));
          host.machine.delete(host.knownMasters);
          // This comes last, because a repeated run takes the old address from it.
          host.set(
              host.masterConfig,
              Map.of(
                  "client",
                  self.clientAddress(),
                  "raft",
                  self.raftAddress(),
                  "peers",
                  peers.values().stream()
                      .map(peer ->
                          peer.name() + "=" + peer.raftAddress() + "/" + peer.clientAddress())
                      .collect(Collectors.joining(","))));
        });
    plan.add(
        "Start the servers, and wait for the cluster to see them",
        () -> {
          host.run("systemctl", "start", Host.MASTER_UNIT, Host.SERVER_UNIT);
          awaitCluster(in, server.name(), address, moved);
        });
  }

  private static Peer peerAt(String name, String clientAddress) {
    return new Peer(name, Quorum.hostOf(clientAddress) + ":" + Host.RAFT_PORT, clientAddress);
  }

  private void awaitCluster(Invocation in, String name, String address, List<String> moved)
      throws IOException, InterruptedException {
    try (Cluster cluster =
        new Cluster(host, Cluster.settings(host), in.terminal(), MASTER_DEADLINE)) {
      cluster.awaitService(
          Host.MASTER_UNIT,
          "The master has not started:",
          () -> cluster.masterAt(address + ":" + Host.MASTER_PORT).isPresent());
      if (!Cluster.await(
          patience,
          () ->
              cluster
                  .server(name)
                  .filter(own -> own.state().equals("up"))
                  .filter(own -> Quorum.hostOf(own.address()).equals(address))
                  .isPresent())) {
        cluster.print(
            "The cluster does not answer yet. If other servers have moved too, run 'ashlar readdress' with all new addresses on each. Then run 'ashlar wait-healthy'.");
        return;
      }
      cluster.print(name + " runs at " + address + ".");
      for (String other : moved) {
        if (cluster.masterAt(other).isEmpty()) {
          cluster.warn(
              "No master answers at "
                  + other
                  + ": run this command there too, or check that address");
        }
      }
    }
  }
}
