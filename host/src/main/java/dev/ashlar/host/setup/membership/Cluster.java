package dev.ashlar.host.setup.membership;

import dev.ashlar.chunkserver.config.ChunkServerConfig.DiskDir;
import dev.ashlar.chunkserver.store.directory.DiskHome;
import dev.ashlar.cli.CliCommand;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Program;
import dev.ashlar.cli.Sizes;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.command.ClientCommands;
import dev.ashlar.cli.output.ProgressNotice;
import dev.ashlar.cli.remote.HostDefaults;
import dev.ashlar.cli.status.ToleranceText;
import dev.ashlar.host.setup.machine.Host;
import dev.ashlar.host.setup.machine.Masters;
import dev.ashlar.host.setup.machine.Unit;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Plural;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.concurrent.Deadline;
import dev.ashlar.protocol.internal.concurrent.Retry;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.text.ShellWords;
import dev.ashlar.protocol.message.AdminRequest;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.HealthReport;
import dev.ashlar.protocol.message.Inventory;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MonitorReply;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** An administrator's connection to the cluster of this host, whatever the environment names. */
public final class Cluster implements AutoCloseable {
  private static final Duration MASTER_DEADLINE = Duration.ofSeconds(30);
  private static final Duration START_STALL = Duration.ofMinutes(3);
  private static final Duration PROGRESS_INTERVAL = Duration.ofSeconds(5);
  private static final Duration SETTLE_TIMEOUT = Duration.ofSeconds(20);

  private final Host host;
  private final HostDefaults settings;
  private final Terminal terminal;
  private final Masters masters;
  private final World world;

  public Cluster(Host host, HostDefaults settings, Terminal terminal, Duration deadline)
      throws IOException {
    this(host, settings, terminal, deadline, RealWorld.INSTANCE);
  }

  /** The world times the waits for services. */
  public Cluster(
      Host host, HostDefaults settings, Terminal terminal, Duration deadline, World world)
      throws IOException {
    this.world = world;
    this.host = host;
    this.settings = settings;
    this.terminal = terminal;
    masters = host.machine.connect(settings, deadline);
  }

  public static HostDefaults settings(Host host) throws IOException {
    HostDefaults settings = HostDefaults.read(host.etc);
    if (settings == null) {
      throw new FailedException(
          "This host has no "
              + host.etc.resolve(HostDefaults.FILE)
              + ": run 'ashlar init' or 'ashlar join', or write that file");
    }
    return settings;
  }

  public static Cluster open(Host host, Terminal terminal) throws IOException {
    return new Cluster(host, settings(host), terminal, MASTER_DEADLINE);
  }

  public void warn(String text) {
    terminal.err().println("ashlar: warning: " + Terminal.harmless(text));
  }

  public void print(String text) {
    terminal.out().println(Terminal.harmless(text));
    terminal.out().flush();
  }

  public Masters masters() {
    return masters;
  }

  /** Waits for a leader, which alone knows the servers. */
  public ClusterStatus status() throws IOException {
    var _ = masters.features();
    return masters.status();
  }

  public boolean hasLeader() throws IOException {
    try {
      var _ = status();
      return true;
    } catch (AshlarException e) {
      if (!Retry.isTemporary(e)) {
        throw e;
      }
      return false;
    }
  }

  public boolean hasMember(String master) throws IOException {
    return status().masters().stream().anyMatch(member -> member.name().equals(master));
  }

  /**
   * A new leader suspects every server until its first heartbeat, and a plan must not take those
   * for dead. The leader answers a request for health only after it has waited for the heartbeats.
   */
  private Inventory inventory() throws IOException {
    Inventory inventory = masters.inventory();
    if (inventory.servers().stream().noneMatch(server -> server.state().equals("suspect"))) {
      return inventory;
    }
    var _ = masters.health();
    return masters.inventory();
  }

  public List<Inventory.Server> servers() throws IOException {
    return inventory().servers().stream()
        .filter(server -> !server.mode().equals("removed"))
        .toList();
  }

  public Optional<Inventory.Server> server(String name) throws IOException {
    return servers().stream().filter(server -> server.name().equals(name)).findAny();
  }

  public List<Inventory.Disk> disksOf(String server) throws IOException {
    return inventory().disks().stream().filter(disk -> disk.server().equals(server)).toList();
  }

  /** The present state of a disk. */
  public Inventory.Disk current(Inventory.Disk disk) throws IOException {
    return inventory().disks().stream()
        .filter(known -> known.id().equals(disk.id()))
        .findAny()
        .orElseThrow(
            () -> new FailedException("The cluster no longer knows the disk " + disk.id()));
  }

