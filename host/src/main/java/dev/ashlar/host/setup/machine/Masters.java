package dev.ashlar.host.setup.machine;

import dev.ashlar.cli.CliCommand;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.UsageException;
import dev.ashlar.host.admin.Confirmation;
import dev.ashlar.host.admin.RecoveryCompletion;
import dev.ashlar.host.admin.RecoverySources;
import dev.ashlar.protocol.internal.disk.DiskDetails;
import dev.ashlar.protocol.message.AdminRequest;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.FeatureReply;
import dev.ashlar.protocol.message.HealthReport;
import dev.ashlar.protocol.message.Inventory;
import dev.ashlar.protocol.message.KnownHost;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MonitorReply;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** The requests that the set-up commands send to a cluster. */
public interface Masters extends AutoCloseable {
  ClusterStatus status() throws IOException;

  Inventory inventory() throws IOException;

  /** The drives and the condition of each disk, by its id. */
  Map<String, DiskDetails> diskDetails() throws IOException;

  FeatureReply.Features features() throws IOException;

  int featureLevel() throws IOException;

  HealthReport health() throws IOException;

  /**
   * Empty if the masters do not tell, for example because the credentials are not an admin's.
   *
   * @param bucketRoots where buckets are sought, besides the roots of the running gateways
   */
  Optional<Safeguards> safeguards(List<String> bucketRoots);

  MonitorReply.Ssds ssds() throws IOException;

  MasterReply.Space space() throws IOException;

  /** Describes the long tasks of the masters, even while they start; empty if there is none. */
  String progress();

  /** Describes the recoveries of a chunk server's disks; empty if it has none or is silent. */
  String diskProgress(String serverAddress);

  /** Returns the leader's message. */
  String administer(AdminRequest request) throws IOException;

  /** A time of issue that covers the present credentials of a name, whichever clock is ahead. */
  long issuedUntilMs(String name) throws IOException;

  /** Returns the time of issue up to which the name is revoked. It needs feature level 8. */
  long revoke(KnownHost host, long issuedUntilMs) throws IOException;

  /** Waits until the disks have every change of the metadata. */
  void awaitArchive() throws IOException;

  /** Whether the cluster is read-only until its older metadata is accepted. */
  boolean isHeld() throws IOException;

  /** Whether it is read-only, or keeps the blocks that its older metadata does not know. */
  boolean awaitsDecision() throws IOException;

  /** Like the next two methods, this needs no leader. */
  boolean serverAnswers(String address);

  void requireNoMajority(List<String> masters) throws IOException;

  /** Reports the newest state of the metadata, and fills a master's directory with it. */
  void recover(
      RecoverySources sources,
      Path directory,
      boolean acceptFollows,
      Terminal terminal,
      Confirmation confirmation)
      throws UsageException, IOException;

  /** See {@link RecoveryCompletion}. */
  boolean completeRecovery(Terminal terminal, Confirmation beforeAccept)
      throws UsageException, IOException, InterruptedException;

  /** Runs a command of the command line, and returns its exit code. */
  int run(CliCommand command, Invocation in)
      throws UsageException, IOException, InterruptedException;

  @Override
  void close();
}
