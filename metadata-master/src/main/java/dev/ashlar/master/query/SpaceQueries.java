package dev.ashlar.master.query;

import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.master.placement.FreeSpace;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.MonitorReply;
import java.util.Map;

/** Answers the queries about the capacity of each device class. */
public record SpaceQueries(Topology topology, ClusterView view) {
  private static final int DEFAULT_SSD_COPIES = 3;

  public MasterReply.Space statfs(Tables t, MasterRequest.StatFs request) {
    InodeRow row = request.inode() == 0 ? null : t.inode(request.inode());
    String policy = row == null ? request.policy() : row.attr().policy();
    if (row != null && row.attr().isDirectory()) {
      policy = Inodes.policyFor(t, request.inode(), "").toString();
    }
    return !policy.isEmpty() && Inodes.policy(policy).ssd()
        ? FreeSpace.space(topology, view, policy)
        : FreeSpace.space(topology, view);
  }

  public MonitorReply.Ssds ssds() {
    Topology ssds = topology.ofClass(true);
    long[] disks = ssds.disks().keySet().stream().mapToLong(id -> id).toArray();
    if (disks.length == 0) {
      return MonitorReply.Ssds.NONE;
    }
    String policy =
        ssds.bytesByPolicy().entrySet().stream()
            .max(Map.Entry.comparingByValue())
            .map(Map.Entry::getKey)
            .orElse("mirror-" + Math.min(DEFAULT_SSD_COPIES, disks.length) + "@ssd");
    return new MonitorReply.Ssds(disks, FreeSpace.space(ssds, view, policy));
  }
}
