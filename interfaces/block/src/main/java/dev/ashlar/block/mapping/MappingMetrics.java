package dev.ashlar.block.mapping;

import dev.ashlar.block.command.VolumeAction;
import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Program;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.gateway.GatewayMonitor;
import dev.ashlar.cli.gateway.GatewayMonitor.MappedVolume;
import dev.ashlar.cli.gateway.RequestCounts;
import dev.ashlar.cli.process.Logs;
import dev.ashlar.cli.process.ShutdownHook;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.cli.remote.CredentialsOption;
import dev.ashlar.cli.remote.KnownMasters;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.linux.ProcFs;
import dev.ashlar.protocol.security.Credentials;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * {@code volume metrics}: exports the requests of all mappings of this host at one address. Their
 * gateways come and go, and several can run at once, so each only leaves its counts in the
 * directories of its mappings.
 */
public final class MappingMetrics {
  private static final Logger LOG = LoggerFactory.getLogger(MappingMetrics.class);

  private MappingMetrics() {}

  public static VolumeAction action(GatewayMonitor.Factory http) {
    return new VolumeAction(
        "metrics",
        "serve the requests, latency and errors of this machine's mapped volumes at --http",
        List.copyOf(http.options().getOptions()),
        call -> serve(call.invocation(), http));
  }

  private static int serve(Invocation in, GatewayMonitor.Factory http)
      throws UsageException, IOException, InterruptedException {
    http.check(in);
    Logs.toStandardError();
    Path root = Mapping.root(in.terminal());
    Credentials credentials = CredentialsOption.loadForServing(in);
    try (GatewayMonitor monitor = http.open(in, credentials, 0)) {
      if (monitor == null) {
        throw new UsageException("Give the address to serve, such as --http 127.0.0.1:7449");
      }
      // The client only learns of revoked certificates, so the metrics outlast an outage.
      try (AshlarFileSystem fs = AshlarFileSystem.connect(Connection.config(in), credentials)) {
        KnownMasters.storeWhenLearned(fs, in);
        if (credentials != null) {
          var _ = fs.admin().revocations();
        }
        monitor.addMappedVolumes(() -> read(root));
        ShutdownHook.await(monitor);
      }
    }
    return ExitCode.GOOD;
  }

  /** A mapping that cannot be read hides no other. */
  private static Map<MappedVolume, RequestCounts> read(Path root) {
    Map<MappedVolume, RequestCounts> all = new HashMap<>();
    for (Path directory : ProcFs.paths(root).stream().filter(Files::isDirectory).toList()) {
      try {
        Mapping.load(directory)
            .ifPresent(mapping ->
                all.computeIfAbsent(
                        new MappedVolume(mapping.volume(), mapping.readOnly()),
                        _ -> new RequestCounts())
                    .addAll(mapping.savedRequests()));
      } catch (IOException e) {
        LOG.warn("Cannot read the mapping in {}: {}", directory, Program.explain(e));
      }
    }
    return all;
  }
}
