package dev.ashlar.host.setup.doctor;

import dev.ashlar.chunkserver.config.ChunkServerConfig;
import dev.ashlar.chunkserver.config.ChunkServerConfig.DiskDir;
import dev.ashlar.chunkserver.store.directory.DiskDirectory;
import dev.ashlar.chunkserver.store.directory.DiskHome;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Program;
import dev.ashlar.cli.Sizes;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.config.Addresses;
import dev.ashlar.cli.config.Setting;
import dev.ashlar.cli.remote.HostDefaults;
import dev.ashlar.client.internal.session.LeaderSearch;
import dev.ashlar.host.setup.disks.BootEntries;
import dev.ashlar.host.setup.disks.StorageAdvice;
import dev.ashlar.host.setup.machine.Host;
import dev.ashlar.host.setup.machine.OwnAddress;
import dev.ashlar.host.setup.machine.Plan;
import dev.ashlar.host.setup.machine.Safeguards;
import dev.ashlar.host.setup.machine.Unit;
import dev.ashlar.host.setup.membership.Cluster;
import dev.ashlar.host.setup.membership.Invitation;
import dev.ashlar.host.setup.membership.Quorum;
import dev.ashlar.master.config.MasterConfig;
import dev.ashlar.master.server.PeerFile;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.internal.disk.DiskCondition;
import dev.ashlar.protocol.internal.text.ShellWords;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.FeatureReply;
import dev.ashlar.protocol.message.Inventory;
import dev.ashlar.protocol.rpc.PortCheck;
import dev.ashlar.protocol.security.Credentials;
import dev.ashlar.protocol.security.IdentityRole;
import dev.ashlar.protocol.security.PeerIdentity;
import dev.ashlar.protocol.security.PemFiles;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The checks of {@code ashlar doctor}. One that fails does not stop the others. */
public final class HostChecks {
  private static final Duration TIMEOUT = Duration.ofSeconds(5);
  private static final Duration SPIN_UP = Duration.ofMillis(DiskCondition.MAX_WAKING_MS);
  private static final Duration RENEWAL_NOTICE = Duration.ofDays(30);
  private static final Duration CLOCK_LEAD = Duration.ofHours(1);
  private static final int MIN_FREE_PERCENT = 10;

  /**
   * The components are the JSON fields.
   *
   * @param advice names something that a production cluster should have; the finding is still ok
   */
  public record Finding(String check, boolean ok, String problem, String remedy, String advice) {
    static Finding passed(String check) {
      return new Finding(check, true, "", "", "");
    }
  }

  private final Host host;
  private final Terminal terminal;
  private final StorageAdvice advice;
  private final List<Finding> findings = new ArrayList<>();
  private final Set<String> addresses = new TreeSet<>();
  private Set<Path> failedDisks = Set.of();
  private boolean hasCredentials = true;
  private boolean hasStatus;
  private String check = "";
  private @Nullable MasterConfig master;
  private @Nullable ChunkServerConfig server;
  private @Nullable HostDefaults client;
  private @Nullable Safeguards safeguards;

  HostChecks(Host host, Terminal terminal) {
    this.host = host;
    this.terminal = terminal;
    advice = new StorageAdvice(host, this::problem);
  }

  List<Finding> run() throws InterruptedException {
    check(
        "configuration",
        "Correct that file; --check-config of each server shows its settings",
        this::readConfiguration);
    check("credentials", "See 'dmesg' for errors of the system's disk", this::checkCredentials);
    check("clock", "Install a time service, such as systemd-timesyncd or chrony", this::checkClock);
    if (client == null && server == null && master == null) {
      check(
          "names and ports",
          "Correct the host's name, or give 'ashlar init' or 'ashlar join' an --address whose ports are free",
          this::checkReadiness);
      findings.addAll(ProductionAdvice.aboutClusterOfEnvironment(host, terminal, TIMEOUT));
      return findings;
    }
    if (client != null && hasCredentials) {
      check(
          "cluster and versions",
          "Start the masters that are stopped, and open the ports that are named below. If the servers have moved, run 'ashlar readdress' with their new addresses. If a majority of the masters is lost for good, run 'ashlar recover'",
          this::checkCluster);
    }
    if (server != null || master != null) {
      check(
          "services",
          "Run 'systemctl status ashlar-master ashlar-chunk-server'",
          this::checkServices);
      check(
          "file systems and free space",
          "See 'dmesg' for errors of the disk",
          this::checkDirectories);
    }
    check("names and ports", "Correct the name in DNS or /etc/hosts", this::checkPorts);
    if (server != null) {
      findings.add(ProductionAdvice.aboutSmart(host));
    }
    if (safeguards != null) {
      findings.addAll(ProductionAdvice.about(safeguards));
    }
    return findings;
  }

