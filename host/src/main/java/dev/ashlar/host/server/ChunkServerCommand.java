package dev.ashlar.host.server;

import dev.ashlar.chunkserver.config.ChunkServerConfig;
import dev.ashlar.chunkserver.config.ChunkServerConfig.DiskDir;
import dev.ashlar.chunkserver.config.ChunkServerConfig.RebuildLimits;
import dev.ashlar.chunkserver.config.ChunkServerConfig.Timing;
import dev.ashlar.chunkserver.scrub.ScrubHours;
import dev.ashlar.chunkserver.server.ChunkServer;
import dev.ashlar.chunkserver.store.directory.DiskHome;
import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.DescribedCommand;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Program;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.config.Addresses;
import dev.ashlar.cli.config.Setting;
import dev.ashlar.cli.remote.MasterLists;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.host.notify.RunningNotifier;
import dev.ashlar.linux.Encryption;
import dev.ashlar.monitor.HttpSettings;
import dev.ashlar.protocol.security.Credentials;
import dev.ashlar.protocol.security.IdentityRole;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.ZoneId;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.commons.cli.Option;
import org.apache.commons.cli.Options;
import org.slf4j.LoggerFactory;

/** {@code ashlar chunk-server}: runs one chunk server in the foreground. */
public final class ChunkServerCommand extends DescribedCommand {
  private static final int MAX_SLOTS = 64;
  public static final int DEFAULT_PORT = 7430;

  public ChunkServerCommand() {
    super(
        "chunk-server --name NAME --listen HOST:PORT --masters HOST:PORT,... --disk DIR[=SIZE]... [FLAG]...",
        "run the process of one chunk server ('server' manages them)",
        "'chunk-server' runs the process of one server. To list, drain or remove servers, use 'ashlar server'.\n"
            + "Runs in the foreground until SIGTERM or Ctrl-C; SIGHUP reads the disks from --config again. Each --disk is a directory, ideally on its own device; SIZE limits the space used. An empty directory is formatted once the masters agree.",
        "ashlar chunk-server --name store-7 --listen 10.0.0.17:7430 --masters 10.0.0.1:7420,10.0.0.2:7420,10.0.0.3:7420 --disk /disks/a --disk /disks/b=4t",
        "ashlar chunk-server --config /etc/ashlar/store-7.conf");
  }

  @Override
  public Options options() {
    return CommandOptions.add(
        ServerArguments.common(),
        CommandOptions.value("name", "NAME", "unique server name; keep it across restarts"),
        CommandOptions.value("listen", "HOST:PORT", "address to listen on (default port 7430)"),
        CommandOptions.value(
            "advertise",
            "HOST:PORT",
            "address that clients and other servers connect to (default: --listen, as written)"),
        CommandOptions.value(
            "masters", "HOST:PORT,...", "client addresses of the masters (default port 7420)"),
        CommandOptions.value(
            "masters-file",
            "FILE",
            "keep the present masters' addresses in this file, and try them too at the next start"),
        Option.builder()
            .longOpt("disk")
            .hasArgs()
            .argName("DIR[=SIZE]")
            .desc(
                "data directory, created if missing; repeat for each disk, or use a range: /disk{1...4}")
            .get(),
        Option.builder()
            .longOpt("ssd")
            .hasArgs()
            .argName("DIR[=SIZE]")
            .desc("like --disk, for an SSD: it stores journals and the policies that end in @ssd")
            .get(),
        CommandOptions.value(
            "domain",
            "LABEL",
            "failure domain, such as a host or rack; blocks are spread across domains (default: the name)"),
        CommandOptions.value("heartbeat", "TIME", "heartbeat interval (default 1s)"),
        CommandOptions.value(
            "disk-check", "TIME", "interval between checks of each disk's directory (default 1s)"),
        CommandOptions.value(
            "disk-hang",
            "TIME",
            "rebuild the blocks of a disk that hangs for this long (default 2min)"),
        CommandOptions.value(
            "scrub-period",
            "TIME",
            "verify every block, and new parity, once in this period (default 30d)"),
        CommandOptions.value(
            "scrub-hours",
            "FROM-TO",
            "scrub only in these hours of the host's local time, such as 22-6 (default 0-24)"),
        CommandOptions.value(
            "scrub-rate",
            "SIZE",
            "read limit per disk in bytes per second, for checksums and for parity each (default 64MiB)"),
        CommandOptions.value(
            "rebuild-slots", "N", "number of concurrent block rebuilds (default 4)"),
        CommandOptions.value(
            "rebuild-rate",
            "SIZE",
            "rebuild limit of this server in bytes per second (default 1g)"),
        CommandOptions.value(
            "rebuild-busy-rate",
            "SIZE",
            "rebuild limit while clients are being served (default 256MiB)"),
        CommandOptions.value(
            "host", "LABEL", "the machine it runs on (default: host name and machine id)"));
  }

