package dev.ashlar.host.setup;

import dev.ashlar.chunkserver.config.ChunkServerConfig;
import dev.ashlar.chunkserver.config.ChunkServerConfig.DiskDir;
import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.DescribedCommand;
import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.remote.HostDefaults;
import dev.ashlar.cli.remote.MasterLists;
import dev.ashlar.host.notify.RunningNotifier;
import dev.ashlar.host.setup.disks.BootEntries;
import dev.ashlar.host.setup.disks.Storage;
import dev.ashlar.host.setup.machine.Host;
import dev.ashlar.host.setup.machine.Plan;
import dev.ashlar.host.setup.membership.Cluster;
import dev.ashlar.host.setup.membership.Quorum;
import dev.ashlar.master.config.MasterConfig;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.Inventory;
import dev.ashlar.protocol.security.IdentityRole;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import org.apache.commons.cli.Options;
import org.jspecify.annotations.Nullable;

/** {@code ashlar leave}: takes a host out of its cluster. It erases no data disk. */
public final class LeaveCommand extends DescribedCommand {
  private final Host host;

  public LeaveCommand(Host host) {
    super(
        "leave [NAME] [--force] [--dry-run]",
        "retire this host, or a dead one",
        """
        Moves the host's data to the others, and hands its master's vote to another host. Then it stops the services,
        unmounts the disks, and deletes the configuration and the credentials. With a NAME, it retires that host from here,
        and revokes its credentials. After an interruption, run the command again.
        """,
        "ashlar leave",
        "ashlar leave host3");
    this.host = host;
  }

  @Override
  public Options options() {
    return new Options()
        .addOption(
            CommandOptions.flag(
                "force",
                "clean up this host without contacting the cluster, which then treats its disks as lost"))
        .addOption(Plan.DRY_RUN);
  }

  @Override
  public int run(Invocation in) throws UsageException, IOException, InterruptedException {
    List<String> operands = in.operands(0, 1, "at most one NAME");
    Plan plan = new Plan();
    if (operands.isEmpty()
        && !Files.exists(host.masterConfig)
        && !Files.exists(host.serverConfig)) {
      Path directory = host.configDirectory(in.terminal());
      stopClients(plan, directory);
      forget(plan, directory);
      plan.execute(in);
      return ExitCode.GOOD;
    }
    try (Closeable _ = host.lock()) {
      ChunkServerConfig server = host.server(in.terminal());
      boolean local = operands.isEmpty() || (server != null && operands.contains(server.name()));
      if (!local && in.has("force")) {
        throw new UsageException("--force applies only to this host");
      }
      // The chunk server's file is deleted once the cluster has let the host go, and the master's
      // directory is gone. Without that file, a repeated run has nothing to ask the cluster.
      try (Cluster cluster =
          in.has("force") || (local && server == null) ? null : Cluster.open(host, in.terminal())) {
        if (cluster != null && local && !cluster.hasLeader()) {
          throw new FailedException(
              "The cluster does not answer: start a majority of its masters. To leave without telling it, add --force");
        }
        if (cluster != null) {
          retire(
              plan, cluster, local && server != null ? server.name() : operands.getFirst(), local);
        }
        if (local) {
          cleanUp(plan, server, host.master(in.terminal()), cluster != null);
        }
        plan.execute(in);
      }
    }
    return ExitCode.GOOD;
  }

  private void retire(Plan plan, Cluster cluster, String name, boolean local) throws IOException {
    LeavingHost leaver = LeavingHost.find(cluster, name);
    Quorum quorum = new Quorum(cluster);
    Optional<Inventory.Server> server = cluster.server(name);
    // A line "NAME ADDRESS" for each host that the cluster may forget before it is fully retired.
    Path leaving = host.pending.resolve("leaving-hosts");
    Predicate<String> isNote = line -> BootEntries.hasField(line, 0, name);
    Optional<String> noted =
        Host.lines(leaving).stream()
            .filter(isNote)
            .findAny()
            .map(line -> line.substring(name.length()).strip());
    String address = server.map(Inventory.Server::address).or(() -> noted).orElse("");
    boolean takenOver =
        cluster.servers().stream()
            .anyMatch(other ->
                !other.name().equals(name)
                    && Quorum.hostOf(other.address()).equals(Quorum.hostOf(address)));
    Optional<ClusterStatus.Master> master = quorum.memberOn(name, takenOver ? "" : address);
    if (server.isEmpty() && master.isEmpty() && noted.isEmpty() && !local) {
      throw new FailedException(
          "No host is named "
              + name
              + ": see 'ashlar server list'. To lock a client out, use 'ashlar security revoke'");
    }
    if (server.isPresent() && cluster.servers().size() == 1) {
      throw new FailedException(
          name
              + " is the last host, and has the only copy of all data. To give that up, add --force");
    }
    if (!local) {
      plan.add(
          "Note that " + name + " is leaving",
          () -> {
            Host.makeDirectory(host.pending, 0755);
            host.edit(leaving, isNote, name + " " + address);
          });
    }
    if (server.isPresent() && server.get().state().equals("up")) {
      plan.add("Move the data of " + name + " to the other hosts", leaver::drain);
    } else if (server.isPresent()) {
      // This comes first, because the leader refuses it if data would be lost.
      plan.add("Give up the disks of " + name + ", and rebuild their data", leaver::remove);
    }
    master.ifPresent(
        member -> plan.add("Retire the master " + member.name(), () -> quorum.retire(member)));
    if (!local) {
      plan.add(
          "Revoke the credentials of " + name,
          () -> {
            leaver.revoke();
            host.edit(leaving, isNote);
          });
    }
    if (server.isPresent() && server.get().state().equals("up")) {
      plan.add("Remove the server " + name, leaver::remove);
    }
  }

