package dev.ashlar.block.command;

import dev.ashlar.block.nbd.CacheMode;
import dev.ashlar.block.nbd.Exports;
import dev.ashlar.block.nbd.NbdServer;
import dev.ashlar.block.nbd.VolumeExports;
import dev.ashlar.block.previous.PreviousRelease;
import dev.ashlar.cli.ClusterOptions;
import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.DescribedCommand;
import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Program;
import dev.ashlar.cli.Sizes;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.gateway.GatewayMonitor;
import dev.ashlar.cli.gateway.InsecureOption;
import dev.ashlar.cli.process.GarbageLimit;
import dev.ashlar.cli.process.Logs;
import dev.ashlar.cli.process.ShutdownHook;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.cli.remote.CredentialsOption;
import dev.ashlar.cli.remote.KnownMasters;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.rpc.PayloadPool;
import dev.ashlar.protocol.security.Credentials;
import dev.ashlar.protocol.security.Exposure;
import dev.ashlar.volume.engine.VolumeConfig;
import dev.ashlar.volume.lifecycle.VolumeService;
import java.io.IOException;
import java.net.SocketAddress;
import java.net.UnixDomainSocketAddress;
import java.time.Duration;
import org.apache.commons.cli.Options;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** {@code ashlar nbd}: runs an NBD gateway in the foreground. */
public final class NbdCommand extends DescribedCommand {
  private static final Logger LOG = LoggerFactory.getLogger(NbdCommand.class);
  private static final String DEFAULT_ADDRESS = "127.0.0.1:10809";
  private static final Duration DEFAULT_IO_TIMEOUT = Duration.ofMinutes(10);
  private static final long MIN_MEMORY_BYTES = 8L << 20;
  private static final long MIN_CLIENT_MEMORY_BYTES = 32L << 20;

  private final GatewayMonitor.Factory http;

  public NbdCommand(GatewayMonitor.Factory http) {
    super(
        "nbd [--listen HOST:PORT | --socket PATH] [--read-only]",
        "serve the volumes as Network Block Devices",
        """
        Exports each volume as NAME and each snapshot, read-only, as NAME@SNAP. Runs in the foreground
        and stores nothing locally. A write is answered once it is durable. One gateway writes a volume
        at a time, and any number can read it. With --credentials, NBD clients need TLS and a
        certificate of the cluster. Without them there is no authentication, so --listen beyond
        loopback needs --insecure.
        """,
        "ashlar nbd",
        "ashlar nbd --socket /run/ashlar/nbd.sock --read-only");
    this.http = http;
  }

  @Override
  public Options options() {
    return CommandOptions.add(
        ClusterOptions.all().addOptions(http.options()),
        CommandOptions.value("listen", "HOST:PORT", "TCP address; default " + DEFAULT_ADDRESS),
        InsecureOption.option(),
        CommandOptions.value("socket", "PATH", "listen on a Unix socket instead"),
        CommandOptions.flag(
            "no-tls", "with --socket: rely on its file permissions instead of certificates"),
        CommandOptions.flag(
            "read-only", "refuse writes; serve each volume as it was when attached"),
        CommandOptions.value(
            "cache",
            "MODE",
            "writethrough (default) answers a write once it is durable; writeback answers from"
                + " memory and is unsafe with a client that reconnects"),
        CommandOptions.value(
            "memory",
            "SIZE",
            "for write buffers and map caches; default "
                + Sizes.human(VolumeConfig.DEFAULT_MEMORY_BYTES)),
        CommandOptions.value(
            "io-timeout",
            "DURATION",
            "how long I/O waits for unavailable servers; default "
                + DEFAULT_IO_TIMEOUT.toMinutes()
                + "min"));
  }

