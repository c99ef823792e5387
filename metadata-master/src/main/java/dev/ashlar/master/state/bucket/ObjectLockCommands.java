package dev.ashlar.master.state.bucket;

import dev.ashlar.master.state.lease.Journals;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.LockClock;
import dev.ashlar.master.state.table.LockTerm;
import dev.ashlar.master.state.table.OldLevel;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.ClockReading;
import dev.ashlar.protocol.message.ObjectCommand;
import dev.ashlar.protocol.message.ObjectLock;
import dev.ashlar.protocol.message.ObjectLock.Mode;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;

/** Applies the commands that set the retention or the legal hold of an object that exists. */
public final class ObjectLockCommands {
  private ObjectLockCommands() {}

  /** A folder has only one version, so its lock never gets weaker when it is stored again. */
  public static void lockFolder(Changes c, long inode, ObjectLock requested, long bucket) {
    if (c.level() < OldLevel.BUCKET_HISTORY) {
      return;
    }
    if (requested.legalHold()) {
      setLegalHold(c, new ObjectCommand.SetLegalHold(inode, true));
    }
    ObjectLock old = ObjectLocks.row(c, inode).lock();
    if (requested.mode() == Mode.NONE) {
      ObjectLocks.retainByDefault(c, inode, bucket);
    } else if (old.mode() != requested.mode() || old.untilMs() < requested.untilMs()) {
      setRetention(
          c,
          new ObjectCommand.SetRetention(
              inode, requested.mode(), requested.untilMs(), false, ClockReading.NONE));
    }
  }

  public static void setRetention(Changes c, ObjectCommand.SetRetention m) {
    requireLockable(c, m.inode());
    ObjectLocks.advanceClock(c, m.inode(), m.now());
    ObjectLocks.Row old = ObjectLocks.row(c, m.inode());
    ObjectLock lock =
        new ObjectLock(m.mode(), m.mode() == Mode.NONE ? 0 : m.untilMs(), old.lock().legalHold());
    ObjectLocks.requireValid(lock);
    LockTerm term = LockTerm.untilDate(LockClock.of(c), c.nowNs() / 1_000_000, lock.untilMs());
    if (lock.mode() == old.lock().mode() && lock.untilMs() >= old.lock().untilMs()) {
      term = term.extendedTo(old.term());
    } else {
      ObjectLocks.requireNotRetained(c, m.inode(), old, m.bypassGovernance());
    }
    keepVersionId(c, m.inode());
    ObjectLocks.store(c, m.inode(), lock, term);
    noteChange(c, m.inode());
  }

  public static void setLegalHold(Changes c, ObjectCommand.SetLegalHold m) {
    requireLockable(c, m.inode());
    keepVersionId(c, m.inode());
    ObjectLocks.Row old = ObjectLocks.row(c, m.inode());
    ObjectLocks.store(
        c, m.inode(), new ObjectLock(old.lock().mode(), old.lock().untilMs(), m.on()), old.term());
    noteChange(c, m.inode());
  }

  private static void noteChange(Changes c, long inode) {
    if (c.level() >= OldLevel.BUCKET_HISTORY) {
      Inodes.noteChange(c, inode);
    }
  }

  /** A lock decides which of two versions keeps an id, so the file's id is stored first. */
  private static void keepVersionId(Changes c, long inode) {
    if (c.level() < OldLevel.UNIQUE_VERSION_IDS || Inodes.existing(c, inode).attr().isDirectory()) {
      return;
    }
    Deque<String> names = new ArrayDeque<>();
    long at = inode;
    do {
      InodeRow row = Inodes.existing(c, at);
      names.addFirst(row.name());
      at = row.parent();
    } while (BucketTable.of(c, at).lock() == null);
    List<String> key = List.copyOf(names);
    if (!VersionChain.isReserved(key)) {
      VersionChain.forCommand(c, KeyPath.of(c, at, key, false)).keepCurrentId(c);
    }
  }

  /** A writer or a hard link could bypass the lock. */
  private static void requireLockable(Changes c, long inode) {
    Inodes.requireLive(inode);
    boolean isFolder =
        c.level() >= OldLevel.BUCKET_HISTORY
            && Inodes.existing(c, inode).attr().isDirectory()
            && KeyPath.hasDigest(c, inode);
    InodeRow file = isFolder ? Inodes.existing(c, inode) : Inodes.writableFile(c, inode);
    if (!BucketTable.hasLockAbove(c, file.parent())) {
      throw ObjectLocks.notEnabled();
    }
    if (c.lease(inode) != null
        || c.isBeingEdited(inode)
        || Journals.openOf(c, inode) != null
        || (!isFolder && file.attr().links() > 1)) {
      throw new Refusal(
          ErrorCode.CONFLICT,
          Inodes.path(c, inode)
              + ": cannot be locked while it is open for writing or has a hard link");
    }
  }
}
