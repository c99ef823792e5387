package dev.ashlar.cli.status;

import dev.ashlar.client.ClusterAdmin;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.MonitorReply;
import dev.ashlar.protocol.message.MonitorRequest;

/** Asks the leader for the cluster's health, grouped by cause. */
public final class Diagnoses {
  private Diagnoses() {}

  public static MonitorReply.Diagnosis fetch(ClusterAdmin admin) throws AshlarException {
    return admin.monitor(new MonitorRequest.GetDiagnosis(), MonitorReply.Diagnosis.class);
  }
}
