package dev.ashlar.host.server;

import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.process.JavaCommand;
import dev.ashlar.cli.process.Logs;
import dev.ashlar.client.Compactor;
import dev.ashlar.maintenance.Maintenance;
import dev.ashlar.maintenance.Worker;
import dev.ashlar.master.server.MasterServer;
import dev.ashlar.protocol.internal.concurrent.WorkerThread;
import dev.ashlar.protocol.internal.job.Job;
import dev.ashlar.protocol.security.Credentials;
import java.io.BufferedReader;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The maintenance process of a master, which is a child of the master's process. It is restarted
 * when it dies or stops answering, logs through the master, and ends when its standard input
 * closes.
 */
public final class MaintenanceProcess implements AutoCloseable {
  /** The first argument of the child. It is no command for users. */
  public static final String COMMAND = "maintain";

  private static final Logger LOG = LoggerFactory.getLogger(MaintenanceProcess.class);

  /** The heap grows with that of the master. */
  private static final JavaCommand.Memory MEMORY =
      new JavaCommand.Memory(
          Math.clamp(Runtime.getRuntime().maxMemory() >> 20, 1024, 16 << 10), 16, 768);

  private static final Duration POLL = Duration.ofSeconds(1);
  private static final Duration MAX_RESTART_DELAY = Duration.ofSeconds(30);
  private static final Duration STOP_TIMEOUT = Duration.ofSeconds(5);

  /** A child that has run for this long no longer counts as crashing. */
  private static final Duration STABLE = Duration.ofMinutes(5);

  private static final int REPORTED_EXITS = 3;

  /** Counted in polls, not time, so that a pause of the master is not blamed on the child. */
  private static final int MAX_SILENT_POLLS = 30;

  private static final int POLLS_FOR_START = 90;

  private final MasterServer master;
  private final List<String> command;
  private final WorkerThread supervisor;

  /** Starts the child once the master has started. */
  MaintenanceProcess(MasterServer master, Worker.Settings settings, boolean busy) {
    this.master = master;
    Credentials credentials = settings.credentials();
    command =
        JavaCommand.transfer(
            MEMORY,
            List.of(
                COMMAND,
                settings.master(),
                settings.address(),
                credentials == null ? "" : credentials.directory().toString(),
                settings.compactEvery().toString(),
                Boolean.toString(busy)));
    supervisor = new WorkerThread("maintenance-supervisor").start(this::supervise);
  }

  /** The child's main method, without {@link #COMMAND}. */
  public static int run(List<String> arguments) {
    Logs.toStandardError();
    try {
      Credentials credentials =
          arguments.get(2).isEmpty() ? null : Credentials.load(Path.of(arguments.get(2)));
      Worker.Settings settings =
          new Worker.Settings(
              arguments.get(0), arguments.get(1), credentials, Duration.parse(arguments.get(3)));
      try (Worker worker = startJobs(settings, Boolean.parseBoolean(arguments.get(4)))) {
        reportExits(worker, settings.master(), Integer.parseInt(arguments.get(5)));
        while (System.in.read() >= 0) {
          System.out.println(); // the answer to a poll
        }
      }
      return ExitCode.GOOD;
    } catch (IOException e) {
      LOG.error("The maintenance process cannot run: {}", e.getMessage());
      return ExitCode.FAILED;
    }
  }

  /** After repeated crashes, reports a failing job until this process has run stably. */
  private static void reportExits(Worker worker, String master, int exits) {
    long stableNs = System.nanoTime() + STABLE.toNanos();
    Job report =
        () -> {
          if (System.nanoTime() - stableNs < 0) {
            throw new IOException(
                "The maintenance process of %s has ended %d times in a row; see that master's log"
                    .formatted(master, exits));
          }
        };
    if (exits >= REPORTED_EXITS) {
      worker.runEverywhere("supervision", Compactor.MEMORY_BYTES, (_, _) -> report);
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
      for (int exits = 0; ; ) {
        long startNs = System.nanoTime();
        runChild(exits);
        exits = System.nanoTime() - startNs > STABLE.toNanos() ? 1 : exits + 1;
        Thread.sleep(
            Collections.min(List.of(POLL.multipliedBy((long) exits * exits), MAX_RESTART_DELAY)));
      }
    } catch (InterruptedException | ExecutionException e) {
      LOG.debug("The master has stopped, and so has its maintenance process", e);
    }
  }

  private void runChild(int exits) throws InterruptedException {
    master.expectMaintenance();
    try {
      Process child =
          new ProcessBuilder(Stream.concat(command.stream(), Stream.of("" + exits)).toList())
              .redirectErrorStream(true)
              .start();
      AtomicInteger silentPolls = new AtomicInteger(-POLLS_FOR_START);
      new WorkerThread("maintenance-log").start(() -> relayLog(child, silentPolls));
      try {
        while (!child.waitFor(POLL)) {
          master.expectMaintenance(); // each new term must learn it
          if (silentPolls.incrementAndGet() > MAX_SILENT_POLLS) {
            LOG.warn("The maintenance process does not answer, and will be restarted");
            return;
          }
          poll(child);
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

  private static void poll(Process child) {
    try {
      child.getOutputStream().write(0);
      child.getOutputStream().flush();
    } catch (IOException e) {
      LOG.debug("The maintenance process has closed its input", e);
    }
  }

  private static void relayLog(Process child, AtomicInteger silentPolls) {
    try (BufferedReader lines = child.inputReader(StandardCharsets.UTF_8)) {
      for (String line = lines.readLine(); line != null; line = lines.readLine()) {
        silentPolls.set(0);
        if (!line.isEmpty()) {
          Logs.relay(line);
        }
      }
    } catch (IOException e) {
      LOG.debug("The log of the maintenance process has ended", e);
    }
  }

  /** Lets the child release its leases, unless it is paused or hangs. */
  private static void stop(Process child) throws InterruptedException {
    try {
      child.getOutputStream().close();
      var _ = child.waitFor(STOP_TIMEOUT);
    } catch (IOException e) {
      LOG.debug("The maintenance process has closed its input", e);
    } finally {
      child.toHandle().destroyForcibly();
    }
  }

  @Override
  public void close() {
    var _ = supervisor.interrupt().join(STOP_TIMEOUT.multipliedBy(2));
  }
}
