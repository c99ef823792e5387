package dev.ashlar.client.transfer;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.AttrChange;
import dev.ashlar.client.tree.ObjectLocks;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.names.BucketXattrs;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.ObjectVersion;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Gives an object the owner, extended attributes, mode and time of its {@link Change.Metadata}. */
final class MetadataWriter {
  /** The extended attribute that holds the policy of a directory. */
  static final String POLICY = "ashlar.policy";

  private static final int PERMISSIONS = 07777;

  /** The extended attributes that are no part of an object's version. */
  private static final Set<String> MUTABLE = Set.of(BucketXattrs.TAGS, BucketXattrs.ACL);

  /**
   * What was in the place of an object.
   *
   * @param mayHaveXattrs false if the object is known to have none
   * @param predecessor finds the object that had its name before the transfer
   */
  record Before(boolean mayHaveXattrs, Calls.Call<@Nullable Attr, AshlarException> predecessor) {}

  private final AshlarFileSystem fs;
  private final TransferMode mode;
  private final AtomicLong keptPrivate = new AtomicLong();

  MetadataWriter(AshlarFileSystem fs, TransferMode mode) {
    this.fs = fs;
    this.mode = mode;
  }

  long keptPrivate() {
    return keptPrivate.get();
  }

  /** Whether a file is another version of an object, or has other attributes. */
  boolean differs(Attr file, Change.Metadata wanted) throws AshlarException {
    return file.size() != wanted.size()
        || file.modifiedNs() != wanted.modifiedNs()
        || file.uid() != wanted.uid()
        || file.gid() != wanted.gid()
        || (file.mode() & PERMISSIONS) != (wanted.mode() & PERMISSIONS)
        || !hasXattrs(file, wanted.xattrs());
  }

  private boolean hasXattrs(Attr file, List<CommitFiles.Xattr> wanted) throws AshlarException {
    Set<String> surplus = new TreeSet<>(fs.listxattrs(file.inode()));
    for (CommitFiles.Xattr xattr : wanted) {
      surplus.remove(xattr.name());
      if (!MUTABLE.contains(xattr.name())
          && !Arrays.equals(value(file, xattr.name()), xattr.value())) {
        return false;
      }
    }
    return MUTABLE.containsAll(surplus);
  }

  private byte @Nullable [] value(@Nullable Attr object, String name) throws AshlarException {
    return object == null
        ? null
        : Calls.orNull(() -> fs.getxattr(object.inode(), name), ErrorCode.NO_ATTRIBUTE);
  }

  /** The mode for a new object. The set-ID bits come only after its owner and content. */
  static int initialMode(Change.Metadata wanted) {
    return wanted.mode() & 0777;
  }

  /**
   * @param attr the present attributes
   */
  void apply(Attr attr, Change.Metadata wanted, Before before) throws AshlarException {
    Attr now = attr;
    if (now.uid() != wanted.uid()
        || now.gid() != wanted.gid()) { // first, because it drops capabilities
      now = fs.setattr(attr.inode(), AttrChange.NONE.uid(wanted.uid()).gid(wanted.gid()));
    }
    boolean changed =
        setXattrs(
            attr,
            mode == TransferMode.RESTORE
                ? withPresentSettings(attr, wanted.xattrs(), before)
                : wanted.xattrs(),
            before.mayHaveXattrs ? fs.listxattrs(attr.inode()) : List.of());
    if (changed
        || (now.mode() & PERMISSIONS) != (wanted.mode() & PERMISSIONS)
        || now.modifiedNs() != wanted.modifiedNs()) {
      fs.setattr(
          attr.inode(),
          AttrChange.NONE.mode(wanted.mode() & PERMISSIONS).modifiedNs(wanted.modifiedNs()));
    }
  }

  /**
   * A bucket that exists keeps its settings. Nothing becomes public: a bucket that comes back is
   * private, and an object is public only if it is so in both states.
   */
  private List<CommitFiles.Xattr> withPresentSettings(
      Attr attr, List<CommitFiles.Xattr> old, Before before) throws AshlarException {
    Map<String, CommitFiles.Xattr> xattrs = new TreeMap<>();
    old.forEach(xattr -> xattrs.put(xattr.name(), xattr));
    boolean wasPublic = xattrs.keySet().stream().anyMatch(BucketXattrs.PUBLIC_ACCESS::contains);
    Attr present = attr.isDirectory() || wasPublic ? before.predecessor.run() : null;
    if (attr.isDirectory() && present != null) {
      xattrs
          .keySet()
          .removeIf(name ->
              BucketXattrs.SETTINGS.contains(name) && !name.equals(BucketXattrs.VERSIONING));
      for (String name : fs.listxattrs(attr.inode())) {
        if (BucketXattrs.SETTINGS.contains(name)) {
          xattrs.put(name, new CommitFiles.Xattr(name, fs.getxattr(attr.inode(), name)));
        }
      }
    } else if (wasPublic && value(present, BucketXattrs.ACL) == null) {
      xattrs.keySet().removeAll(BucketXattrs.PUBLIC_ACCESS);
      keptPrivate.incrementAndGet();
    }
    return List.copyOf(xattrs.values());
  }

  /** Returns whether anything was set, which for an ACL also changes the mode. */
  private boolean setXattrs(Attr object, List<CommitFiles.Xattr> wanted, List<String> present)
      throws AshlarException {
    long inode = object.inode();
    Set<String> surplus = new TreeSet<>(present);
    // Object lock needs versioning, and may have been enabled only on this side.
    boolean keepsVersioning =
        surplus.contains(BucketXattrs.VERSIONING) && new ObjectLocks(fs).concern(inode);
    Predicate<String> isCopied =
        name ->
            name.equals(POLICY)
                ? mode.isLocal()
                : !(keepsVersioning && name.equals(BucketXattrs.VERSIONING));
    boolean changed = false;
    for (CommitFiles.Xattr xattr : wanted) {
      if (isCopied.test(xattr.name())
          && !(surplus.remove(xattr.name())
              && Arrays.equals(fs.getxattr(inode, xattr.name()), xattr.value()))) {
        change(
            object,
            xattr.name(),
            () -> fs.setxattr(inode, xattr.name(), xattr.value(), false, false));
        changed = true;
      }
    }
    for (String name : surplus) {
      if (isCopied.test(name)) {
        change(object, name, () -> fs.removexattr(inode, name));
      }
    }
    return changed;
  }

  /** A locked folder and a locked version keep the attributes by which S3 finds them. */
  private static void change(Attr object, String name, Calls.Action<AshlarException> change)
      throws AshlarException {
    try {
      change.run();
    } catch (AshlarException e) {
      if (e.reason() != ErrorReason.OBJECT_LOCKED
          || !(object.isDirectory() || name.equals(ObjectVersion.XATTR))) {
        throw e;
      }
    }
  }
}
