package dev.ashlar.host.setup;

import dev.ashlar.cli.CliCommand;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.UsageException;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.FeatureReply;
import dev.ashlar.protocol.message.HealthReport;
import dev.ashlar.protocol.message.Inventory;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MonitorReply;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Consumer;

/** The requests that the set-up commands send to a cluster. */
interface Masters extends AutoCloseable {
  ClusterStatus status() throws IOException;

  Inventory inventory() throws IOException;

  FeatureReply.Features features() throws IOException;

  int featureLevel() throws IOException;

  HealthReport health() throws IOException;

  MonitorReply.Ssds ssds() throws IOException;

  MasterReply.Space space() throws IOException;

  /** Describes the long tasks of the masters, even while they start; empty if there is none. */
  String progress();

  /** Describes the recoveries of a chunk server's disks; empty if it has none or is silent. */
  String diskProgress(String serverAddress);

  void administer(String action, List<String> arguments) throws IOException;

  void backUp(Consumer<String> warnings) throws IOException;

  /** Whether the cluster is read-only until its older metadata is accepted. */
  boolean isHeld() throws IOException;

  /**
   * Fills a master's directory from the backup on the disks. It needs no master.
   *
   * @return false while the first of the chunk servers does not answer
   */
  boolean recover(List<String> servers, Path directory, Consumer<String> warnings)
      throws IOException;

  /** Runs a command of the command line, and returns its exit code. */
  int run(CliCommand command, Invocation in)
      throws UsageException, IOException, InterruptedException;

  @Override
  void close();
}
