package dev.ashlar.volume.lifecycle;

import dev.ashlar.client.transfer.SideRoles;
import dev.ashlar.client.transfer.TreeRestore;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.SnapshotNames;
import dev.ashlar.protocol.internal.names.CopyHolds;
import dev.ashlar.protocol.message.ReplicaState;
import dev.ashlar.protocol.message.ReplicaState.Role;
import dev.ashlar.protocol.message.SiteJob;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.protocol.message.VolumeReply;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeRef;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Deals with the snapshots that replication jobs hold of a volume, before that volume is removed or
 * renamed. It releases them, or refuses the operation.
 */
record ReplicatedRounds(Catalog catalog, VolumeRef volume) {
  /**
   * Removes the rounds of the jobs for a site, which take volumes as they come and go. Refuses a
   * copy, and a volume with a job of its own.
   */
  void prepareRemoval(boolean withSnapshots) throws AshlarException {
    Set<String> holders = siteHolders();
    List<VolumeReply.Snapshot> snapshots =
        holders.isEmpty() ? List.of() : catalog.snapshots(volume);
    List<VolumeReply.Snapshot> rounds = new ArrayList<>();
    boolean onlyGenerated = true;
    for (VolumeReply.Snapshot snapshot : snapshots) {
      String name = snapshot.row().name();
      if (name.startsWith("replica-") && SnapshotNames.isGenerated(name)) {
        rounds.add(snapshot);
      } else {
        onlyGenerated &= SnapshotNames.isTimed(TreeRestore.SAFETY_PREFIX, name);
      }
    }
    if ((withSnapshots || onlyGenerated) && release(holders)) {
      for (VolumeReply.Snapshot round : rounds) {
        VolumeRef name = new VolumeRef(volume.volume(), round.row().name());
        var _ =
            catalog
                .guard(name, round.file().inode())
                .attempt(() -> catalog.fs.unlink(catalog.directory(), name.toString()));
      }
    }
  }

  /** The same, but the rounds stay, so that the job goes on with changes only. */
  void prepareRename() throws AshlarException {
    var _ = release(siteHolders());
  }

  /** The holders of the jobs for a site that cover the volume. */
  private Set<String> siteHolders() throws AshlarException {
    SideRoles roles = catalog.roles(volume);
    roles.requireNoCopy();
    Set<String> holders = new HashSet<>();
    for (SiteJob job : catalog.fs.snapshots().siteJobs()) {
      if (job.scope().covers(volume.volume())) {
        holders.add(CopyHolds.SOURCE + CopyHolds.jobId(job.peerCluster(), volume.volume()));
        holders.addAll(
            List.of(CopyHolds.SITE, CopyHolds.COPY, CopyHolds.PROMOTED, CopyHolds.HISTORY));
      }
    }
    for (ReplicaState state : roles.states()) {
      String holder =
          state.role() == Role.SOURCE ? CopyHolds.SOURCE + state.job() : CopyHolds.PROMOTED;
      if (!state.volume().isEmpty() && !holders.contains(holder)) {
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
    return holders;
  }

  /** Returns false, and releases nothing, if a lock or another holder will refuse the change. */
  private boolean release(Set<String> holders) throws AshlarException {
    Map<VolumeRef, TreeReply.Protection> protections =
        holders.isEmpty() ? Map.of() : catalog.protections(volume + "@");
    if (protections.values().stream()
        .anyMatch(each -> each.lockedUntilMs() != 0 || !holders.containsAll(each.holders()))) {
      return false;
    }
    for (Map.Entry<VolumeRef, TreeReply.Protection> each : protections.entrySet()) {
      for (String holder : each.getValue().holders()) {
        var _ =
            catalog.fs.snapshots().release(catalog.directory(), each.getKey().toString(), holder);
      }
    }
    return true;
  }
}
