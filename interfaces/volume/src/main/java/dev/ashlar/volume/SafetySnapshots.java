package dev.ashlar.volume;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.SnapshotNames;
import dev.ashlar.protocol.internal.Calls;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.volume.engine.FreeSpace;
import dev.ashlar.volume.internal.files.LogHead;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/**
 * The snapshots that keep the state before a rollback for a few days. They never stand in the way:
 * they go with their volume, and when the cluster runs short of space.
 */
record SafetySnapshots(Catalog catalog) {
  static final Duration LIFETIME = Duration.ofDays(3);

  private static final String PREFIX = "before-rollback-";

  /** Tells them from the snapshots to which a user has given such a name. */
  private static final String MARK = "system.volume.safety";

  private static final int MAX_PER_VOLUME = 10;
  private static final double MIN_FREE_SHARE = 0.05;

  /** Returns empty if the present state cannot be read, which must not prevent the rollback. */
  Optional<VolumeName> take(VolumeName volume) throws AshlarException {
    List<MasterReply.Entry> snapshots = catalog.snapshots(volume);
    List<String> taken =
        snapshots.stream()
            .map(entry -> entry.name().substring(volume.volume().length() + 1))
            .toList();
    VolumeName name =
        new VolumeName(
            volume.volume(), SnapshotNames.unused(PREFIX, catalog.world.wallMs(), taken));
    if (!Calls.attempt(
        () -> {
          var _ = LogHead.read(catalog.fs, catalog.world, catalog.get(volume).inode());
          new SnapshotTaker(catalog).take(List.of(name));
        },
        ErrorCode.DATA_LOST,
        ErrorCode.CORRUPT,
        ErrorCode.NO_SPACE)) {
      return Optional.empty();
    }
    catalog.setAttribute(catalog.get(name).inode(), MARK, "");
    List<MasterReply.Entry> earlier = among(snapshots);
    for (MasterReply.Entry old :
        earlier.subList(0, Math.max(0, earlier.size() + 1 - MAX_PER_VOLUME))) {
      remove(old);
    }
    return Optional.of(name);
  }

  /** The safety snapshots among some entries, oldest first. */
  private List<MasterReply.Entry> among(List<MasterReply.Entry> entries) throws AshlarException {
    List<MasterReply.Entry> found = new ArrayList<>();
    for (MasterReply.Entry entry : entries) {
      if (entry.name().contains("@" + PREFIX)
          && catalog.attribute(entry.attr().inode(), MARK).isPresent()) {
        found.add(entry);
      }
    }
    found.sort(Comparator.comparingLong(entry -> entry.attr().inode()));
    return found;
  }

  /** Whether a volume has snapshots, and all of them are of this kind. */
  boolean areAllOf(VolumeName volume) throws AshlarException {
    List<MasterReply.Entry> snapshots = catalog.snapshots(volume);
    return !snapshots.isEmpty() && among(snapshots).size() == snapshots.size();
  }

  /** Removes those of a listing that have expired, or all of them if space is short. */
  void expire(List<MasterReply.Entry> listing) throws AshlarException {
    List<MasterReply.Entry> candidates =
        listing.stream().filter(entry -> entry.name().contains("@" + PREFIX)).toList();
    if (candidates.isEmpty()) {
      return;
    }
    Instant limit = catalog.fs.admin().trustedTime().minus(LIFETIME);
    List<MasterReply.Entry> due = new ArrayList<>();
    for (MasterReply.Entry entry : candidates) {
      FreeSpace space = catalog.gauge.measure(Policy.parse(entry.attr().policy()));
      if (Instant.EPOCH.plusNanos(entry.attr().modifiedNs()).isBefore(limit)
          || space.freeBytes() < MIN_FREE_SHARE * space.capacityBytes()) {
        due.add(entry);
      }
    }
    for (MasterReply.Entry entry : among(due)) {
      remove(entry);
    }
  }

  /** A snapshot that is locked, held or mapped stays. */
  private void remove(MasterReply.Entry snapshot) throws AshlarException {
    Calls.attempt(
        () -> catalog.fs.unlink(catalog.directory(), snapshot.name()),
        ErrorCode.NOT_FOUND,
        ErrorCode.PERMISSION);
  }
}
