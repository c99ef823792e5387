package dev.ashlar.host.setup.install;

import dev.ashlar.chunkserver.config.ChunkServerConfig;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.config.ValueSyntax;
import dev.ashlar.cli.remote.HostDefaults;
import dev.ashlar.cli.remote.MasterLists;
import dev.ashlar.host.admin.Confirmation;
import dev.ashlar.host.admin.RecoverySources;
import dev.ashlar.host.setup.disks.DiskOptions;
import dev.ashlar.host.setup.disks.EarlierData;
import dev.ashlar.host.setup.disks.Storage;
import dev.ashlar.host.setup.machine.Host;
import dev.ashlar.host.setup.machine.Plan;
import dev.ashlar.host.setup.membership.Cluster;
import dev.ashlar.host.setup.membership.Quorum;
import dev.ashlar.master.backup.KeptDirectory;
import dev.ashlar.master.backup.RestoredDirectory;
import dev.ashlar.master.config.MasterConfig;
import dev.ashlar.master.server.PeerFile;
import dev.ashlar.protocol.internal.text.ShellWords;
import dev.ashlar.protocol.message.Inventory;
import dev.ashlar.protocol.security.IdentityRole;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Replaces the master of this host by one that founds a new Raft group alone, with the newest
 * metadata. Rewriting master.conf is the step that decides: before it, a repeated run starts over,
 * and after it, a note tells that run to continue.
 */
public final class HostRecovery {
  private static final Duration LEADER_SEARCH = Duration.ofSeconds(5);
  private static final Duration SERVER_START = Duration.ofSeconds(30);
  private static final Duration MASTER_DEADLINE = Duration.ofSeconds(60);

  private final Host host;
  private final Invocation in;
  private final MasterConfig old;
  private final ChunkServerConfig server;
  private final HostDefaults settings;
  private final Plan plan = new Plan();

  /** Its lines are the new directory and the replaced one. */
  private final Path note;

  public HostRecovery(Host host, Invocation in) throws UsageException, IOException {
    this.host = host;
    this.in = in;
    server = host.requireServer(in.terminal());
    MasterConfig master = host.master(in.terminal());
    if (master == null) {
      throw new FailedException(
          "This host has no " + host.masterConfig + ": run the command on another server");
    }
    old = master;
    settings = Cluster.settings(host);
    note = host.pending.resolve("recovery");
  }

  public void run() throws UsageException, IOException, InterruptedException {
    List<Path> noted =
        Files.exists(note) ? Files.readAllLines(note).stream().map(Path::of).toList() : List.of();
    PeerFile peers = PeerFile.read(old.dir());
    if (noted.size() == 2
        && noted.getFirst().equals(old.dir())
        && !RestoredDirectory.isEmpty(old.dir())
        && (peers == null || peers.entries().isEmpty())) {
      addStart(noted.getLast());
      plan.execute(in);
      return;
    }
    try (Cluster cluster = connect(allMasters(), LEADER_SEARCH)) {
      if (cluster.hasLeader() && cluster.masters().awaitsDecision()) {
        try (Cluster patient = connect(allMasters(), MASTER_DEADLINE)) {
          complete(patient, Confirmation.of(in));
        }
        return;
      }
      cluster.masters().requireNoMajority(allMasters());
    }
    Path directory = addDirectory();
    plan.add(
        "Examine the masters and the disks, and restore the newest metadata into " + directory,
        () -> restore(noted, directory));
    plan.add("Replace the master " + old.name(), () -> replace(directory));
    addStart(old.dir());
    plan.execute(in);
  }

  private Cluster connect(List<String> masters, Duration deadline) throws IOException {
    return new Cluster(
        host, new HostDefaults(masters, settings.credentials()), in.terminal(), deadline);
  }

  private List<String> otherMasters() {
    Set<String> addresses = new LinkedHashSet<>(settings.masters());
    addresses.addAll(server.masters());
    addresses.addAll(MasterLists.read(host.knownMasters));
    PeerFile.othersOf(old).values().forEach(peer -> addresses.add(peer.clientAddress()));
    addresses.remove(old.clientAddress());
    return List.copyOf(addresses);
  }

  private List<String> allMasters() {
    return Stream.concat(Stream.of(old.clientAddress()), otherMasters().stream()).toList();
  }

  private Path addDirectory() throws UsageException, IOException {
    Storage storage =
        new Storage(host, plan, new EarlierData(host), host.requiresEncryption(in.terminal()));
    String name = Quorum.newName(server.name());
    Path directory =
        in.has("master-disk")
            ? storage.addMaster(
                DiskOptions.disks(host, in, "--master-disk", List.of(in.text("master-disk", "")))
                    .getFirst()
                    .path(),
                () -> name)
            : storage.addMasterBeside(old.dir(), name);
    Storage.requireApart(directory, server.disks());
    if (directory.equals(old.dir())) {
      throw new FailedException(
          "The new master has drawn the name of the old one: repeat the command");
    }
    return directory;
  }

