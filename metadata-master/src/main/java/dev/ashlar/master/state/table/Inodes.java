package dev.ashlar.master.state.table;

import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Rows.EntryRow;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.FileNames;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Attrs;
import dev.ashlar.protocol.message.ErrorReply;
import dev.ashlar.protocol.message.ObjectCommand;
import java.util.ArrayDeque;
import java.util.Deque;
import org.jspecify.annotations.Nullable;

/**
 * Helpers shared by namespace commands and queries: lookups that throw a {@link Refusal} with a
 * message for the user, and modified copies of attributes.
 */
public final class Inodes {
  /** Paths in messages are shortened beyond this many components. */
  private static final int SHOWN_NAMES = 200;

  /** The most directories that a command walks upwards. */
  public static final int MAX_DEPTH = 16_384;

  private Inodes() {}

  /** Counts one step of a walk towards the root, and refuses one that is too deep. */
  public static void requireDepth(Tables t, int levels) {
    t.reads().count(1);
    if (levels > MAX_DEPTH && t.level() >= OldLevel.ENTRY_BUDGET) {
      throw new Refusal(
          ErrorCode.TOO_LARGE,
          "The directory is more than " + MAX_DEPTH + " levels deep: move it up first");
    }
  }

  public static InodeRow existing(Tables t, long inode) {
    InodeRow row = t.inode(inode);
    if (row == null) {
      throw Refusal.noSuchInode(inode);
    }
    return row;
  }

  public static InodeRow directory(Tables t, long inode) {
    InodeRow row = existing(t, inode);
    if (!row.attr().isDirectory()) {
      throw new Refusal(ErrorCode.NOT_DIRECTORY, path(t, inode) + ": not a directory");
    }
    return row;
  }

  public static InodeRow file(Tables t, long inode) {
    InodeRow row = existing(t, inode);
    switch (row.attr().type()) {
      case FILE -> {}
      case DIRECTORY ->
          throw new Refusal(ErrorCode.IS_DIRECTORY, path(t, inode) + ": is a directory");
      case SYMLINK ->
          throw new Refusal(
              ErrorCode.INVALID,
              path(t, inode) + ": is a symbolic link, which has no content to change");
      case PACK ->
          throw new Refusal(
              ErrorCode.INVALID,
              path(t, inode) + ": is a pack of small files and cannot be changed directly");
    }
    return row;
  }

  /** Like {@link #file}, but refuses special files, which only read as empty ones. */
  public static InodeRow writableFile(Tables t, long inode) {
    InodeRow row = file(t, inode);
    if (row.attr().nodeType().isSpecial()) {
      throw new Refusal(
          ErrorCode.INVALID, path(t, inode) + ": is a special file, which has no content");
    }
    return row;
  }

  public static EntryRow entry(Tables t, long parent, String name) {
    EntryRow entry = t.entry(parent, name);
    if (entry == null) {
      throw Refusal.noSuchName(path(t, parent, name) + ": no such file or directory");
    }
    return entry;
  }

  /** Refuses a name that a directory entry cannot have. */
  public static void validName(Tables t, String name) {
    try {
      FileNames.check(name);
    } catch (AshlarException e) {
      throw new Refusal(e.code(), String.valueOf(e.getMessage()));
    }
    if (!isStorable(t, name)) {
      throw new Refusal(
          ErrorCode.INVALID,
          FeatureLevel.tooLow(t.level(), OldLevel.BYTE_NAMES, "A name that is not UTF-8"));
    }
  }

  /** Whether the text has no NUL, and this feature level can store its non-UTF-8 bytes. */
  public static boolean isStorable(Tables t, String text) {
    return !FileNames.hasEscapes(text)
        || (t.level() >= OldLevel.BYTE_NAMES && FileNames.isByteString(text));
  }

  /** Like {@link Tables#entry}, for a name that has not been checked. */
  public static @Nullable EntryRow entryIfValid(Tables t, long parent, String name) {
    return FileNames.toBytes(name).length > Keys.MAX_NAME_BYTES ? null : t.entry(parent, name);
  }

  public static Policy policy(String text) {
    try {
      return Policies.of(text);
    } catch (IllegalArgumentException e) {
      throw new Refusal(ErrorCode.INVALID, String.valueOf(e.getMessage()));
    }
  }

  /** Parses a policy that a client wants to store. */
  public static Policy requestedPolicy(Tables t, String text) {
    Policy policy = policy(text);
    if (policy.ssd() && t.level() < OldLevel.DEVICE_CLASSES) {
      throw new Refusal(
          ErrorCode.UNSUPPORTED_VERSION,
          FeatureLevel.tooLow(t.level(), OldLevel.DEVICE_CLASSES, "Policy " + policy));
    }
    return policy;
  }

  /**
   * Returns the policy of a new file in a directory (0 for none): the requested one, else that of
   * the nearest ancestor that has one, else the cluster's default.
   */
  public static Policy policyFor(Tables t, long directory, String asked) {
    if (!asked.isEmpty()) {
      return requestedPolicy(t, asked);
    }
    int levels = 0;
    for (long d = directory; d != 0; ) {
      requireDepth(t, levels++);
      InodeRow row = directory(t, d);
      if (!row.attr().policy().isEmpty()) {
        return policy(row.attr().policy());
      }
      d = row.parent();
    }
    String text = t.cluster().policy();
    if (text.isEmpty()) {
      throw new Refusal(ErrorCode.RETRY, "The cluster is not set up yet");
    }
    return policy(text);
  }

