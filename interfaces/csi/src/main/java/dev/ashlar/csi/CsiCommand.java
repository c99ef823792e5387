package dev.ashlar.csi;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.ashlar.cli.ChoiceOption;
import dev.ashlar.cli.ClusterOptions;
import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.DescribedCommand;
import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.process.Logs;
import dev.ashlar.cli.process.ShutdownHook;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.cli.remote.CredentialsOption;
import dev.ashlar.cli.remote.KnownMasters;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.linux.Libc;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.internal.concurrent.Retry;
import dev.ashlar.protocol.security.Credentials;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Stream;
import org.apache.commons.cli.Options;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** {@code ashlar csi}: runs the plugin or its mounter in the foreground. */
final class CsiCommand extends DescribedCommand {
  private static final Logger LOG = LoggerFactory.getLogger(CsiCommand.class);
  private static final String SCHEME = "unix://";
  private static final int MAX_SOCKET_BYTES = 107;
  private static final List<String> BLOCK_DRIVERS = List.of("nbd", "loop");

  /** The commands take a number of at most nine digits, which is given in seconds. */
  private static final Duration NO_LIMIT = Duration.ofDays(10_000);

  private static final Duration RESUME_INTERVAL = Duration.ofMinutes(1);
  private static final Duration START_WAIT = Duration.ofSeconds(8);

  /** Fewer than one gateway can serve. */
  private static final int DEFAULT_MAX_VOLUMES = 64;

  CsiCommand() {
    super(
        "csi --endpoint unix://PATH [--controller] [--node NAME]",
        "run the driver for Kubernetes volumes",
        """
        Serves the Container Storage Interface in the foreground. A node needs root. Its mounts and devices
        outlive the plugin, but not its container: there, let another container run --serve-mounter.
        """,
        "ashlar csi --endpoint unix:///run/ashlar/csi.sock --controller --node host1");
  }

  @Override
  public Options options() {
    return CommandOptions.add(
        ClusterOptions.all(),
        CommandOptions.value("endpoint", "unix://PATH", "the socket to serve"),
        CommandOptions.flag("controller", "create, attach and delete volumes and snapshots"),
        CommandOptions.value(
            "node", "NAME", "mount volumes on this node; NAME is its name in Kubernetes"),
        CommandOptions.value(
            "mounter", "unix://PATH", "with --node: let this mounter start the processes"),
        CommandOptions.value(
            "max-volumes",
            "N",
            "with --node: the limit that the scheduler keeps, 0 for none; default "
                + DEFAULT_MAX_VOLUMES),
        CommandOptions.value(
            "io-timeout",
            "DURATION",
            "how long a volume's I/O waits for the cluster; default: no limit"),
        new ChoiceOption(
            "block-driver",
            "DRIVER",
            "with --node: nbd or loop; default: nbd if the kernel has it",
            BLOCK_DRIVERS),
        CommandOptions.flag(
            "serve-mounter", "run the mounter that --mounter connects to, instead of the plugin"));
  }

