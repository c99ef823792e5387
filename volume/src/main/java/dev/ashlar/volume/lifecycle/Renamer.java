package dev.ashlar.volume.lifecycle;

import dev.ashlar.client.Guard;
import dev.ashlar.client.Snapshots;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.SnapshotNames;
import dev.ashlar.protocol.access.KeptVolumeNames;
import dev.ashlar.protocol.internal.text.ShellWords;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.files.StoreLinks;
import dev.ashlar.volume.files.StoreName;
import dev.ashlar.volume.files.VolumeDirectory;
import dev.ashlar.volume.lease.LeaseAcquirer;
import dev.ashlar.volume.lease.LeasedLog;
import dev.ashlar.volume.lease.SnapshotRecall;
import java.util.List;
import java.util.Optional;

/**
 * Renames a volume with its snapshots. Each step is one atomic rename that replaces nothing, so an
 * interruption loses no data. The volume moves first and keeps its former name in an attribute
 * until its snapshots have followed; repeating the command finishes the work. A volume that is
 * removed and kept, or brought back, moves in the same way.
 */
record Renamer(Catalog catalog, LeaseAcquirer leases) {
  void rename(VolumeRef from, VolumeRef to) throws AshlarException {
    from.requireVolume();
    to.requireVolume();
    Optional<Attr> target = catalog.find(to);
    if (target.isPresent()
        && catalog.find(from).isEmpty()
        && formerName(target.get().inode()).equals(Optional.of(from))) {
      finish(target.get().inode(), to);
      return;
    }
    long inode = catalog.get(from).inode();
    if (from.equals(to)) {
      throw new AshlarException(
          ErrorCode.INVALID, from.title() + " already has that name; give a different new name");
    }
    requireFree(to);
    try (LeasedLog log = leases.acquireUnused(from, inode, LeaseAcquirer.DETACH_WAIT)) {
      log.guard(from).run(new ReplicatedRounds(catalog, from)::prepareRename);
      move(log, from, to);
    }
  }

  /** Fails if a name has a volume, or snapshots that a volume would adopt. */
  void requireFree(VolumeRef name) throws AshlarException {
    catalog.requireAbsent(name);
    requireFinished(name);
    List<MasterReply.Entry> orphans = catalog.snapshots(name);
    if (!orphans.isEmpty()) {
      throw new AshlarException(
          ErrorCode.EXISTS,
          "Snapshot "
              + orphans.getFirst().name()
              + " of an earlier volume still exists; choose another name or remove it first");
    }
  }

  /** Gives a leased volume and its snapshots a name that is free. */
  void move(LeasedLog log, VolumeRef from, VolumeRef to) throws AshlarException {
    new SnapshotRecall(catalog).ofSnapshots(from);
    finish(log.inode(), from);
    Guard leased = log.guard(from);
    leased.run(() -> catalog.setAttribute(log.inode(), Catalog.RENAMED_FROM, from.toString()));
    try {
      moveWithStores(from, to, leased);
    } catch (AshlarException e) {
      if (Snapshots.isProtected(e)) {
        leased.run(() -> catalog.removeAttribute(log.inode(), Catalog.RENAMED_FROM));
      }
      throw e;
    }
    finish(log.inode(), from, to);
  }

  /**
   * Fails if a new volume of this name would adopt the snapshots of an interrupted rename. Finishes
   * an interrupted removal, which has no command to repeat.
   */
  void requireFinished(VolumeRef name) throws AshlarException {
    if (catalog.snapshots(name).isEmpty()) {
      return;
    }
    for (MasterReply.Entry entry : volumes()) {
      VolumeRef volume = new VolumeRef(entry.name(), "");
      if (!formerName(entry.attr().inode()).equals(Optional.of(name))) {
        continue;
      }
      if (!volume.isKept() && !name.isKept()) {
        throw new AshlarException(
            ErrorCode.EXISTS,
            "An interrupted rename left snapshots under the name "
                + name
                + "; finish it with "
                + ShellWords.command("ashlar volume rename %s %s", name, volume));
      }
      finish(entry.attr().inode(), volume);
    }
  }

  /** Completes the latest rename of a volume, if it is incomplete. Several processes may do so. */
  void finish(long inode, VolumeRef name) throws AshlarException {
    Optional<VolumeRef> former = formerName(inode).filter(other -> !other.equals(name));
    if (former.isPresent()) {
      finish(inode, former.get(), name);
    }
  }

  /** It stops if the former name is used again, or if the volume moves on: both finish it first. */
  private void finish(long inode, VolumeRef former, VolumeRef name) throws AshlarException {
    Guard moved = catalog.guard(name, inode);
    if (catalog.find(former).isEmpty()) {
      var _ =
          moved
              .named(catalog.directory(), former.toString(), 0)
              .attempt(() -> moveRest(inode, former, name));
    }
    var _ = moved.attempt(() -> catalog.removeAttribute(inode, Catalog.RENAMED_FROM));
  }

  private void moveRest(long inode, VolumeRef former, VolumeRef name) throws AshlarException {
    List<VolumeDirectory.Link> links = catalog.storeLinks(former).list();
    catalog.storeLinks(name).linkAll(former.volume()); // the job may have added a lane
    for (MasterReply.Entry file : catalog.entries(former + "@")) {
      String target = name + file.name().substring(former.toString().length());
      if (StoreName.parse(file.name()).filter(StoreName::isLinked).isEmpty()) {
        catalog.ifStillListed(file, () -> renameEntry(file.name(), target));
      }
    }
    catalog.storeLinks(former).unlinkAll(links);
    if (!former.isKept() && !name.isKept()) {
      updateOrigins(former, name);
    }
    new VolumeSchedule(catalog).move(inode, former, name);
  }

  private void updateOrigins(VolumeRef from, VolumeRef to) throws AshlarException {
    for (MasterReply.Entry entry : catalog.entries("")) {
      long inode = entry.attr().inode();
      Optional<VolumeRef> origin =
          catalog.attribute(inode, Catalog.ORIGIN).flatMap(VolumeRef::tryParse);
      if (origin.isPresent() && origin.get().withoutSnapshot().equals(from)) {
        catalog.setAttribute(
            inode, Catalog.ORIGIN, new VolumeRef(to.volume(), origin.get().snapshot()).toString());
      }
    }
  }

  private List<MasterReply.Entry> volumes() throws AshlarException {
    return catalog.entries("").stream().filter(entry -> !entry.name().contains("@")).toList();
  }

  private Optional<VolumeRef> formerName(long inode) throws AshlarException {
    return catalog
        .attribute(inode, Catalog.RENAMED_FROM)
        .filter(name -> SnapshotNames.isValid(name) || KeptVolumeNames.matches(name))
        .map(name -> new VolumeRef(name, ""));
  }

  /** The volume has the links of its stores under both names until its snapshots have moved. */
  private void moveWithStores(VolumeRef from, VolumeRef to, Guard leased) throws AshlarException {
    if (catalog.volumeDirectory().links(from.volume()).isEmpty()) {
      leased.run(() -> renameEntry(from.toString(), to.toString()));
      return;
    }
    StoreLinks links = catalog.storeLinks(to);
    Guard free = leased.named(catalog.directory(), to.toString(), 0);
    links.whileProtected(() ->
        free.run(() -> {
          links.linkAll(from.volume());
          renameEntry(from.toString(), to.toString());
        }));
  }

  private void renameEntry(String from, String to) throws AshlarException {
    long directory = catalog.directory();
    catalog.fs.rename(directory, from, directory, to, true, false);
  }
}
