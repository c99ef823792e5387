package dev.ashlar.host.setup.install;

import dev.ashlar.chunkserver.config.ChunkServerConfig;
import dev.ashlar.chunkserver.config.ChunkServerConfig.DiskDir;
import dev.ashlar.chunkserver.store.directory.DiskHome;
import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.config.ValueSyntax;
import dev.ashlar.cli.remote.HostDefaults;
import dev.ashlar.host.server.HttpOption;
import dev.ashlar.host.setup.disks.DiskActions;
import dev.ashlar.host.setup.disks.DiskOptions;
import dev.ashlar.host.setup.disks.EarlierData;
import dev.ashlar.host.setup.disks.Storage;
import dev.ashlar.host.setup.machine.Host;
import dev.ashlar.host.setup.machine.OwnAddress;
import dev.ashlar.host.setup.machine.Plan;
import dev.ashlar.host.setup.membership.Cluster;
import dev.ashlar.host.setup.membership.HostCredentials;
import dev.ashlar.host.setup.membership.Invitation;
import dev.ashlar.host.setup.membership.PolicyChoice;
import dev.ashlar.host.setup.membership.Quorum;
import dev.ashlar.linux.LocalFiles;
import dev.ashlar.master.backup.RestoredDirectory;
import dev.ashlar.master.config.MasterConfig;
import dev.ashlar.master.server.PeerFile;
import dev.ashlar.protocol.internal.text.ShellWords;
import dev.ashlar.protocol.message.Inventory;
import dev.ashlar.protocol.security.IdentityRole;
import dev.ashlar.protocol.security.PeerIdentity;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.commons.cli.Option;
import org.apache.commons.cli.Options;
import org.jspecify.annotations.Nullable;

/**
 * Makes this host a server of a cluster, for {@code init} and {@code join}. A configuration file
 * that exists is kept, so a repeated run continues where the last one ended.
 */
public final class ServerSetup {
  private static final Duration FIRST_CONTACT = Duration.ofSeconds(20);

  private static final Duration LEADER_SEARCH = Duration.ofSeconds(10);

  static final String BELONGS_ELSEWHERE =
      "This host already belongs to a cluster: run 'ashlar leave' first, with --force if that cluster is gone";

  public static final Option ADDRESS =
      CommandOptions.value(
          "address",
          "HOST",
          "the fixed address at which other hosts reach this host (default: detected)");

  private final Host host;
  private final Invocation in;
  private final Invitation invitation;
  private final String name;
  private final boolean founder;
  private final boolean encrypted;
  private @Nullable MasterConfig master;
  private final @Nullable ChunkServerConfig server;
  private final String address;
  private final Plan plan = new Plan();
  private final EarlierData earlier;

  /**
   * Whether the cluster gets no heartbeats from this host, as after a recovery on a former standby.
   */
  private boolean isUnheard;

  public ServerSetup(Host host, Invocation in, Invitation invitation)
      throws UsageException, IOException {
    this.host = host;
    this.in = in;
    this.invitation = invitation;
    earlier = new EarlierData(host);
    name = invitation.name();
    founder = invitation.peers().isEmpty();
    master = host.master(in.terminal());
    server = host.server(in.terminal());
    encrypted =
        invitation.encrypted() || in.has("encrypt") || host.requiresEncryption(in.terminal());
    address =
        in.has("address")
            ? OwnAddress.bracketed(in.text("address", ""))
            : master != null
                ? Quorum.hostOf(master.clientAddress())
                : OwnAddress.detect(invitation.masters());
  }

  public static Options options() {
    return CommandOptions.add(
        new Options(),
        CommandOptions.repeated(
            "disk",
            "DISK",
            "a blank device, which is formatted, a directory, or an earlier disk; repeat for each disk"),
        DiskOptions.SSD,
        CommandOptions.value(
            "master-disk",
            "DISK",
            "a blank device or a directory for the metadata, best on an SSD (default: the system's disk)"),
        ADDRESS,
        CommandOptions.flag("encrypt", "put the disks and the metadata on LUKS, and refuse others"),
        Plan.DRY_RUN);
  }

