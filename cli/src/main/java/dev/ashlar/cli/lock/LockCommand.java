package dev.ashlar.cli.lock;

import dev.ashlar.cli.ClusterOptions;
import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.DescribedCommand;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Program;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.client.FileLocks;
import dev.ashlar.client.LockGrant;
import dev.ashlar.client.Paths;
import dev.ashlar.client.PosixFileSystem;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.commons.cli.Options;

/** lock: runs a command under a cluster-wide lock. */
public final class LockCommand extends DescribedCommand {
  /** EX_TEMPFAIL. */
  private static final int NOT_ACQUIRED = 75;

  private static final int NOT_STARTED = 127;
  private static final Duration CHECK_INTERVAL = Duration.ofMillis(100);

  /** The masters' term of 15 s, less the time to stop a command. */
  private static final Duration SAFE_TERM = Duration.ofSeconds(12);

  public LockCommand() {
    super(
        "lock [--shared] [--timeout DURATION] REMOTE -- COMMAND [ARGUMENT...]",
        "run a command while holding a cluster-wide lock",
        """
        Takes the lock that flock(2) takes on a mount, and creates REMOTE if it is missing.
        COMMAND gets a number in ASHLAR_FENCING_TOKEN that grows with every grant.
        The lock ends with COMMAND, or 15 to 20 s after the masters last heard from this process.
        COMMAND is stopped before that can happen. It goes on if the lock is confirmed, and is
        killed if the lock is lost or this process is killed.
        Exit code: COMMAND's own; 75 after --timeout; 127 if COMMAND cannot be started;
        1 if the lock was lost.
        """,
        "ashlar lock /backup.lock -- ./backup.sh",
        "ashlar lock --timeout 0s /cron.lock -- make report");
  }

  @Override
  public Options options() {
    return ClusterOptions.all()
        .addOption("s", "shared", false, "take a shared lock")
        .addOption(
            CommandOptions.value(
                "timeout",
                "DURATION",
                "wait at most this long for other holders (0s: not at all)"));
  }

  @Override
  public int run(Invocation in) throws UsageException, IOException, InterruptedException {
    List<String> operands = in.operands(2, Integer.MAX_VALUE, "REMOTE -- COMMAND");
    String path = Paths.normalize(CommandOptions.remote(operands.getFirst()));
    Duration timeout = in.duration("timeout", Duration.ofNanos(Long.MAX_VALUE));
    try (Connection connection = Connection.open(in);
        PosixFileSystem posix = new PosixFileSystem(connection.fs());
        ChildProcess child = new ChildProcess();
        LockWatchdog watchdog = new LockWatchdog()) {
      connection.beforeStop(child::close);
      FileLocks locks = posix.locks();
      LockGrant grant = LockGrant.acquire(connection.fs(), locks, path, !in.has("s"), timeout);
      if (grant == null) {
        return report(in, path + " is locked by another process", NOT_ACQUIRED);
      }
      long confirmedNs = locks.confirmedNs().orElseThrow(() -> lost(path));
      Duration safeUntil = safeUntil(confirmedNs);
      Process process;
      try {
        process =
            child.start(
                operands.subList(1, operands.size()),
                Map.of("ASHLAR_FENCING_TOKEN", Long.toString(grant.token())));
      } catch (IOException e) {
        return report(in, Program.explain(e), NOT_STARTED);
      }
      watchdog.allow(process.pid(), safeUntil);
      boolean ended = false;
      while (!ended) {
        ended = process.waitFor(CHECK_INTERVAL);
        long latestNs = locks.confirmedNs().orElse(confirmedNs);
        if (!locks.holds(grant.owner()) && !child.isClosed()) {
          throw lost(path);
        }
        if (!ended && latestNs != confirmedNs) {
          confirmedNs = latestNs;
          watchdog.allow(process.pid(), safeUntil(confirmedNs));
        }
      }
      watchdog.release();
      return process.exitValue();
    }
  }

  /** Reads the watchdog's clock first, so that a pause can only make the result earlier. */
  private static Duration safeUntil(long confirmedNs) throws IOException {
    return LockWatchdog.now().plus(SAFE_TERM).minusNanos(System.nanoTime() - confirmedNs);
  }

  private static FailedException lost(String path) {
    return new FailedException(
        "The lock on "
            + path
            + " was lost while the command ran, because the masters did not hear from this process in time");
  }

  private static int report(Invocation in, String message, int exitCode) {
    in.terminal().err().println("ashlar lock: " + Terminal.harmless(message));
    return exitCode;
  }
}