  @Override
  public int run(Invocation in) throws UsageException, IOException, InterruptedException {
    ServerArguments a = ServerArguments.of(in, options());
    ChunkServerConfig config = config(a);

    Credentials credentials = a.credentials(IdentityRole.CHUNK_SERVER);
    boolean encrypted = a.on(ServerArguments.REQUIRE_ENCRYPTION);
    if (encrypted) {
      requireEncryption(config.disks());
    }
    Path mastersFile = a.path("masters-file");
    String description = "Chunk server " + config.name();
    HttpSettings http = a.http(HttpOption.CHUNK_SERVER_PORT, a.ownAddress("listen", DEFAULT_PORT));
    a.requireProtection(
        config.disks().stream().map(disk -> disk.path()).toList(),
        DiskHome::exists,
        credentials,
        http,
        Map.of("listen", DEFAULT_PORT));
    return ServerRunner.serve(
        a,
        description,
        http,
        credentials,
        monitor -> {
          ChunkServer server = ChunkServer.start(config, credentials, encrypted);
          if (monitor != null) {
            monitor.addChunkServer(config.name(), server);
          }
          if (mastersFile != null) {
            MastersFile.keep(mastersFile, server::masters);
          }
          if (in.has(ServerArguments.CONFIG)) {
            HangUpSignal.handle(() -> reloadDisks(in, server));
          }
          RunningNotifier notifier =
              new RunningNotifier(
                  false,
                  config.name(),
                  server::masters,
                  credentials,
                  mastersFile == null ? null : mastersFile.toAbsolutePath().getParent());
          server.announceTold(notifier::told);
          return () -> {
            notifier.close();
            server.close();
          };
        });
  }

  /** Some blank paths may be locked disks, which must not keep the others out of service. */
  private static void requireEncryption(List<DiskDir> disks) throws IOException {
    boolean anyEncrypted = false;
    for (DiskDir disk : disks) {
      anyEncrypted |= Encryption.covers(disk.path());
    }
    for (DiskDir disk : disks) {
      if (!anyEncrypted || DiskHome.exists(disk.path())) {
        Encryption.require(disk.path());
      }
    }
  }

  private void reloadDisks(Invocation in, ChunkServer server) {
    try {
      server.setDisks(config(ServerArguments.of(in, options())).disks());
    } catch (UsageException | IOException e) {
      LoggerFactory.getLogger(ChunkServerCommand.class)
          .error("Keeping the present disks: {}", Program.explain(e));
    }
  }

  public static ChunkServerConfig config(ServerArguments a) throws UsageException {
    return config(a, Path.of("/"));
  }

  /**
   * @param root the root directory of the machine, which supplies the default of --host
   */
  public static ChunkServerConfig config(ServerArguments a, Path root) throws UsageException {
    String name = a.required("name").text();
    InetSocketAddress bind = Addresses.resolve(a.required("listen"), DEFAULT_PORT);
    String advertise = advertise(a, bind);
    Set<String> masters = new LinkedHashSet<>();
    for (Setting master : a.list("masters")) {
      masters.add(Addresses.hostPort(master, ClientConfig.DEFAULT_PORT));
    }
    a.show("masters", List.copyOf(masters));
    Path mastersFile = a.path("masters-file");
    masters.addAll(mastersFile == null ? List.of() : MasterLists.read(mastersFile));
    Timing t = Timing.DEFAULT;
    RebuildLimits r = RebuildLimits.DEFAULT;
    try {
      return new ChunkServerConfig(
          name,
          bind,
          advertise,
          List.copyOf(masters),
          disks(a),
          a.text("domain", name),
          new Timing(
              a.duration("heartbeat", t.heartbeat()),
              a.duration("disk-check", t.diskCheck()),
              a.duration("disk-hang", t.diskHang()),
              a.duration("scrub-period", t.scrubPeriod()),
              a.size("scrub-rate", t.scrubBytesPerSecond()),
              a.value(
                  "scrub-hours",
                  t.scrubHours(),
                  text -> ScrubHours.parse(text, ZoneId.systemDefault()),
                  ScrubHours::text)),
          new RebuildLimits(
              a.integer("rebuild-slots", r.slots(), 1, MAX_SLOTS),
              a.size("rebuild-rate", r.bytesPerSecond()),
              a.size("rebuild-busy-rate", r.busyBytesPerSecond()),
              r.rangeBytes(),
              r.slowSource()),
          ChunkServerConfig.REPORT_BLOCKS,
          a.text("host", HostIdentity.detect(root, name)));
    } catch (IllegalArgumentException e) {
      throw a.invalid(e);
    }
  }

  private static List<DiskDir> disks(ServerArguments a) throws UsageException {
    List<DiskDir> disks = new ArrayList<>(a.disks("disk"));
    a.disks("ssd").forEach(d -> disks.add(d.withSsd(true)));
    return disks;
  }

  /** Returns the address to advertise, or an empty string for the listening address. */
  private static String advertise(ServerArguments a, InetSocketAddress bind) throws UsageException {
    String listen = a.ownAddress("listen", DEFAULT_PORT);
    Setting given = a.optional("advertise");
    if (given != null) {
      return a.show("advertise", Addresses.hostPort(given, bind.getPort()));
    }
    if (bind.getAddress().isAnyLocalAddress()) {
      throw a.required("listen")
          .error(
              "the server listens on all addresses: set --advertise to the one that others should use");
    }
    a.show("advertise", listen);
    return "";
  }
}