  public void run() throws UsageException, IOException, InterruptedException {
    if (!in.has("disk") && server == null && (founder || !in.has("ssd"))) {
      throw new UsageException(
          "A server needs at least one --disk"
              + (in.has("ssd") ? ". In a cluster of SSDs alone, give them all as --disk" : ""));
    }
    List<String> texts =
        new ArrayList<>(in.has("disk") ? List.of(in.line().getOptionValues("disk")) : List.of());
    List<DiskDir> sources = DiskOptions.withSsds(host, in, "--disk", texts);
    Path masterSource = null;
    if (in.has("master-disk")) {
      texts.add(in.text("master-disk", ""));
      masterSource = DiskOptions.disks(host, in, "--master-disk", texts).getLast().path();
    }
    checkEarlierSetup();
    if (master == null) {
      host.machine.requireFree(address, Host.MASTER_PORT);
      host.machine.requireFree(address, Host.RAFT_PORT);
    }
    if (server == null) {
      host.machine.requireFree(address, Host.SERVER_PORT);
    }
    boolean isSpare = !founder && checkCluster();
    List<DiskDir> configured = server == null ? List.of() : server.disks();
    for (DiskDir disk : founder || isSpare || master == null ? configured : List.<DiskDir>of()) {
      if (DiskHome.exists(disk.path())) {
        earlier.checkDisk(disk, disk.path());
      }
    }
    MasterConfig dropped =
        master != null && (isSpare || isLost(master, masterSource)) ? master : null;
    if (dropped != null && isSpare) {
      requireUnused(dropped);
    }
    if (dropped != null) {
      dropMaster(dropped.dir(), masterSource, isSpare);
    }
    plan.add(
        "Write the CA and the credentials of " + name + " to " + host.etc, this::writeCredentials);
    Storage storage = new Storage(host, plan, earlier, encrypted);
    List<DiskDir> disks = storage.addDisks(sources, configured);
    Leftovers leftovers = new Leftovers(host, earlier, configured);
    if (founder) {
      leftovers.checkInit(sources, disks, master);
    } else {
      leftovers.checkJoin(plan, disks);
    }
    String newName = Quorum.newName(name);
    Path masterDirectory =
        master != null
            ? master.dir()
            : dropped != null && masterSource == null
                ? storage.addMasterBeside(dropped.dir(), newName)
                : storage.addMaster(
                    masterSource,
                    () -> founder ? earlier.master(hasCa()).orElse(newName) : newName);
    String masterName =
        master != null ? master.name() : String.valueOf(masterDirectory.getFileName());
    Storage.requireApart(
        masterDirectory, Stream.concat(disks.stream(), configured.stream()).toList());
    plan.add(
        "Configure a master and a chunk server at " + address + ", with TLS",
        () -> {
          leftovers.noteNew(disks);
          configure(masterName, masterDirectory, disks);
        });
    if (founder && earlier.cluster() != 0 && (master == null || !master.join())) {
      bringBack(masterDirectory, master != null && !RestoredDirectory.isEmpty(masterDirectory));
    }
    plan.add(
        "Enable and start their services",
        () -> {
          if (server != null && host.succeeds("systemctl", "is-active", Host.SERVER_UNIT)) {
            // It may have got further disks. Only a restart makes it read the addresses of the
            // masters.
            host.run("systemctl", isUnheard ? "restart" : "reload", Host.SERVER_UNIT);
          }
          host.run("systemctl", "enable", "--now", Host.MASTER_UNIT, Host.SERVER_UNIT);
        });
    plan.add(
        founder
            ? "Wait for the cluster to form"
            : "Join the cluster. Its master becomes a member once there are three",
        () -> {
          enter(disks);
          leftovers.forgetNew();
        });
    plan.execute(in);
  }

  private boolean hasCa() {
    return in.has("ca") || Files.exists(host.ca);
  }

  private void checkEarlierSetup() throws UsageException, IOException {
    Host.requireOurs(host.etc);
    boolean foundedHere =
        master == null
            || master.peers().getFirst().name().equals(master.name())
            || in.has("master-disk");
    boolean isClient =
        !Files.exists(host.ca)
            && Files.exists(host.credentials.resolve(IdentityRole.CLIENT.label()));
    if (isClient || !invitation.fits(host.ca) || (founder && !foundedHere)) {
      throw new FailedException(BELONGS_ELSEWHERE);
    }
    if (server != null && !server.name().equals(name)) {
      throw new FailedException(
          "This host is already "
              + server.name()
              + " in this cluster: use that name, or run 'ashlar leave' first");
    }
    if (master != null && !Quorum.hostOf(master.clientAddress()).equals(address)) {
      throw new FailedException(
          "This host already has the address "
              + master.clientAddress()
              + ": leave out --address, or move it with 'ashlar readdress'");
    }
    if (server != null && encrypted && !host.requiresEncryption(in.terminal())) {
      throw new FailedException(
          "This host was set up without encryption: run 'ashlar leave', and erase its disks first");
    }
  }