  /** The name of the master at an address, if one runs there and has found this cluster. */
  public Optional<String> masterAt(String address) throws IOException {
    try (Cluster one =
        new Cluster(
            host,
            new HostDefaults(List.of(address), settings.credentials()),
            terminal,
            Duration.ofSeconds(3))) {
      return Optional.of(one.masters.status().answeredBy());
    } catch (AshlarException e) {
      return Optional.empty(); // a master that refuses these credentials is not ours either
    }
  }

  /** Runs a command of the command line, with its usual output. */
  public void run(String name, String... arguments)
      throws UsageException, IOException, InterruptedException {
    CliCommand command =
        ClientCommands.sections().stream()
            .flatMap(section -> section.commands().stream())
            .filter(known -> known.name().equals(name))
            .findAny()
            .orElseThrow();
    run(command, arguments);
  }

  public void run(CliCommand command, String... arguments)
      throws UsageException, IOException, InterruptedException {
    List<String> line =
        new ArrayList<>(
            List.of(
                "--cluster=" + settings.cluster(),
                "--credentials=" + Objects.toString(settings.credentials(), "")));
    line.addAll(List.of(arguments));
    int exitCode = masters.run(command, new Invocation(Program.parse(command, line), terminal));
    if (exitCode != 0) {
      throw new FailedException(
          "%s exited with %d: see its output above"
              .formatted(
                  ShellWords.command(
                      "ashlar %s" + " %s".repeat(arguments.length),
                      Stream.concat(Stream.of(command.name()), Stream.of(arguments)).toArray()),
                  exitCode));
    }
  }

  public void beginMaintenance(String server, Duration duration) throws IOException {
    var _ =
        masters.administer(
            new AdminRequest.ChangeServer(
                AdminRequest.ServerChange.MAINTENANCE, server, true, duration.toMillis(), null));
  }

  /** Without maintenance, the same request would end a drain. */
  public void endMaintenance(String server) throws IOException {
    if (server(server).filter(known -> known.maintenanceLeftMs() > 0).isPresent()) {
      var _ =
          masters.administer(
              new AdminRequest.ChangeServer(AdminRequest.ServerChange.RESUME, server));
    }
  }

  /** Returns false after the timeout. The condition may fail while the cluster is unavailable. */
  public static boolean await(Duration timeout, Calls.Call<Boolean, IOException> condition)
      throws IOException, InterruptedException {
    return Deadline.await(timeout, () -> holds(condition));
  }

  private static boolean holds(Calls.Call<Boolean, IOException> condition) throws IOException {
    try {
      return condition.run();
    } catch (AshlarException e) {
      if (!Retry.isTemporary(e)) {
        throw e;
      }
      return false;
    }
  }

  /** Like {@link #await}, for as long as the description of the servers' work changes. */
  public static boolean awaitStart(
      World world,
      Calls.Call<Boolean, IOException> condition,
      Supplier<String> serversWork,
      Consumer<String> progress)
      throws IOException, InterruptedException {
    Deadline deadline = new Deadline(world, START_STALL);
    Deadline nextQuestion = new Deadline(world, PROGRESS_INTERVAL);
    while (!holds(condition)) {
      if (nextQuestion.expired()) {
        nextQuestion.renew();
        String work = serversWork.get();
        if (deadline.renewIfAdvanced(work)) {
          progress.accept(work);
        }
      }
      if (!deadline.pause()) {
        if (Thread.interrupted()) {
          throw new InterruptedException();
        }
        return false;
      }
    }
    return true;
  }

  /** Gives up early if the service keeps failing. */
  public void awaitService(String name, String failure, Calls.Call<Boolean, IOException> condition)
      throws IOException, InterruptedException {
    awaitService(name, failure, condition, masters::progress);
  }

  private void awaitService(
      String name,
      String failure,
      Calls.Call<Boolean, IOException> condition,
      Supplier<String> work)
      throws IOException, InterruptedException {
    Unit unit = new Unit(host, name);
    long tolerated = unit.restarts() + 1;
    if (!awaitStart(
        world,
        () -> condition.run() || unit.restarts() > tolerated || unit.hasFailed(),
        work,
        new ProgressNotice(terminal))) {
      throw new FailedException(
          failure
              + " see "
              + ShellWords.command("journalctl -u %s", name)
              + " and 'ashlar doctor'");
    }
    if (unit.restarts() > tolerated || unit.hasFailed()) {
      throw new FailedException(name + " keeps failing; " + unit.lastError());
    }
  }