  /** One path of an inode, for messages. */
  public static String path(Tables t, long inode) {
    if (inode == Attr.ROOT) {
      return "/";
    }
    Deque<String> names = new ArrayDeque<>();
    for (long i = inode; i != Attr.ROOT; ) {
      InodeRow row = t.inode(i);
      if (row == null) {
        return "inode " + inode;
      }
      if (row.parent() == 0) {
        return t.keys(Table.HOLDS.key(i), 1).isEmpty() ? "(staged)" : "(unlinked, still open)";
      }
      t.reads().count(1);
      names.push(row.name());
      if (names.size() > SHOWN_NAMES) {
        return "..." + "/" + String.join("/", names);
      }
      i = row.parent();
    }
    return "/" + String.join("/", names);
  }

  public static String path(Tables t, long parent, String name) {
    String p = path(t, parent);
    return p.equals("/") ? "/" + name : p + "/" + name;
  }

  /** Whether directory {@code inode} is {@code ancestor} or below it. */
  public static boolean isWithin(Tables t, long inode, long ancestor) {
    int levels = 0;
    for (long i = inode; i != 0; ) {
      requireDepth(t, levels++);
      if (i == ancestor) {
        return true;
      }
      InodeRow row = t.inode(i);
      i = row == null ? 0 : row.parent();
    }
    return false;
  }

  public static Attr policy(Attr a, String policy, long nowNs) {
    return new Attr(
        a.inode(),
        a.type(),
        a.mode(),
        a.uid(),
        a.gid(),
        a.links(),
        a.size(),
        a.version(),
        a.accessedNs(),
        a.modifiedNs(),
        Attrs.changedNs(a, nowNs),
        policy);
  }

  /** Removes the file capabilities, which must not pass to other content or another owner. */
  public static void dropCapability(RowChanges c, long inode) {
    if (c.level() >= OldLevel.POSIX_PERMISSIONS) {
      c.delete(xattrKey(inode, Attrs.CAPABILITY));
    }
  }

  /** Removes the extended attributes that hold only for the present content of a file. */
  public static void dropContentXattrs(RowChanges c, long inode) {
    dropCapability(c, inode);
    if (c.level() >= OldLevel.OBJECTS) {
      c.delete(xattrKey(inode, ObjectCommand.DIGEST));
    }
    c.delete(xattrKey(inode, ObjectCommand.CONTENT_VERSION));
  }

  public static byte[] xattrKey(long inode, String name) {
    return Table.XATTRS.key(inode, name);
  }

  /**
   * Adds a nanosecond to the ctime. Comparisons of snapshots look only at changed inodes, while
   * lifecycle rules count from the ctime.
   */
  public static void noteChange(RowChanges c, long inode) {
    InodeRow row = existing(c, inode);
    Attr a = row.attr();
    c.putAttr(row, Attrs.content(a, a.size(), a.version(), a.modifiedNs(), a.changedNs() + 1));
  }

  /**
   * Refuses to change an inode in a snapshot, which the command would otherwise report as missing.
   */
  public static void requireLive(long inode) {
    if (SnapshotIds.isFrozen(inode)) {
      throw new Refusal(
          ErrorCode.PERMISSION,
          ErrorReason.READ_ONLY_SNAPSHOT,
          "",
          ErrorReply.READ_ONLY_SNAPSHOT
              + ": copy the files out of it, or use 'ashlar snapshot restore'");
    }
  }

  /** Refuses a change under {@code .snapshots}, which would otherwise look like a missing name. */
  public static void requireLive(Tables t, long directory, String missingName) {
    if (missingName.equals(SnapshotIds.DIRECTORY) && SnapshotRow.anyOf(t, directory)) {
      requireLive(SnapshotIds.of(SnapshotIds.LIST_SLOT, directory));
    }
  }

  /**
   * Refuses to add levels below a directory beyond the greatest depth, because every change updates
   * the totals of all directories above it.
   */
  public static void requireDepthBelow(Tables t, long parent, int added) {
    int levels = added;
    for (InodeRow at = t.inode(parent); at != null && at.parent() != 0; at = t.inode(at.parent())) {
      t.reads().count(1);
      if (++levels > MAX_DEPTH) {
        throw new Refusal(
            ErrorCode.TOO_LARGE, "Directories can be nested " + MAX_DEPTH + " levels deep at most");
      }
    }
  }

  public static boolean isVolumeDirectory(Tables t, long directory) {
    InodeRow row = t.inode(directory);
    return row != null
        && row.parent() == Attr.ROOT
        && VolumeFiles.DIRECTORY.equals("/" + row.name());
  }

  public static SnapshotRow snapshot(Tables t, long directory, String name) {
    SnapshotRow snapshot = SnapshotRow.byName(t, directory, name);
    if (snapshot == null) {
      throw new Refusal(
          ErrorCode.NOT_FOUND,
          path(t, directory) + " has no snapshot '" + name + "': see 'ashlar snapshot list'");
    }
    return snapshot;
  }
}
