package dev.ashlar.cli.remote;

import dev.ashlar.cli.ClusterOptions;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.process.ExitHook;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.client.StaleReads;
import dev.ashlar.protocol.AshlarException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;

/**
 * A command's client for the cluster that the arguments or the environment select. A shutdown hook
 * closes the session, so that staged data is released at once if the process is stopped.
 */
public final class Connection implements AutoCloseable {
  private final AshlarFileSystem fs;
  private final ExitHook stopHook;
  private final OutageNotice notice;
  private final boolean keepsMasters;
  private volatile Runnable beforeStop = () -> {};

  private Connection(ClientConfig config, Invocation in) throws IOException {
    fs = AshlarFileSystem.connect(config, CredentialsOption.load(in));
    notice = new OutageNotice(fs, config, in.terminal().err());
    keepsMasters = KnownMasters.storeWhenLearned(fs, in);
    stopHook = ExitHook.add("close-session", this::stop);
  }

  public static Connection open(Invocation in) throws UsageException, IOException {
    return new Connection(config(in), in);
  }

  /**
   * @param masterDeadline the master deadline: how long a request waits for a leader
   */
  public static Connection open(Invocation in, Duration masterDeadline)
      throws UsageException, IOException {
    return new Connection(config(in).withMasterDeadline(masterDeadline), in);
  }

  /** Builds the client configuration from the arguments and the environment. */
  public static ClientConfig config(Invocation in) throws UsageException {
    String given = in.text(ClusterOptions.CLUSTER);
    String variable = in.terminal().variable(ClusterOptions.CLUSTER_VARIABLE);
    HostDefaults defaults =
        given == null && variable == null ? HostDefaults.load(in.terminal()) : null;
    String cluster =
        given != null
            ? given
            : variable != null
                ? variable
                : defaults != null ? defaults.cluster() : ClusterOptions.LOCAL_CLUSTER;
    try {
      return ClientConfig.of(cluster).withOwner(ownId("unix:uid"), ownId("unix:gid"));
    } catch (IllegalArgumentException e) {
      throw new UsageException(
          (given != null || variable == null
                  ? "--" + ClusterOptions.CLUSTER
                  : ClusterOptions.CLUSTER_VARIABLE)
              + ": "
              + e.getMessage(),
          e);
    }
  }

  /** Whether the arguments, the environment or client.conf name a cluster. */
  public static boolean isChosen(Invocation in) {
    return in.has(ClusterOptions.CLUSTER)
        || in.terminal().variable(ClusterOptions.CLUSTER_VARIABLE) != null
        || HostDefaults.load(in.terminal()) != null;
  }

  private static int ownId(String attribute) {
    try {
      return (Integer) Files.getAttribute(Path.of("/proc/self"), attribute);
    } catch (IOException | UnsupportedOperationException e) {
      return 0; // the platform has no owner ids, so new files belong to root
    }
  }

  /** Sets an action that the shutdown hook completes before it closes the session. */
  public void beforeStop(Runnable action) {
    beforeStop = action;
  }

  private void stop() {
    beforeStop.run();
    fs.close();
  }

  /** Returns a view that reads from the leader or, if {@code stale}, from any master. */
  public RemoteNames names(boolean stale) {
    return stale ? new StaleNames(new StaleReads(fs)) : files();
  }

  public AshlarFileSystem fs() {
    return fs;
  }

  public RemoteFiles files() {
    return new ClusterFiles(fs);
  }

  @Override
  public void close() {
    notice.close();
    try {
      if (keepsMasters && fs.outage(Duration.ZERO).isEmpty()) {
        var _ = fs.admin().masterAddresses(); // a short command has not asked yet
      }
    } catch (AshlarException e) {
      // The stored addresses stay as they are.
    }
    if (stopHook.cancel()) { // otherwise the hook closes the session
      fs.close();
    }
  }
}
