package dev.ashlar.volume.lifecycle;

import dev.ashlar.client.transfer.TreeRestore;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.SnapshotNames;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.VolumeCommand;
import dev.ashlar.protocol.message.VolumeRow;
import dev.ashlar.volume.attachment.Leases;
import dev.ashlar.volume.catalog.AbsorptionWait;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.lease.LeaseSource;
import dev.ashlar.volume.lease.LeasedLog;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Returns a volume to a snapshot. It relies on nothing but that snapshot, because a lock does not
 * protect the other files.
 */
record Rollback(Drafts drafts) {
  /** What becomes of the present state. */
  enum Present {
    DISCARD,
    /** A safety snapshot keeps it for as long as the {@link KeepPolicy} allows. */
    KEEP_BRIEFLY,
    KEEP
  }

  private static final String ACTION = "roll it back";

  /**
   * Returns the snapshot that keeps the present state. There is none if the volume's file was
   * deleted.
   */
  Optional<VolumeRef> run(VolumeRef snapshot, Present present) throws AshlarException {
    snapshot.requireSnapshot();
    Leases leases = drafts.leases();
    Catalog catalog = leases.catalog();
    VolumeRef name = snapshot.withoutSnapshot();
    Attr old = catalog.find(name).orElse(null);
    long source = catalog.get(snapshot).inode();
    VolumeRow volume =
        old != null && catalog.hasRows() ? catalog.requireRow(name, old.inode()).row() : null;
    boolean hasState =
        old != null && (old.size() > 0 || (volume != null && volume.content().volumeBytes() > 0));
    VolumeCommand.Keep keep = old != null && hasState ? keep(name, old, present) : null;

    if (volume != null
        && !SnapshotIds.isFrozen(source)
        && new AbsorptionWait(catalog, source)
            .briefly(() -> catalog.requireSame(snapshot, source).size() == 0)) {
      var _ =
          leases.await(
              volume.log(),
              LeaseSource.DETACH_WAIT,
              () ->
                  catalog
                      .guard(name, volume.log())
                      .call(() ->
                          catalog.change(
                              new VolumeCommand.RollBackVolume(
                                  volume.id(), volume.log(), source, keep))));
    } else {
      try (LeasedLog replaced =
              old == null
                  ? null
                  : leases.acquireUnused(name, old.inode(), LeaseSource.DETACH_WAIT);
          Drafts.Scope copy =
              new Drafts.Scope(
                  drafts.copy(
                      snapshot,
                      source,
                      drafts.spec(name, old == null ? "" : old.policy()),
                      false))) {
        copy.draft().publish(replaced, keep, null);
      }
    }
    return Optional.ofNullable(keep).map(kept -> new VolumeRef(name.volume(), kept.name()));
  }

  private VolumeCommand.@Nullable Keep keep(VolumeRef name, Attr log, Present present)
      throws AshlarException {
    if (present == Present.DISCARD) {
      return null;
    }
    Catalog catalog = drafts.leases().catalog();
    boolean safety = present == Present.KEEP_BRIEFLY;
    if (safety) {
      new KeepPolicy(catalog).requireKeepable(name, log, ACTION);
    }
    List<String> taken = catalog.snapshots(name).stream().map(each -> each.row().name()).toList();
    return new VolumeCommand.Keep(
        SnapshotNames.unused(
            safety ? Catalog.SAFETY_PREFIX : TreeRestore.SAFETY_PREFIX,
            catalog.world.wallMs(),
            taken),
        safety);
  }
}
