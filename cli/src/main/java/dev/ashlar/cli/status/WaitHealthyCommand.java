package dev.ashlar.cli.status;

import dev.ashlar.cli.ClusterOptions;
import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.DescribedCommand;
import dev.ashlar.cli.Durations;
import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Program;
import dev.ashlar.cli.Sizes;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Plural;
import dev.ashlar.protocol.message.ClusterStatus;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.apache.commons.cli.Options;
import org.jspecify.annotations.Nullable;

/** {@code ashlar wait-healthy}: waits until every chunk has full redundancy. */
public final class WaitHealthyCommand extends DescribedCommand {
  /** Without --timeout, the longest wait without progress. */
  private static final Duration TIMEOUT = Duration.ofMinutes(2);

  private static final Duration MASTER_DEADLINE = Duration.ofSeconds(5);
  private static final long POLL_MS = 250;

  public WaitHealthyCommand() {
    super(
        "wait-healthy [--timeout TIME] [--data-only] [--ignore-moves]",
        "wait until the data and the masters have full redundancy",
        """
        Exits with 0 once nothing is left to do: every chunk has all its blocks in service under its own policy, no
        rebuild, drain or rebalancing is pending, every server that is up has sent a heartbeat since the command
        started, and every master has caught up. Exits with 1 after --timeout, or without it, after two minutes
        without progress. Only redundancy is checked: 'ashlar health' also reports full disks and more.
        """,
        "ashlar wait-healthy --timeout 10min && echo fully redundant");
  }

  @Override
  public Options options() {
    return ClusterOptions.all()
        .addOption(
            CommandOptions.value("timeout", "TIME", "maximum wait, such as 500ms, 90s or 2min"))
        .addOption(CommandOptions.flag("ignore-moves", "do not wait for drains and rebalancing"))
        .addOption(CommandOptions.flag("data-only", "do not wait for masters that are down"));
  }

  @Override
  public int run(Invocation in) throws UsageException, IOException, InterruptedException {
    in.operands(0, 0, "no operand");
    Duration timeout = in.duration("timeout", TIMEOUT);
    Duration masterDeadline =
        timeout.compareTo(MASTER_DEADLINE) < 0 && !timeout.isZero() ? timeout : MASTER_DEADLINE;
    long start = System.nanoTime();
    try (Connection connection = Connection.open(in, masterDeadline);
        FollowerLag masters = in.has("data-only") ? null : new FollowerLag(in)) {
      long deadline = start + timeout.toNanos();
      Bar bar = new Bar(in.terminal());
      PendingWork work = new PendingWork(!in.has("ignore-moves"), System::nanoTime);
      while (true) {
        String missing = poll(connection, masters, start, work);
        if (work.hasAdvanced() && !in.has("timeout")) {
          deadline = System.nanoTime() + timeout.toNanos();
        }
        if (missing.isEmpty()) {
          bar.erase();
          return ExitCode.GOOD;
        }
        if (deadline - System.nanoTime() <= 0) {
          bar.erase();
          throw new FailedException(
              "Not healthy after "
                  + Durations.human(timeout)
                  + (in.has("timeout") ? ": " : " without progress: ")
                  + missing);
        }
        bar.show(missing);
        TimeUnit.MILLISECONDS.sleep(
            Math.min(POLL_MS, Math.max(1, (deadline - System.nanoTime()) / 1_000_000)));
      }
    }
  }

  private static String poll(
      Connection connection, @Nullable FollowerLag masters, long start, PendingWork work)
      throws IOException {
    long elapsedMs = (System.nanoTime() - start) / 1_000_000; // taken before the request
    try {
      ClusterStatus status = connection.fs().admin().status();
      String missing = missing(status, elapsedMs);
      work.observe(status);
      if (missing.isEmpty()) {
        missing = work.describe(SpaceOutlook.backlog(connection.fs().admin()));
      }
      List<String> behind =
          masters == null || !missing.isEmpty() ? List.of() : masters.behind(status);
      return behind.isEmpty()
          ? missing
          : "these masters are down or catching up: " + String.join(", ", behind);
    } catch (AshlarException e) {
      if (e.code() == ErrorCode.UNSUPPORTED_VERSION || e.code() == ErrorCode.PERMISSION) {
        throw e;
      }
      return Program.explain(e);
    }
  }

  /**
   * Returns why the cluster is not known to be fully redundant, or an empty string if it is.
   *
   * @param elapsedMs every server that counts as up must have sent a heartbeat within this time
   *     before the status request, because a dead server is detected only after a timeout
   */
  public static String missing(ClusterStatus s, long elapsedMs) {
    String missing = missing(s);
    return missing.isEmpty() ? silentServers(s, elapsedMs) : missing;
  }

  private static String silentServers(ClusterStatus s, long elapsedMs) {
    List<String> silent =
        s.servers().stream()
            .filter(x -> x.state().equals("up") && x.silentMs() >= elapsedMs)
            .map(ClusterStatus.Server::name)
            .toList();
    return silent.isEmpty() ? "" : "no heartbeat yet from " + String.join(", ", silent);
  }

  private static String missing(ClusterStatus s) {
    ClusterStatus.Redundancy r = s.redundancy();
    ClusterStatus.Rebuild b = s.rebuild();
    if (s.leader().isEmpty()) {
      return "the masters have no leader";
    }
    if (!s.answeredBy().equals(s.leader())) {
      return "the leader, " + s.leader() + ", does not answer";
    }
    long degraded = s.groups().stream().filter(g -> g.chunks() > 0 && g.missing() > 0).count();
    if (r.whole() == r.chunks() && degraded > 0) {
      return degraded
          + (degraded == 1 ? " placement group lacks a disk" : " placement groups lack disks");
    }
    if (r.whole() < r.chunks()
        || r.missingBlocks() > 0
        || b.pendingBlocks() > 0
        || b.runningBlocks() > 0) {
      return r.whole()
          + " of "
          + r.chunks()
          + " chunks are fully redundant"
          + (r.lost() + r.away() > 0 ? ", " + (r.lost() + r.away()) + " cannot be read" : "")
          + ", "
          + Plural.of(Math.max(r.missingBlocks(), b.pendingBlocks() + b.runningBlocks()), "block")
          + " missing ("
          + Sizes.rate(b.bytesPerSecond())
          + (b.etaMs() < 0 ? "" : ", " + Durations.human(Duration.ofMillis(b.etaMs())) + " left")
          + (b.etaMs() < 0 && b.runningBlocks() == 0 ? "; see 'ashlar health'" : "")
          + ")";
    }
    return "";
  }

  /** A status line that is redrawn in place, on a terminal only. */
  private static final class Bar {
    private final Terminal terminal;
    private int width;

    Bar(Terminal terminal) {
      this.terminal = terminal;
    }

    void show(String status) {
      String text = Terminal.harmless(status);
      if (terminal.errIsTerminal()) {
        terminal.err().print("\r" + text + " ".repeat(Math.max(0, width - text.length())));
        terminal.err().flush();
        width = text.length();
      }
    }

    void erase() {
      if (width > 0) {
        terminal.err().print("\r" + " ".repeat(width) + "\r");
        terminal.err().flush();
      }
    }
  }
}
