package dev.ashlar.master.health;

import dev.ashlar.protocol.internal.FailureReport;
import dev.ashlar.protocol.message.HealthReason;
import dev.ashlar.protocol.message.MonitorRequest.ReportJob;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.SequencedMap;
import java.util.function.LongSupplier;
import org.jspecify.annotations.NullMarked;

/** The failures of jobs that run outside the masters, such as in a gateway. Thread-safe. */
@NullMarked
public final class ExternalJobs {
  private static final Duration LIFETIME = Duration.ofMinutes(30);
  private static final int MAX_JOBS = 64;
  private static final int MAX_NAME_LENGTH = 1_000;

  private record Report(long receivedNs, List<HealthReason> reasons) {}

  private final LongSupplier nanoTime;
  private final SequencedMap<String, Report> reports = new LinkedHashMap<>();

  public ExternalJobs(LongSupplier nanoTime) {
    this.nanoTime = nanoTime;
  }

  public synchronized void report(ReportJob job) {
    reports.putLast(
        job.job().substring(0, Math.min(job.job().length(), MAX_NAME_LENGTH)),
        new Report(
            nanoTime.getAsLong(),
            job.failures().stream()
                .limit(ReportJob.MAX_FAILURES)
                .map(FailureReport::reason)
                .toList()));
    if (reports.size() > MAX_JOBS) {
      reports.pollFirstEntry();
    }
  }

  public synchronized List<HealthReason> reasons() {
    reports.values().removeIf(r -> nanoTime.getAsLong() - r.receivedNs > LIFETIME.toNanos());
    return reports.values().stream().flatMap(r -> r.reasons.stream()).toList();
  }
}
