package dev.ashlar.host.server;

import dev.ashlar.cli.ChoiceOption;
import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.DescribedCommand;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.config.Addresses;
import dev.ashlar.cli.config.Setting;
import dev.ashlar.cli.process.GarbageLimit;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.linux.Encryption;
import dev.ashlar.master.config.MasterConfig;
import dev.ashlar.master.config.MasterConfig.Peer;
import dev.ashlar.master.config.MasterIdentity;
import dev.ashlar.master.config.Timing;
import dev.ashlar.master.placement.BalanceStrategy;
import dev.ashlar.master.placement.PlacementSettings;
import dev.ashlar.master.raft.RaftSettings;
import dev.ashlar.master.server.RecoveryFence;
import dev.ashlar.master.server.Rejoin;
import dev.ashlar.monitor.HttpSettings;
import dev.ashlar.monitor.Monitor;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.internal.concurrent.WorkerThread;
import dev.ashlar.protocol.security.IdentityRole;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.apache.commons.cli.Option;
import org.apache.commons.cli.Options;
import org.jspecify.annotations.Nullable;

/** {@code ashlar master}: runs one metadata master in the foreground. */
public final class MasterCommand extends DescribedCommand {
  /** Cached rows and log entries outlive the young generation, and would fill the whole heap. */
  private static final long GARBAGE_BYTES = 64L << 20;

  public static final String BACKUP_EVERY = "backup-every";

  private static final int MAX_SNAPSHOT_ENTRIES = 1_000_000_000;
  private static final int CLIENT_PORT = ClientConfig.DEFAULT_PORT;
  public static final int RAFT_PORT = 7425;

  public MasterCommand() {
    super(
        "master --name NAME --dir DIR --client HOST:PORT --raft HOST:PORT --peers NAME=RAFT/CLIENT,... [FLAG]...",
        "run the process of one metadata master ('masters' manages them)",
        """
        'master' runs the process of one master. To list or change the masters of a running cluster, use 'ashlar masters'.
        Runs in the foreground until SIGTERM or Ctrl-C. A new cluster forms when all its masters run with the same --peers for the first time.
        A master that lost its directory cannot rejoin under its old name: start one with a new name, an empty directory and --join, then run
        'ashlar masters replace OLD NEW RAFT-ADDRESS CLIENT-ADDRESS'.
        """,
        "ashlar master --name m1 --dir /var/lib/ashlar/m1 --client 10.0.0.1:7420 --raft 10.0.0.1:7425 \\\n"
            + "      --peers m1=10.0.0.1:7425/10.0.0.1:7420,m2=10.0.0.2:7425/10.0.0.2:7420,m3=10.0.0.3:7425/10.0.0.3:7420",
        "ashlar master --config /etc/ashlar/m1.conf");
  }

  @Override
  public Options options() {
    return CommandOptions.add(
        ServerArguments.common(),
        CommandOptions.value(
            "name", "NAME", "unique master name, permanently bound to its directory"),
        CommandOptions.value(
            "dir",
            "DIR",
            "directory for the Raft log and metadata; use a fast device with power-loss protection"),
        CommandOptions.value(
            "client",
            "HOST:PORT",
            "address for clients, chunk servers and other masters (default port 7420)"),
        CommandOptions.value(
            "raft", "HOST:PORT", "address for Raft traffic between masters (default port 7425)"),
        CommandOptions.value(
            "peers",
            "NAME=RAFT/CLIENT,...",
            "all masters with both their addresses; optional for a single master"),
        CommandOptions.flag(
            "join",
            "join a running cluster; takes effect after 'masters add' or 'masters replace'"),
        CommandOptions.flag(
            "rejoin",
            "use the name that the directory has; if the directory was lost, replace the former master under a new name"),
        CommandOptions.value(
            "policy",
            "POLICY",
            "redundancy of a new cluster (default " + MasterConfig.DEFAULT_POLICY + ")"),
        CommandOptions.value(
            "suspect-after",
            "TIME",
            "stop writing to a chunk server after this long without a heartbeat (default 10s)"),
        CommandOptions.value(
            "down-after",
            "TIME",
            "rebuild a chunk server's blocks elsewhere after this long without a heartbeat (default 10min)"),
        CommandOptions.value(
            "lease-timeout",
            "TIME",
            "close a client's leases after this long without contact (default 15s)"),
        CommandOptions.value(
            "session-timeout", "TIME", "expire a client session after this idle time (default 1h)"),
        CommandOptions.value(
            "report-period",
            "TIME",
            "interval between comparisons of each disk with the metadata (default 5min)"),
        CommandOptions.value("token-life", "TIME", "lifetime of a read token (default 1d)"),
        CommandOptions.value(
            "key-age", "TIME", "interval between token key rotations (default 1d)"),
        CommandOptions.value(
            "max-lock", "TIME", "longest time for which a snapshot can be locked (default 366d)"),
        CommandOptions.value(
            "max-limited-lock",
            "TIME",
            "longest lock that limited credentials or S3 keys can set (default 31d)"),
        CommandOptions.value(
            "max-locked-volume",
            "SIZE",
            "most data that limited credentials can lock in the snapshots of one volume (default: no limit)"),
        new ChoiceOption(
            "balance",
            "STRATEGY",
            "how a new chunk's placement group is chosen: random, round-robin or two-choices (default)",
            Stream.of(BalanceStrategy.values()).map(BalanceStrategy::label).toList()),
        CommandOptions.value(
            "rebalance-rate",
            "SIZE",
            "bytes per second that rebalancing may write to one chunk server, or 'off' (default 32MiB)"),
        CommandOptions.value(
            "rebuild-rate",
            "SIZE",
            "limit on rebuild writes per chunk server in bytes per second (default: no limit)"),
        CommandOptions.value(
            "repack-every", "TIME", "interval between background compaction runs (default 1min)"),
        backupOption(),
        CommandOptions.value("election-min", "TIME", "shortest election timeout (default 800ms)"),
        CommandOptions.value("election-max", "TIME", "longest election timeout (default 1100ms)"),
        CommandOptions.value(
            "snapshot-entries",
            "N",
            "log entries between copies of a small store (default 500000)"),
        CommandOptions.value("map-size", "SIZE", "maximum size of the metadata store (default 1t)"),
        CommandOptions.flag(
            "read-lease",
            "answer reads under a lease also in a virtual machine, which must then never be paused"),
        CommandOptions.flag(
            "no-read-lease",
            "confirm every read with the other masters, without relying on clocks"),
        CommandOptions.flag(
            "accept-torn-end",
            "start although the end of the log is unreadable; only if a power failure left no majority"),
        CommandOptions.flag(BusyWorkload.NAME, "for trials: run the clients of 'up --busy'"));
  }

