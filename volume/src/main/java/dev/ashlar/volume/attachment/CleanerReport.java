package dev.ashlar.volume.attachment;

import dev.ashlar.linux.ProcFs;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.internal.job.Job;
import dev.ashlar.protocol.internal.job.JobRunner;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MonitorRequest;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeRef;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tells health that the cleaner of an attached volume keeps failing, and when that has ended. It
 * sends nothing for a cleaner that works. For the cleaner's thread.
 */
final class CleanerReport {
  private static final Logger LOG = LoggerFactory.getLogger(CleanerReport.class);
  private static final int TOLERATED_FAILURES = 2;

  /** Well within the minute for which the leader keeps a report. */
  private static final long INTERVAL_NS = Duration.ofSeconds(10).toNanos();

  private final Catalog catalog;
  private final String process;
  private final VolumeRef name;
  private int failuresInARow;
  private @Nullable JobRunner status;
  private boolean reported;
  private long reportedNs;

  private record Round(Map<String, Exception> failures) implements Job {
    @Override
    public void run() {}
  }

  CleanerReport(Catalog catalog, String process, VolumeRef name) {
    this.catalog = catalog;
    this.process = process;
    this.name = name;
  }

  /**
   * @param failure that of the cleaner's last step, or null if it succeeded
   */
  void record(@Nullable Throwable failure) {
    try {
      if (failure == null) {
        succeeded();
      } else if (++failuresInARow > TOLERATED_FAILURES) {
        failed(failure instanceof Exception e ? e : new ExecutionException(failure));
      }
    } catch (AshlarException | RuntimeException | VirtualMachineError e) {
      LOG.debug("Cannot report the status of the cleaner of {}", name, e);
    }
  }

  private void succeeded() throws AshlarException {
    MonitorRequest.ReportJob recovery = reported ? run(Map.of()) : null;
    failuresInARow = 0;
    status = null;
    reported = false;
    if (recovery != null) {
      send(recovery);
    }
  }

  private void failed(Exception cause) throws AshlarException {
    MonitorRequest.ReportJob report = run(Map.of(name.toString(), cause));
    long nowNs = catalog.world.nanoTime();
    if (!report.failures().isEmpty() && (!reported || nowNs - reportedNs >= INTERVAL_NS)) {
      reported = true;
      reportedNs = nowNs;
      send(report);
    }
  }

  private MonitorRequest.ReportJob run(Map<String, Exception> failures) {
    if (status == null) {
      String host = ProcFs.read(Path.of("/proc/sys/kernel/hostname"));
      status =
          new JobRunner("volume-cleaner", name + " in " + process + " on " + host, catalog.world);
    }
    var _ = status.run(new Round(failures));
    return status.report();
  }

  private void send(MonitorRequest.ReportJob report) throws AshlarException {
    var _ = catalog.fs.admin().monitor(report, MasterReply.Done.class);
  }
}