  /**
   * @param noted by a run that was interrupted
   */
  private void restore(List<Path> noted, Path directory)
      throws UsageException, IOException, InterruptedException {
    if (!noted.isEmpty()
        && !noted.getFirst().equals(old.dir())
        && Files.notExists(noted.getFirst().resolve("raft"))) {
      host.machine.delete(noted.getFirst());
    }
    host.write(note, directory + "\n" + old.dir() + "\n");
    Set<String> servers = new LinkedHashSet<>();
    allMasters().forEach(master -> servers.add(Quorum.hostOf(master) + ":" + Host.SERVER_PORT));
    servers.addAll(new Recovery(host, in).otherServers());
    host.run("systemctl", "start", Host.SERVER_UNIT);
    try (Cluster cluster = connect(allMasters(), LEADER_SEARCH)) {
      var _ =
          Cluster.await(
              SERVER_START, () -> cluster.masters().serverAnswers(servers.iterator().next()));
      cluster
          .masters()
          .recover(
              new RecoverySources(
                  List.of(old.dir()),
                  List.of(old.clientAddress()),
                  otherMasters(),
                  List.copyOf(servers),
                  true),
              directory,
              true,
              in.terminal(),
              Confirmation.of(in));
    } catch (UsageException | IOException e) {
      host.machine.delete(directory);
      host.machine.delete(note);
      throw e;
    }
  }

  private void replace(Path directory) throws UsageException, IOException, InterruptedException {
    host.giveToService(directory);
    host.run("systemctl", "stop", Host.MASTER_UNIT);
    Path oldHome = old.dir().resolve("..").normalize();
    if (!directory.startsWith(oldHome) && Files.notExists(old.dir())) {
      Storage.release(host, oldHome, () -> {});
    }
    ClientSetup.configure(host, host.etc, allMasters(), IdentityRole.ADMIN);
    if (!server.masters().contains(old.clientAddress())) {
      host.set(host.serverConfig, Map.of("masters", String.join(",", allMasters())));
    }
    if (!MasterLists.read(host.knownMasters).contains(old.clientAddress())) {
      host.run("systemctl", "restart", Host.SERVER_UNIT); // the old master was a standby
    }
    String name = String.valueOf(directory.getFileName());
    host.set(
        host.masterConfig,
        Map.of(
            "name",
            name,
            "dir",
            ValueSyntax.quote(directory.toString()),
            "peers",
            name + "=" + old.raftAddress() + "/" + old.clientAddress(),
            "join",
            "false"));
  }

  private void addStart(Path replaced) {
    plan.add(
        "Start the new master",
        () -> {
          try (Cluster cluster = connect(List.of(old.clientAddress()), LEADER_SEARCH)) {
            if (!RestoredDirectory.isEmpty(replaced)) {
              cluster.print(
                  "The old directory is now "
                      + KeptDirectory.keep(replaced)
                      + ". Delete it once you are satisfied.");
            }
            host.run("systemctl", "enable", "--now", Host.MASTER_UNIT);
            cluster.awaitService(
                Host.MASTER_UNIT, "The master has not started:", cluster::hasLeader);
            // If the directory is ever lost, the master must not found a second cluster.
            host.set(host.masterConfig, Map.of("join", "true"));
          }
        });
    plan.add(
        "Resume writes, and check the files",
        () -> {
          try (Cluster cluster = connect(List.of(old.clientAddress()), MASTER_DEADLINE)) {
            complete(cluster, _ -> cluster.masters().requireNoMajority(otherMasters()));
          }
          host.machine.delete(note);
        });
  }

  private void complete(Cluster cluster, Confirmation confirmation)
      throws UsageException, IOException, InterruptedException {
    if (!cluster.masters().completeRecovery(in.terminal(), confirmation)) {
      host.run("systemctl", "stop", Host.MASTER_UNIT);
      host.machine.delete(note);
      throw new FailedException(
          "Nothing was given up, and this host's master is stopped. Stop any other master, and run 'ashlar recover' again to take the newer state");
    }
    List<String> others = new ArrayList<>();
    for (Inventory.Server other : cluster.servers()) {
      if (new Quorum(cluster).memberOn(other.name(), other.address()).isEmpty()) {
        others.add(other.name());
      }
    }
    if (!others.isEmpty() && cluster.status().masters().size() == 1) {
      cluster.print(
          "Its metadata is on one master until the other hosts rejoin. Run this here, and add the --disk options for a host that was reinstalled:");
      others.forEach(name ->
          cluster.print(ShellWords.line("  ashlar invite %1$s | ssh %1$s ashlar join -", name)));
    }
  }
}
