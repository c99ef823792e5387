package dev.ashlar.volume.keeper;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.volume.files.StoreName;
import dev.ashlar.volume.files.VolumeDirectory;
import dev.ashlar.volume.log.Epoch;
import dev.ashlar.volume.store.Store;
import java.util.List;
import java.util.Set;

/**
 * Removes the parts of a volume's store that nothing refers to any more: the {@link FrozenLog}
 * copies, epochs (states of a volume), lanes (data files), and the hard links through which a
 * volume reaches the store's files.
 */
record GarbageCollector(long id, Inventory inventory, StoreHandle handle, Sweeper sweeper) {
  enum Result {
    DONE,
    /** The directory kept changing. The round can go on, and the next should follow soon. */
    POSTPONED,
    /** The store is closed, and the round cannot go on with its listing. */
    LINKS_REMOVED
  }

  /**
   * Call while no log is being absorbed.
   *
   * @param announced the epochs that writers have been told to take
   * @param waiting frozen logs that are still to be absorbed
   */
  Result run(Set<Epoch> announced, Set<StoreName> waiting) throws AshlarException {
    if (garbage(announced, waiting).isEmpty()) {
      return Result.DONE;
    }
    // The lease of the index keeps a second job, whose files would look like garbage, away.
    Store store = handle.hasRoot() ? handle.open().store : null;
    boolean confirmed = inventory.confirm(id);
    if (inventory.links(id).isEmpty()) {
      handle.close();
      return Result.LINKS_REMOVED;
    }
    if (!confirmed) {
      handle.updateLogs(Set.of());
      return Result.POSTPONED;
    }
    StoreReferences.Garbage garbage = garbage(announced, waiting);
    GarbageCheck check = check();
    check.requireUnused(garbage.epochs(), announced);
    check.requireUnused(garbage.files());
    List<StoreName> links = garbage.files().stream().filter(StoreName::isLinked).toList();
    if (store != null
        && (!links.isEmpty() || !garbage.epochs().isEmpty() || !garbage.logs().isEmpty())) {
      garbage.logs().forEach(store::removeLog);
      store.release(garbage.epochs());
      store.commit(); // also shows that this job still had the lease when it listed the directory
      sweeper.noteChange();
    }
    int unlinked = inventory.directory().unlinkIfUnchanged(inventory.version(), links);
    for (StoreName name : garbage.files()) {
      if (!name.isLinked()) {
        inventory.directory().unlink(name);
      }
    }
    if (unlinked > 0) {
      handle.close();
      return Result.LINKS_REMOVED;
    }
    handle.updateLogs(garbage.files());
    return links.isEmpty() ? Result.DONE : Result.POSTPONED;
  }

  private StoreReferences.Garbage garbage(Set<Epoch> announced, Set<StoreName> waiting) {
    StoreReferences.Garbage garbage = handle.needs().garbage(announced, handle.hasRoot());
    garbage.files().removeAll(waiting);
    return garbage;
  }

  private GarbageCheck check() {
    List<GarbageCheck.User> users =
        inventory.logs().stream()
            .filter(log -> log.base().hasData() && log.base().store() == id)
            .map(log -> new GarbageCheck.User(log.name, log.volume, log.base().epoch()))
            .toList();
    List<StoreName> links = inventory.links(id).stream().map(VolumeDirectory.Link::name).toList();
    return new GarbageCheck(users, links, handle.root()::hasLane);
  }
}
