package dev.ashlar.master.state.protection;

import dev.ashlar.master.state.catalog.StoreTable;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.OldLevel;
import dev.ashlar.master.state.table.ProtectionRow;
import dev.ashlar.master.state.table.ProtectionRow.Target;
import dev.ashlar.master.state.table.Rows.EntryRow;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.internal.volume.ReservedNames;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.StoreFileRow;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Finds the {@linkplain VolumeFiles#isReserved reserved names} of files, and the locks of their
 * volumes. Each search is bounded, however many links a file has. No name is reserved below feature
 * level 7.
 */
public record StoreNames(Tables t) {
  /** The most rows that one search reads. */
  private static final int MAX_ROWS = 2_048;

  private enum Answer {
    YES,
    NO,
    UNKNOWN
  }

  /** The inode of the directory of the volumes, or 0. */
  public long volumeDirectory() {
    EntryRow entry = t.entry(Attr.ROOT, VolumeFiles.DIRECTORY.substring(1));
    return entry == null ? 0 : entry.inode();
  }

  public boolean isReserved(long parent, String name) {
    return VolumeFiles.isReserved(name)
        && t.level() >= OldLevel.VOLUME_STORES
        && Inodes.isVolumeDirectory(t, parent);
  }

  /** Whether a file has a reserved name; also true if it has too many other names to tell. */
  public boolean mayBeStoreFile(long inode) {
    return new StoreTable(t).file(inode) != null || search(inode, _ -> true) != Answer.NO;
  }

  /** Whether a file is known to have a reserved name with this suffix. */
  public boolean hasSuffix(long inode, String suffix) {
    return search(inode, name -> ReservedNames.suffixOf(name).equals(suffix)) == Answer.YES;
  }

  private Answer search(long inode, Predicate<String> wanted) {
    InodeRow file = t.level() < OldLevel.VOLUME_STORES ? null : t.inode(inode);
    if (file != null && isReserved(file.parent(), file.name()) && wanted.test(file.name())) {
      return Answer.YES;
    }
    Answer[] answer = {Answer.NO};
    if (file != null && hasFurtherNames(file)) {
      byte[] links = Table.LINKS.key(inode, volumeDirectory());
      int[] rows = {0};
      t.scan(
          links,
          links,
          (key, _) -> {
            String name = Keys.name(key, 2);
            if (VolumeFiles.isReserved(name) && wanted.test(name)) {
              answer[0] = Answer.YES;
            } else if (++rows[0] > MAX_ROWS) {
              answer[0] = Answer.UNKNOWN;
            }
            return answer[0] == Answer.NO;
          });
      t.reads().count(rows[0]);
    }
    return answer[0];
  }

  private static boolean hasFurtherNames(InodeRow file) {
    return !file.attr().isDirectory() && file.attr().links() > 1;
  }

  /** A locked snapshot of the volume that a reserved name belongs to, if it has one. */
  public @Nullable Target lockedSnapshot(long directory, String reserved) {
    return lockedSnapshots(directory, reserved).findFirst().orElse(null);
  }

  private Stream<Target> lockedSnapshots(long directory, String reserved) {
    return t
        .all(ProtectionRow.class, ProtectionRow.siblings(new Target(directory, reserved)))
        .stream()
        .filter(found -> found.row().lock() != null)
        .map(found -> Target.of(found.key()));
  }

  /**
   * Whether a reserved name is that of a lane or an index, and each locked snapshot of its volume
   * is in another store. One that has not been absorbed yet might come to use any store.
   */
  public boolean isOutsideLockedStores(long directory, String reserved) {
    return ReservedNames.storeOf(reserved)
        .filter(store ->
            lockedSnapshots(directory, reserved)
                .allMatch(snapshot -> isInOtherStore(snapshot, store)))
        .isPresent();
  }

  private boolean isInOtherStore(Target snapshot, String store) {
    EntryRow entry = t.entry(snapshot.directory(), snapshot.name());
    byte[] base =
        entry == null
            ? null
            : t.bytes(Inodes.xattrKey(entry.inode(), ReservedNames.BASE_ATTRIBUTE));
    return base != null && !new String(base, StandardCharsets.US_ASCII).startsWith(store + " ");
  }

  /**
   * Whether a file has a reserved name of a volume with a locked snapshot; also true if that is too
   * costly to tell. The search skips the names of all volumes without a lock or hold.
   */
  public boolean mayBeLocked(long inode) {
    InodeRow file = t.level() < OldLevel.VOLUME_STORES ? null : t.inode(inode);
    if (file == null) {
      return false;
    }
    StoreFileRow row = new StoreTable(t).file(inode);
    if (row != null && new StoreTable(t).mayBeLocked(row.store(), MAX_ROWS)) {
      return true;
    }
    if (isReserved(file.parent(), file.name())
        && lockedSnapshot(file.parent(), file.name()) != null) {
      return true;
    }
    return hasFurtherNames(file) && hasLockedLink(inode, volumeDirectory());
  }

  private boolean hasLockedLink(long inode, long directory) {
    byte[] links = Table.LINKS.key(inode, directory);
    byte[] protections = Table.SNAPSHOT_PROTECTIONS.key(directory);
    List<byte[]> link = t.keys(links, 1);
    for (int rows = 0; !link.isEmpty(); rows += 2) {
      String name = Keys.name(link.getFirst(), 2);
      byte[] siblings = new Target(directory, volumePrefix(name)).key();
      List<byte[]> protection = t.keysFrom(protections, siblings, 1);
      if (protection.isEmpty()) {
        return false;
      }
      if (VolumeFiles.isReserved(name) && lockedSnapshot(directory, name) != null) {
        return true;
      }
      rows += t.keys(siblings, MAX_ROWS).size();
      if (rows > MAX_ROWS) {
        return true;
      }
      byte[] next = Keys.next(link.getFirst());
      byte[] skipped =
          Table.LINKS.key(inode, directory, volumePrefix(Keys.name(protection.getFirst(), 1)));
      link = t.keysFrom(links, Arrays.compareUnsigned(skipped, next) > 0 ? skipped : next, 1);
    }
    return false;
  }

  /** A name up to and including its first {@code @}, if it has one. */
  private static String volumePrefix(String name) {
    return name.contains("@") ? name.substring(0, name.indexOf('@') + 1) : name;
  }
}
