package dev.ashlar.cli.internal;

import dev.ashlar.client.ClusterAdmin;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.Calls;
import dev.ashlar.protocol.internal.DiskDetails;
import dev.ashlar.protocol.message.MonitorReply;
import dev.ashlar.protocol.message.MonitorRequest;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/** Asks the leader for the condition and the drives of all disks. */
public final class DiskDetailsQuery {
  private DiskDetailsQuery() {}

  /** The details by hexadecimal id. Masters before 0.6.0 have none. */
  public static Map<String, DiskDetails> fetch(ClusterAdmin admin) throws AshlarException {
    MonitorReply.Disks reply =
        Calls.orElse(
            () -> admin.monitor(new MonitorRequest.GetDiskDetails(), MonitorReply.Disks.class),
            new MonitorReply.Disks(List.of()),
            ErrorCode.UNSUPPORTED_VERSION);
    return reply.disks().stream().collect(Collectors.toMap(DiskDetails::id, disk -> disk));
  }
}
