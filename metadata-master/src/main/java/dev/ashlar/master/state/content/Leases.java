package dev.ashlar.master.state.content;

import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.ExtentRows.WriterPolicy;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.LeaseOwner;
import dev.ashlar.master.state.table.Rows.LeaseRow;
import dev.ashlar.master.state.table.Rows.StagedRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.master.state.table.Tables.Found;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.Attr;
import java.util.List;

/**
 * The right to change a file's content. At most one lease per inode; its epoch comes from one
 * counter and is never used again. A client that holds a lease and asks for it again is refused
 * like any other: two writers in one client would overwrite each other, so the client has to share
 * the one it has, or to release it.
 */
public final class Leases {
  private final Changes c;

  public Leases(Changes c) {
    this.c = c;
  }

  void requireFree(long inode) {
    LeaseRow held = c.lease(inode);
    if (held != null) {
      throw new Refusal(
          ErrorCode.LEASE_LOST,
          Inodes.path(c, inode)
              + ": is open for writing by client "
              + Long.toHexString(held.client())
              + " (epoch "
              + held.epoch()
              + ")");
    }
    if (Journals.openOf(c, inode) != null) {
      throw new Refusal(
          ErrorCode.RETRY,
          Inodes.path(c, inode)
              + ": the journal of its previous writer is being recovered; see 'ashlar journal list'");
    }
  }

  long open(long inode, long client) {
    long epoch = c.nextEpoch();
    c.put(Table.LEASES.key(inode), new LeaseRow(epoch, client));
    c.put(Table.LEASE_EPOCHS.key(epoch), new LeaseOwner(inode, client));
    c.put(Table.CLIENT_LEASES.key(client, epoch), new byte[0]);
    return epoch;
  }

  /** Refuses unless this client holds the lease under this epoch. */
  void require(long inode, long epoch, long client) {
    LeaseRow held = c.lease(inode);
    if (held == null || held.epoch() != epoch || held.client() != client) {
      throw new Refusal(
          ErrorCode.LEASE_LOST,
          "inode "
              + inode
              + ": the lease with epoch "
              + epoch
              + " is closed; writes since the last commit were discarded");
    }
  }

  /** Closes the lease of an inode if there is one, and drops what was staged under it. */
  void end(long inode) {
    LeaseRow held = c.lease(inode);
    if (held == null) {
      return;
    }
    c.delete(Table.LEASES.key(inode));
    c.delete(Table.LEASE_EPOCHS.key(held.epoch()));
    c.delete(Table.CLIENT_LEASES.key(held.client(), held.epoch()));
    dropStaged(inode, 0);
    dropPendingEdits(inode);
    c.delete(Table.WRITER_POLICIES.key(inode));
    c.delete(Table.WRITER_VERSIONS.key(inode));
    new Holds(c).leaseEnded(inode);
  }

  void dropPendingEdits(long inode) {
    c.keys(Table.PENDING_EDITS.key(inode), Integer.MAX_VALUE).forEach(c::delete);
  }

  /** The policy that a file had when it was leased, which the commands of level 1 imply. */
  public static Policy writerPolicy(Tables t, Attr file) {
    WriterPolicy known = t.get(WriterPolicy.class, Table.WRITER_POLICIES.key(file.inode()));
    return Inodes.policy(known == null ? file.policy() : known.policy());
  }

  /** Drops staged chunks from {@code first} on. */
  void dropStaged(long inode, int first) {
    List<Found<StagedRow>> staged =
        c.page(
            StagedRow.class,
            Table.STAGED.key(inode),
            Table.STAGED.key(inode, first),
            Integer.MAX_VALUE);
    for (Found<StagedRow> s : staged) {
      c.dropStaged(inode, Tables.index(s.key()), s.row());
    }
  }
}
