package dev.ashlar.volume.lifecycle;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.NodeType;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.UnfinishedLog;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.engine.Volume;
import dev.ashlar.volume.engine.VolumeConfig;
import dev.ashlar.volume.files.LogHead;
import dev.ashlar.volume.lease.LeaseAcquirer;
import dev.ashlar.volume.lease.LeasedLog;
import java.util.Optional;
import java.util.Set;
import java.util.stream.LongStream;

/**
 * Replaces a volume with a clone of its snapshot. It relies on nothing but that snapshot, because a
 * lock does not protect the other files.
 */
record Rollback(Catalog catalog, LeaseAcquirer leases, Renamer renamer) {
  /**
   * @param keeper takes a snapshot of the present state, unless the volume was deleted
   * @return that snapshot
   */
  Optional<VolumeRef> run(
      VolumeRef snapshot, Calls.Call<Optional<VolumeRef>, AshlarException> keeper)
      throws AshlarException {
    VolumeRef name = snapshot.withoutSnapshot();
    Optional<Attr> entry = catalog.entry(name);
    long inode = entry.map(Attr::inode).orElse(0L);
    NodeType present = entry.map(Attr::nodeType).orElse(null);
    Attr source = catalog.get(snapshot);
    Policy policy = Policy.parse(source.policy());
    if (present == null) {
      renamer.requireFinished(name);
    }
    catalog.awaitAbsorbed(snapshot);
    if (SnapshotIds.isFrozen(source.inode())) {
      awaitProtectedSnapshots(name);
    }
    Optional<VolumeRef> kept = Optional.empty();
    try (LeasedLog old =
            present == NodeType.FILE
                ? leases.acquireUnused(name, inode, LeaseAcquirer.DETACH_WAIT)
                : null;
        UnfinishedLog file = new UnfinishedLog(catalog, name);
        LeasedLog log =
            leases.acquireUnpublished(
                name,
                catalog
                    .guard(name, inode)
                    .call(() ->
                        new LogDerivation(catalog).derive(snapshot, source.inode(), name, file)))) {
      // New writes must lie beyond the later snapshots, or the cleaner would take them for shared.
      Volume.open(log, VolumeConfig.offline(catalog.world, VolumeConfig.DEFAULT_MEMORY_BYTES))
          .skipLogTo(longestLog(name, old == null ? 0 : old.size(), policy));
      if (old != null) {
        new LogDerivation(catalog).passOn(old.inode(), log.inode());
        kept = old.guard(name).call(keeper::run);
        file.replace(name, old.guard(name));
      } else if (present == NodeType.DIRECTORY) {
        String aside = catalog.temporaryName(name);
        catalog
            .guard(name, inode)
            .run(() ->
                catalog.fs.rename(
                    file.directory, name.toString(), file.directory, aside, true, false));
        file.publish(name);
      } else if (present == null) {
        file.publish(name);
      } else {
        file.replace(name, catalog.guard(name, inode));
      }
      return kept;
    } catch (AshlarException e) {
      if (kept.isEmpty() || e.reason() == ErrorReason.TARGET_CHANGED) {
        throw e;
      }
      throw new AshlarException(
          e.code(),
          e.getMessage() + "; the snapshot " + kept.get() + " keeps the previous state",
          e);
    }
  }

  /** The masters give a volume a new store only once its locked snapshots are in another. */
  private void awaitProtectedSnapshots(VolumeRef name) throws AshlarException {
    Set<VolumeRef> guarded = catalog.protections(name + "@").keySet();
    for (MasterReply.Entry entry : catalog.snapshots(name)) {
      Optional<VolumeRef> snapshot = VolumeRef.tryParse(entry.name()).filter(guarded::contains);
      if (snapshot.isPresent() && !LogHead.isStub(entry.attr().size())) {
        catalog.awaitAbsorbed(snapshot.get());
      }
    }
  }

  /** The length of the longest log of a volume, ignoring any over half the maximum file size. */
  private long longestLog(VolumeRef name, long liveBytes, Policy policy) throws AshlarException {
    return LongStream.concat(
            LongStream.of(liveBytes),
            catalog.snapshots(name).stream().mapToLong(entry -> entry.attr().size()))
        .filter(bytes -> bytes < policy.chunkBytes() * (Integer.MAX_VALUE / 2))
        .max()
        .orElse(0);
  }
}
