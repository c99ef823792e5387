package dev.ashlar.cli.internal;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.linux.ProcFs;
import dev.ashlar.protocol.internal.ClientProcess;
import dev.ashlar.protocol.internal.JobReporter;
import dev.ashlar.protocol.internal.Release;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MonitorRequest;
import java.nio.file.Path;

/** Tells the leader that this process is a gateway or a mount, so that {@code status} lists it. */
public final class ClientAnnouncer {
  private ClientAnnouncer() {}

  /** Reports until the result is closed, or the process ends. */
  public static JobReporter start(AshlarFileSystem fs, String kind, String detail) {
    String host = ProcFs.read(Path.of("/proc/sys/kernel/hostname"));
    var report =
        new MonitorRequest.ReportClient(
            new ClientProcess(kind, host, ProcessHandle.current().pid(), Release.VERSION, detail));
    return new JobReporter(
        () -> fs.admin().monitor(report, MasterReply.Done.class), ClientProcess.REPORT_INTERVAL);
  }
}