  @Override
  public int run(Invocation in) throws UsageException, IOException, InterruptedException {
    ServerArguments a = ServerArguments.of(in, options());
    MasterConfig config = config(a);
    String refusal = a.on("rejoin") ? "" : RecoveryFence.refusal(config.dir());
    if (!refusal.isEmpty()) {
      throw new UsageException(refusal); // with this exit code, systemd does not start it again
    }
    if (config.requireEncryption()) {
      Encryption.require(config.dir());
    }
    Start start = prepare(a, config, RunningMaster.Jobs.OWN_PROCESS);
    HttpSettings http = a.http(HttpOption.MASTER_PORT, config.clientAddress());
    a.requireProtection(
        List.of(config.dir()),
        directory -> !MasterIdentity.nameOf(directory).isEmpty(),
        config.credentials(),
        http,
        Map.of("client", CLIENT_PORT, "raft", RAFT_PORT));
    String description = "Master " + config.name();
    return ServerRunner.serve(
        a,
        description,
        http,
        config.credentials(),
        monitor -> {
          GarbageLimit.start(GARBAGE_BYTES);
          return serve(start.start(), description, monitor);
        });
  }

  /** Starts a master whose arguments have been checked. */
  @FunctionalInterface
  public interface Start {
    RunningMaster start() throws IOException;
  }

  /** Reads the settings of the background jobs. */
  public static Start prepare(ServerArguments a, MasterConfig config, RunningMaster.Jobs jobs)
      throws UsageException {
    Duration repackEvery = repackEvery(a);
    boolean busy = a.on(BusyWorkload.NAME);
    if (!a.on("rejoin")) {
      return () -> RunningMaster.start(config, repackEvery, busy, jobs);
    }
    return () -> {
      MasterConfig first = Rejoin.configure(config);
      RunningMaster master = RunningMaster.start(first, repackEvery, busy, jobs);
      boolean failed =
          !first.join() && master.server().started().handle((_, e) -> e != null).join();
      MasterConfig own = failed ? Rejoin.configure(config) : first;
      if (!own.name().equals(first.name())) { // the other masters have answered only now
        master.close();
        master = RunningMaster.start(own, repackEvery, busy, jobs);
      }
      if (own.join()) {
        Runnable enter = () -> new WorkerThread("rejoin").start(() -> Rejoin.enter(own));
        var _ = master.server().started().thenRun(enter);
      }
      return master;
    };
  }

  private static RunningMaster serve(
      RunningMaster master, String description, @Nullable Monitor monitor) throws IOException {
    if (monitor != null) {
      monitor.addMaster(master.config(), master.server());
    }
    var _ =
        master
            .server()
            .started()
            .whenComplete((_, failure) -> ServerRunner.haltIfFailed(description, failure));
    return master;
  }

  public static Duration repackEvery(ServerArguments a) throws UsageException {
    Duration interval = a.duration("repack-every", Duration.ofMinutes(1));
    if (interval.compareTo(Duration.ofSeconds(1)) < 0) {
      throw a.required("repack-every").error("must be 1s or longer");
    }
    return interval;
  }

  public static Option backupOption() {
    return CommandOptions.value(
        BACKUP_EVERY,
        "TIME",
        "'off' keeps no archive of the metadata on the disks; a time has no effect");
  }

