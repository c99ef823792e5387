package dev.ashlar.host.setup.install;

import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Program;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.config.Addresses;
import dev.ashlar.cli.config.Setting;
import dev.ashlar.host.admin.Confirmation;
import dev.ashlar.host.admin.RecoverySources;
import dev.ashlar.host.setup.disks.EarlierData;
import dev.ashlar.host.setup.machine.Host;
import dev.ashlar.host.setup.machine.Plan;
import dev.ashlar.host.setup.membership.Cluster;
import dev.ashlar.host.setup.membership.Quorum;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.Inventory;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** The steps with which {@code init} restores the metadata from the backup on a cluster's disks. */
record Recovery(Host host, Invocation in) {

  /** The chunk servers of --servers. */
  List<String> otherServers() throws UsageException {
    List<String> servers = new ArrayList<>();
    for (String text : in.has("servers") ? in.text("servers", "").split(",", -1) : new String[0]) {
      servers.add(Addresses.hostPort(Setting.flag("--servers", text.strip()), Host.SERVER_PORT));
    }
    return servers;
  }

  /**
   * @param ownServer the address of this host's chunk server
   */
  void addTo(Plan plan, EarlierData earlier, String ownServer, Path masterDirectory)
      throws UsageException, IOException {
    List<String> servers = new ArrayList<>(otherServers());
    if (!earlier.hasBackup() && servers.isEmpty()) {
      throw new FailedException(
          "The disks hold data of the cluster %x, but no backup of its metadata. If the cluster runs on other hosts, join it with 'ashlar invite'. If the metadata has a device of its own, add --master-disk. If the data is not needed, erase each device with 'wipefs --all', and empty each directory"
              .formatted(earlier.cluster()));
    }
    servers.addFirst(ownServer);
    String ownMaster = Quorum.hostOf(ownServer) + ":" + Host.MASTER_PORT;
    plan.add(
        "Recover the cluster %x from the newest metadata on the disks".formatted(earlier.cluster()),
        () -> {
          host.run("systemctl", "restart", Host.SERVER_UNIT);
          try (Cluster cluster = Cluster.open(host, in.terminal())) {
            cluster.awaitService(
                Host.SERVER_UNIT,
                "The chunk server has not opened its disks:",
                () -> cluster.masters().serverAnswers(ownServer));
            cluster
                .masters()
                .recover(
                    new RecoverySources(List.of(), List.of(ownMaster), List.of(), servers, true),
                    masterDirectory,
                    false,
                    in.terminal(),
                    Confirmation.GIVEN);
          } catch (AshlarException e) {
            if (e.code() != ErrorCode.DATA_LOST && e.code() != ErrorCode.NOT_FOUND) {
              throw e;
            }
            throw new FailedException(
                "No backup can be read from these disks. Give all disks of this host. To use those of other hosts too, run 'ashlar leave --force', copy "
                    + host.ca
                    + " from one of them, and add --ca COPY and --servers HOST,... ("
                    + Program.explain(e)
                    + ")",
                e);
          }
        });
  }

  /** Says what is left to do in a cluster that is read-only with older metadata. */
  static void advise(Cluster cluster, String self) throws IOException {
    cluster.print("The cluster runs with older metadata, and is read-only until you accept that.");
    List<String> absent =
        cluster.servers().stream()
            .filter(server -> !server.state().equals("up") && !server.name().equals(self))
            .map(Inventory.Server::name)
            .toList();
    if (!absent.isEmpty()) {
      cluster.print(
          "Its hosts %s are absent. If the cluster still runs there, do not accept: run 'ashlar leave --force' here, and join it. Otherwise run 'ashlar leave --force' on each that 'ashlar server list' still shows as absent, and let it join with its disks."
              .formatted(String.join(", ", absent)));
    }
    cluster.print(
        "'ashlar recover' lists the changes that are lost, resumes writes, and says how any other hosts rejoin.");
  }
}
