package dev.ashlar.volume.previous;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.names.ReceiveMarker;
import dev.ashlar.protocol.internal.volume.VolumeRefusals;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.protocol.message.VolumeReply;
import dev.ashlar.protocol.message.VolumeSnapshotRow;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.lease.LeasedLog;
import java.util.List;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * Removes a volume for good while the cluster is at the level of 0.7.0. The job removes its links
 * to a store.
 */
public record FileRemoval(Catalog catalog, VolumeRef name) {
  /**
   * @param log under a lease that has found the volume unused
   */
  public void run(LeasedLog log, boolean withSnapshots) throws AshlarException {
    List<VolumeSnapshotRow> snapshots =
        catalog.snapshots(name).stream().map(VolumeReply.Snapshot::row).toList();
    if (!withSnapshots && !snapshots.stream().allMatch(VolumeSnapshotRow::safety)) {
      throw new AshlarException(
          ErrorCode.NOT_EMPTY,
          VolumeRefusals.hasSnapshots(name.volume(), snapshots.getFirst().name()));
    }
    long directory = catalog.directory();
    // A protected snapshot comes first, so that the masters refuse before anything is removed.
    for (String entry :
        Stream.of(
                catalog.protections(name + "@").keySet().stream().map(VolumeRef::toString),
                snapshots.stream().map(snapshot -> name + "@" + snapshot.name()),
                Stream.of(name + "@" + ReceiveMarker.NAME))
            .flatMap(Function.identity())
            .toList()) {
      Calls.attempt(
          () -> log.guard(name).run(() -> catalog.fs.unlink(directory, entry)),
          ErrorCode.NOT_FOUND);
    }
    log.guard(name)
        .run(() ->
            catalog
                .fs
                .snapshots()
                .schedule(new TreeCommand.SetSchedule(directory, name.volume(), 0, 1)));
    log.guard(name).run(() -> catalog.fs.unlink(directory, name.volume()));
  }
}
