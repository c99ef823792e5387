package dev.ashlar.volume.lifecycle;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.SnapshotNames;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeRef;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;

/**
 * The snapshots that keep the state before a rollback for a few days. They never stand in the way:
 * they go with their volume, and as the {@link KeepPolicy} says.
 */
public record SafetySnapshots(Catalog catalog) {
  private static final String PREFIX = "before-rollback-";

  /** Tells them from the snapshots to which a user has given such a name. */
  private static final String MARK = "system.volume.safety";

  private static final String ACTION = "roll it back";

  /** Fails if the present state cannot be kept. */
  VolumeRef take(VolumeRef volume) throws AshlarException {
    new KeepPolicy(catalog).requireKeepable(volume, catalog.get(volume), ACTION);
    List<MasterReply.Entry> snapshots = catalog.snapshots(volume);
    List<String> taken =
        snapshots.stream()
            .map(entry -> entry.name().substring(volume.volume().length() + 1))
            .toList();
    VolumeRef name =
        new VolumeRef(volume.volume(), SnapshotNames.unused(PREFIX, catalog.world.wallMs(), taken));
    List<Attr> created =
        Calls.orElse(
            () -> new SnapshotTaker(catalog).take(List.of(name)), List.of(), ErrorCode.NO_SPACE);
    if (created.isEmpty()) {
      throw KeepPolicy.refusal(ErrorCode.NO_SPACE, volume, "the cluster is too full", ACTION);
    }
    catalog.setAttribute(created.getFirst().inode(), MARK, "");
    return name;
  }

  /** The safety snapshots among some entries. */
  private List<MasterReply.Entry> among(List<MasterReply.Entry> entries) throws AshlarException {
    List<MasterReply.Entry> found = new ArrayList<>();
    for (MasterReply.Entry entry : entries) {
      if (entry.name().contains("@" + PREFIX)
          && catalog.attribute(entry.attr().inode(), MARK).isPresent()) {
        found.add(entry);
      }
    }
    return found;
  }

  /** Whether all of these snapshots are of this kind. */
  boolean areAll(List<MasterReply.Entry> snapshots) throws AshlarException {
    return among(snapshots).size() == snapshots.size();
  }

  /** Removes those of a listing that have expired, or all of them if space is short. */
  public void expire(List<MasterReply.Entry> listing) throws AshlarException {
    List<MasterReply.Entry> candidates =
        listing.stream().filter(entry -> entry.name().contains("@" + PREFIX)).toList();
    if (candidates.isEmpty()) {
      return;
    }
    Instant now = catalog.fs.admin().trustedTime();
    List<MasterReply.Entry> due = new ArrayList<>();
    for (MasterReply.Entry entry : candidates) {
      Instant taken = Instant.EPOCH.plusNanos(entry.attr().modifiedNs());
      if (new KeepPolicy(catalog).isDue(entry.attr(), taken, now)) {
        due.add(entry);
      }
    }
    for (MasterReply.Entry entry : among(due)) {
      remove(entry);
    }
  }

  /** A snapshot that is locked, held or mapped stays. */
  private void remove(MasterReply.Entry snapshot) throws AshlarException {
    Calls.attempt(() -> catalog.unlinkIfPresent(snapshot), ErrorCode.PERMISSION);
  }
}
