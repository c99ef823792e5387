package dev.ashlar.cli.status;

import dev.ashlar.client.ClusterAdmin;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.internal.capacity.Absorption;
import dev.ashlar.protocol.message.MonitorReply;
import dev.ashlar.protocol.message.MonitorRequest;
import java.util.List;

/** Asks the leader about losses and pending work. */
public final class SpaceOutlook {
  private SpaceOutlook() {}

  /**
   * @param disks those that are assumed to fail together; none for each disk and each server
   */
  public static List<Absorption> absorptions(ClusterAdmin admin, long... disks)
      throws AshlarException {
    return admin
        .monitor(new MonitorRequest.GetAbsorptions(disks), MonitorReply.Absorptions.class)
        .losses();
  }

  public static MonitorReply.Backlog backlog(ClusterAdmin admin) throws AshlarException {
    return admin.monitor(new MonitorRequest.GetBacklog(), MonitorReply.Backlog.class);
  }
}
