package dev.ashlar.master.state.namespace;

import dev.ashlar.master.state.bucket.ArchiveGuard;
import dev.ashlar.master.state.quota.LinkedFiles;
import dev.ashlar.master.state.quota.Quotas;
import dev.ashlar.master.state.snapshot.SnapshotFence;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.EntryRow;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.UsageLedger;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.FileType;
import dev.ashlar.protocol.message.TreeReply.Totals;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Refuses a command on names for which its tree has no room. A tree has room if no quota above the
 * name would be exceeded, and no directory would lie deeper than {@link Inodes#MAX_DEPTH}.
 *
 * <p>The declaration of each command names its check, which runs before the command and may refuse
 * it. A check passes if a name is missing or taken, because the command then fails with a better
 * reason. Commits are not checked here, but file by file where they are applied.
 */
public final class TreeGuard {
  private static final Totals ONE_INODE = new Totals(0, 0, 0, 1);

  private final Changes c;
  private final Quotas quotas;
  private final LinkedFiles links;

  private TreeGuard(Changes c) {
    this.c = c;
    quotas = new Quotas(c);
    links = new LinkedFiles(c);
  }

  /** Runs a check. It is skipped until the usage ledger, which it reads, has begun to count. */
  public static void run(Changes c, Consumer<TreeGuard> check) {
    if (UsageLedger.cursor(c) != 0) {
      check.accept(new TreeGuard(c));
    }
  }

  public void requireRoomForDirectory(long parent, String name) {
    Inodes.requireDepthBelow(c, parent, 1);
    requireRoomForInode(parent, name);
  }

  /** A new inode counts as one file. The old versions of a bucket have no room for any. */
  public void requireRoomForInode(long parent, String name) {
    new ArchiveGuard(c).requireChangeable(parent, name);
    quotas.requireEntry(parent, name, ONE_INODE);
  }

  /** The first name of a file brings its data under the quotas. A further name may move it. */
  public void requireRoomForLink(Command.HardLink link) {
    InodeRow file = c.inode(link.inode());
    if (file == null
        || file.attr().isDirectory()
        || Inodes.entryIfValid(c, link.parent(), link.name()) != null) {
      return;
    }
    if (file.attr().links() == 0) {
      long bytes = UsageLedger.charge(file.attr(), c.fileMap(link.inode())).allocatedBytes();
      quotas.requireFirstName(link.parent(), file, bytes);
    } else {
      links.requireLink(file, link.parent());
    }
  }

  /** A file that loses the name under which it counts needs room under its next name. */
  public void requireRoomAfterUnlink(long parent, String name) {
    links.requireUnlink(parent, name);
  }

  /** A rename may unlink its target, and moves one inode, or two in an exchange. */
  public void requireRoomForRename(Command.Rename rename) {
    if (!rename.exchange() && !rename.noReplace()) {
      requireRoomAfterUnlink(rename.newParent(), rename.newName());
    }
    if (rename.parent() == rename.newParent()) {
      return; // the quotas and the depth stay the same
    }
    EntryRow source = Inodes.entryIfValid(c, rename.parent(), rename.name());
    if (source == null) {
      return;
    }
    EntryRow target = Inodes.entryIfValid(c, rename.newParent(), rename.newName());
    requireRoomForMove(source, rename.parent(), rename.newParent(), target);
    if (rename.exchange() && target != null) {
      requireRoomForMove(target, rename.newParent(), rename.parent(), source);
    }
  }

  /** The whiteout is a new, empty file under the old name. */
  public void requireRoomForWhiteout(Command.Rename rename) {
    requireRoomForRename(rename);
    quotas.requireAddedFile(rename.parent(), /* newDirectories= */ 0, /* bytes= */ 0);
  }

  private void requireRoomForMove(EntryRow moved, long from, long to, @Nullable EntryRow replaced) {
    if (moved.type() == FileType.DIRECTORY) {
      Inodes.requireDepthBelow(c, to, 1 + levelsBelow(moved.inode()));
    }
    // A file with several names counts under only one of them.
    long countedIn = links.apply() ? Inodes.existing(c, moved.inode()).parent() : from;
    quotas.requireMove(countedIn, to, moved.inode(), replaced);
  }

  /** Includes removed directories that unnamed files are still charged to. */
  private int levelsBelow(long directory) {
    int pendingLevels = UsageLedger.pending(c, directory).height() - 1; // files count as a level
    return Math.max(pendingLevels, UsageLedger.of(c, directory).height());
  }

  /**
   * Writes to a journal are acknowledged without the masters, so the quotas need room for a full
   * one, and no snapshot may be waiting. After a refusal, the writer commits instead.
   */
  public void requireRoomForJournal(long inode) {
    InodeRow file = c.inode(inode);
    if (file == null) {
      return;
    }
    quotas.requireJournal(file);
    if (SnapshotFence.covers(c, inode)) {
      throw new Refusal(ErrorCode.CONFLICT, "inode " + inode + ": a snapshot is being taken");
    }
  }
}
