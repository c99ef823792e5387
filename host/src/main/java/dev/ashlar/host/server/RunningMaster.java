package dev.ashlar.host.server;

import dev.ashlar.host.notify.RunningNotifier;
import dev.ashlar.maintenance.Worker;
import dev.ashlar.master.server.MasterConfig;
import dev.ashlar.master.server.MasterServer;
import java.io.IOException;
import java.time.Duration;
import java.util.List;

/**
 * A running master together with its maintenance jobs and its notifier.
 *
 * @param stopMaintenance waits until the jobs have ended
 */
public record RunningMaster(MasterConfig config, MasterServer server, Runnable stopMaintenance)
    implements AutoCloseable {
  /** Where the maintenance jobs run. */
  public enum Jobs {
    OWN_PROCESS,
    THIS_PROCESS
  }

  /**
   * Starts a master.
   *
   * @param busy whether the jobs include the clients of {@code up --busy}
   */
  public static RunningMaster start(
      MasterConfig config, Duration repackEvery, Duration backupEvery, boolean busy, Jobs jobs)
      throws IOException {
    MasterServer server;
    try {
      server = MasterServer.start(config);
    } catch (IOException e) {
      throw ServerRunner.explainBindFailure(
          "Master " + config.name(), config.clientAddress() + " and " + config.raftAddress(), e);
    }
    Worker.Settings settings =
        new Worker.Settings(
            config.name(), config.clientAddress(), config.credentials(), repackEvery, backupEvery);
    Runnable stopJobs =
        switch (jobs) {
          case OWN_PROCESS -> new MaintenanceProcess(server, settings, busy)::close;
          case THIS_PROCESS -> MaintenanceProcess.startJobs(settings, busy)::close;
        };
    RunningNotifier notifier =
        new RunningNotifier(
            true,
            config.name(),
            () -> List.of(config.clientAddress()),
            config.credentials(),
            config.dir());
    return new RunningMaster(
        config,
        server,
        () -> {
          notifier.close();
          stopJobs.run();
        });
  }

  @Override
  public void close() {
    stopMaintenance.run();
    server.close();
  }
}
