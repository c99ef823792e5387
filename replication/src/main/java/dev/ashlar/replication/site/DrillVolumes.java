package dev.ashlar.replication.site;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.SnapshotNames;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.SiteJob;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.lifecycle.VolumeService;
import java.util.Optional;

/** Names and recognizes the clones that a drill makes of volumes. */
final class DrillVolumes {
  private DrillVolumes() {}

  static String prefix(SiteJob job) {
    return "drill-" + job.name() + ".";
  }

  /**
   * The identity of a volume if it belongs to a drill of this job, which never copies it. Its name
   * does not tell, because the names of jobs and volumes may both have dots. It must also be a
   * clone of a round of exactly the volume that the rest of its name stands for.
   */
  static Optional<Long> cloneIdentity(VolumeService volumes, SiteJob job, VolumeRef volume)
      throws AshlarException {
    if (volume.isSnapshot() || !volume.volume().startsWith(prefix(job))) {
      return Optional.empty();
    }
    Long identity = Calls.orNull(() -> volumes.identity(volume), ErrorCode.NOT_FOUND);
    return identity == null
        ? Optional.empty()
        : volumes
            .origin(volume, identity)
            .filter(origin -> volume.volume().equals(prefix(job) + origin.volume()))
            .filter(origin -> SnapshotNames.isGenerated(origin.snapshot()))
            .map(_ -> identity);
  }
}
