package dev.ashlar.csi;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.internal.CommandOptions;
import dev.ashlar.cli.internal.DescribedCommand;
import dev.ashlar.cli.internal.process.Logs;
import dev.ashlar.cli.internal.process.ShutdownHook;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.cli.remote.CredentialsOption;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.linux.Libc;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.security.Credentials;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.apache.commons.cli.Options;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** {@code ashlar csi}: runs the plugin or its mounter in the foreground. */
final class CsiCommand extends DescribedCommand {
  private static final Logger LOG = LoggerFactory.getLogger(CsiCommand.class);
  private static final String SCHEME = "unix://";
  private static final int MAX_SOCKET_BYTES = 107;

  CsiCommand() {
    super(
        "csi --endpoint unix://PATH [--controller] [--node NAME]",
        "run the driver for Kubernetes volumes",
        """
        Serves the Container Storage Interface in the foreground. A node needs root. Its mounts and devices
        outlive the plugin, but not its container: there, let another container run --serve-mounter.
        """,
        "bin/ashlar csi --endpoint unix:///run/ashlar/csi.sock --controller --node host1");
  }

  @Override
  public Options options() {
    return Connection.options()
        .addOption(CommandOptions.value("endpoint", "unix://PATH", "the socket to serve"))
        .addOption(null, "controller", false, "create, attach and delete volumes and snapshots")
        .addOption(
            CommandOptions.value("node", "NAME", "mount volumes on this node, which has that name"))
        .addOption(
            CommandOptions.value(
                "mounter", "unix://PATH", "with --node: let this mounter start the processes"))
        .addOption(null, "serve-mounter", false, "be that mounter, instead of a plugin");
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
    Mounter mounter =
        in.has("mounter") ? Mounter.remote(socket(in, "mounter")) : Mounter.local(program(in));
    Logs.toStandardError();
    try (AshlarFileSystem fs =
            AshlarFileSystem.connect(Connection.config(in), CredentialsOption.load(in));
        RpcServer server = new RpcServer()) {
      if (in.has("serve-mounter")) {
        server.add(Rpc.RUN, mounter::run);
      } else {
        FeatureLevel.require(fs.featureLevel(), FeatureLevel.SNAPSHOTS, "The CSI driver");
        Cluster cluster = new Cluster(fs);
        NodeService own = node == null ? null : new NodeService(cluster, node, mounter);
        if (own != null) {
          var _ = own.announce();
        }
        Plugin.register(server, cluster, in.has("controller"), own);
        if (in.has("controller")) {
          Thread.ofVirtual().name("csi-collector").start(() -> collectRegularly(cluster));
        }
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

  private static void collectRegularly(Cluster cluster) {
    while (true) {
      try {
        cluster.collectAll();
      } catch (IOException e) {
        LOG.warn("Cannot remove the data of a deleted volume, will retry: {}", e.getMessage());
      }
      LockSupport.parkNanos(TimeUnit.HOURS.toNanos(1));
    }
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

  private static List<String> program(Invocation in) throws UsageException {
    return List.of(
        "env",
        Connection.VARIABLE + "=" + String.join(",", Connection.config(in).masters()),
        Credentials.VARIABLE + "=" + Objects.toString(CredentialsOption.directory(in), ""),
        System.getProperty("ashlar.program", "ashlar"));
  }
}
