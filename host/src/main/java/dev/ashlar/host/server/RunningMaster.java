package dev.ashlar.host.server;

import dev.ashlar.host.notify.RunningNotifier;
import dev.ashlar.maintenance.Worker;
import dev.ashlar.master.config.MasterConfig;
import dev.ashlar.master.raft.FatalHandler;
import dev.ashlar.master.server.MasterServer;
import dev.ashlar.protocol.internal.concurrent.WorkerThread;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.slf4j.LoggerFactory;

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
      MasterConfig config, Duration repackEvery, boolean busy, Jobs jobs) throws IOException {
    CompletableFuture<Void> stopped = new CompletableFuture<>();
    boolean sharesProcess = jobs == Jobs.THIS_PROCESS && config.peers().size() > 1;
    MasterServer server =
        MasterServer.start(config, sharesProcess ? sparingOthers(stopped) : FatalHandler.halt());
    Worker.Settings settings =
        new Worker.Settings(
            config.name(), config.clientAddress(), config.credentials(), repackEvery);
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
    server.announceTold(notifier::told);
    RunningMaster running =
        new RunningMaster(
            config,
            server,
            () -> {
              notifier.close();
              stopJobs.run();
            });
    var _ = stopped.thenRun(() -> new WorkerThread(config.name() + "-stop").start(running::close));
    return running;
  }

  /** The removal of a master must not end the other servers in its process. */
  private static FatalHandler sparingOthers(CompletableFuture<Void> stopped) {
    return new FatalHandler() {
      @Override
      public void fatal(String reason, Throwable cause) {
        FatalHandler.halt().fatal(reason, cause);
      }

      @Override
      public void stopped(String reason, Throwable cause) {
        if (stopped.complete(null)) {
          LoggerFactory.getLogger(RunningMaster.class).warn("{}", reason);
        }
      }
    };
  }

  @Override
  public void close() {
    stopMaintenance.run();
    server.close();
  }
}
