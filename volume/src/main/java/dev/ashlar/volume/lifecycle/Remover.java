package dev.ashlar.volume.lifecycle;

import dev.ashlar.client.Guard;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.text.ShellWords;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.ReplicaState;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.UnfinishedLog;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.files.VolumeDirectory;
import dev.ashlar.volume.lease.LeaseAcquirer;
import dev.ashlar.volume.lease.LeasedLog;
import dev.ashlar.volume.lease.SnapshotRecall;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Removes volumes and snapshots for good. Each step applies only to the file that it began with.
 */
record Remover(Catalog catalog, LeaseAcquirer leases) {
  void removeSnapshot(VolumeRef snapshot, long inode) throws AshlarException {
    new SnapshotRecall(catalog).ofSnapshot(snapshot);
    long directory = catalog.directoryOf(snapshot);
    catalog.guard(snapshot, inode).run(() -> catalog.fs.unlink(directory, snapshot.toString()));
  }

  /** Removes a detached volume, or nothing if one of its snapshots is locked, held or in use. */
  void removeVolume(VolumeRef name, long inode, boolean withSnapshots) throws AshlarException {
    try (LeasedLog log = leases.acquireUnused(name, inode, LeaseAcquirer.DETACH_WAIT)) {
      new Renamer(catalog, leases).finish(inode, name);
      List<MasterReply.Entry> snapshots = new ArrayList<>(prepare(log, name, withSnapshots));
      if (!snapshots.isEmpty()) {
        new SnapshotRecall(catalog).ofSnapshots(name);
        // The protected ones come first, so that the masters refuse before anything is removed.
        Set<String> guarded =
            catalog.protections(name + "@").keySet().stream()
                .map(VolumeRef::toString)
                .collect(Collectors.toSet());
        snapshots.sort(Comparator.comparing(entry -> !guarded.contains(entry.name())));
        for (MasterReply.Entry snapshot : snapshots) {
          log.guard(name).run(() -> catalog.unlinkIfPresent(snapshot));
        }
      }
      List<VolumeDirectory.Link> links = catalog.storeLinks(name).list();
      removeLog(log, name);
      catalog.storeLinks(name).unlinkAll(links);
    }
  }

  /**
   * Ends the volume's part in replication jobs, and returns the snapshots that go with it. Without
   * {@code withSnapshots}, it fails unless they are all from rollbacks.
   */
  List<MasterReply.Entry> prepare(LeasedLog log, VolumeRef name, boolean withSnapshots)
      throws AshlarException {
    if (!name.isKept()) {
      log.guard(name).run(() -> new ReplicatedRounds(catalog, name).prepareRemoval(withSnapshots));
    }
    List<MasterReply.Entry> snapshots = catalog.snapshots(name);
    if (!withSnapshots && !new SafetySnapshots(catalog).areAll(snapshots)) {
      throw hasSnapshots(name, snapshots);
    }
    return snapshots;
  }

  /**
   * A concurrent snapshot either appears in the check after the rename, or finds the volume gone.
   */
  private void removeLog(LeasedLog log, VolumeRef name) throws AshlarException {
    Guard leased = log.guard(name);
    try (UnfinishedLog hidden = new UnfinishedLog(catalog, name)) {
      leased.run(() ->
          catalog.fs.rename(
              hidden.directory, name.toString(), hidden.directory, hidden.name, true, false));
      try {
        List<MasterReply.Entry> snapshots = catalog.snapshots(name);
        if (!snapshots.isEmpty() && catalog.entry(name).isEmpty()) {
          throw hasSnapshots(name, snapshots);
        }
        var _ = catalog.guard(name, 0).attempt(() -> new VolumeSchedule(catalog).end(name));
      } catch (AshlarException e) {
        hidden.publish(name); // a removal that fails keeps the volume
        throw e;
      }
    }
  }

  /**
   * Removes the log of a read-only copy, which stays read-only for as long as it exists. Its last
   * round and its role are left to the caller.
   */
  void removeCopy(VolumeRef name) throws AshlarException {
    Optional<Attr> file = catalog.find(name);
    if (file.isEmpty()) {
      return;
    }
    try (LeasedLog log = leases.acquireUnused(name, file.get().inode(), LeaseAcquirer.DETACH_WAIT);
        CopyMarker _ = new CopyMarker(catalog, name)) {
      Guard leased = log.guard(name);
      if (catalog.roles(name).states().stream()
          .noneMatch(
              state -> !state.volume().isEmpty() && state.role() == ReplicaState.Role.COPY)) {
        throw new AshlarException(ErrorCode.CONFLICT, name.title() + " is no longer a copy");
      }
      leased.run(() -> catalog.fs.unlink(catalog.directory(), name.toString()));
    }
  }

  private static AshlarException hasSnapshots(VolumeRef name, List<MasterReply.Entry> snapshots) {
    return new AshlarException(
        ErrorCode.NOT_EMPTY,
        name.title()
            + " has snapshots; remove them first, starting with "
            + ShellWords.command("ashlar volume rm %s", snapshots.getFirst().name())
            + ", or add --with-snapshots");
  }
}
