package dev.ashlar.master.state.file;

import dev.ashlar.master.state.extent.Reclamation;
import dev.ashlar.master.state.lease.Holds;
import dev.ashlar.master.state.lease.Journals;
import dev.ashlar.master.state.quota.PendingCharges;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.OldLevel;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.Rows.StagedRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.master.state.table.Tables.Found;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Attrs;
import java.util.List;

/** Operations on a file's content as a whole: deleting it, and releasing its lease. */
public final class FileContents {
  private final Changes c;
  private final LeaseTable leases;

  public FileContents(Changes c) {
    this.c = c;
    leases = new LeaseTable(c);
  }

  public static void requireValidSize(long size, Policy policy) {
    if (size < 0) {
      throw new Refusal(ErrorCode.INVALID, "A file cannot have " + size + " bytes");
    }
    if (size > Integer.MAX_VALUE * policy.chunkBytes()) {
      throw new Refusal(
          ErrorCode.TOO_LARGE,
          "A file of "
              + size
              + " bytes is too large: with policy "
              + policy
              + " at most "
              + Integer.MAX_VALUE * policy.chunkBytes()
              + " are allowed");
    }
  }

  /** Up to {@code limit} of the staged chunks that lie past a lower end of a file. */
  public static List<Found<StagedRow>> stagedPastEnd(Tables t, Attr file, long size, int limit) {
    long first = size / LeaseTable.writerPolicy(t, file).chunkBytes();
    return size < file.size() && first <= Integer.MAX_VALUE
        ? t.page(
            StagedRow.class,
            Table.STAGED.key(file.inode()),
            Table.STAGED.key(file.inode(), first),
            limit)
        : List.of();
  }

  /** Deletes an inode that has no links left, with its lease, content and extended attributes. */
  public void deleteInode(InodeRow row) {
    long inode = row.attr().inode();
    leases.end(inode);
    Journals.fileDeleted(c, inode);
    var _ = forgetPart(inode);
    switch (row.attr().type()) {
      case FILE, PACK -> deleteContent(row.attr());
      case DIRECTORY -> {
        c.delete(Table.QUOTAS.key(inode));
        c.deleteAll(Table.SCHEDULES.key(inode));
      }
      case SYMLINK -> {}
    }
    c.deleteAll(Table.XATTRS.key(inode));
    c.removeInode(inode);
  }

  private void deleteContent(Attr file) {
    if (c.level() < OldLevel.EXTENTS) {
      c.oldRows().deleteContent(file);
    } else {
      new Reclamation(c).markDeleted(file);
    }
  }

  /** Ends the lease, and deletes the file if it has neither a name nor a hold. */
  public void releaseLease(long inode) {
    leases.end(inode);
    deleteIfUnused(inode);
  }

  /** Deletes a file that has neither a name nor a hold, and is no part. */
  public void deleteIfUnused(long inode) {
    InodeRow row = c.inode(inode);
    if (row != null && row.attr().links() == 0 && !Holds.isHeld(c, inode) && !isPart(inode)) {
      deleteInode(row);
    }
  }

  /**
   * Keeps a held file that lost its last name. An exclusive writer is fenced, as by any deletion.
   */
  public void keepUnlinked(InodeRow file) {
    c.putInode(new InodeRow(Attrs.links(file.attr(), 0, c.nowNs()), 0, "", ""));
    new PendingCharges(c).chargeTo(file.parent(), file.attr().inode());
    if (new Holds(c).writer(file.attr().inode()).isEmpty()) {
      leases.end(file.attr().inode());
    }
  }

  /** Whether a staged file outlives its lease, so that its upload can be resumed. */
  public boolean isPart(long inode) {
    return c.bytes(Table.PARTS.key(inode)) != null;
  }

  /** Returns whether the file was a part. */
  public boolean forgetPart(long inode) {
    boolean wasPart = isPart(inode);
    if (wasPart) {
      c.delete(Table.PARTS.key(inode));
    }
    return wasPart;
  }
}