  @Override
  public int run(Invocation in) throws UsageException, IOException, InterruptedException {
    var _ = in.operands(0, 0, "no operands");
    Path socket = socket(in, "endpoint");
    String node = in.text("node");
    if (in.has("serve-mounter") == (in.has("controller") || node != null)) {
      throw new UsageException("Give --controller, --node NAME or both, or only --serve-mounter");
    }
    if (node == null ? in.has("mounter") : node.isEmpty() || node.length() > 253) {
      throw new UsageException(
          "--node takes a name of 1 to 253 characters, and --mounter needs it");
    }
    if ((node != null || in.has("serve-mounter")) && !Libc.isRoot()) {
      throw new FailedException("Mounting volumes needs root: use sudo, or a privileged container");
    }
    ClientConfig config = Connection.config(in);
    String credentials = Objects.toString(CredentialsOption.directory(in), "");
    AtomicReference<List<String>> learned = new AtomicReference<>(List.of());
    Mounter mounter =
        in.has("mounter")
            ? Mounter.remote(socket(in, "mounter"))
            : Mounter.local(() ->
                program(config.masters(), Objects.requireNonNull(learned.get()), credentials));
    String driver = in.text("block-driver");
    if (driver != null && !BLOCK_DRIVERS.contains(driver)) {
      throw new UsageException("--block-driver must be nbd or loop, but is '" + driver + "'");
    }
    Mappings mappings = new Mappings(mounter, in.duration("io-timeout", NO_LIMIT), driver);
    if (mappings.ioTimeout().toSeconds() < 1 || mappings.ioTimeout().compareTo(NO_LIMIT) > 0) {
      throw new UsageException("--io-timeout must be from 1s to " + NO_LIMIT.toDays() + "d");
    }
    int maxVolumes = in.integer("max-volumes", DEFAULT_MAX_VOLUMES, 0, Integer.MAX_VALUE);
    Logs.toStandardError();
    try (AshlarFileSystem fs = AshlarFileSystem.connect(config, CredentialsOption.load(in));
        RpcServer server = new RpcServer()) {
      KnownMasters.storeWhenLearned(fs, in);
      fs.admin().watchMasters(learned::set);
      if (in.has("serve-mounter")) {
        server.add(Rpc.RUN, mounter::run);
      } else {
        Cluster cluster = new Cluster(fs);
        NodeService own =
            node == null ? null : new NodeService(cluster, node, mappings, maxVolumes);
        join(fs, own);

        Plugin.register(server, cluster, in.has("controller"), own);
        if (in.has("controller")) {
          Background.repeat(
              "remove the data of a deleted volume", Duration.ofHours(1), cluster::collectAll);
        }
      }
      if (!in.has("mounter") && (node != null || in.has("serve-mounter"))) {
        Background.repeat("resume the NBD devices", RESUME_INTERVAL, mappings::resume);
      }
      server.start(socket);
      LOG.info("Serving at {}{}", SCHEME, socket);
      ShutdownHook.await(() -> {
        try (fs;
            server) {
          LOG.debug("Stopping");
        }
      });
    }
    return ExitCode.GOOD;
  }

  /** Fails if the cluster refuses this plugin. During an outage it must serve all the same. */
  private static void join(AshlarFileSystem fs, @Nullable NodeService node)
      throws IOException, InterruptedException {
    Background.Work joining =
        () -> {
          var _ = fs.featureLevel();
          if (node != null) {
            node.announce();
          }
        };
    try {
      if (Background.call(joining).await(START_WAIT)) {
        return;
      }
    } catch (AshlarException e) {
      if (!Retry.isTemporary(e)) {
        throw e;
      }
    }
    LOG.warn("The cluster does not answer; until it does, volumes can only be released");
    var _ = Background.retry("reach the cluster", joining);
  }

  private static Path socket(Invocation in, String option) throws UsageException {
    String text = in.text(option, "");
    Path path =
        text.startsWith(SCHEME) && !text.equals(SCHEME)
            ? Path.of(text.substring(SCHEME.length())).toAbsolutePath()
            : null;
    if (path == null || path.toString().getBytes(UTF_8).length > MAX_SOCKET_BYTES) {
      throw new UsageException(
          "--"
              + option
              + " takes unix://PATH, with a path of at most "
              + MAX_SOCKET_BYTES
              + " bytes");
    }
    return path;
  }

  private static List<String> program(
      List<String> given, List<String> learned, String credentials) {
    List<String> masters = Stream.concat(given.stream(), learned.stream()).distinct().toList();
    return List.of(
        "env",
        ClusterOptions.CLUSTER_VARIABLE + "=" + String.join(",", masters),
        Credentials.VARIABLE + "=" + credentials,
        System.getProperty("ashlar.program", "ashlar"));
  }
}
