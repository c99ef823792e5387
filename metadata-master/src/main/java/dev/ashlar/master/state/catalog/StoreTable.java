package dev.ashlar.master.state.catalog;

import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.ProtectionRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.message.LogState;
import dev.ashlar.protocol.message.StoreFileRow;
import dev.ashlar.protocol.message.StoreRow;
import dev.ashlar.protocol.message.VolumeRow;
import java.util.List;
import java.util.Objects;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Reads the rows of stores. */
public record StoreTable(Tables t) {
  /** In the index of epochs, it stands for a base that is unknown. No store makes this epoch. */
  public static final long ANY_EPOCH = Long.MAX_VALUE - 1;

  /** Bounds a search among the members or files of a store, or the snapshots of a volume. */
  public static final int MAX_SEARCHED = 8_192;

  public @Nullable StoreRow find(long id) {
    return new VolumeTable(t).isActive() ? t.get(StoreRow.class, Table.STORES.key(id)) : null;
  }

  @SuppressWarnings("EnumOrdinal") // it is the stored format
  static byte[] key(long store, StoreFileRow.Kind kind, long number) {
    return Table.STORE_FILES.key(store, kind.ordinal(), number);
  }

  public @Nullable StoreFileRow file(long store, StoreFileRow.Kind kind, long number) {
    return t.get(StoreFileRow.class, key(store, kind, number));
  }

  public @Nullable StoreFileRow file(long inode) {
    VolumeTable.FileRow file = new VolumeTable(t).file(inode);
    return file == null || file.role() != VolumeTable.Role.STORE_FILE
        ? null
        : t.get(StoreFileRow.class, file.storeFile());
  }

  /** The copies of the index come first. */
  public List<StoreFileRow> files(long store, int limit) {
    byte[] all = Table.STORE_FILES.key(store);
    return t.rows(StoreFileRow.class, all, all, limit);
  }

  /** The files that have the writes of a volume. */
  public List<StoreFileRow> filesOf(long volume) {
    return t.keys(Table.OWNED_FILES.key(volume), 2 * LogState.MAX_LANES).stream()
        .map(key -> Objects.requireNonNull(file(Keys.number(key, 1))))
        .toList();
  }

  public long[] members(long store, int limit) {
    return distinct(Table.STORE_MEMBERS, store, limit);
  }

  public boolean isMember(long store, long volume) {
    return !t.keys(Table.STORE_MEMBERS.key(store, volume), 1).isEmpty();
  }

  /** The value of GRANT_STATES. */
  public record GrantState(boolean complete) {}

  /** Null unless the volume's credentials have asked for grants. */
  public @Nullable GrantState grants(long volume, long store) {
    return t.get(GrantState.class, Table.GRANT_STATES.key(volume, store));
  }

  /** The states of the logs of a volume and its snapshots that use a store. */
  public List<LogState> logsOf(long store, long volume) {
    VolumeTable volumes = new VolumeTable(t);
    return t.keys(Table.STORE_MEMBERS.key(store, volume), Integer.MAX_VALUE).stream()
        .map(key -> Keys.number(key, 2))
        .map(user ->
            user == volume
                ? Objects.requireNonNull(volumes.find(volume)).content()
                : volumes.existingSnapshot(user).content())
        .toList();
  }

  public long[] epochs(long store) {
    return distinct(Table.STORE_EPOCHS, store, Integer.MAX_VALUE);
  }

  /** The values of the second field of a table's keys. */
  private long[] distinct(Table table, long store, int limit) {
    byte[] all = table.key(store);
    return Stream.iterate(
            t.keys(all, 1),
            next -> !next.isEmpty(),
            last -> t.keysFrom(all, table.key(store, Keys.number(last.getFirst(), 1) + 1), 1))
        .limit(limit)
        .mapToLong(next -> Keys.number(next.getFirst(), 1))
        .toArray();
  }

  /** Whether a member has a locked snapshot; also true if it has too many members to tell. */
  public boolean mayBeLocked(long store, int maxRows) {
    VolumeTable volumes = new VolumeTable(t);
    int rows = 0;
    for (long member : members(store, maxRows)) {
      List<ProtectionRow> protections =
          t.rows(
              ProtectionRow.class,
              volumes.protectionsOf(Objects.requireNonNull(volumes.find(member))));
      rows += 1 + protections.size();
      if (rows >= maxRows || protections.stream().anyMatch(row -> row.lock() != null)) {
        return true;
      }
    }
    return false;
  }

  /** The members of a store, without those that are being deleted. */
  public List<VolumeRow> volumes(long store, int limit) {
    return LongStream.of(members(store, limit))
        .mapToObj(new VolumeTable(t)::find)
        .filter(volume -> volume != null && volume.state() != VolumeRow.State.DELETING)
        .toList();
  }
}
