package dev.ashlar.host.server;

import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Program;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.process.Logs;
import dev.ashlar.cli.process.PidFile;
import dev.ashlar.cli.process.ShutdownHook;
import dev.ashlar.monitor.HttpSettings;
import dev.ashlar.protocol.security.Credentials;
import java.io.IOException;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Runs a server in this process until SIGTERM or SIGINT, then closes it and exits with code 0. */
public final class ServerRunner {

  private static final Logger LOG = LoggerFactory.getLogger(ServerRunner.class);

  private ServerRunner() {}

  /** Sets up the log, the pid file and the HTTP endpoint, then runs the server. */
  static int serve(
      ServerArguments arguments,
      String description,
      @Nullable HttpSettings http,
      @Nullable Credentials credentials,
      HttpOption.Start start)
      throws UsageException, IOException, InterruptedException {
    Path log = arguments.path(ServerArguments.LOG);
    Path pidFile = arguments.path(ServerArguments.PID_FILE);
    if (arguments.checkOnly()) {
      arguments.printEffective();
      return ExitCode.GOOD;
    }
    if (log == null) {
      Logs.toStandardError();
    } else {
      Logs.toFile(log);
    }

    PidFile pid = pidFile == null ? null : new PidFile(pidFile);
    if (pid != null) {
      if (pid.process().isPresent() && pid.process().get().pid() != ProcessHandle.current().pid()) {
        throw new FailedException(
            description
                + " is already running as process "
                + pid.process().get().pid()
                + ", according to "
                + pid.file());
      }
      // Start-up is crash-safe and may take minutes, so a stop does not wait for it.
      ShutdownHook.onStop(pid::release);
      pid.claim();
    }
    AutoCloseable server;
    try {
      server = HttpOption.serve(http, credentials, start);
    } catch (IOException | RuntimeException e) {
      LOG.error("{} cannot start", description, e);
      if (pid != null) {
        pid.release();
      }
      throw e;
    }
    ShutdownHook.await(() -> {
      LOG.info("{} is stopping", description);
      server.close();
      if (pid != null) {
        pid.release();
      }
    });
    return ExitCode.GOOD;
  }

  /** Halts the process if a background start-up has failed. */
  public static void haltIfFailed(String description, @Nullable Throwable failure) {
    if (failure != null && !ShutdownHook.running()) {
      LOG.error("{} cannot start", description, failure);
      System.err.println("ashlar: " + Terminal.harmless(Program.explain(failure)));
      System.err.flush();
      Runtime.getRuntime().halt(ExitCode.FAILED);
    }
  }
}
