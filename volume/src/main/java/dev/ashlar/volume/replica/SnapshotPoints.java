package dev.ashlar.volume.replica;

import dev.ashlar.client.transfer.Replica.Point;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.internal.names.ReceiveMarker;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeRef;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.SplittableRandom;

/**
 * Lists the snapshots of a volume as points of replication. A guid identifies a snapshot on both
 * sides: it is stored in {@link Catalog#GUID} for a received one, and otherwise derived from the
 * inode.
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
    List<MasterReply.Entry> entries =
        catalog.snapshots(name).stream()
            .sorted(Comparator.comparingLong(entry -> entry.attr().inode()))
            .toList();
    long cluster = entries.isEmpty() ? 0 : catalog.fs.admin().status().cluster();
    List<Point> points = new ArrayList<>();
    for (MasterReply.Entry entry : entries) {
      String snapshot = entry.name().substring(entry.name().indexOf('@') + 1);
      if (!snapshot.equals(ReceiveMarker.NAME)) {
        points.add(point(snapshot, entry.attr(), cluster));
      }
    }
    return points;
  }

  Point point(String snapshot, Attr log, long cluster) throws AshlarException {
    // Frozen inode numbers are reused for other versions of the log, so add the size.
    long derived =
        new SplittableRandom(cluster + log.inode()).nextLong()
            + (SnapshotIds.isFrozen(log.inode()) ? log.size() : 0);
    Optional<Long> guid = catalog.attribute(log.inode(), Catalog.GUID).map(Long::parseLong);
    Optional<String> received =
        guid.isEmpty() ? Optional.empty() : catalog.attribute(log.inode(), Catalog.RECEIVED_AT);
    return new Point(
        snapshot, guid.orElse(derived), received.map(Long::parseLong).orElse(log.modifiedNs()));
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
