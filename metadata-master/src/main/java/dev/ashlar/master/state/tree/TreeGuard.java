package dev.ashlar.master.state.tree;

import dev.ashlar.master.state.object.ArchiveGuard;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.EntryRow;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.SnapshotRow;
import dev.ashlar.master.state.table.UsageLedger;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.ErrorReply;
import dev.ashlar.protocol.message.FileType;
import dev.ashlar.protocol.message.TreeReply.Totals;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Checks a client's command against snapshots, quotas and the depth of the tree before it is
 * applied. Commits are checked file by file instead, where they are applied.
 */
public final class TreeGuard {
  private static final Totals ONE_INODE = new Totals(0, 0, 0, 1);

  private final Changes c;
  private final Quotas quotas;
  private final LinkedFiles links;

  public TreeGuard(Changes c) {
    this.c = c;
    quotas = new Quotas(c);
    links = new LinkedFiles(c);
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
  public static void requireLive(Changes c, long directory, String missingName) {
    if (missingName.equals(SnapshotIds.DIRECTORY) && SnapshotRow.anyOf(c, directory)) {
      requireLive(SnapshotIds.of(SnapshotIds.LIST_SLOT, directory));
    }
  }

  /** Runs the checks of a command, once the usage ledger knows the quotas and the depths. */
  public void check(Consumer<TreeGuard> checks) {
    if (UsageLedger.cursor(c) != 0) {
      checks.accept(this);
    }
  }

  public void checkMkdir(Command.Mkdir m) {
    requireDepth(m.parent(), 1);
    checkNewEntry(m.parent(), m.name());
  }

  public void checkRenameWithWhiteout(Command.Rename m) {
    checkRename(m);
    quotas.requireEmptyFile(m.parent()); // the whiteout
  }

  public void checkNewEntry(long parent, String name) {
    new ArchiveGuard(c).requireChangeable(parent, name);
    quotas.requireEntry(parent, name, ONE_INODE);
  }

  public void checkLink(Command.HardLink m) {
    InodeRow file = c.inode(m.inode());
    if (file == null
        || file.attr().isDirectory()
        || Inodes.entryIfValid(c, m.parent(), m.name()) != null) {
      return;
    }
    if (file.attr().links() == 0) {
      long bytes = UsageLedger.charge(file.attr(), c.fileMap(m.inode())).allocatedBytes();
      quotas.requireFirstName(m.parent(), file, bytes);
    } else {
      links.requireLink(file, m.parent());
    }
  }

  public void checkUnlink(long parent, String name) {
    links.requireUnlink(parent, name);
  }

  public void checkRename(Command.Rename m) {
    if (!m.exchange() && !m.noReplace()) {
      checkUnlink(m.newParent(), m.newName());
    }
    EntryRow source =
        m.parent() == m.newParent() ? null : Inodes.entryIfValid(c, m.parent(), m.name());
    if (source != null) {
      EntryRow target = Inodes.entryIfValid(c, m.newParent(), m.newName());
      checkMove(m.parent(), m.newParent(), source, target);
      if (m.exchange() && target != null) {
        checkMove(m.newParent(), m.parent(), target, source);
      }
    }
  }

  private void checkMove(long parent, long newParent, EntryRow moved, @Nullable EntryRow replaced) {
    if (moved.type() == FileType.DIRECTORY) {
      int pending = UsageLedger.pending(c, moved.inode()).height() - 1;
      requireDepth(newParent, 1 + Math.max(pending, UsageLedger.of(c, moved.inode()).height()));
    }
    // A file with several names counts under only one of them.
    long countedIn = links.apply() ? Inodes.existing(c, moved.inode()).parent() : parent;
    quotas.requireMove(countedIn, newParent, moved.inode(), replaced);
  }

  /** Limits the depth, because every change updates the totals of all directories above it. */
  public void requireDepth(long parent, int added) {
    int levels = added;
    for (InodeRow at = c.inode(parent); at != null && at.parent() != 0; at = c.inode(at.parent())) {
      c.reads().count(1);
      if (++levels > Inodes.MAX_DEPTH) {
        throw new Refusal(
            ErrorCode.TOO_LARGE,
            "Directories can be nested " + Inodes.MAX_DEPTH + " levels deep at most");
      }
    }
  }

  /** Refuses a journal near a quota or during a snapshot. The writer then commits instead. */
  public void checkOpenJournal(long inode) {
    InodeRow file = c.inode(inode);
    if (file != null) {
      quotas.requireJournal(file);
      if (SnapshotFence.covers(c, inode)) {
        throw new Refusal(ErrorCode.CONFLICT, "inode " + inode + ": a snapshot is being taken");
      }
    }
  }
}
