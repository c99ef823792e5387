package dev.ashlar.volume;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.internal.Calls;
import dev.ashlar.protocol.internal.CopyHolds;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.ReplicaState;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.replication.internal.SideRoles;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/** The snapshots that replication keeps of a volume, as far as they concern its removal. */
record ReplicatedRounds(Catalog catalog, VolumeName volume) {
  /**
   * Removes the rounds of a job for the whole site, which takes volumes as they come and go.
   * Refuses a copy, and a volume with a job of its own.
   */
  void prepareRemoval(boolean withSnapshots) throws AshlarException {
    SideRoles roles = new SideRoles(catalog.fs, catalog.directory(), volume.volume());
    roles.requireNoCopy();
    Set<String> jobs =
        catalog.fs.snapshots().siteJobs().stream()
            .filter(job -> job.scope().covers(volume.volume()))
            .map(job -> CopyHolds.jobId(job.peerCluster(), volume.volume()))
            .collect(Collectors.toSet());
    for (ReplicaState state : roles.states()) {
      if (!state.volume().isEmpty() && jobs.isEmpty()) {
        throw new AshlarException(
            ErrorCode.PERMISSION,
            volume.title()
                + " is replicated with "
                + state.peer()
                + ": end that job first, with 'ashlar replication rm' or 'ashlar replicate --end'",
            ErrorReason.SNAPSHOT_HELD,
            "");
      }
    }
    List<String> rounds = new ArrayList<>();
    for (MasterReply.Entry entry :
        jobs.isEmpty() ? List.<MasterReply.Entry>of() : catalog.snapshots(volume)) {
      if (entry.name().startsWith(volume + "@replica-")) {
        rounds.add(entry.name());
      } else if (!withSnapshots) {
        return; // the removal will be refused
      }
    }
    Map<VolumeName, TreeReply.Protection> protections = catalog.protections(volume + "@");
    if (protections.values().stream().anyMatch(each -> each.lockedUntilMs() != 0)) {
      return;
    }
    for (String round : rounds) {
      TreeReply.Protection protection = protections.get(VolumeName.parse(round));
      for (String holder : protection == null ? List.<String>of() : protection.holders()) {
        if (holder.startsWith(CopyHolds.PREFIX)) {
          var _ = catalog.fs.snapshots().release(catalog.directory(), round, holder);
        }
      }
      var _ =
          Calls.attempt(() -> catalog.fs.unlink(catalog.directory(), round), ErrorCode.NOT_FOUND);
    }
  }
}
