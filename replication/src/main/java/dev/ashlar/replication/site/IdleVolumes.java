package dev.ashlar.replication.site;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.SiteJob.Member;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.engine.MapComparison;
import dev.ashlar.volume.inspection.VolumeDiff;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.Map;

/**
 * Finds the volumes that have not changed since a replication job last sent them, so that they need
 * no new snapshot and transfer. It reads a volume's block map only when the volume's file, its log,
 * has changed. For one thread.
 */
final class IdleVolumes {
  /** Retention and locks at the copy count rounds, so even an idle volume gets one this often. */
  private static final Duration MAX_AGE = Duration.ofHours(1);

  private record Version(long cluster, String round, long inode, long version) {}

  /** By volume, the last version of its log that was found equal to a round. */
  private final Map<String, Version> unchanged = new HashMap<>();

  boolean isIdle(SiteAccess site, Member last) throws AshlarException {
    if (last.removed() || site.world.wallMs() - last.takenMs() >= MAX_AGE.toMillis()) {
      return false;
    }
    return Calls.orElse(() -> equalsRound(site, last), false, ErrorCode.NOT_FOUND);
  }

  private boolean equalsRound(SiteAccess site, Member last) throws AshlarException {
    VolumeRef volume = new VolumeRef(last.volume(), "");
    // The masters fold an open journal before they answer this.
    Attr log = site.fs.getattr(site.volumes.identity(volume));
    Version now = new Version(site.cluster, last.round(), log.inode(), log.version());
    if (now.equals(unchanged.get(last.volume()))) {
      return true;
    }
    VolumeRef round = new VolumeRef(last.volume(), last.round());
    try (VolumeDiff earlier = site.volumes.diff(null, round);
        VolumeDiff diff = site.volumes.diff(round, volume)) {
      if (diff.size() != earlier.size() || hasChanges(diff)) {
        return false;
      }
    }
    unchanged.put(last.volume(), now);
    return true;
  }

  private static boolean hasChanges(VolumeDiff diff) throws AshlarException {
    for (long at = 0; at < diff.size(); ) {
      MapComparison.Run run = diff.run(at, diff.size() - at);
      if (run.changed()) {
        return true;
      }
      at += run.length();
    }
    return false;
  }

  void retain(Collection<String> volumes) {
    unchanged.keySet().retainAll(volumes);
  }
}
