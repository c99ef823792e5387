package dev.ashlar.protocol.internal.job;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.SafeText;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.concurrent.Retry;
import dev.ashlar.protocol.message.JobStatus;
import dev.ashlar.protocol.message.MonitorRequest.ReportJob;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/**
 * Runs the rounds of one job, logs its failures and keeps its status. One thread runs the rounds;
 * any may ask for the report.
 */
public final class JobRunner {
  private static final Logger LOG = LoggerFactory.getLogger(JobRunner.class);

  /** Errors caused by a race, or by a cluster state that health already reports. */
  private static final Set<ErrorCode> EXPECTED =
      EnumSet.of(
          ErrorCode.PERMISSION,
          ErrorCode.NO_SPACE,
          ErrorCode.LEASE_LOST,
          ErrorCode.CONFLICT,
          ErrorCode.VERSION_GONE);

  private static final Duration TEMPORARY_LIMIT = Duration.ofMinutes(2);

  private final String name;
  private final String runner;
  private final World world;
  private final Map<String, Long> failingSinceNs = new HashMap<>();
  private final Set<Class<?>> loggedBugs = new HashSet<>();
  private Job current = () -> {};
  private boolean running;
  private long rounds;
  private long lastSuccessMs;
  private long lastErrorMs;
  private String lastError = "";
  private List<Failure> lastingFailures = List.of();

  private record Failure(String message, ErrorCode code) {}

  /**
   * @param runner names the process for users
   */
  public JobRunner(String name, String runner, World world) {
    this.name = name;
    this.runner = runner;
    this.world = world;
  }

  /** Runs one round, and returns false if it threw. Not even a bug ends the caller's thread. */
  public boolean run(Job job) {
    try {
      runOrThrow(job);
      return true;
    } catch (IOException | RuntimeException | VirtualMachineError | LinkageError e) {
      return false; // logged, and part of the status
    }
  }

  /** Runs one round. */
  public void runOrThrow(Job job) throws IOException {
    synchronized (this) {
      current = job;
      running = true;
    }
    try {
      job.run();
      record(job.failures());
    } catch (IOException | RuntimeException | VirtualMachineError | LinkageError e) {
      Map<String, Throwable> failures = new HashMap<>(job.failures());
      failures.put("", e);
      record(failures);
      throw e;
    }
  }

  /** Resets the status, because another process has taken over the job. */
  public synchronized void reset() {
    current = () -> {};
    failingSinceNs.clear();
    loggedBugs.clear();
    rounds = 0;
    lastSuccessMs = 0;
    lastErrorMs = 0;
    lastError = "";
    lastingFailures = List.of();
  }

  /** The status, and the failures that have lasted long enough to be reported by health. */
  public ReportJob report() {
    Job job;
    synchronized (this) {
      job = current;
    }
    List<JobStatus.Count> progress = job.progress(); // may take the job's locks
    synchronized (this) {
      return new ReportJob(
          new JobStatus(
              name,
              runner,
              running,
              !failingSinceNs.isEmpty(),
              rounds,
              progress,
              lastSuccessMs,
              lastErrorMs,
              lastError),
          lastingFailures.stream().map(Failure::message).toList(),
          lastingFailures.stream().map(Failure::code).toList());
    }
  }

  /**
   * @param failures by the names of the items; the empty name is the whole job
   */
  private synchronized void record(Map<String, ? extends Throwable> failures) {
    running = false;
    rounds++;
    failingSinceNs.keySet().retainAll(failures.keySet());
    if (failures.isEmpty()) {
      lastSuccessMs = world.wallMs();
      loggedBugs.clear();
      lastingFailures = List.of();
      return;
    }
    lastErrorMs = world.wallMs();
    long nowNs = world.nanoTime();
    List<Failure> lasting = new ArrayList<>();
    new TreeMap<String, Throwable>(failures)
        .forEach((item, e) -> {
          boolean expected = e instanceof IOException;
          boolean temporary =
              e instanceof AshlarException known
                  && (Retry.isTemporary(known) || EXPECTED.contains(known.code()))
                  && known.reason() != ErrorReason.READ_ONLY_SNAPSHOT;
          lastError =
              "The "
                  + name
                  + " job fails"
                  + (item.isEmpty() ? "" : " for " + SafeText.of(item))
                  + ": "
                  + SafeText.of(
                      expected ? String.valueOf(e.getMessage()) : "unexpected error: " + e);
          Long sinceNs = failingSinceNs.putIfAbsent(item, nowNs);
          if ((!expected && loggedBugs.add(e.getClass())) || sinceNs == null) {
            LOG.atLevel(temporary ? Level.INFO : expected ? Level.WARN : Level.ERROR)
                .setCause(expected ? null : e)
                .log(lastError);
          }
          if (!temporary || (sinceNs != null && nowNs - sinceNs > TEMPORARY_LIMIT.toNanos())) {
            lasting.add(
                new Failure(
                    lastError,
                    e instanceof AshlarException known ? known.code() : ErrorCode.INTERNAL));
          }
        });
    lastingFailures = lasting.stream().limit(ReportJob.MAX_FAILURES).toList();
  }
}