  /**
   * Whether --master-disk asks for a new master. A joining host gives its master up once that is
   * stopped, because the others answer without it. The first host does so only without its log.
   */
  private boolean isLost(MasterConfig old, @Nullable Path source) throws IOException {
    if (source == null) {
      return false;
    }
    boolean lost =
        !host.succeeds("systemctl", "is-active", Host.MASTER_UNIT)
            && (!founder || (old.join() && !Files.isDirectory(old.dir().resolve("raft"))));
    if (!lost && !Storage.holds(host, source, old.dir())) {
      throw new FailedException(
          ("This host's master is in %s. To replace it, run %s, and join with an invitation from another host. "
                  + "If no majority of the masters is left, run 'ashlar recover'")
              .formatted(old.dir(), ShellWords.command("systemctl stop %s", Host.MASTER_UNIT)));
    }
    return lost;
  }

  /** A master that the inviting host does not know may still have the only current metadata. */
  private void requireUnused(MasterConfig old) throws IOException {

    if (host.succeeds("systemctl", "is-active", Host.MASTER_UNIT)
        && ask(
            List.of(old.clientAddress()),
            LEADER_SEARCH,
            cluster -> cluster.hasLeader() && cluster.hasMember(old.name()))) {
      throw new FailedException(
          "The cluster still runs on this host, with other masters than those of the invitation. If the inviting host has recovered an older backup, run 'ashlar leave --force' there, and invite it from here");
    }
  }

  /**
   * @param successor the place of the new master, or null for that of the old one
   * @param isSpare whether the cluster runs without it as a member, so its directory is useless
   */
  private void dropMaster(Path directory, @Nullable Path successor, boolean isSpare)
      throws IOException {
    master = null;
    boolean moves = successor != null && !Storage.holds(host, successor, directory);
    plan.add(
        "Give up the master in " + directory,
        () -> {
          host.run("systemctl", "disable", "--now", Host.MASTER_UNIT);
          if (isSpare) {
            host.machine.delete(directory);
          }
          if (moves) {
            Storage.release(host, directory.resolve("..").normalize(), () -> {});
          }
        });
  }

  /**
   * Plans the return of the cluster whose disks the first host has been given.
   *
   * @param restored whether an interrupted run has got past the recovery
   */
  private void bringBack(Path masterDirectory, boolean restored)
      throws UsageException, IOException {
    Recovery recovery = new Recovery(host, in);
    if (!restored) {
      List<String> masters = new ArrayList<>(server == null ? List.of() : server.masters());
      recovery
          .otherServers()
          .forEach(other -> masters.add(Quorum.hostOf(other) + ":" + Host.MASTER_PORT));
      if (!masters.isEmpty() && ask(masters, LEADER_SEARCH, Cluster::hasLeader)) {
        throw new FailedException(
            "The cluster still runs, so it needs no recovery: join it with %s and the same options"
                .formatted(
                    ShellWords.command("ashlar invite %s | ssh %s ashlar join -", name, name)));
      }
      if (earlier.master(hasCa()).isEmpty()) {
        recovery.addTo(plan, earlier, address + ":" + Host.SERVER_PORT, masterDirectory);
      }
    }
    if (!host.succeeds("systemctl", "is-active", Host.MASTER_UNIT)) {
      plan.add("Use the metadata in " + masterDirectory, () -> host.giveToService(masterDirectory));
    }
  }

  /**
   * Checks that the cluster answers, and that the name is free.
   *
   * @return whether this host has a master that is no member. It may have been removed, or stem
   *     from before a recovery, so a new one takes its place
   */
  private boolean checkCluster() throws IOException {
    return ask(
        invitation.masters(),
        FIRST_CONTACT,
        cluster -> {
          Optional<Inventory.Server> namesake =
              cluster.server(name).filter(known -> known.state().equals("up"));
          if (server == null && namesake.isPresent()) {
            throw new FailedException(
                "A host named "
                    + name
                    + " already runs at "
                    + namesake.get().address()
                    + ": invite this one under another name");
          }
          isUnheard =
              namesake.isEmpty()
                  && server != null
                  && !server.masters().containsAll(invitation.masters());
          earlier.expect(cluster, name);
          MasterConfig own = master;
          PeerFile peers = own == null ? null : PeerFile.read(own.dir());
          if (peers != null && peers.cluster() != 0 && peers.cluster() != earlier.cluster()) {
            throw new FailedException(BELONGS_ELSEWHERE);
          }
          return own != null && !cluster.masters().isHeld() && !cluster.hasMember(own.name());
        });
  }

  @FunctionalInterface
  private interface Question {
    boolean ask(Cluster cluster) throws IOException;
  }

