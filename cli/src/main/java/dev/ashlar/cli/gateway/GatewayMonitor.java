package dev.ashlar.cli.gateway;

import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.UsageException;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.OperationObserver;
import dev.ashlar.protocol.security.Credentials;
import java.util.List;
import java.util.Map;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.apache.commons.cli.Options;
import org.jspecify.annotations.Nullable;

/** The HTTP endpoint with the metrics and probes of a gateway, a mount or a replication. */
public interface GatewayMonitor extends AutoCloseable {
  /** The options that ask for the endpoint. The launcher passes them to the commands. */
  interface Factory {
    Options options();

    /** Fails if the options are wrong. */
    void check(Invocation in) throws UsageException;

    /**
     * Opens the endpoint, or returns null if HTTP is off.
     *
     * @param gateways the number of gateways that must be added before the process is ready
     */
    @Nullable GatewayMonitor open(Invocation in, @Nullable Credentials credentials, int gateways)
        throws UsageException, FailedException;
  }

  /** A volume or snapshot that another process of this host serves. */
  record MappedVolume(String name, boolean readOnly) {}

  /** Exports these counts, which each scrape reads, in place of those of {@link #volume}. */
  void addMappedVolumes(Supplier<Map<MappedVolume, RequestCounts>> counts);

  /** Adds the metrics and the readiness of a gateway's client. */
  void addGateway(AshlarFileSystem fs, List<String> masterAddresses);

  /**
   * @param copiedMs the creation time of the newest replicated snapshot
   */
  void addReplication(
      String source, LongSupplier copiedMs, LongSupplier sentBytes, LongSupplier failures);

  OperationObserver volume(String name);

  OperationObserver mount(String mountPoint);

  OperationObserver s3(String root);

  @Override
  void close();
}
