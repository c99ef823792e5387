package dev.ashlar.master.state.bucket;

import static java.nio.charset.StandardCharsets.US_ASCII;

import dev.ashlar.master.state.bucket.VersionChain.Entry;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.OldLevel;
import dev.ashlar.master.state.table.Rows.EntryRow;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.internal.names.BucketXattrs;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Attrs;
import dev.ashlar.protocol.message.BucketSettings;
import dev.ashlar.protocol.message.ObjectVersion;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The versions of one key. The current one is the file at the key. Old ones and delete markers are
 * the files {@code .s3-versions/KEY/.s3-version-ID} of the bucket, which sort newest first. Mounts
 * can change all of these unless they are locked, so nothing here assumes that they are consistent.
 *
 * <p>If the current file and an old version claim the same id, or both claim to be the null
 * version, the old one keeps its name and the current file gets another. Only a locked file does
 * not yield to an unlocked one, so that a mount cannot hide it.
 *
 * @param path of the key
 * @param archive of the directory with the old versions
 * @param uniqueIds false for commands below {@link OldLevel#UNIQUE_VERSION_IDS}, for which "null"
 *     names the current file even if an old version has that name
 */
public record VersionChain(Tables t, KeyPath path, KeyPath archive, boolean uniqueIds) {
  /** The start of the name of an old version. */
  static final String FILE_PREFIX = ObjectVersion.RESERVED + "-";

  /** The extended attribute of the archive's directory that has the id of its null version. */
  public static final String NULL_ID = BucketXattrs.NULL_ID;

  /** Bounds the search for the newest version among files that a mount has put there. */
  private static final int MAX_STRAYS = 8;

  private static final long GOLDEN_RATIO = 0x9e3779b97f4a7c15L;

  private static final ObjectVersion WITHOUT_ID = new ObjectVersion(0, true, false, true);

  /** A version, and the directory entry that holds it. */
  public record Entry(long directory, String name, Attr attr, ObjectVersion version) {
    public boolean isSameFile(@Nullable Entry other) {
      return other != null && directory == other.directory && name.equals(other.name);
    }
  }

  /** The versions as queries show them, at any feature level. */
  public static VersionChain of(Tables t, KeyPath path) {
    return of(t, path, true);
  }

  /** The versions as a command sees them at the cluster's feature level. */
  public static VersionChain forCommand(Tables t, KeyPath path) {
    return of(t, path, t.level() >= OldLevel.UNIQUE_VERSION_IDS);
  }

  private static VersionChain of(Tables t, KeyPath path, boolean uniqueIds) {
    List<String> names = new ArrayList<>(path.names());
    boolean inSnapshot =
        path.rows().size() > 2
            && SnapshotIds.isFrozen(path.rows().get(2).attr().inode())
            && names.getFirst().equals(SnapshotIds.DIRECTORY);
    names.add(inSnapshot ? 2 : 0, ObjectVersion.DIRECTORY);
    return new VersionChain(t, path, KeyPath.of(t, path.bucket(), names, true), uniqueIds);
  }

  /** The inodes on the way to a key, and to its old versions. */
  public static Stream<Attr> inodes(Tables t, long bucket, String key) {
    KeyPath path = KeyPath.of(t, bucket, key);
    List<InodeRow> old =
        BucketTable.of(t, bucket).isVersioned() ? of(t, path).archive.rows() : List.of();
    return Stream.concat(path.rows().stream(), old.stream()).map(InodeRow::attr);
  }

  public static boolean isReserved(List<String> names) {
    return names.stream().anyMatch(name -> name.startsWith(ObjectVersion.RESERVED));
  }

  /** Whether a version id names an object that has no versions. */
  public static boolean namesUnversioned(String version) {
    return version.isEmpty() || version.equals(ObjectVersion.NULL);
  }

  public static String fileName(long id) {
    return FILE_PREFIX + ObjectVersion.format(id);
  }

  public static ObjectVersion stored(Tables t, long inode) {
    return ObjectVersion.parse(t.bytes(Inodes.xattrKey(inode, ObjectVersion.XATTR)));
  }

  /** A file that is copied here with the id of an older version counts as one without an id. */
  public @Nullable Entry current() {
    Attr file = path.target();
    if (file == null) {
      return null;
    }
    ObjectVersion version = stored(t, file.inode());
    Entry newest = version.id() == 0 ? null : newestOld();
    boolean copied =
        newest != null
            && newest.version.id() <= version.id()
            && !mayBeMerged(newest)
            && !ObjectLocks.isLocked(t, file.inode());
    ObjectVersion claimed =
        copied ? WITHOUT_ID : new ObjectVersion(version.id(), version.isNull(), false, true);
    return new Entry(
        path.deepestDirectory(),
        path.names().getLast(),
        file,
        uniqueIds ? unique(file, claimed) : claimed);
  }

  private boolean mayBeMerged(Entry old) {
    return t.level() >= OldLevel.REPLICA_ROLES
        && t.bytes(Inodes.xattrKey(old.directory, BucketXattrs.MERGED)) != null;
  }

  /** Gives the current file an identity that no old version keeps. */
  private ObjectVersion unique(Attr file, ObjectVersion claimed) {
    Attr directory = archive.target();
    if (directory == null) {
      return claimed;
    }
    ObjectVersion version =
        claimed.id() > 0 && yields(file, old(t, directory.inode(), claimed.id()))
            ? WITHOUT_ID
            : claimed;
    if (!version.isNull() || !yields(file, oldNull())) {
      return version;
    }
    return new ObjectVersion(version.id() > 0 ? version.id() : unusedId(file), false, false, true);
  }

  private boolean yields(Attr file, @Nullable Entry old) {
    return old != null
        && (!ObjectLocks.isLocked(t, file.inode()) || ObjectLocks.isLocked(t, old.attr.inode()));
  }

  /**
   * An id just before that of the newest old version. The distance depends on the mtime and the
   * size, which a copy has too, so that other content does not get the id of a deleted predecessor.
   */
  private long unusedId(Attr file) {
    Entry newest = newestOld();
    return newest != null && newest.version.id() > 1
        ? Math.max(1, newest.version.id() - 1 - scatter(file))
        : ObjectVersion.idOf(file);
  }

  /**
   * Hashes a file to 20 bits. Ids are times, so this is at most a millisecond. It decides stored
   * ids, so changing it needs a feature level.
   */
  private static long scatter(Attr file) {
    long product = (file.modifiedNs() * GOLDEN_RATIO + file.size()) * GOLDEN_RATIO;
    return ((product ^ (product >>> 32)) * GOLDEN_RATIO) >>> 44;
  }

  /**
   * Stores the identity of the current file, if it is derived from the old versions. Call it before
   * deleting one of those or locking the file, either of which could give the file an old id.
   */
  public void keepCurrentId(Changes c) {
    Entry current = uniqueIds ? current() : null;
    if (current == null) {
      return;
    }
    var version = new ObjectVersion(current.version.id(), current.version.isNull(), false, false);
    if (!version.equals(stored(t, current.attr.inode()))) {
      c.put(Inodes.xattrKey(current.attr.inode(), ObjectVersion.XATTR), version.toBytes());
      Inodes.noteChange(c, current.attr.inode());
    }
  }

  /** Returns an old version under its id, if it wrongly claims to be the null version. */
  public Entry named(Entry old) {
    if (!uniqueIds || !old.version.isNull()) {
      return old;
    }
    Entry current = current();
    boolean isNull = old.isSameFile(oldNull()) && (current == null || !current.version.isNull());
    return new Entry(
        old.directory,
        old.name,
        old.attr,
        new ObjectVersion(old.version.id(), isNull, old.version.deleteMarker(), false));
  }

  /** Reads the old versions in a directory, from an id on. It may skip files that are none. */
  public static List<Entry> old(Tables t, long directory, long fromId, int limit) {
    List<Entry> found = new ArrayList<>();
    for (Tables.Found<EntryRow> row :
        t.page(
            EntryRow.class,
            Table.ENTRIES.key(directory, FILE_PREFIX),
            Table.ENTRIES.key(directory, fileName(fromId)),
            limit)) {
      String name = Keys.name(row.key(), 1);
      long id = ObjectVersion.parseId(name.substring(FILE_PREFIX.length()));
      Attr attr = Inodes.existing(t, row.row().inode()).attr();
      if (id >= 0 && KeyPath.isRegularFile(attr)) {
        ObjectVersion flags = stored(t, attr.inode());
        found.add(
            new Entry(
                directory,
                name,
                attr,
                new ObjectVersion(
                    id, flags.isNull() && flags.id() == id, flags.deleteMarker(), false)));
      }
    }
    return found;
  }

  public @Nullable Entry newestOld() {
    Attr directory = archive.target();
    for (int limit = 1; directory != null && limit <= MAX_STRAYS; limit *= MAX_STRAYS) {
      List<Entry> first = old(t, directory.inode(), 0, limit);
      if (!first.isEmpty()) {
        return first.getFirst();
      }
    }
    return null;
  }

  private static @Nullable Entry old(Tables t, long directory, long id) {
    List<Entry> next = id < 0 ? List.of() : old(t, directory, id, 1);
    return next.isEmpty() || next.getFirst().version.id() != id ? null : next.getFirst();
  }

  public @Nullable Entry oldNull() {
    Attr directory = archive.target();
    return directory == null ? null : oldNull(t, directory.inode());
  }

  public static @Nullable Entry oldNull(Tables t, long directory) {
    byte[] id = t.bytes(Inodes.xattrKey(directory, NULL_ID));
    Entry entry =
        id == null ? null : old(t, directory, ObjectVersion.parseId(new String(id, US_ASCII)));
    return entry != null && entry.version.isNull() ? entry : null;
  }

  /** An old version without a lock that has the id of the locked current one. */
  public @Nullable Entry unlockedTwin() {
    Entry current = current();
    Attr directory = archive.target();
    Entry twin =
        current == null || directory == null || !ObjectLocks.isLocked(t, current.attr.inode())
            ? null
            : old(t, directory.inode(), current.version.id());
    return twin == null || ObjectLocks.isLocked(t, twin.attr.inode()) ? null : twin;
  }

  /** Whether any entry has the name of an old version with this id. */
  public boolean isTaken(long id) {
    Attr directory = archive.target();
    return directory != null && t.entry(directory.inode(), fileName(id)) != null;
  }

  /**
   * Finds a version. If a mount has given two files the same id, a locked one wins.
   *
   * @param version empty for the current version, or else the delete marker that hides the others
   */
  public @Nullable Entry find(String version) {
    Entry current = current();
    if (version.isEmpty()) {
      Entry newest = current == null ? newestOld() : null;
      return newest != null && newest.version.deleteMarker() ? named(newest) : current;
    }
    boolean isNull = version.equals(ObjectVersion.NULL);
    long id = ObjectVersion.parseId(version);
    Attr directory = archive.target();
    Entry old = isNull || directory == null ? oldNull() : old(t, directory.inode(), id);
    boolean matches =
        current != null && (isNull ? current.version.isNull() : current.version.id() == id);
    if (matches && (old == null || !ObjectLocks.isLocked(t, old.attr.inode()))) {
      return current;
    }
    return old == null ? null : named(old);
  }

  /** Makes a file that got its key in an earlier command the newest version. */
  public static void stamp(Changes c, BucketSettings settings, VersionChain chain, long inode) {
    Entry newest = chain.newestOld();
    stamp(
        c,
        inode,
        newest == null ? Long.MAX_VALUE : Math.max(2, newest.version().id()),
        settings.versioning() == BucketSettings.Versioning.SUSPENDED && chain.oldNull() == null);
  }

  public static void stamp(Changes c, long inode, long newestId, boolean isNull) {
    InodeRow row = Inodes.existing(c, inode);
    Attr attr = row.attr();
    long id = Math.min(ObjectVersion.idOf(attr), newestId - 1);
    c.putAttr(
        row,
        Attrs.content(attr, attr.size(), attr.version(), attr.modifiedNs(), Long.MAX_VALUE - id));
    c.put(
        Inodes.xattrKey(inode, ObjectVersion.XATTR),
        new ObjectVersion(id, isNull, false, false).toBytes());
  }
}