  private void check(String name, String remedy, Plan.Work work) throws InterruptedException {
    check = name;
    int before = findings.size();
    try {
      work.run();
    } catch (IOException | UncheckedIOException | UsageException e) {
      Optional<LeaderSearch.Diagnosis> found = LeaderSearch.Diagnosis.of(e);
      problem(
          found.map(Exception::getMessage).orElseGet(() -> Program.explain(e)),
          found.map(LeaderSearch.Diagnosis::remedy).orElse(remedy));
    }
    if (findings.size() == before) {
      findings.add(Finding.passed(name));
    }
  }

  private void problem(String problem, String remedy) {
    findings.add(new Finding(check, false, problem, remedy, ""));
  }

  private void readConfiguration() throws UsageException, IOException {
    client = HostDefaults.load(terminal);
    server = host.server(terminal);
    master = host.readMaster(terminal);
    if (client == null && (server != null || master != null)) {
      problem(
          "There is no "
              + host.etc.resolve(HostDefaults.FILE)
              + ", so commands need flags, and a shutdown does not wait for other hosts",
          Host.isMarked(host.etc)
              ? "Run " + repeatSetup()
              : "Write the lines cluster=HOST:PORT,... and credentials=DIR into it");
    }
    if (master != null && Host.isMarked(host.etc) && !OwnAddress.isLocal(master.clientAddress())) {
      problem(
          "This host no longer has the address " + Quorum.hostOf(master.clientAddress()),
          "Restore it, or run 'ashlar readdress'");
    }
  }

  /** The command that writes this host's files again, and keeps its data. */
  private String repeatSetup() {
    if (server == null) {
      return "'ashlar invite NAME --client' on a server, and pass its output to 'ashlar join -' as this user";
    }
    return master != null && master.peers().getFirst().name().equals(master.name())
        ? "'ashlar init'"
        : joinAgain("") + " on another server";
  }

  private String joinAgain(String options) {
    return ShellWords.command(
        "ashlar invite %1$s | ssh %1$s ashlar join -" + options,
        server == null ? "NAME" : server.name());
  }

  private String replaceMaster() {
    return Host.isMarked(host.etc)
        ? "run %s here, and %s on another server. If no majority of the masters is left, run 'ashlar recover'"
            .formatted(
                ShellWords.command("systemctl stop %s", Host.MASTER_UNIT),
                joinAgain(" --master-disk DISK"))
        : "start a master with a new name, an empty directory and --join, and run 'ashlar masters replace'";
  }

  private void checkCredentials() throws IOException {
    Set<Path> directories = new TreeSet<>();
    for (IdentityRole role :
        host.machine.isSuperuser() ? IdentityRole.values() : new IdentityRole[0]) {
      Path directory = host.credentials.resolve(role.label());
      if (Files.exists(directory)) {
        directories.add(directory);
        if (role != IdentityRole.ADMIN
            && host.succeeds("id", Host.USER)
            && !host.isAllowed("-r", directory.resolve(PemFiles.KEY))) {
          problem(
              "The services cannot read " + directory,
              "Run " + ShellWords.command("chown -R %s: %s", Host.USER, directory));
        }
      }
    }
    Optional.ofNullable(client).map(HostDefaults::credentials).ifPresent(directories::add);
    for (Path directory : directories) {
      if (Files.isDirectory(directory) && !Files.isExecutable(directory)) {
        hasCredentials = false;
        problem("This user may not read " + directory, "Use root, or run " + repeatSetup());
      } else {
        checkCredentials(directory);
      }
    }
  }

