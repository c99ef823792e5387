package dev.ashlar.volume.lifecycle;

import dev.ashlar.client.Guard;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.names.ReceiveMarker;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.files.VolumeDirectory;
import dev.ashlar.volume.previous.PreviousRelease;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * Takes snapshots of volumes, by creating a frozen copy of each volume's log file. It can lock them
 * at the same time.
 */
public record SnapshotTaker(Catalog catalog) {
  private static final int MAX_VOLUMES = ExtentCommand.Freeze.MAX_FILES;

  private static final Set<ErrorCode> REFUSALS =
      Set.of(ErrorCode.PERMISSION, ErrorCode.TOO_LARGE, ErrorCode.INVALID);

  /** A lock that is refused leaves no unlocked snapshot behind. */
  public void take(List<VolumeRef> snapshots, Duration lock) throws AshlarException {
    for (VolumeRef snapshot : snapshots) {
      ReceiveMarker.requireOther(snapshot.snapshot());
    }
    catalog.fs.snapshots().checkLockTerm(lock);
    List<Attr> files = take(snapshots);
    for (int locked = 0; lock.isPositive() && locked < snapshots.size(); locked++) {
      try {
        VolumeRef snapshot = snapshots.get(locked);
        catalog
            .guard(snapshot, files.get(locked).inode())
            .run(() -> catalog.fs.snapshots().lock(catalog.directory(), snapshot.toString(), lock));
      } catch (AshlarException e) {
        // Part of a group would be of no use, so the rest stays beside those that are locked.
        if (locked == 0 && REFUSALS.contains(e.code())) {
          remove(snapshots, files);
        }
        throw e;
      }
    }
  }

  /** Returns the new files, in the order of their names. */
  public List<Attr> take(List<VolumeRef> snapshots) throws AshlarException {
    if (snapshots.isEmpty() || snapshots.size() > MAX_VOLUMES) {
      throw new AshlarException(
          ErrorCode.INVALID,
          "One snapshot can have 1 to " + MAX_VOLUMES + " volumes, not " + snapshots.size());
    }
    long directory = catalog.directory();
    boolean limited = new VolumeDirectory(catalog.fs, catalog.world, directory).isLimited();
    List<ExtentCommand.Freeze.File> sources = new ArrayList<>();
    Guard sameVolumes = catalog.fs.guard();
    Set<String> volumes = new HashSet<>();
    for (VolumeRef snapshot : snapshots) {
      snapshot.requireSnapshot();
      if (!volumes.add(snapshot.volume())) {
        throw new AshlarException(
            ErrorCode.INVALID, snapshot.withoutSnapshot().title() + " was given twice");
      }
      catalog.requireAbsent(snapshot);
      var _ = catalog.get(snapshot.withoutSnapshot());
      // A schedule runs with a master's rights, so a link under the name must not be followed.
      long inode = catalog.fs.lookup(directory, snapshot.volume()).inode();
      if (limited && catalog.hasRows()) { // they can add no file without a row
        var _ = catalog.requireRow(snapshot.withoutSnapshot(), inode);
      }
      sources.add(new ExtentCommand.Freeze.File(inode, snapshot.toString()));
      sameVolumes = sameVolumes.named(directory, snapshot.volume(), inode);
    }
    List<Attr> files = sameVolumes.call(() -> catalog.freeze(sources));
    if (PreviousRelease.ignoresGuards(catalog.fs)) {
      requireSameVolumes(snapshots, sources, files);
    }
    return files;
  }

  private void remove(List<VolumeRef> snapshots, List<Attr> files) throws AshlarException {
    for (int i = 0; i < snapshots.size(); i++) {
      String name = snapshots.get(i).toString();
      var _ =
          catalog
              .guard(snapshots.get(i), files.get(i).inode())
              .attempt(() -> catalog.fs.unlink(catalog.directory(), name));
    }
  }

  /** Where the masters check no guard, a concurrent removal sees the snapshots, or is seen here. */
  private void requireSameVolumes(
      List<VolumeRef> snapshots, List<ExtentCommand.Freeze.File> sources, List<Attr> files)
      throws AshlarException {
    for (int i = 0; i < snapshots.size(); i++) {
      VolumeRef volume = snapshots.get(i).withoutSnapshot();
      if (catalog.find(volume).map(Attr::inode).orElse(0L) != sources.get(i).source()) {
        remove(snapshots, files);
        throw new AshlarException(
            ErrorCode.NOT_FOUND,
            volume.title() + " was removed, renamed or replaced during the snapshot");
      }
    }
  }
}
