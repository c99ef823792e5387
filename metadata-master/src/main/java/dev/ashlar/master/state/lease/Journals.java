package dev.ashlar.master.state.lease;

import dev.ashlar.master.state.extent.Staging;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Continuation;
import dev.ashlar.master.state.table.ExtentRows.FileMap;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Rows.LeaseOwner;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.Attr;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The replicated state of fsync journals.
 *
 * <pre>
 * open --the writer commits, or the leader folds it--> ended --records deleted--> forgotten
 * </pre>
 *
 * <p>A file has at most one open journal. It outlives its lease, and no new lease is granted until
 * it has ended.
 */
public final class Journals {
  /** SSDs on this many hosts suffice for any policy, because the masters survive no more. */
  public static final int ENOUGH_SSDS = 3;

  /**
   * A journal.
   *
   * @param epoch the writer's lease
   * @param group the placement group that {@code disks} were chosen from
   * @param stagingInode an otherwise unused inode number, under which the leader stages its chunks
   * @param ssd whether the limits for SSDs apply
   */
  public record JournalRow(
      long id, long inode, long epoch, long group, long[] disks, long stagingInode, boolean ssd) {}

  public record OpenRow(long journal) {}

  public record WriterVersion(long version) {}

  private Journals() {}

  public static int replicasNeeded(Policy policy, boolean onSsds) {
    return onSsds ? Math.min(policy.m() + 1, ENOUGH_SSDS) : policy.m() + 1;
  }

  /** An open or ended journal. */
  public static @Nullable JournalRow find(Tables t, long id) {
    return t.get(JournalRow.class, Table.JOURNALS.key(id));
  }

  /** All open and ended journals. */
  public static List<JournalRow> all(Tables t) {
    return t.rows(JournalRow.class, Table.JOURNALS.key());
  }

  public static @Nullable JournalRow openOf(Tables t, long inode) {
    OpenRow open = t.get(OpenRow.class, Table.OPEN_JOURNALS.key(inode));
    return open == null ? null : find(t, open.journal);
  }

  public static boolean anyOpen(Tables t) {
    return !t.keys(Table.OPEN_JOURNALS.key(), 1).isEmpty();
  }

  public static boolean isOpen(Tables t, JournalRow journal) {
    return new OpenRow(journal.id)
        .equals(t.get(OpenRow.class, Table.OPEN_JOURNALS.key(journal.inode)));
  }

  /** The client that writes a journal, or 0 once its lease has ended. */
  public static long writer(Tables t, JournalRow journal) {
    LeaseOwner owner = t.leaseOwner(journal.epoch);
    return owner == null ? 0 : owner.client();
  }

  /** The open journals of existing files. Each holds acknowledged writes. */
  public static List<JournalRow> withData(Tables t) {
    return open(t).stream().filter(journal -> t.inode(journal.inode) != null).toList();
  }

  /** The open journals of deleted files. They only have to be fenced. */
  public static List<JournalRow> orphans(Tables t) {
    return t.rows(JournalRow.class, Table.ORPHAN_JOURNALS.key());
  }

  /**
   * The version at which a writer last changed the content. A fold under its lease does not count.
   */
  public static long writtenVersion(Tables t, Attr file) {
    WriterVersion known = t.get(WriterVersion.class, Table.WRITER_VERSIONS.key(file.inode()));
    if (known != null) {
      return known.version;
    }
    FileMap map = t.fileMap(file.inode());
    return map == null ? file.version() : map.version();
  }

  /** A commit by the lease holder includes everything that it has journaled. */
  public static void committed(Changes c, long inode) {
    c.delete(Table.WRITER_VERSIONS.key(inode));
    JournalRow journal = openOf(c, inode);
    if (journal != null) {
      end(c, journal);
    }
  }

  public static void fileDeleted(Changes c, long inode) {
    JournalRow journal = openOf(c, inode);
    if (journal != null) {
      c.put(Table.ORPHAN_JOURNALS.key(journal.id), journal);
    }
  }

  public static void end(Changes c, JournalRow journal) {
    c.delete(Table.OPEN_JOURNALS.key(journal.inode));
    c.delete(Table.ORPHAN_JOURNALS.key(journal.id));
    new Staging(c).dropStaged(new Continuation.DropStaged(journal.stagingInode, journal.epoch, 0));
  }

  public static List<JournalRow> open(Tables t) {
    return all(t).stream().filter(journal -> isOpen(t, journal)).toList();
  }
}