  private void checkCredentials(Path directory) {
    boolean isOurs = Host.isMarked(directory.resolve("../..").normalize());
    try {
      Credentials credentials = Credentials.load(directory);
      credentials.checkValidity();
      PeerIdentity identity = credentials.identity();
      String renew =
          isOurs
              ? "Run " + repeatSetup()
              : "Run " + ShellWords.command("ashlar security renew CA-DIR %s", directory);
      if (identity.expires().isBefore(Instant.now().plus(RENEWAL_NOTICE))) {
        problem(directory + " expires at " + identity.expires(), renew);
      } else if (identity.issued().isAfter(Instant.now().plus(CLOCK_LEAD))) {
        problem(
            "%s was issued at %s by a clock that was ahead, and cannot be revoked before then"
                .formatted(directory, identity.issued()),
            renew);
      }
    } catch (AshlarException e) {
      hasCredentials = false;
      problem(
          Program.explain(e),
          isOurs
              ? "Check the clock. If it is right, run "
                  + ShellWords.command("rm -r %s", directory)
                  + ", and then "
                  + repeatSetup()
              : "Check the clock. If it is right, make new credentials with 'ashlar security issue'");
    }
  }

  /** A container has no clock of its own. The leader compares the servers' clocks. */
  private void checkClock() throws IOException {
    if (host.hasSystemd()
        && !host.succeeds("systemd-detect-virt", "--container")
        && host.machine
            .run(List.of("timedatectl", "show", "--value", "--property=NTPSynchronized"))
            .output()
            .equals("no")) {
      throw new FailedException("The clock is not synchronized");
    }
  }

  private void checkReadiness() throws UsageException, IOException {
    var _ = Invitation.checkName(host.name());
    for (int port : List.of(Host.MASTER_PORT, Host.RAFT_PORT, Host.SERVER_PORT)) {
      host.machine.requireFree(OwnAddress.detect(List.of()), port);
    }
  }

  private void checkServices() throws IOException {
    for (String unit : List.of(Host.MASTER_UNIT, Host.SERVER_UNIT)) {
      if ((unit.equals(Host.MASTER_UNIT) ? master : server) == null) {
        continue;
      }
      Unit service = new Unit(host, unit);
      String pid = service.property("MainPID");
      if (service.restarts() > 0 && isNew(Long.parseLong(pid))) {
        problem(
            unit + " has just failed; " + service.lastError(),
            "Remove the cause; systemd restarts it by itself"
                + (unit.equals(Host.MASTER_UNIT)
                    ? ". If it was removed, or its directory is lost, " + replaceMaster()
                    : ""));
      } else if (!host.succeeds("systemctl", "is-enabled", unit) || pid.equals("0")) {
        problem(
            unit + (pid.equals("0") ? " is not running" : " does not start at boot"),
            "Run "
                + ShellWords.command("systemctl enable --now %s", unit)
                + "; if it fails, see "
                + ShellWords.command("journalctl -p warning -u %s", unit));
      } else if (Files.readString(Path.of("/proc", pid, "cmdline")).matches("(?s).*\\.jar\0.*")
          && !Files.readString(Path.of("/proc", pid, "cmdline"))
              .contains(System.getProperty("java.class.path"))) {
        problem(
            unit + " runs another version than the installed one",
            "Run 'ashlar server ok-to-stop', and then "
                + ShellWords.command("systemctl restart %s", unit));
      }
    }
  }

  /** Whether a process has ended, or has started within the last minute. */
  private static boolean isNew(long pid) {
    return ProcessHandle.of(pid)
        .flatMap(process -> process.info().startInstant())
        .map(start -> start.plusSeconds(60).isAfter(Instant.now()))
        .orElse(true);
  }

  private String replaceOrRemove(DiskDir disk) {
    return "If that is dead, run %s. If you have already run 'ashlar disk remove', delete its lines in %s and %s, and run %s"
        .formatted(
            ShellWords.command("ashlar disk replace %s NEW", disk.path()),
            host.serverConfig,
            host.fstab,
            ShellWords.command("systemctl reload %s", Host.SERVER_UNIT));
  }

