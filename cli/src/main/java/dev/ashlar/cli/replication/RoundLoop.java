package dev.ashlar.cli.replication;

import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Program;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.gateway.GatewayMonitor;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.transfer.Change;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.concurrent.Retry;
import dev.ashlar.protocol.internal.job.Job;
import dev.ashlar.protocol.internal.job.JobReporter;
import dev.ashlar.protocol.internal.job.JobRunner;
import dev.ashlar.protocol.message.JobStatus;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MonitorRequest.ReportJob;
import dev.ashlar.replication.job.Promotion;
import dev.ashlar.replication.job.ReplicationJob;
import java.io.IOException;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * Repeats the rounds of a job, retries after failures, and reports the results to health and as
 * metrics. One thread runs the rounds, and others read the results.
 */
final class RoundLoop {
  static final Duration RETRY = Duration.ofSeconds(5);

  /** How often a job whose sites have diverged looks for a failback. */
  private static final Duration STOPPED_PAUSE = Duration.ofSeconds(30);

  /** The rounds of one job. */
  interface Rounds {
    /** The time from the start of the next round to that of the one after it; null to stop. */
    @Nullable Duration interval() throws AshlarException;

    void run() throws IOException;

    /** Whether a failure ends the command instead of being retried. */
    default boolean isFatal(IOException failure) {
      return false;
    }

    /** Whether it is enough that health calls the copy overdue, whatever has failed. */
    default boolean isOnlyOverdue() {
      return false;
    }
  }

  private final Invocation in;
  private final String name;
  private final JobRunner runner;

  /** Until the state of the copy is known, the lag counts from the start. */
  private final AtomicLong copiedMs = new AtomicLong(System.currentTimeMillis());

  private final AtomicLong sentBytes = new AtomicLong();
  private final AtomicLong failures = new AtomicLong();
  private volatile List<String> lacks = List.of();
  private volatile boolean isOutage;

  /**
   * @param name labels the metrics
   * @param title names the job in {@code ashlar jobs}
   */
  RoundLoop(Invocation in, String name, String title) {
    this.in = in;
    this.name = name;
    runner = new JobRunner("replication", title, RealWorld.INSTANCE);
  }

  void export(GatewayMonitor monitor) {
    monitor.addReplication(name, copiedMs::get, sentBytes::get, failures::get);
  }

  /** Records the time of the snapshots that the copy has. */
  void copied(long takenMs) {
    copiedMs.set(takenMs);
  }

  /** Records a round that another process has sent. */
  void copiedElsewhere(long takenMs) {
    copiedMs.accumulateAndGet(takenMs, Math::max);
  }

  void sent(Change change) {
    sentBytes.addAndGet(change.dataBytes());
  }

  long sentBytes() {
    return sentBytes.get();
  }

  /** Replaces what health reports as missing at the copy. */
  void lacks(String subject, List<String> lines) {
    lacks =
        lines.stream()
            .map(lack -> subject + ": the copy lacks " + lack)
            .limit(ReportJob.MAX_FAILURES)
            .toList();
  }

  /** Runs rounds until they have no interval, or a failure is fatal. */
  void repeat(AshlarFileSystem here, Rounds rounds) throws IOException, InterruptedException {
    try (var _ =
        new JobReporter(() -> here.admin().monitor(report(rounds), MasterReply.Done.class))) {
      Duration retry = RETRY;
      for (Duration every = rounds.interval(); every != null; every = rounds.interval()) {
        long startNs = System.nanoTime();
        Duration pause = every;
        try {
          attempt(rounds);
          retry = RETRY;
        } catch (Promotion.JobStopped e) {
          complainOrThrow(rounds, e);
          pause = STOPPED_PAUSE;
          retry = RETRY;
        } catch (AshlarException e) {
          complainOrThrow(rounds, e);
          isOutage = Retry.isOutage(e);
          pause = ReplicationJob.isRefusal(e) ? every : Collections.min(List.of(every, retry));
          retry = isOutage ? RETRY : pause.multipliedBy(2);
        }
        Thread.sleep(pause.minusNanos(System.nanoTime() - startNs));
      }
    }
  }

  /** The masters report sites that have diverged, so that does not count as a failed job. */
  private void attempt(Rounds rounds) throws IOException {
    AtomicReference<Promotion.@Nullable JobStopped> stopped = new AtomicReference<>();
    runner.runOrThrow(
        Job.measured(
            () -> {
              try {
                rounds.run();
              } catch (Promotion.JobStopped e) {
                stopped.set(e);
              }
            },
            () -> List.of(new JobStatus.Count("bytes_done", sentBytes.get()))));
    Promotion.JobStopped reason = stopped.get();
    if (reason != null) {
      throw reason;
    }
  }

  /** While the other site cannot be reached, it is enough that health calls the copy overdue. */
  private ReportJob report(Rounds rounds) {
    ReportJob report = runner.report();
    return report.failures().isEmpty()
            || rounds.isOnlyOverdue()
            || (isOutage && report.status().lastSuccessMs() != 0)
        ? new ReportJob(report.status(), lacks)
        : report;
  }

  private void complainOrThrow(Rounds rounds, IOException failure) throws IOException {
    if (rounds.isFatal(failure)) {
      throw failure;
    }
    complain(failure);
  }

  void complain(IOException failure) {
    failures.incrementAndGet();
    in.terminal()
        .err()
        .println("ashlar replicate: will retry: " + Terminal.harmless(Program.explain(failure)));
  }
}
