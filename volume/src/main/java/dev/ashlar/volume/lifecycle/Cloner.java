package dev.ashlar.volume.lifecycle;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.VolumeCommand;
import dev.ashlar.protocol.message.VolumeRow;
import dev.ashlar.volume.attachment.SharedLog;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.files.LogHead;
import dev.ashlar.volume.lease.LeasedLog;
import java.util.List;

/**
 * Makes a volume from a snapshot of another, which gets only the blocks that the snapshot shows.
 */
record Cloner(Drafts drafts) {
  private static final String INTERIM_VOLUME = "_interim";
  private static final String INTERIM_SNAPSHOT = "origin";

  void run(VolumeRef snapshot, long log, VolumeRef name) throws AshlarException {
    Catalog catalog = drafts.leases().catalog();
    catalog.requireAbsent(name);

    if (!catalog.hasRows()) {
      throw Catalog.needsUpgrade("Cloning");
    }
    VolumeCommand.Spec plain = drafts.spec(name, "");
    boolean frozen = SnapshotIds.isFrozen(log);
    VolumeRow source = frozen ? null : catalog.requireRow(snapshot, log).row();
    VolumeCommand.Spec spec =
        new VolumeCommand.Spec(
            plain.name(),
            "",
            plain.manager(),
            new VolumeRow.Origin(
                source == null ? 0 : source.id(),
                VolumeFiles.volumeOf(snapshot.volume()),
                snapshot.snapshot()),
            plain.uid(),
            plain.gid());

    if (!frozen && drafts.awaitShareable(snapshot, log)) {
      var _ = catalog.change(new VolumeCommand.CloneVolume(spec, log));
    } else if (catalog.fs.credentials() == null) {
      try (Drafts.Scope copy = new Drafts.Scope(drafts.copy(snapshot, log, spec, false))) {
        if (source != null) {
          new SharedLog(catalog, source.log())
              .noteCloned(catalog.fs.getattr(copy.draft().log()).size());
        }
        copy.draft().publish(null, null, null);
      }
    } else {
      cloneCopy(snapshot, log, spec);
    }
  }

  /**
   * The copy has a name of its own, so that the credentials of neither the clone nor the origin can
   * read or change it.
   */
  private void cloneCopy(VolumeRef snapshot, long log, VolumeCommand.Spec spec)
      throws AshlarException {
    Catalog catalog = drafts.leases().catalog();
    if (LogHead.isDamaged(catalog.access(snapshot, log))) {
      throw Drafts.damaged(snapshot);
    }
    String name =
        catalog.volumeDirectory().isLimited()
            ? VolumeFiles.volumeOf(snapshot.volume())
            : INTERIM_VOLUME;
    try (Drafts.Scope copy =
            new Drafts.Scope(
                drafts.copy(snapshot, log, drafts.spec(new VolumeRef(name, ""), ""), false));
        LeasedLog inUse = drafts.leases().acquire(snapshot, copy.draft())) {
      VolumeRef interim =
          new VolumeRef(
              VolumeRef.of(catalog.requireRow(snapshot, inUse.inode()).row()).volume(),
              INTERIM_SNAPSHOT);
      long frozen =
          catalog
              .freeze(List.of(new ExtentCommand.Freeze.File(inUse.inode(), interim.toString())))
              .getFirst()
              .inode();
      drafts.requireAbsorbed(interim, frozen, snapshot);
      var _ = catalog.change(new VolumeCommand.CloneVolume(spec, frozen));
    }
  }
}