  /** The archive has replaced periodic backups, but their interval is still accepted. */
  public static boolean keepsArchive(ServerArguments a) throws UsageException {
    if (a.text(BACKUP_EVERY, "").equalsIgnoreCase("off")) {
      return false;
    }
    if (a.duration(BACKUP_EVERY, Duration.ofHours(1)).compareTo(Duration.ofSeconds(1)) < 0) {
      throw a.required(BACKUP_EVERY).error("must be 1s or longer, or 'off'");
    }
    return true;
  }

  public static MasterConfig config(ServerArguments a) throws UsageException {
    String name = a.required("name").text();
    Path dir = a.directory("dir");
    String client = a.ownAddress("client", CLIENT_PORT);
    String raft = a.ownAddress("raft", RAFT_PORT);
    try {
      String policy =
          a.value(
                  "policy",
                  Policy.parse(MasterConfig.DEFAULT_POLICY),
                  Policy::parse,
                  Policy::toString)
              .toString();
      return new MasterConfig(
          name,
          dir,
          client,
          raft,
          peers(a, name, raft, client),
          a.on("join"),
          policy,
          timing(a),
          raftSettings(a),
          placement(a),
          a.credentials(IdentityRole.MASTER),
          a.on(ServerArguments.REQUIRE_ENCRYPTION),
          keepsArchive(a));
    } catch (IllegalArgumentException e) {
      throw a.invalid(e);
    }
  }

  private static List<Peer> peers(ServerArguments a, String name, String raft, String client)
      throws UsageException {
    List<Peer> peers = new ArrayList<>();
    for (Setting item : a.list("peers")) {
      String text = item.text();
      int equals = text.indexOf('=');
      int slash = text.indexOf('/');
      if (equals < 1 || slash < equals) {
        throw new UsageException(
            item.where()
                + " must be a list of NAME=RAFT-ADDRESS/CLIENT-ADDRESS, as in m1=10.0.0.1:7425/10.0.0.1:7420, but has '"
                + text
                + "'");
      }
      Peer peer =
          new Peer(
              text.substring(0, equals),
              Addresses.hostPort(item.part(text.substring(equals + 1, slash)), RAFT_PORT),
              Addresses.hostPort(item.part(text.substring(slash + 1)), CLIENT_PORT));
      if (peers.stream().anyMatch(p -> p.name().equals(peer.name()))) {
        throw item.error("the name '" + peer.name() + "' is listed twice");
      }
      peers.add(peer);
    }
    if (peers.isEmpty()) {
      if (a.on("join")) {
        throw new UsageException(
            "--join needs --peers: at least one master of the cluster to join");
      }
      peers.add(new Peer(name, raft, client));
    }
    if (!a.on("join") && peers.stream().noneMatch(p -> p.name().equals(name))) {
      throw new UsageException(
          a.list("peers").getFirst().where()
              + " must list all masters of the cluster, but '"
              + name
              + "' is not among them");
    }
    a.show(
        "peers",
        peers.stream()
            .map(p -> p.name() + "=" + p.raftAddress() + "/" + p.clientAddress())
            .toList());
    return peers;
  }

  private static Timing timing(ServerArguments a) throws UsageException {
    Timing t = Timing.DEFAULT;
    Duration down = a.duration("down-after", t.downAfter());
    Duration suspect =
        a.duration("suspect-after", down.compareTo(t.suspectAfter()) < 0 ? down : t.suspectAfter());
    return new Timing(
        suspect,
        down,
        a.duration("lease-timeout", t.leaseTimeout()),
        a.duration("session-timeout", t.sessionTimeout()),
        a.duration("report-period", t.reportPeriod()),
        a.duration("token-life", t.tokenLife()),
        a.duration("key-age", t.keyAge()),
        a.size("rebuild-rate", t.rebuildBytesPerSecond()),
        a.term("max-lock", t.maxLock()),
        a.term("max-limited-lock", t.maxLimitedLock()),
        a.size("max-locked-volume", t.maxLockedVolumeBytes()));
  }

  private static PlacementSettings placement(ServerArguments a) throws UsageException {
    PlacementSettings defaults = PlacementSettings.DEFAULT;
    boolean rebalance = !a.text("rebalance-rate", "").equalsIgnoreCase("off");
    return new PlacementSettings(
        BalanceStrategy.parse(a.text("balance", defaults.strategy().label())),
        rebalance,
        rebalance ? a.size("rebalance-rate", defaults.rebalanceBytesPerSecond()) : 0);
  }

  private static RaftSettings raftSettings(ServerArguments a) throws UsageException {
    RaftSettings r = RaftSettings.DEFAULT;
    return new RaftSettings(
        a.duration("election-min", r.timeoutMin()),
        a.duration("election-max", r.timeoutMax()),
        a.integer("snapshot-entries", (int) r.snapshotThreshold(), 1_000, MAX_SNAPSHOT_ENTRIES),
        r.logPreserved(),
        r.segmentBytes(),
        usesReadLease(a),
        a.size("map-size", r.mapSizeBytes()),
        a.on("accept-torn-end"));
  }

  private static boolean usesReadLease(ServerArguments a) throws UsageException {
    boolean wanted = a.on("read-lease");
    return !a.on("no-read-lease") && (wanted || Processor.isPhysical());
  }
}
