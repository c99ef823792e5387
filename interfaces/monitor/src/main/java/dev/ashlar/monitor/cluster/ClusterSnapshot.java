package dev.ashlar.monitor.cluster;

import dev.ashlar.cli.status.Diagnoses;
import dev.ashlar.cli.status.DiskDetailsQuery;
import dev.ashlar.cli.status.ProcessesQuery;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.disk.DiskDetails;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.HealthReport;
import dev.ashlar.protocol.message.Inventory;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MonitorReply;
import dev.ashlar.protocol.message.RecoveryReply;
import dev.ashlar.protocol.message.ScrubReply;
import java.util.Map;

/** The leader's answers about the cluster, fetched together. */
public record ClusterSnapshot(
    MonitorReply.Diagnosis diagnosis,
    ClusterStatus status,
    MasterReply.Space space,
    MonitorReply.Ssds ssds,
    Inventory inventory,
    Map<String, DiskDetails> diskDetails,
    ScrubReply.Status scrub,
    MonitorReply.Activity activity,
    MonitorReply.Processes processes,
    RecoveryReply.Protection protection,
    long restoreTestMs) {
  static ClusterSnapshot fetch(AshlarFileSystem fs) throws AshlarException {
    MonitorReply.Diagnosis diagnosis =
        Diagnoses.fetch(fs.admin()); // waits for a leader, which the status does not
    ClusterStatus status = fs.admin().status();
    if (!status.answeredBy().equals(status.leader())) {
      throw new AshlarException(ErrorCode.UNAVAILABLE, "The masters are electing a leader");
    }
    return new ClusterSnapshot(
        diagnosis,
        status,
        fs.statfs(),
        fs.admin().ssds(),
        fs.admin().inventory(),
        DiskDetailsQuery.fetch(fs.admin()),
        fs.admin().scrubStatus(),
        fs.admin().activity(),
        ProcessesQuery.fetch(fs.admin()),
        fs.admin().protection(),
        fs.admin().archive().testedMs());
  }

  public HealthReport health() {
    return diagnosis.report();
  }
}
