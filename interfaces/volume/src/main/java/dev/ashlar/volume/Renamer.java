package dev.ashlar.volume;

import dev.ashlar.client.Snapshots;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.access.VolumeFiles;
import dev.ashlar.protocol.internal.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.volume.internal.files.StoreLinks;
import dev.ashlar.volume.internal.files.StoreName;
import dev.ashlar.volume.internal.files.VolumeDirectory;
import java.util.List;
import java.util.Optional;

/**
 * Renames a volume with its snapshots. Each step is one atomic rename that replaces nothing, so an
 * interruption loses no data. The volume moves first and keeps its former name in an attribute
 * until its snapshots have followed; repeating the command finishes the work.
 */
record Renamer(Catalog catalog, Attacher attacher) {
  private static final String RENAMED_FROM = "system.volume.renamed-from";

  void rename(VolumeName from, VolumeName to) throws AshlarException {
    Volumes.requireKind(from, false);
    Volumes.requireKind(to, false);
    Optional<Attr> target = catalog.find(to);
    if (target.isPresent()
        && catalog.find(from).isEmpty()
        && formerName(target.get().inode()).equals(Optional.of(from))) {
      finish(target.get().inode(), to);
      return;
    }
    var _ = catalog.get(from);
    if (from.equals(to)) {
      throw new AshlarException(
          ErrorCode.INVALID, from.title() + " already has that name; give a different new name");
    }
    catalog.requireAbsent(to);
    List<MasterReply.Entry> orphans = catalog.snapshots(to);
    if (!orphans.isEmpty()) {
      throw new AshlarException(
          ErrorCode.EXISTS,
          "Snapshot "
              + orphans.getFirst().name()
              + " of an earlier volume still exists; choose another name or remove it first");
    }
    try (LeasedLog log = attacher.lease(from, Attacher.DETACH_WAIT)) {
      new ReplicatedRounds(catalog, from).prepareRename();
      new SnapshotRecall(catalog).ofSnapshots(from);
      finish(log.inode(), from);
      catalog.setAttribute(log.inode(), RENAMED_FROM, from.toString());
      log.checkLease();
      try {
        moveWithStores(from, to);
      } catch (AshlarException e) {
        if (Snapshots.isProtected(e)) {
          catalog.removeAttribute(log.inode(), RENAMED_FROM);
        }
        throw e;
      }
      finish(log.inode(), to);
    }
  }

  /** Fails if a new volume of this name would adopt the snapshots of an interrupted rename. */
  void requireFinished(VolumeName name) throws AshlarException {
    if (catalog.snapshots(name).isEmpty()) {
      return;
    }
    for (MasterReply.Entry volume : volumes()) {
      if (formerName(volume.attr().inode()).equals(Optional.of(name))) {
        throw new AshlarException(
            ErrorCode.EXISTS,
            "An interrupted rename left snapshots under the name "
                + name
                + "; finish it with 'ashlar volume rename "
                + name
                + " "
                + volume.name()
                + "'");
      }
    }
  }

  /** Completes the latest rename of a volume, if it is incomplete. */
  private void finish(long inode, VolumeName name) throws AshlarException {
    VolumeName former = formerName(inode).orElse(null);
    if (former == null) {
      return;
    }
    if (catalog
        .find(former)
        .isEmpty()) { // otherwise the volume never moved, or the name was reused
      List<VolumeDirectory.Link> links = catalog.storeLinks(former).list();
      catalog.storeLinks(name).linkAll(former.volume()); // the job may have added a lane
      for (MasterReply.Entry file : catalog.entries(former + "@")) {
        String target = name + file.name().substring(former.toString().length());
        if (!VolumeFiles.isReserved(file.name())) {
          move(file.name(), target);
        } else if (StoreName.parse(file.name()).filter(StoreName::isLinked).isEmpty()) {
          Calls.attempt(() -> move(file.name(), target), ErrorCode.NOT_FOUND); // a log of the job
        }
      }
      catalog.storeLinks(former).unlinkAll(links);
      updateOrigins(former, name);
      catalog.moveSchedule(former, name);
    }
    catalog.removeAttribute(inode, RENAMED_FROM);
  }

  private void updateOrigins(VolumeName from, VolumeName to) throws AshlarException {
    for (MasterReply.Entry entry : catalog.entries("")) {
      long inode = entry.attr().inode();
      Optional<VolumeName> origin =
          catalog.attribute(inode, Catalog.ORIGIN).flatMap(VolumeName::tryParse);
      if (origin.isPresent() && origin.get().withoutSnapshot().equals(from)) {
        catalog.setAttribute(
            inode, Catalog.ORIGIN, new VolumeName(to.volume(), origin.get().snapshot()).toString());
      }
    }
  }

  private List<MasterReply.Entry> volumes() throws AshlarException {
    return catalog.entries("").stream().filter(entry -> !entry.name().contains("@")).toList();
  }

  private Optional<VolumeName> formerName(long inode) throws AshlarException {
    return catalog.attribute(inode, RENAMED_FROM).flatMap(VolumeName::tryParse);
  }

  /** The volume has the links of its stores under both names until its snapshots have moved. */
  private void moveWithStores(VolumeName from, VolumeName to) throws AshlarException {
    if (catalog.volumeDirectory().links(from.volume()).isEmpty()) {
      move(from.toString(), to.toString());
      return;
    }
    StoreLinks links = catalog.storeLinks(to);
    links.whileProtected(() -> {
      links.linkAll(from.volume());
      move(from.toString(), to.toString());
    });
  }

  private void move(String from, String to) throws AshlarException {
    long directory = catalog.directory();
    catalog.fs.rename(directory, from, directory, to, true, false);
  }
}
