package dev.ashlar.master.state.access;

import dev.ashlar.master.state.catalog.StoreTable;
import dev.ashlar.master.state.catalog.VolumeTable;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.StoreFileRow;
import dev.ashlar.protocol.message.VolumeRow;
import java.util.Objects;
import java.util.stream.LongStream;
import java.util.stream.Stream;

/** The volumes of a restricted caller, and the files that their rows open to it. */
record VolumeScope(Tables t, Caller caller, PathRights byPath) {
  /** The access that the names and the mode of a file give. */
  @FunctionalInterface
  interface PathRights {
    boolean allows(long inode, int wanted);
  }

  /** Bounds the search for the caller's volumes among the members of a store. */
  private static final int MAX_MEMBERS = 8_192;

  boolean mayRead(VolumeRow volume) {
    return allows(volume, Mode.READ);
  }

  boolean allows(VolumeRow volume, int wanted) {
    return isWithinLimit(volume) || byPath.allows(volume.log(), wanted);
  }

  /** The name of a removed volume may have got another owner. */
  boolean isWithinLimit(VolumeRow volume) {
    VolumeRow.Removal removal = volume.removal();
    return removal == null
        ? covers(volume.name())
        : removal.remover().equals(caller.name())
            && removal.limit().equals(caller.volume())
            && removal.revokedUntilMs() == RevocationTable.revokedUntilMs(t, caller.name());
  }

  boolean covers(String name) {
    return !caller.volume().isEmpty() && VolumeFiles.isCovered(name, caller.volume());
  }

  /** Whether the rows open a file that neither its name nor its mode does. */
  boolean opens(long id, int wanted) {
    long inode = SnapshotIds.inode(id);
    StoreFileRow file = new StoreTable(t).file(inode);
    if (file == null) {
      VolumeRow volume = SnapshotIds.isFrozen(id) ? null : volumes().ofFile(inode);
      return volume != null && isWithinLimit(volume);
    }
    if ((wanted & ~Mode.READ) != 0) {
      return false;
    }
    return hasOwnWrites(file)
        || (((wanted & Mode.READ) == 0 || file.kind() == StoreFileRow.Kind.INDEX)
            && membersOf(file.store()).findAny().isPresent());
  }

  /** A later volume can have the name of a deleted one, but is then within the same prefix. */
  private boolean hasOwnWrites(StoreFileRow file) {
    VolumeRow writer = volumes().find(file.volume());
    boolean prefix = !VolumeFiles.prefixOf(caller.volume()).equals(caller.volume());
    return (writer != null && mayRead(writer))
        || (prefix && covers(writer == null ? file.volumeName() : writer.name()));
  }

  /** The volumes of a store that the caller may read. */
  Stream<VolumeRow> membersOf(long store) {
    StoreTable stores = new StoreTable(t);
    VolumeRow named = volumes().ofEntry(caller.volume());
    if (named != null && stores.isMember(store, named.id()) && caller.path().isEmpty()) {
      return Stream.of(named);
    }
    return LongStream.of(stores.members(store, MAX_MEMBERS))
        .mapToObj(volumes()::find)
        .filter(Objects::nonNull)
        .filter(this::mayRead);
  }

  private VolumeTable volumes() {
    return new VolumeTable(t);
  }
}
