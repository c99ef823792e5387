package dev.ashlar.launcher.server;

import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.internal.process.JavaCommand;
import dev.ashlar.cli.internal.process.Logs;
import dev.ashlar.maintenance.Maintenance;
import dev.ashlar.maintenance.Worker;
import dev.ashlar.master.server.MasterServer;
import dev.ashlar.protocol.security.Credentials;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.NullMarked;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The maintenance process of a master, which is a child of the master's process. It is restarted
 * when it dies, logs through the master, and ends when its standard input closes.
 */
@NullMarked
public final class MaintenanceProcess implements AutoCloseable {
  /** The first argument of the child. It is no command for users. */
  public static final String COMMAND = "maintain";

  private static final Logger LOG = LoggerFactory.getLogger(MaintenanceProcess.class);
  private static final JavaCommand.Memory MEMORY = new JavaCommand.Memory(1024, 16, 768);
  private static final Duration POLL = Duration.ofSeconds(1);
  private static final Duration MAX_RESTART_DELAY = Duration.ofSeconds(30);
  private static final Duration STOP_TIMEOUT = Duration.ofSeconds(5);

  private final MasterServer master;
  private final List<String> command;
  private final Thread supervisor;

  /** Starts the child once the master has started. */
  MaintenanceProcess(MasterServer master, Worker.Settings settings, boolean busy) {
    this.master = master;
    Credentials credentials = settings.credentials();
    command =
        JavaCommand.server(
            JavaCommand.Kind.FULL,
            MEMORY,
            List.of(
                COMMAND,
                settings.master(),
                settings.address(),
                credentials == null ? "" : credentials.directory().toString(),
                settings.compactEvery().toString(),
                settings.backupEvery().toString(),
                Boolean.toString(busy)));
    supervisor = Thread.ofPlatform().daemon().name("maintenance-supervisor").start(this::supervise);
  }

  /** The child's main method, without {@link #COMMAND}. */
  public static int run(List<String> arguments) {
    Logs.toStandardError();
    try {
      Credentials credentials =
          arguments.get(2).isEmpty() ? null : Credentials.load(Path.of(arguments.get(2)));
      Worker.Settings settings =
          new Worker.Settings(
              arguments.get(0),
              arguments.get(1),
              credentials,
              Duration.parse(arguments.get(3)),
              Duration.parse(arguments.get(4)));
      try (Worker _ = startJobs(settings, Boolean.parseBoolean(arguments.get(5)))) {
        System.in.transferTo(OutputStream.nullOutputStream());
      }
      return ExitCode.GOOD;
    } catch (IOException e) {
      LOG.error("The maintenance process cannot run: {}", e.getMessage());
      return ExitCode.FAILED;
    }
  }

  /** Runs the jobs in this process. */
  static Worker startJobs(Worker.Settings settings, boolean busy) {
    Worker worker = Maintenance.start(settings);
    if (busy) {
      BusyWorkload.addClients(worker);
    }
    return worker;
  }

  private void supervise() {
    try {
      master.started().get();
      for (long delayNs = POLL.toNanos(); ; ) {
        long startNs = System.nanoTime();
        runChild();
        boolean ranLong = System.nanoTime() - startNs > MAX_RESTART_DELAY.toNanos();
        delayNs = ranLong ? POLL.toNanos() : Math.min(2 * delayNs, MAX_RESTART_DELAY.toNanos());
        TimeUnit.NANOSECONDS.sleep(delayNs);
      }
    } catch (InterruptedException | ExecutionException e) {
      LOG.debug("The master has stopped, and so has its maintenance process", e);
    }
  }

  private void runChild() throws InterruptedException {
    master.expectMaintenance();
    try {
      Process child = new ProcessBuilder(command).redirectErrorStream(true).start();
      Thread.ofPlatform().daemon().name("maintenance-log").start(() -> relayLog(child));
      try {
        while (!child.waitFor(POLL)) {
          master.expectMaintenance(); // each new term must learn it
        }
        LOG.warn(
            "The maintenance process has exited with code {}, and will be restarted",
            child.exitValue());
      } finally {
        stop(child);
      }
    } catch (IOException e) {
      LOG.error("Cannot start the maintenance process, will retry: {}", e.getMessage());
    }
  }

  private static void relayLog(Process child) {
    try (BufferedReader lines = child.inputReader(StandardCharsets.UTF_8)) {
      for (String line = lines.readLine(); line != null; line = lines.readLine()) {
        Logs.relay(line);
      }
    } catch (IOException e) {
      LOG.debug("The log of the maintenance process has ended", e);
    }
  }

  /** Lets the child release its leases, unless it is paused or hangs. */
  private static void stop(Process child) throws IOException, InterruptedException {
    try {
      child.getOutputStream().close();
      var _ = child.waitFor(STOP_TIMEOUT);
    } finally {
      child.toHandle().destroyForcibly();
    }
  }

  @Override
  public void close() {
    supervisor.interrupt();
    try {
      var _ = supervisor.join(STOP_TIMEOUT.multipliedBy(2));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
