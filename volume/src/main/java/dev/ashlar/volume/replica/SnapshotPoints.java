package dev.ashlar.volume.replica;

import dev.ashlar.client.transfer.Replica.Point;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.VolumeReply;
import dev.ashlar.protocol.message.VolumeSnapshotRow;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeRef;
import java.util.List;
import java.util.Optional;
import java.util.SplittableRandom;

/**
 * Lists the snapshots of a volume as points of replication. A guid identifies a snapshot on both
 * sides: it is in the row of a received one, and otherwise derived from the inode.
 */
record SnapshotPoints(Catalog catalog, VolumeRef name) {
  /** Parses SNAPSHOT, or VOLUME@SNAPSHOT for the base of a clone in another volume. */
  VolumeRef at(String snapshot) {
    int separator = snapshot.indexOf('@');
    return new VolumeRef(
        separator < 0 ? name.volume() : snapshot.substring(0, separator),
        snapshot.substring(separator + 1));
  }

  List<Point> snapshots() throws AshlarException {
    List<VolumeReply.Snapshot> snapshots = catalog.snapshots(name);
    long cluster = snapshots.isEmpty() ? 0 : catalog.fs.admin().status().cluster();
    return snapshots.stream()
        .map(snapshot -> point(snapshot.row().name(), snapshot, cluster))
        .toList();
  }

  Point point(String snapshot, Attr log, long cluster) throws AshlarException {
    return point(snapshot, catalog.describeSnapshot(at(snapshot).snapshot(), log), cluster);
  }

  private static Point point(String name, VolumeReply.Snapshot snapshot, long cluster) {
    Attr log = snapshot.file();
    VolumeSnapshotRow.Receipt receipt = snapshot.row().receipt();
    if (receipt != null) {
      return new Point(name, receipt.guid(), receipt.timeNs());
    }
    // Frozen inode numbers are reused for other versions of the log, so add the size.
    return new Point(
        name,
        new SplittableRandom(cluster + log.inode()).nextLong()
            + (SnapshotIds.isFrozen(log.inode()) ? log.size() : 0),
        log.modifiedNs());
  }

  /** Finds a snapshot of any volume by its name and identity. */
  Optional<VolumeRef> findAmong(List<VolumeRef> names, String snapshot, long guid)
      throws AshlarException {
    for (VolumeRef each : names) {
      if (each.snapshot().equals(snapshot) && named(each.toString()).guid() == guid) {
        return Optional.of(each);
      }
    }
    return Optional.empty();
  }

  /** Also finds the volume in a snapshot of its directory. */
  Point named(String snapshot) throws AshlarException {
    return point(snapshot, catalog.get(at(snapshot)), catalog.fs.admin().status().cluster());
  }
}