  /**
   * Waits until disks are in service.
   *
   * @param grows whether the cluster has more disks for good, so that another policy may suit it
   */
  public void admit(String server, List<DiskDir> disks, boolean grows)
      throws UsageException, IOException, InterruptedException {
    Set<String> paths =
        disks.stream().map(disk -> disk.path().toString()).collect(Collectors.toSet());
    Predicate<Inventory.Disk> isNew =
        disk -> disk.server().equals(server) && paths.contains(disk.path());
    Set<String> known =
        disksOf(server).stream()
            .filter(disk -> !disk.mode().equals("removed"))
            .map(Inventory.Disk::path)
            .collect(Collectors.toSet());
    for (DiskDir disk : disks) {
      if (!known.contains(disk.path().toString())
          && DiskHome.exists(disk.path())) { // it may have been removed earlier
        var _ =
            Calls.attempt(
                () -> {
                  var _ =
                      masters.administer(
                          new AdminRequest.ChangeDisk(
                              AdminRequest.DiskChange.RESUME, server + ":" + disk.path()));
                },
                ErrorCode.NOT_FOUND);
      }
    }
    awaitService(
        Host.SERVER_UNIT,
        "The disks have not entered service. If 'ashlar disk list' shows one as held, use 'ashlar disk accept'. Otherwise",
        () ->
            disksOf(server).stream()
                    .filter(isNew.and(disk -> disk.state().matches("up|full")))
                    .count()
                >= paths.size(),
        () -> diskProgress(server));
    warnOfSharedFileSystems(paths);
    String present = status().policy();
    MonitorReply.Ssds ssds = masters.ssds();
    Predicate<Inventory.Disk> isHard = disk -> !ssds.contains(disk.id());
    String chosen =
        PolicyChoice.after(present, disksPerHost(isHard.and(isNew.negate())), disksPerHost(isHard));
    if (grows && !chosen.equals(present)) {
      run("policy", "default", chosen, "--force", "--reencode");
    }
  }

  /** An adopted disk may have to rebuild its index, which takes hours on a large one. */
  private String diskProgress(String server) {
    try {
      return server(server).map(known -> masters.diskProgress(known.address())).orElse("");
    } catch (IOException e) {
      return masters.progress(); // the masters may be starting
    }
  }

  private void warnOfSharedFileSystems(Set<String> newPaths) throws UsageException, IOException {
    Map<Object, Path> byDevice = new HashMap<>();
    for (DiskDir disk : host.requireServer(terminal).disks()) {
      Path other =
          Files.isDirectory(disk.path())
              ? byDevice.putIfAbsent(Files.getAttribute(disk.path(), "unix:dev"), disk.path())
              : null;
      if (other != null && newPaths.contains(disk.path().toString())) {
        warn(
            disk.path()
                + " and "
                + other
                + " count as two disks, but share a file system, and so fail together");
      }
    }
  }

  private Collection<Integer> disksPerHost(Predicate<Inventory.Disk> counted) throws IOException {
    return inventory().disks().stream()
        .filter(counted.and(disk -> disk.mode().matches("active|maintenance")))
        .collect(Collectors.groupingBy(Inventory.Disk::server, Collectors.summingInt(_ -> 1)))
        .values();
  }

  /** Prints the usable space, and what may fail. */
  public void describe() throws IOException, InterruptedException {
    ClusterStatus status = status();
    // Placement groups for a new policy take a moment. Older data may tolerate less for good.
    int parity = status.dataBytes() > 0 ? 0 : Policy.parse(status.policy()).m();
    int hosts = servers().size();
    var _ =
        await(
            SETTLE_TIMEOUT,
            () -> {
              HealthReport.Tolerance now = masters.health().tolerance();
              return now.disks() >= parity
                  && (parity == 0
                      || hosts < PolicyChoice.REDUNDANT_HOSTS
                      || Math.min(now.hosts(), now.masters()) > 0);
            });
    HealthReport.Tolerance tolerance = masters.health().tolerance();
    int toleratedHosts = Math.min(tolerance.hosts(), tolerance.masters());
    MasterReply.Space space = masters.space();
    terminal
        .out()
        .printf(
            "The cluster has %s and %s, and room for %s at %s. It tolerates %s.%n",
            Plural.of(hosts, "host"),
            Plural.of(disksPerHost(_ -> true).stream().mapToInt(Integer::intValue).sum(), "disk"),
            Sizes.human(space.usableBytes()),
            space.policy(),
            ToleranceText.ofHardware(tolerance.disks(), toleratedHosts));
  }

  @Override
  public void close() {
    masters.close();
  }
}
