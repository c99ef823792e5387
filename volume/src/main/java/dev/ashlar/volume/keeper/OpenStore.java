package dev.ashlar.volume.keeper;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.StoreCommand;
import dev.ashlar.protocol.message.StoreFileRow;
import dev.ashlar.protocol.message.VolumeReply;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.files.Inode;
import dev.ashlar.volume.files.LeasedStore;
import dev.ashlar.volume.log.Epoch;
import dev.ashlar.volume.store.Grants;
import dev.ashlar.volume.store.Store;
import dev.ashlar.volume.store.StoreRoot;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A volume's store while the volume-cleaner job has it open for writing. It owns the leases of the
 * store's files, and only it adds or removes one.
 */
final class OpenStore implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(OpenStore.class);
  private static final long CACHE_BYTES = 8 << 20;

  final long id;
  final LeasedStore files;
  final Store store;
  private final Catalog catalog;

  /** By inode. */
  private final Map<Long, VolumeReply.StoreFile> listed = new LinkedHashMap<>();

  /**
   * @param displaces whether to take the store from another process
   */
  OpenStore(Catalog catalog, VolumeReply.Store seen, boolean displaces) throws AshlarException {
    this.catalog = catalog;
    id = seen.row().id();
    files = new LeasedStore(catalog.volumeDirectory(), seen, displaces);
    try {
      VolumeReply.Store present = list();
      store = new Store(files, CACHE_BYTES, Store.PAGE_ROWS, () -> catalog.world.wallMs() / 1000);
      follow(present.grantees());
    } catch (AshlarException | RuntimeException e) {
      files.close();
      throw e;
    }
  }

  /**
   * Asks the masters. No log can come to need an epoch that the answer lacks, unless this process
   * announces it.
   */
  VolumeReply.Store list() throws AshlarException {
    VolumeReply.Store present = catalog.store(id);
    listed.clear();
    present.files().forEach(this::note);
    return present;
  }

  private VolumeReply.StoreFile note(VolumeReply.StoreFile file) {
    listed.put(file.row().inode(), file);
    if (file.row().kind() == StoreFileRow.Kind.LANE) {
      files.addLane(file.row());
    }
    return file;
  }

  Collection<VolumeReply.StoreFile> listed() {
    return listed.values();
  }

  /** Lets the grants of these volumes follow the blocks that a sweep moves. */
  void follow(List<VolumeReply.Grantee> grantees) {
    store.grants().setGrantees(grantees.stream().map(OpenStore::granteeOf).toList());
  }

  private static Grants.Grantee granteeOf(VolumeReply.Grantee row) {
    return new Grants.Grantee(
        row.volume(),
        LongStream.of(row.epochs()).mapToObj(Epoch::new).collect(Collectors.toSet()),
        IntStream.of(row.lanes()).boxed().collect(Collectors.toSet()));
  }

  /**
   * Stores the grants of the volumes that wait for them. Call it while the store has no uncommitted
   * changes.
   */
  void grantAll() throws AshlarException {
    List<VolumeReply.Grantee> grantees = list().grantees();
    follow(grantees);
    for (VolumeReply.Grantee each : grantees) {
      if (!each.complete()) {
        store.grants().grantAll(granteeOf(each));
        catalog.run(
            new StoreCommand.PutGrants(
                files.authority(), each.volume(), each.log(), List.of(), true));
      }
    }
  }

  private VolumeReply.StoreFile add(StoreCommand command) throws AshlarException {
    return note(catalog.submit(command, VolumeReply.StoreFiles.class).files().getFirst());
  }

  int addLane(long volume) throws AshlarException {
    return (int)
        add(new StoreCommand.AddLane(files.authority(), volume, store.newLane())).row().number();
  }

  FrozenLog freeze(long log) throws AshlarException {
    VolumeReply.StoreFile copy =
        add(
            new StoreCommand.FreezeLog(
                files.authority(), log, catalog.world.secure().nextLong(1, 1L << 60)));
    return new FrozenLog(copy.row().number(), new Inode(copy.file().inode()), copy.file().size());
  }

  /** The file of an absorbed log, if it is one of this volume. */
  @Nullable Attr logFile(long volume, StoreRoot.AbsorbedLog log) {
    return listed.values().stream()
        .filter(file ->
            file.row().kind() == StoreFileRow.Kind.LOG
                && file.row().number() == log.token()
                && file.row().volume() == volume)
        .map(VolumeReply.StoreFile::file)
        .findAny()
        .orElse(null);
  }

  void remove(long inode) throws AshlarException {
    Calls.unlessMissing(
        inode, () -> catalog.run(new StoreCommand.RemoveStoreFile(files.authority(), inode)));
    listed.remove(inode);
  }

  /** A file that cannot be removed now is found by the next round. */
  void discard(FrozenLog log) {
    try {
      remove(log.inode().number());
    } catch (AshlarException e) {
      LOG.debug("A frozen log is left behind: {}", e.getMessage());
    }
  }

  @Override
  public void close() {
    files.close();
  }
}
