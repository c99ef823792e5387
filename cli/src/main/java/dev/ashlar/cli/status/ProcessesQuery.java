package dev.ashlar.cli.status;

import dev.ashlar.client.ClusterAdmin;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.MonitorReply;
import dev.ashlar.protocol.message.MonitorRequest;

/** Asks the leader for the releases of the servers, and for the gateways and mounts. */
public final class ProcessesQuery {
  private ProcessesQuery() {}

  /** Limited credentials see none. */
  public static MonitorReply.Processes fetch(ClusterAdmin admin) throws AshlarException {
    return Calls.orElse(
        () -> admin.monitor(new MonitorRequest.ListProcesses(), MonitorReply.Processes.class),
        MonitorReply.Processes.NONE,
        ErrorCode.PERMISSION);
  }
}
