package dev.ashlar.monitor;

import dev.ashlar.chunkserver.server.ChunkServer;
import dev.ashlar.cli.gateway.GatewayMonitor;
import dev.ashlar.cli.gateway.RequestCounts;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.http.HttpServer;
import dev.ashlar.master.config.MasterConfig;
import dev.ashlar.master.server.MasterServer;
import dev.ashlar.monitor.cluster.ClusterReader;
import dev.ashlar.monitor.console.Console;
import dev.ashlar.monitor.http.RequestAdapter;
import dev.ashlar.monitor.metrics.ClusterMetrics;
import dev.ashlar.monitor.metrics.LocalMetrics;
import dev.ashlar.monitor.metrics.Metrics;
import dev.ashlar.protocol.OperationObserver;
import dev.ashlar.protocol.security.Credentials;
import io.netty.handler.ssl.SslHandler;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import javax.net.ssl.SSLEngine;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The HTTP endpoint of a process. It starts before the servers, so that liveness probes succeed
 * during a long recovery; each server is added once it runs. Thread-safe.
 */
public final class Monitor implements GatewayMonitor {
  private static final Logger LOG = LoggerFactory.getLogger(Monitor.class);
  private static final HttpServer.Limits LIMITS =
      new HttpServer.Limits(128, Duration.ofSeconds(10), Duration.ofSeconds(75));

  private final @Nullable Credentials credentials;
  private final Metrics metrics = new Metrics();
  private final List<MasterServer> masters = new CopyOnWriteArrayList<>();
  private final List<ClusterReader> readers = new CopyOnWriteArrayList<>();
  private final Routes routes;
  private final HttpServer listener;
  private final String url;
  private @Nullable Console console;

  /**
   * Starts to listen, with TLS if there are credentials.
   *
   * @param servers how many must be added before the process is ready
   */
  public Monitor(
      HttpSettings settings, @Nullable Credentials credentials, String version, int servers)
      throws IOException {
    this.credentials = credentials;
    metrics.add(out -> LocalMetrics.process(out, version, credentials));
    routes = new Routes(settings, credentials, metrics, servers);
    listener =
        new HttpServer(
            settings.address(),
            credentials == null ? null : _ -> new SslHandler(newEngine(credentials)),
            LIMITS,
            new RequestAdapter(routes::answer));
    url = settings.url(credentials != null, listener.port());
    LOG.info("Serving HTTP at {}", url);
    if (credentials == null && !settings.address().getAddress().isLoopbackAddress()) {
      LOG.warn("Without --credentials, anyone who reaches {} can read what it serves", url);
    }
  }

  /** A client certificate is optional, because browsers and probes have none. */
  private static SSLEngine newEngine(Credentials credentials) {
    SSLEngine engine = credentials.sslContext().createSSLEngine();
    engine.setUseClientMode(false);
    engine.setEnabledProtocols(new String[] {Credentials.PROTOCOL});
    engine.setWantClientAuth(true);
    return engine;
  }

  /** The first master of a process also serves the console and the cluster's metrics. */
  public synchronized void addMaster(MasterConfig config, MasterServer master) {
    String name = config.name();
    if (console == null) {
      // Listed twice, so that the client tries no neighboring ports.
      ClusterReader reader = reader(List.of(config.clientAddress(), config.clientAddress()));
      console = new Console(master, reader, url, listener.port(), credentials);
      routes.serve(console);
      metrics.add(out -> {
        if (masters.stream().anyMatch(MasterServer::leads)) {
          ClusterMetrics.collect(out, reader);
        }
      });
    }
    masters.add(master);
    master.announce(console::link);
    master.observe(metrics.masters.observer(name));
    metrics.add(out -> LocalMetrics.master(out.with("master", name), master));
    routes.require(() -> Probes.master(master));
  }

  public void addChunkServer(String name, ChunkServer server) {
    server.observe(metrics.chunkServers.observer(name));
    metrics.add(out -> LocalMetrics.chunkServer(out.with("server", name), server));
    routes.requireForDrain(() -> Probes.eviction(server));
    routes.require(() -> Probes.chunkServer(server));
  }

  @Override
  public void addGateway(AshlarFileSystem fs, List<String> masterAddresses) {
    ClusterReader reader = reader(masterAddresses); // the gateway's own client waits too long
    metrics.add(out -> LocalMetrics.client(out, fs.stats()));
    routes.require(() -> Probes.gateway(reader));
  }

  @Override
  public void addReplication(
      String source, LongSupplier copiedMs, LongSupplier sentBytes, LongSupplier failures) {
    metrics.add(out ->
        LocalMetrics.replication(
            out.with("source", source),
            copiedMs.getAsLong(),
            sentBytes.getAsLong(),
            failures.getAsLong()));
  }

  @Override
  public void addMappedVolumes(Supplier<Map<MappedVolume, RequestCounts>> counts) {
    metrics.exportMappedVolumes(counts);
  }

  @Override
  public OperationObserver volume(String name) {
    return metrics.volumes.observer(name);
  }

  @Override
  public OperationObserver mount(String mountPoint) {
    return metrics.mounts.observer(mountPoint);
  }

  @Override
  public OperationObserver s3(String root) {
    return metrics.s3.observer(root);
  }

  private ClusterReader reader(List<String> addresses) {
    ClusterReader reader = new ClusterReader(addresses, credentials);
    readers.add(reader);
    return reader;
  }

  @Override
  public void close() {
    readers.forEach(ClusterReader::close); // first, which ends the requests that wait for a leader
    listener.close();
  }
}