  /**
   * @param retired whether the cluster has let the master go, so that its directory is useless
   */
  private void cleanUp(
      Plan plan, @Nullable ChunkServerConfig server, @Nullable MasterConfig master, boolean retired)
      throws IOException {
    stopClients(plan, host.etc);
    plan.add(
        "Stop and disable the services, and unmount the disks",
        () -> {
          host.run(
              "systemctl",
              "disable",
              "--now",
              "ashlar-s3",
              "ashlar-nbd",
              "ashlar-volume-metrics",
              Host.SERVER_UNIT,
              Host.MASTER_UNIT);
          for (DiskDir disk : server == null ? List.<DiskDir>of() : server.disks()) {
            Storage.release(host, disk.path(), () -> {});
          }
          if (master != null && retired) {
            host.machine.delete(master.dir());
          }
          host.machine.delete(host.serverConfig);
          if (master != null) {
            Storage.release(host, master.dir().resolve("..").normalize(), () -> {});
          }
          Files.deleteIfExists(host.knownMasters);
          Files.deleteIfExists(host.knownMasters.resolveSibling(RunningNotifier.FILE));
          host.machine.delete(host.masterConfig);
        });
    forget(plan, host.etc);
  }

  private void stopClients(Plan plan, Path directory) throws IOException {
    if (!Host.isMarked(directory)) {
      throw new FailedException(
          "Neither 'ashlar init' nor 'join' has written "
              + directory
              + ". Retire a server that was set up by hand from another host, or with 'ashlar server drain' and 'ashlar masters remove'");
    }
    if (host.machine.isSuperuser() && host.hasSystemd()) {
      plan.add(
          "Stop this host's mounts, mappings and gateways"
              + (Host.lines(host.fstab).stream().anyMatch(LeaveCommand::usesCluster)
                  ? "; please delete their lines in " + host.fstab
                  : ""),
          () -> {
            if (host.succeeds("systemctl", "cat", Host.CLIENTS_UNIT)
                && !host.succeeds("systemctl", "stop", Host.CLIENTS_UNIT)) {
              throw new FailedException(
                  "A program still uses the cluster: 'journalctl -u ashlar-unmount' names it");
            }
            var _ = host.succeeds("systemctl", "disable", "ashlar-volume@.service");
          });
    }
  }

  private static boolean usesCluster(String fstabLine) {
    return BootEntries.hasField(fstabLine, 2, "ashlar")
        || fstabLine.strip().startsWith("/run/ashlar-volumes/");
  }

  private static void deleteLearnedMasters(Path directory) throws IOException {
    if (Files.isWritable(directory)) {
      try (DirectoryStream<Path> files =
          Files.newDirectoryStream(directory, MasterLists.PREFIX + "?".repeat(8))) {
        for (Path file : files) {
          if (Files.isRegularFile(file)) {
            Files.delete(file);
          }
        }
      }
    }
  }

  private void forget(Plan plan, Path directory) {
    plan.add(
        "Delete the configuration and the credentials in " + directory,
        () -> {
          for (Path home : Set.of(directory, host.knownMasters.resolve("..").normalize())) {
            deleteLearnedMasters(home);
          }
          for (IdentityRole role : IdentityRole.values()) {
            host.machine.delete(directory.resolve("credentials").resolve(role.label()));
          }
          if (Files.isDirectory(directory.resolve("replication"))) {
            host.run("systemctl", "disable", "ashlar-replicate@.service");
          }
          for (String name :
              List.of(
                  "environment", "ca", "pending", "replication", HostDefaults.FILE, Host.MARKER)) {
            host.machine.delete(directory.resolve(name));
          }
        });
  }
}