  private void checkDirectories() throws UsageException, IOException {
    advice.checkBootEntries();
    advice.checkClasses(server == null ? List.of() : server.disks());
    if (master != null && !Files.isDirectory(master.dir())) {
      problem(
          master.dir() + " does not exist: it was deleted, or its device is not mounted",
          "If it has a device of its own, mount that. Otherwise " + replaceMaster());
    } else if (master != null) {
      checkDirectory(master.dir(), Host.MASTER_UNIT);
    }
    List<DiskDir> disks = server == null ? List.of() : server.disks();
    if (!disks.isEmpty()) {
      var _ =
          host.machine.succeedsWithin(SPIN_UP, wakeUp(disks.stream().map(DiskDir::path).toList()));
    }
    for (DiskDir disk : disks) {
      if (!host.machine.succeedsWithin(TIMEOUT, diskProbe(disk.path()))
          || (failedDisks.contains(disk.path()) && DiskHome.exists(disk.path()))) {
        problem(
            disk.path() + " has failed, or does not answer",
            "See 'dmesg' for errors of its device. " + replaceOrRemove(disk));
      } else if (DiskHome.exists(disk.path())) {
        checkDirectory(disk.path(), Host.SERVER_UNIT);
      } else if (host.machine.isMounted(disk.path())) {
        problem(
            disk.path() + " is mounted, but holds no disk",
            "See its state in 'ashlar disk list', and 'dmesg' for errors of the device. "
                + replaceOrRemove(disk));
      } else {
        problem(
            disk.path() + " holds no disk: its device is missing, locked or dead",
            "Run "
                + ShellWords.command("systemctl start %s", disk.path())
                + ", or "
                + ShellWords.command("ashlar disk replace %s NEW", disk.path())
                + ". If it has moved to another host, delete its lines in "
                + host.serverConfig
                + " and "
                + host.fstab
                + ", and run "
                + ShellWords.command("systemctl reload %s", Host.SERVER_UNIT));
      }
      for (String line : Host.lines(host.fstab)) {
        if (BootEntries.hasField(line, 1, disk.path().toString())
            && !line.matches(".*\\b(nofail|noauto)\\b.*")) {
          problem(
              "If " + disk.path() + " dies, this host does not boot",
              "Add the options nofail,x-systemd.before="
                  + Host.SERVER_UNIT
                  + " to its line in "
                  + host.fstab);
        }
      }
    }
  }

  /** A command that reads from all disks at once, and ends when they have spun up. */
  static String[] wakeUp(List<Path> disks) {
    String script =
        "for file; do dd if=\"$file\" iflag=nocache count=0 && cat \"$file\" & done; wait";
    return Stream.concat(
            Stream.of("sh", "-c", script, "sh"),
            disks.stream().map(disk -> disk.resolve(DiskDirectory.IDENTITY).toString()))
        .toArray(String[]::new);
  }

  /**
   * A command that reads a disk's identity past the page cache, and may hang. After a write error,
   * ext4 may still serve reads and count as writable, and only its options show the failure.
   */
  static String[] diskProbe(Path disk) {
    return new String[] {
      "sh",
      "-c",
      "[ ! -e \"$0\" ] || { dd if=\"$0\" iflag=nocache count=0 && cat \"$0\""
          + " && ! findmnt --output OPTIONS --target \"$0\""
          + " | grep -qE '(^|,)(emergency_ro|shutdown)(,|$)'; }",
      disk.resolve(DiskDirectory.IDENTITY).toString()
    };
  }