  @Override
  public int run(Invocation in) throws UsageException, IOException, InterruptedException {
    var _ = in.operands(0, 0, "options only; the gateway serves all volumes");
    SocketAddress address = address(in);
    String endpoint = in.text("socket", in.text("listen", DEFAULT_ADDRESS));
    long memory = memory(in);
    CacheMode cache = cache(in);
    http.check(in);
    Duration ioTimeout = in.duration("io-timeout", DEFAULT_IO_TIMEOUT);
    Logs.toStandardError();
    try (AshlarFileSystem fs =
            AshlarFileSystem.connect(
                clientConfig(in, memory), CredentialsOption.loadForServing(in));
        GatewayMonitor monitor = http.open(in, fs.credentials(), 1)) {
      if (fs.credentials() == null
          && !in.has(InsecureOption.NAME)
          && wouldOpenCluster(fs, address)) {
        InsecureOption.requireLoopback(
            "listen", address, "turn security on (see docs/operate/SECURITY.md)");
      }
      KnownMasters.storeWhenLearned(fs, in);
      fs.admin().announce("nbd", "volumes at " + endpoint);
      String process = "ashlar nbd at " + endpoint + " (pid " + ProcessHandle.current().pid() + ")";
      VolumeService volumes = new VolumeService(fs, RealWorld.INSTANCE, process, ioTimeout);
      volumes.requireSupport();
      Credentials credentials = fs.credentials();
      if (credentials != null) {
        var _ = fs.admin().revocations(); // before the first client can connect
      }
      boolean readOnly =
          in.has("read-only") || (credentials != null && credentials.identity().readOnly());
      VolumeExports exports = new VolumeExports(volumes, readOnly, memory, cache);
      Credentials tls = in.has("no-tls") ? null : fs.credentials();
      NbdServer server = listen(address, endpoint, exports, tls);
      if (monitor != null) {
        server.observe(monitor::volume);
        monitor.addGateway(fs, Connection.config(in).masters());
      }
      String scheme = tls == null ? "nbd" : "nbds";
      LOG.info(
          "Serving volumes at {}",
          in.has("socket")
              ? scheme + "+unix:///NAME?socket=" + endpoint
              : scheme + "://" + endpoint + "/NAME");
      GarbageLimit.start(memory);
      // Sets up the pool now, or the first large read would wait for that.
      PayloadPool.buffer(PayloadPool.SLOT_BYTES).release();
      ShutdownHook.await(() -> stop(server, exports, fs));
      return ExitCode.GOOD;
    }
  }

  /**
   * A gateway stores nothing, so its cluster shows whether it may predate the rule: one that is not
   * upgraded yet, or whose masters are open to the network themselves.
   */
  private static boolean wouldOpenCluster(AshlarFileSystem fs, SocketAddress address)
      throws IOException {
    return Exposure.isBeyondLoopback(address)
        && !PreviousRelease.mayHaveOpenGateways(fs)
        && fs.admin().status().masters().stream()
            .allMatch(master -> Exposure.isLoopback(master.clientAddress()));
  }

  private static void stop(NbdServer server, VolumeExports exports, AshlarFileSystem fs)
      throws IOException {
    var _ = exports.takeFlushFailure(); // earlier ones have been logged
    server.close();
    fs.close();
    if (exports.takeFlushFailure()) {
      throw new FailedException("A volume could not be flushed");
    }
  }

  private static NbdServer listen(
      SocketAddress address, String endpoint, Exports exports, @Nullable Credentials credentials)
      throws FailedException {
    try {
      return NbdServer.start(address, exports, NbdServer.STALL_TIMEOUT, credentials);
    } catch (IOException e) {
      throw new FailedException(
          "Cannot listen on "
              + endpoint
              + ": "
              + Program.explain(e)
              + "; choose another --listen or --socket",
          e);
    }
  }

  private static SocketAddress address(Invocation in) throws UsageException {
    String socket = in.text("socket");
    if (socket != null) {
      if (in.has("listen") || socket.isEmpty()) {
        throw new UsageException("Give either --listen HOST:PORT or --socket PATH");
      }
      return UnixDomainSocketAddress.of(socket);
    }
    if (in.has("no-tls")) {
      throw new UsageException("--no-tls needs --socket: a TCP port would be open to all users");
    }
    return CommandOptions.listenAddress(in, DEFAULT_ADDRESS);
  }

  /** Each of the client's three pools gets at most half of {@code --memory}. */
  private static ClientConfig clientConfig(Invocation in, long memory) throws UsageException {
    ClientConfig config = Connection.config(in);
    return config.withMemoryBytes(
        Math.min(config.memoryBytes(), Math.max(MIN_CLIENT_MEMORY_BYTES, memory / 2)));
  }

  private static CacheMode cache(Invocation in) throws UsageException {
    String text = in.text("cache", "writethrough");
    return switch (text) {
      case "writethrough" -> CacheMode.WRITETHROUGH;
      case "writeback" -> CacheMode.WRITEBACK;
      default ->
          throw new UsageException("--cache takes writethrough or writeback, not '" + text + "'");
    };
  }

  private static long memory(Invocation in) throws UsageException {
    String text = in.text("memory");
    long limit = Runtime.getRuntime().maxMemory() / 3 * 2;
    try {
      long bytes =
          text == null ? Math.min(limit, VolumeConfig.DEFAULT_MEMORY_BYTES) : Sizes.parse(text);
      if (bytes < MIN_MEMORY_BYTES || bytes > limit) {
        throw new UsageException(
            "--memory must be from "
                + Sizes.human(MIN_MEMORY_BYTES)
                + " to "
                + Sizes.human(limit)
                + "; for more, enlarge the heap, as in ASHLAR_JAVA_OPTS=-Xmx8g");
      }
      return bytes;
    } catch (IllegalArgumentException e) {
      throw new UsageException("--memory: " + e.getMessage(), e);
    }
  }
}
