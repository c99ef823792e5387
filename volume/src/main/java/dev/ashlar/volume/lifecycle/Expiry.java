package dev.ashlar.volume.lifecycle;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.concurrent.Retry;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.VolumeCommand;
import dev.ashlar.protocol.message.VolumeReply;
import dev.ashlar.protocol.message.VolumeRow;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeRef;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Removes what the cluster keeps only for a time: removed volumes, safety snapshots, and the drafts
 * of commands that were killed. All times are the cluster's.
 */
public record Expiry(Catalog catalog) {
  private static final Logger LOG = LoggerFactory.getLogger(Expiry.class);

  /** Longer than the gaps between the leases of a running command. */
  private static final Duration MIN_DRAFT_AGE = Duration.ofMinutes(1);

  /** A paused command loses its lease, and looks like a dead one. */
  private static final Duration MAX_DRAFT_AGE = Duration.ofDays(1);

  public void run(List<VolumeReply.Volume> volumes) throws AshlarException {
    List<VolumeReply.Volume> candidates =
        volumes.stream()
            .filter(volume ->
                volume.row().state() != VolumeRow.State.LIVE
                    || volume.snapshots().stream().anyMatch(snapshot -> snapshot.row().safety()))
            .toList();
    Instant now = candidates.isEmpty() ? Instant.EPOCH : catalog.fs.admin().trustedTime();
    for (VolumeReply.Volume volume : candidates) {
      try {
        expire(volume, now);
      } catch (AshlarException e) {
        if (Retry.isOutage(e)) {
          throw e;
        }
        LOG.debug("Volume {} has to wait: {}", volume.row().name(), e.getMessage());
      }
    }
  }

  private void expire(VolumeReply.Volume volume, Instant now) throws AshlarException {
    VolumeRow row = volume.row();
    KeepPolicy policy = new KeepPolicy(catalog);
    if (row.state() == VolumeRow.State.LIVE) {
      for (VolumeReply.Snapshot snapshot : volume.snapshots()) {
        if (snapshot.row().safety()
            && policy.isDue(
                snapshot.file(), Instant.EPOCH.plusNanos(snapshot.file().modifiedNs()), now)) {
          VolumeRef name = new VolumeRef(row.name(), snapshot.row().name());
          // One that is locked, held or mapped stays.
          Calls.attempt(
              () ->
                  catalog
                      .guard(name, snapshot.file().inode())
                      .run(() -> catalog.fs.unlink(catalog.directory(), name.toString())),
              ErrorCode.PERMISSION);
        }
      }
    } else if (row.state() == VolumeRow.State.REMOVED
        ? policy.isDue(volume.log(), new KeptVolume(row).removed(), now)
        : row.transfer() == null && volume.leaseHost() == null && isAbandoned(volume.log(), now)) {
      // It may have been brought back and removed again, which changes its label.
      var _ =
          catalog
              .fs
              .guard()
              .untouched(volume.log())
              .call(() ->
                  catalog.change(
                      new VolumeCommand.RemoveVolume(
                          row.id(), row.log(), VolumeCommand.Disposal.DISCARD, true)));
      LOG.info(
          "Freed the {} volume {}",
          row.state() == VolumeRow.State.REMOVED ? "removed" : "unfinished",
          row.name());
    }
  }

  /** Whether the command that has made a file without a lease counts as dead. */
  public boolean isAbandoned(Attr file, Instant now) throws AshlarException {
    Duration age = Duration.between(Instant.EPOCH.plusNanos(file.changedNs()), now);
    return age.compareTo(MAX_DRAFT_AGE) >= 0
        || (age.compareTo(MIN_DRAFT_AGE) >= 0 && new KeepPolicy(catalog).isShortOfSpace(file));
  }
}