  private void checkDirectory(Path directory, String unit) throws UsageException, IOException {
    if (!host.isAllowed("-w", directory)) {
      problem(
          "The services cannot write to " + directory,
          "Mount its disk for writing, and run "
              + ShellWords.command("chown -R %s: %s", Host.USER, directory));
      return;
    }
    advice.checkFileSystem(directory, unit);
    FileStore store = Files.getFileStore(directory);
    if (store.getUsableSpace() < store.getTotalSpace() / 100 * MIN_FREE_PERCENT) {
      problem(
          directory + " has only " + Sizes.human(store.getUsableSpace()) + " free",
          unit.equals(Host.MASTER_UNIT)
              ? "Delete or move other files on that file system, but none in this directory"
              : "Delete files in the cluster, or add a disk with 'ashlar disk add'");
    }
    if (host.requiresEncryption(terminal) && !host.machine.isEncrypted(directory)) {
      problem(
          directory + " is not encrypted",
          "Unlock and mount its device. If that has no LUKS, set require-encryption=false in the servers' files. To encrypt this host, run 'ashlar leave', erase its devices with 'wipefs --all', and join with --encrypt");
    }
  }

  private void checkCluster() throws IOException {
    HostDefaults settings = Objects.requireNonNull(client);
    addresses.addAll(settings.masters());
    try (Cluster cluster = new Cluster(host, settings, terminal, TIMEOUT.multipliedBy(6))) {
      ClusterStatus status = cluster.status();
      hasStatus = true;
      addresses.clear();
      for (ClusterStatus.Master member : status.masters()) {
        addresses.addAll(
            master == null
                ? List.of(member.clientAddress())
                : List.of(member.clientAddress(), member.raftAddress()));
      }
      if (status.masters().stream()
                  .filter(member -> settings.masters().contains(member.clientAddress()))
                  .count()
              <= status.masters().size() / 2
          && server == null) {
        problem(
            "This host knows only a minority of the masters",
            "Run 'ashlar status', which stores them. If that does not help, add them to cluster= in "
                + HostDefaults.FILE);
      }
      cluster.servers().forEach(known -> addresses.add(known.address()));
      failedDisks = failedPaths(cluster.disksOf(server == null ? "" : server.name()));
      safeguards =
          cluster.masters().safeguards(ProductionAdvice.configuredRoots(host.etc)).orElse(null);
      FeatureReply.Features features = cluster.masters().features();
      if (features.supported() != FeatureLevel.LATEST) {
        problem(
            "This host and the leading master have different releases",
            "Install the newer release on all hosts");
      } else if (features.level() < features.supported()) {
        problem(
            "The features of this release are off", "Run 'ashlar upgrade' once all servers run it");
      }
      cluster
          .masters()
          .health()
          .reasons()
          .forEach(reason -> problem(reason.code() + ": " + reason.message(), reason.remedy()));
    }
  }

  /** A failed disk stays listed when a new one serves its path. */
  static Set<Path> failedPaths(List<Inventory.Disk> disks) {
    Set<Path> paths = new HashSet<>();
    disks.stream()
        .filter(d -> d.state().equals("failed"))
        .forEach(d -> paths.add(Path.of(d.path())));
    disks.stream()
        .filter(d -> d.state().matches("up|full"))
        .forEach(d -> paths.remove(Path.of(d.path())));
    return paths;
  }

  private void checkPorts() {
    Optional.ofNullable(server)
        .filter(_ -> addresses.isEmpty())
        .ifPresent(own -> addresses.addAll(own.masters()));
    if (master != null && !hasStatus) { // without a leader, the Raft ports matter most
      PeerFile.othersOf(master)
          .values()
          .forEach(peer -> addresses.addAll(List.of(peer.clientAddress(), peer.raftAddress())));
      addresses.remove("");
    }
    for (String address : addresses) {
      try (Socket socket = new Socket()) {
        InetSocketAddress resolved =
            Addresses.resolve(Setting.flag("A server", address), Host.MASTER_PORT);
        if (resolved.getAddress().isLoopbackAddress() && !address.startsWith("127.")) {
          problem(
              address + " resolves to loopback",
              "Give the name this host's real address in /etc/hosts");
        }
        socket.connect(resolved, (int) TIMEOUT.toMillis());
      } catch (UsageException e) {
        problem(Program.explain(e), "Correct the name in DNS or /etc/hosts");
      } catch (IOException e) {
        problem(
            "Cannot reach " + address + " (" + e.getMessage() + ")",
            "Start the server there if it is stopped. "
                + PortCheck.remedy(address, "that host", "this one"));
      }
    }
  }
}
