package dev.ashlar.volume.lifecycle;

import dev.ashlar.client.Guard;
import dev.ashlar.client.recall.DirectoryRecall;
import dev.ashlar.client.recall.RecallRequests;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.protocol.message.VolumeCommand;
import dev.ashlar.protocol.message.VolumeRow;
import dev.ashlar.volume.attachment.Leases;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.lease.LeaseSource;
import dev.ashlar.volume.lease.LeasedLog;
import dev.ashlar.volume.previous.FileRemoval;
import java.util.Map;
import java.util.function.Predicate;

/**
 * Removes and renames volumes, and removes snapshots. Each change applies only to the object that
 * its command began with.
 */
record Remover(Leases leases) {
  private Catalog catalog() {
    return leases.catalog();
  }

  void removeSnapshot(VolumeRef snapshot, long inode) throws AshlarException {
    long directory = catalog().directoryOf(snapshot);
    var _ =
        recallingSnapshots(
            snapshot.toString(),
            snapshot::equals,
            Calls.asCall(() ->
                catalog()
                    .guard(snapshot, inode)
                    .run(() -> catalog().fs.unlink(directory, snapshot.toString()))));
  }

  /**
   * Removes an unused volume, or nothing if one of its snapshots is locked, held or in use. Returns
   * its last row.
   */
  VolumeRow remove(VolumeRef name, long log, VolumeCommand.Disposal disposal, boolean withSnapshots)
      throws AshlarException {
    name.requireVolume();
    if (!catalog().hasRows() && disposal == VolumeCommand.Disposal.DELETE) {
      VolumeRow described = catalog().describe(name, log);
      try (LeasedLog leased = leases.acquireUnused(name, log, LeaseSource.DETACH_WAIT)) {
        new ReplicatedRounds(catalog(), name).prepareRemoval(withSnapshots);
        new FileRemoval(catalog(), name).run(leased, withSnapshots);
      }
      return described;
    }
    long id = catalog().requireRow(name, log).row().id();
    return change(
        name,
        log,
        new VolumeCommand.RemoveVolume(id, log, disposal, withSnapshots),
        disposal == VolumeCommand.Disposal.DELETE_COPY
            ? () -> {}
            : () -> new ReplicatedRounds(catalog(), name).prepareRemoval(withSnapshots));
  }

  void rename(VolumeRef from, VolumeRef to) throws AshlarException {
    from.requireVolume();
    to.requireVolume();
    long log = catalog().get(from).inode();
    if (from.equals(to)) {
      throw new AshlarException(
          ErrorCode.INVALID, from.title() + " already has that name; give a different new name");
    }
    catalog().requireAbsent(to);
    long id = catalog().requireRow(from, log).row().id();
    var _ =
        change(
            from,
            log,
            new VolumeCommand.RenameVolume(id, VolumeRow.State.LIVE, from.volume(), to.volume()),
            new ReplicatedRounds(catalog(), from)::prepareRename);
  }

  /**
   * @param prepare runs only once the volume has been found unused, so that a refused command ends
   *     no replication
   */
  private VolumeRow change(
      VolumeRef name, long log, VolumeCommand command, Calls.Action<AshlarException> prepare)
      throws AshlarException {
    Guard same = catalog().guard(name, log);
    Calls.Call<VolumeRow, AshlarException> attempt =
        () ->
            leases.await(
                log, LeaseSource.DETACH_WAIT, () -> same.call(() -> catalog().change(command)));
    return recallingSnapshots(
        name + "@",
        _ -> true,
        () -> {
          try {
            return attempt.run();
          } catch (AshlarException e) {
            if (e.reason() != ErrorReason.SNAPSHOT_HELD && e.code() != ErrorCode.NOT_EMPTY) {
              throw e;
            }
            same.run(prepare::run);
            return attempt.run();
          }
        });
  }

  /** Repeats a change once the unused mappings of some snapshots have ended. */
  private <T> T recallingSnapshots(
      String prefix, Predicate<VolumeRef> selected, Calls.Call<T, AshlarException> change)
      throws AshlarException {
    RecallRequests recall = new RecallRequests(catalog().fs, catalog().world);
    while (true) {
      try {
        return change.run();
      } catch (AshlarException e) {
        if (e.reason() != ErrorReason.SNAPSHOT_HELD) {
          throw e;
        }
        for (Map.Entry<VolumeRef, TreeReply.Protection> held :
            catalog().protections(prefix).entrySet()) {
          if (selected.test(held.getKey()) && DirectoryRecall.isOnlyHeldOpen(held.getValue())) {
            Attr file = catalog().find(held.getKey()).orElse(null);
            if (file != null) {
              recall.request(file.inode());
            }
          }
        }
        if (!recall.pause()) {
          throw e;
        }
      }
    }
  }
}
