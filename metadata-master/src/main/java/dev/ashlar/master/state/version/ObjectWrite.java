package dev.ashlar.master.state.version;

import static java.nio.charset.StandardCharsets.US_ASCII;

import dev.ashlar.master.state.attribute.Acls;
import dev.ashlar.master.state.bucket.BucketTable;
import dev.ashlar.master.state.bucket.KeyPath;
import dev.ashlar.master.state.bucket.ObjectLocks;
import dev.ashlar.master.state.bucket.VersionChain;
import dev.ashlar.master.state.bucket.VersionedKey;
import dev.ashlar.master.state.file.DirectoryEntries;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.OldLevel;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.Acl;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.internal.names.BucketXattrs;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Attrs;
import dev.ashlar.protocol.message.BucketSettings;
import dev.ashlar.protocol.message.Command.SetAttr;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.CommitFiles.Name;
import dev.ashlar.protocol.message.KeyLimits;
import dev.ashlar.protocol.message.ObjectCommand;
import dev.ashlar.protocol.message.ObjectLock;
import dev.ashlar.protocol.message.ObjectVersion;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * What the commit of an S3 gateway adds to naming a file: the file takes over the attributes of the
 * object that it replaces, and gets its version and its lock. The bucket decides, so released
 * gateways cannot skip this. {@link #check} changes nothing, and {@link #link} cannot fail after
 * it.
 */
public final class ObjectWrite implements VersionWrite {
  /** Bounds the work of copying extended attributes. */
  private static final int MAX_XATTRS = 128;

  private final Changes c;
  private final Name name;
  private final BucketSettings settings;
  private final @Nullable Attr replaced;
  private final @Nullable Supersession supersession;
  private final @Nullable CompletedUpload upload;

  private ObjectWrite(Changes c, Name name) {
    this.c = c;
    this.name = name;
    upload = completedUpload(c, name);
    settings = BucketTable.of(c, name.parent());
    KeyPath path = path(c, name);
    replaced = path.target();
    if (replaced != null) {
      var _ = xattrKeys(c, replaced);
    }
    requireOwnVersions(c, settings, path);
    ObjectLocks.requireValid(requestedLock(name));
    if (settings.lock() == null && !requestedLock(name).equals(ObjectLock.NONE)) {
      throw ObjectLocks.notEnabled();
    }
    requireUnreserved(settings, path);
    supersession =
        settings.isVersioned()
            ? new Supersession(c, settings, VersionChain.forCommand(c, path))
            : null;
  }

  /** Returns null unless a gateway commits the name. Its parent must be a directory. */
  public static @Nullable ObjectWrite check(Changes c, Name name) {
    Caller caller = c.caller();
    return isMarked(c, name) && (caller == null || !caller.isRestricted())
        ? new ObjectWrite(c, name)
        : null;
  }

  public static boolean isMarked(Tables t, Name name) {
    return t.level() >= OldLevel.OBJECT_VERSIONS && name.isObject();
  }

  /** Refuses a gateway whose root makes the objects of a versioned bucket look like another's. */
  public static void requireOwnVersions(Changes c, BucketSettings settings, KeyPath path) {
    VersionedKey other =
        settings.isVersioned() || path.wantsDirectory()
            ? null
            : VersionedKey.find(c, path.deepestDirectory(), List.of());
    if (other != null) {
      throw other.refusal("only a gateway whose --root contains that bucket keeps its versions");
    }
  }

  public static void requireUnreserved(BucketSettings settings, KeyPath path) {
    if (settings.isVersioned() && VersionChain.isReserved(path.names())) {
      throw new Refusal(
          ErrorCode.INVALID,
          "In a versioned bucket, no part of a key can start with " + ObjectVersion.RESERVED);
    }
  }

  private static KeyPath path(Tables t, Name name) {
    return KeyPath.of(
        t,
        name.parent(),
        Stream.concat(name.directories().stream(), Stream.of(name.name())).toList(),
        false);
  }

  public static VersionChain chain(Tables t, Name name) {
    return VersionChain.of(t, path(t, name));
  }

  /** Whether an extended attribute of a commit is an instruction, which is not stored as it is. */
  public static boolean isDirective(CommitFiles.Xattr xattr) {
    return xattr.name().equals(ObjectLock.XATTR)
        || xattr.name().equals(KeyLimits.OWNER_XATTR)
        || xattr.name().equals(ObjectCommand.COMPLETED_UPLOAD);
  }

  static byte @Nullable [] directive(Name name, String xattr) {
    return name.xattrs().stream()
        .filter(given -> given.name().equals(xattr))
        .findFirst()
        .map(CommitFiles.Xattr::value)
        .orElse(null);
  }

  public static @Nullable CompletedUpload completedUpload(Changes c, Name name) {
    return CompletedUpload.check(c, directive(name, ObjectCommand.COMPLETED_UPLOAD));
  }

  public static ObjectLock requestedLock(Name name) {
    return ObjectLock.parse(directive(name, ObjectLock.XATTR));
  }

  /** The owner that a name requests, or else the given one. */
  public static SetAttr owner(Name name, int uid, int gid) {
    byte[] value = directive(name, KeyLimits.OWNER_XATTR);
    Matcher ids = KeyLimits.OWNER.matcher(value == null ? "" : new String(value, US_ASCII));
    boolean given = ids.matches();
    return new SetAttr(
        0,
        SetAttr.UID | SetAttr.GID,
        0,
        given ? Integer.parseInt(ids.group(1)) : uid,
        given ? Integer.parseInt(ids.group(2)) : gid,
        0,
        0);
  }

  @Override
  public long bucket() {
    return name.parent();
  }

  @Override
  public boolean keepsReplaced() {
    return supersession != null && supersession.keepsCurrent();
  }

  @Override
  public int addedDirectories() {
    return supersession == null ? 0 : supersession.addedDirectories();
  }

  /** Whether the new file may be locked at once, and so must not keep a writer. */
  public boolean mayLock() {
    return settings.lock() != null;
  }

  @Override
  public void link(DirectoryEntries entries, long inode, Runnable plainLink) {
    Map<String, byte[]> kept = replaced == null ? Map.of() : keptXattrs(replaced);
    if (supersession != null) {
      supersession.run(entries);
    }
    InodeRow unnamed = Inodes.existing(c, inode);
    Attr attr = unnamed.attr();
    c.putAttr(unnamed, Attrs.set(attr, owner(name, attr.uid(), attr.gid()), c.nowNs()));
    plainLink.run();
    if (replaced != null) {
      InodeRow row = Inodes.existing(c, inode);
      int mask = SetAttr.MODE | SetAttr.UID | SetAttr.GID;
      c.putAttr(
          row,
          Attrs.set(
              row.attr(),
              new SetAttr(
                  inode, mask, replaced.mode() & 0777, replaced.uid(), replaced.gid(), 0, 0),
              c.nowNs()));
      c.delete(Inodes.xattrKey(inode, Acl.ACCESS)); // inherited from the directory
      kept.forEach((xattr, value) -> c.put(Inodes.xattrKey(inode, xattr), value));
    } else {
      makePrivate(inode);
    }
    if (supersession != null) {
      supersession.stamp(inode);
    }
    if (settings.lock() != null) {
      ObjectLocks.lockNew(c, inode, requestedLock(name), name.parent());
    }
    if (upload != null) {
      upload.end();
    }
  }

  private void makePrivate(long inode) {
    InodeRow row = Inodes.existing(c, inode);
    int mode = Acls.objectMode(c, row.parent(), row.attr().mode());
    if (mode != row.attr().mode()) {
      c.putAttr(
          row,
          Attrs.set(row.attr(), new SetAttr(inode, SetAttr.MODE, mode, 0, 0, 0, 0), c.nowNs()));
    }
  }

  private static List<byte[]> xattrKeys(Changes c, Attr file) {
    List<byte[]> keys = c.keys(Table.XATTRS.key(file.inode()), MAX_XATTRS + 1);
    if (keys.size() > MAX_XATTRS) {
      throw new Refusal(
          ErrorCode.INVALID,
          Inodes.path(c, file.inode())
              + ": has more than "
              + MAX_XATTRS
              + " extended attributes to keep. Remove some, or delete it first");
    }
    return keys;
  }

  /** All extended attributes of a file, which must not have too many to copy in one log entry. */
  public static Map<String, byte[]> xattrs(Changes c, Attr file) {
    Map<String, byte[]> all = new TreeMap<>();
    xattrKeys(c, file)
        .forEach(key -> all.put(Keys.name(key, 1), Objects.requireNonNull(c.bytes(key))));
    c.spend(all.size());
    return all;
  }

  /** All but those that belong to the old content, or that the commit sets. */
  private Map<String, byte[]> keptXattrs(Attr file) {
    Map<String, byte[]> kept = new TreeMap<>();
    for (byte[] key : xattrKeys(c, file)) {
      String xattr = Keys.name(key, 1);
      if (!xattr.startsWith(ObjectCommand.XATTR_PREFIX)
          && !BucketXattrs.UNLISTED.contains(xattr)
          && !xattr.equals(ObjectCommand.CONTENT_VERSION)
          && !xattr.equals(Attrs.CAPABILITY)
          && name.xattrs().stream().noneMatch(given -> given.name().equals(xattr))) {
        kept.put(xattr, Objects.requireNonNull(c.bytes(key)));
        c.spend(1);
      }
    }
    return kept;
  }
}