  /** Connects with temporary credentials, because nothing may have changed yet. */
  private boolean ask(List<String> masters, Duration deadline, Question question)
      throws IOException {
    Path temporary = host.temporaryDirectory();
    try {
      invitation.unpack(host, temporary);
      Path admin = temporary.resolve("admin");
      host.machine.issue(
          temporary,
          PeerIdentity.of(name, IdentityRole.ADMIN),
          List.of(),
          admin,
          HostCredentials.firstIssue(host, name, invitation.issued()));
      try (Cluster cluster =
          new Cluster(host, new HostDefaults(masters, admin), in.terminal(), deadline)) {
        return question.ask(cluster);
      }
    } finally {
      LocalFiles.delete(temporary);
    }
  }

  private void writeCredentials() throws IOException {
    host.mark(host.etc);
    invitation.unpack(host, host.ca);
    HostCredentials.issue(host, name, address, invitation.issued());
  }

  private void configure(String masterName, Path masterDirectory, List<DiskDir> disks)
      throws UsageException, IOException {
    String client = address + ":" + Host.MASTER_PORT;
    String raft = address + ":" + Host.RAFT_PORT;
    List<String> masters = founder ? List.of(client) : invitation.masters();
    if (master == null) {
      host.write(
          host.masterConfig,
          configFile(
              "master",
              HttpOption.MASTER_PORT,
              "name=" + masterName,
              "dir=" + ValueSyntax.quote(masterDirectory.toString()),
              "client=" + client,
              "raft=" + raft,
              "peers="
                  + (founder
                      ? masterName + "=" + raft + "/" + client
                      : String.join(",", invitation.peers())),
              founder
                  ? "policy="
                      + PolicyChoice.of(
                          List.of((int) disks.stream().filter(disk -> !disk.ssd()).count()))
                  : "join=true"));
    }
    if (server == null) {
      host.machine.delete(host.knownMasters); // those of an earlier cluster
      host.write(
          host.serverConfig,
          configFile(
              "chunk-server",
              HttpOption.CHUNK_SERVER_PORT,
              "name=" + name,
              "listen=" + address + ":" + Host.SERVER_PORT,
              "masters=" + String.join(",", masters),
              "masters-file=" + host.knownMasters,
              disks.stream().map(DiskActions::line).collect(Collectors.joining("\n"))));
    } else if (!server.masters().containsAll(masters)) {
      host.set(
          host.serverConfig,
          Map.of(
              "masters",
              Stream.concat(masters.stream(), server.masters().stream())
                  .distinct()
                  .collect(Collectors.joining(","))));
    }
    new DiskActions(host).configure(in.terminal(), disks);
    ClientSetup.configure(host, host.etc, masters, IdentityRole.ADMIN);
  }

  private String configFile(String command, int httpPort, String... lines) {
    return """
    # The keys are the flags of 'ashlar %s --help'.
    credentials=%s
    require-encryption=%s
    http=127.0.0.1:%d
    %s
    """
        .formatted(
            command,
            host.credentials.resolve(command),
            encrypted,
            httpPort,
            String.join("\n", lines));
  }

  private void enter(List<DiskDir> disks) throws UsageException, IOException, InterruptedException {
    try (Cluster cluster = Cluster.open(host, in.terminal())) {
      cluster.awaitService(
          Host.MASTER_UNIT,
          "The master has not started:",
          () -> cluster.masterAt(address + ":" + Host.MASTER_PORT).isPresent());
      // If the directory is ever lost, the master must not found a second cluster.
      host.edit(host.masterConfig, "join=true"::equals, "join=true");
      if (founder && !cluster.hasLeader()) {
        throw new FailedException(
            "The master runs, but finds no majority. Start the other masters, and run 'ashlar init' again. If they are lost, run 'ashlar recover'");
      }
      if (cluster.masters().isHeld()) {
        cluster.awaitService(
            Host.SERVER_UNIT,
            "The chunk server has not reached the master:",
            () -> cluster.server(name).filter(own -> own.state().equals("up")).isPresent());
        Recovery.advise(cluster, name);
        return;
      }
      cluster.admit(name, disks, true);
      cluster.endMaintenance(name); // that of a reinstalled host
      new Quorum(cluster).complete();
      DiskActions.forgetUnconfigured(cluster, host.requireServer(in.terminal()));
      cluster.describe();
      if (cluster.servers().size() < PolicyChoice.REDUNDANT_HOSTS
          && cluster.status().masters().size() == 1) {
        in.terminal()
            .out()
            .println(
                "Its metadata is on one host until there are three. To add one: ashlar invite NAME | ssh NAME ashlar join - --disk DISK");
      }
    }
  }
}
