package dev.ashlar.cli.status;

import dev.ashlar.client.ClusterAdmin;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.internal.disk.DiskDetails;
import dev.ashlar.protocol.message.MonitorReply;
import dev.ashlar.protocol.message.MonitorRequest;
import java.util.Map;
import java.util.stream.Collectors;

/** Asks the leader for the condition and the drives of all disks. */
public final class DiskDetailsQuery {
  private DiskDetailsQuery() {}

  /** The details by hexadecimal id. */
  public static Map<String, DiskDetails> fetch(ClusterAdmin admin) throws AshlarException {
    MonitorReply.Disks reply =
        admin.monitor(new MonitorRequest.GetDiskDetails(), MonitorReply.Disks.class);
    return reply.disks().stream().collect(Collectors.toMap(DiskDetails::id, disk -> disk));
  }
}
