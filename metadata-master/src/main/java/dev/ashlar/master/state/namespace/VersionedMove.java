package dev.ashlar.master.state.namespace;

import dev.ashlar.master.state.bucket.Drafts;
import dev.ashlar.master.state.bucket.KeyPath;
import dev.ashlar.master.state.bucket.VersionChain;
import dev.ashlar.master.state.bucket.VersionedKey;
import dev.ashlar.master.state.content.Cloning;
import dev.ashlar.master.state.extent.ExtentView;
import dev.ashlar.master.state.file.DirectoryEntries;
import dev.ashlar.master.state.quota.Quotas;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.version.FileVersion;
import dev.ashlar.master.state.version.ObjectWrite;
import dev.ashlar.master.state.version.VersionWrite;
import dev.ashlar.protocol.Acl;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Attrs;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.FileType;
import dev.ashlar.protocol.message.ObjectCommand;
import dev.ashlar.protocol.message.ObjectVersion;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * What versioned buckets add to a rename. The file keeps its inode and becomes the newest version
 * of its new key. A clone of it stays behind as an old version of its former key. The constructor
 * checks and changes nothing.
 */
public final class VersionedMove {
  private final Changes c;
  private final Command.Rename rename;
  private final Attr moved;
  private final @Nullable VersionedKey from;
  private final @Nullable VersionedKey to;

  public VersionedMove(Changes c, Command.Rename rename, long inode) {
    this.c = c;
    this.rename = rename;
    moved = Inodes.existing(c, inode).attr();
    from = VersionedKey.find(c, rename.parent(), rename.name());
    to = VersionedKey.find(c, rename.newParent(), rename.newName());
    VersionedKey either = from != null ? from : to;
    if (either == null) {
      return;
    }

    if (moved.isDirectory() && moved.size() > 0 && (to != null || either.isValidFolder())) {
      throw needsCopy(
          either,
          from != null
              ? "moving a directory would take its objects from their keys"
              : "the files of a directory that is moved there would not become versions");
    }
    if (to != null && moved.isDirectory()) {
      to.requireFolderKey();
    }
    if (to != null && KeyPath.isRegularFile(moved) && moved.links() > 1) {
      throw needsCopy(to, "a file with hard links cannot become a version");
    }
  }

  public static void requireExchangeable(Changes c, Command.Rename exchange) {
    VersionedKey first = VersionedKey.find(c, exchange.parent(), exchange.name());
    VersionedKey either =
        first != null ? first : VersionedKey.find(c, exchange.newParent(), exchange.newName());
    if (either != null) {
      throw either.refusal("two names cannot be exchanged there: rename them one by one");
    }
  }

  private static Refusal needsCopy(VersionedKey key, String problem) {
    return key.refusal(ErrorReason.NEEDS_COPY, problem + ": copy it, and then remove the original");
  }

  /** Whether the file that has the new name becomes an old version. */
  public boolean keepsReplaced() {
    VersionChain.Entry replaced = to == null ? null : to.current();
    return to != null && replaced != null && !to.isDisposable(replaced);
  }

  /**
   * @param plainMove removes any entry that is left at the new name, and moves the old one there
   */
  public void run(DirectoryEntries entries, Runnable plainMove) {
    if (to != null) {
      to.requireRecoverable(c.entry(rename.newParent(), rename.newName()));
    }
    boolean leavesVersion = leavesVersion();
    Map<String, byte[]> xattrs = Map.of();
    if (from != null && leavesVersion) {
      requireSpace(from);
      from.chain().keepCurrentId(c);
      xattrs = ObjectWrite.xattrs(c, moved);
    }
    if (to != null && KeyPath.isRegularFile(moved)) {
      VersionWrite write = FileVersion.of(to);
      if (write.keepsReplaced() && (from == null || from.bucket() != to.bucket())) {
        new Quotas(c).requireMove(rename.parent(), to.bucket(), moved.inode(), null);
      }
      write.link(entries, moved.inode(), plainMove);
    } else {
      var _ = to != null && FileVersion.hide(to, entries);
      plainMove.run();
      if (leavesVersion) {
        c.delete(Inodes.xattrKey(moved.inode(), ObjectVersion.XATTR));
      }
    }
    if (from != null && leavesVersion) {
      long clone = addEmptyClone(entries, xattrs);
      var _ = FileVersion.hide(from, entries);
      Cloning.fill(c, clone, moved);
    }
  }

  /** A draft that stays in its bucket becomes a version only under its new key. */
  private boolean leavesVersion() {
    VersionChain.Entry current = from == null ? null : from.current();
    if (from == null || current == null || from.isDisposable(current)) {
      return false;
    }
    Drafts drafts = new Drafts(c);
    boolean stays = to != null && to.bucket() == from.bucket();
    return !drafts.isNew(moved) && !(stays && drafts.isDraft(moved.inode()));
  }

  private void requireSpace(VersionedKey key) {
    if (!Cloning.tryReserve(c, moved)) {
      throw needsCopy(key, "the file has too many extents to leave a version in one step");
    }
    long bytes = new ExtentView(c).usage(moved).allocatedBytes();
    new Quotas(c).requireAddedFile(key.bucket(), 0, bytes);
  }

  /** Gives the former name to a file with the attributes of the moved one. */
  private long addEmptyClone(DirectoryEntries entries, Map<String, byte[]> xattrs) {
    long clone = c.counters().nextInode();
    Attr empty =
        Attrs.fresh(
            clone,
            FileType.FILE,
            moved.mode(),
            moved.uid(),
            moved.gid(),
            0,
            0,
            moved.policy(),
            c.nowNs());
    c.putInode(new InodeRow(empty, 0, "", ""));
    entries.add(rename.parent(), rename.name(), clone);
    InodeRow row = Inodes.existing(c, clone); // it may have inherited an ACL
    c.putAttr(row, Attrs.links(empty, 1, c.nowNs()));
    c.delete(Inodes.xattrKey(clone, Acl.ACCESS));
    xattrs.forEach((name, value) -> c.put(Inodes.xattrKey(clone, name), value));
    c.delete(Inodes.xattrKey(clone, ObjectCommand.CONTENT_VERSION));
    return clone;
  }

  /** Refuses a second name in or for a versioned bucket. An unnamed file may get its first. */
  public static void link(Changes c, DirectoryEntries entries, InodeRow file, Command.HardLink m) {
    Runnable plainLink = () -> entries.add(m.parent(), m.name(), m.inode());
    VersionedKey key =
        KeyPath.isRegularFile(file.attr()) ? VersionedKey.find(c, m.parent(), m.name()) : null;
    if (file.parent() != 0 && KeyPath.isRegularFile(file.attr())) {
      VersionedKey either = key != null ? key : VersionedKey.find(c, file.parent(), file.name());
      if (either != null) {
        throw either.refusal(
            ErrorReason.NEEDS_COPY, "a version cannot have hard links: copy the file instead");
      }
    }
    if (key == null) {
      plainLink.run();
    } else {
      FileVersion.of(key).link(entries, m.inode(), plainLink);
    }
  }
}
