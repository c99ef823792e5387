package dev.ashlar.master.state.content;

import dev.ashlar.master.state.access.Grants;
import dev.ashlar.master.state.object.Drafts;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Continuation;
import dev.ashlar.master.state.table.ExtentRows.WriterPolicy;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Origin;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.LeaseOwner;
import dev.ashlar.master.state.table.Rows.LeaseRow;
import dev.ashlar.master.state.table.Rows.StagedRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.master.state.table.Tables.Found;
import dev.ashlar.master.state.tree.PendingCharges;
import dev.ashlar.master.state.tree.ProtectionGuard;
import dev.ashlar.master.state.tree.ReplicaGuard;
import dev.ashlar.master.state.tree.StoreGuard;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ErrorReply;

/**
 * The replicated table of write leases. An inode has at most one lease, whose epoch comes from a
 * global counter and is never reused. A second request by the holder is refused like any other,
 * because two writers in one client would overwrite each other. The client must share or release
 * the lease that it has.
 */
public record LeaseTable(Changes c) {
  void requireFree(long inode) {
    ProtectionGuard.requireUnlocked(c, inode);
    requireWritable(inode);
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
    requireIdle(inode);
    if (Journals.openOf(c, inode) != null) {
      throw new Refusal(
          ErrorCode.RETRY,
          Inodes.path(c, inode)
              + ": the journal of its previous writer is being recovered; see 'ashlar journal list'");
    }
  }

  /**
   * Refuses a frozen file, a file of a store that the sender may not change, and a version of an
   * object.
   */
  void requireWritable(long inode) {
    if (Origin.isFrozen(c, inode)) {
      throw new Refusal(
          ErrorCode.PERMISSION,
          Inodes.path(c, inode) + ": is a snapshot of a volume and cannot be written: copy it");
    }
    new StoreGuard(c).requireWritable(inode);
    new Drafts(c).admitWriter(inode);
  }

  long open(long inode, long client) {
    long epoch = c.counters().nextEpoch();
    c.put(Table.LEASES.key(inode), new LeaseRow(epoch, client));
    c.put(Table.LEASE_EPOCHS.key(epoch), new LeaseOwner(inode, client));
    c.put(Table.CLIENT_LEASES.key(client, epoch), new byte[0]);
    return epoch;
  }

  /** Refuses while the next version of a file is being built in steps. */
  void requireIdle(long inode) {
    if (c.isBeingEdited(inode)) {
      throw new Refusal(
          ErrorCode.RETRY,
          ErrorReason.IN_PROGRESS,
          "",
          ErrorReply.IN_PROGRESS + " to inode " + inode);
    }
  }

  /** Refuses unless this client holds the lease under this epoch, and the file is idle. */
  public void require(long inode, long epoch, long client) {
    requireHeld(inode, epoch, client);
    requireIdle(inode);
  }

  void requireHeld(long inode, long epoch, long client) {
    requireHolder(inode, epoch, client);
    new StoreGuard(c).requireWritable(inode);
    new ReplicaGuard(c).requireWritable(inode);
  }

  /** Like {@link #requireHeld}, also for a file that the holder may no longer change. */
  void requireHolder(long inode, long epoch, long client) {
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
  public void end(long inode) {
    LeaseRow held = c.lease(inode);
    if (held == null) {
      return;
    }
    c.delete(Table.LEASES.key(inode));
    c.delete(Table.LEASE_EPOCHS.key(held.epoch()));
    c.delete(Table.CLIENT_LEASES.key(held.client(), held.epoch()));
    dropStaged(new Continuation.DropStaged(inode, held.epoch(), 0));
    if (!c.isBeingEdited(inode)) {
      dropPendingEdits(inode);
    }
    new PendingCharges(c).release(inode);
    c.delete(Table.WRITER_POLICIES.key(inode));
    c.delete(Table.WRITER_VERSIONS.key(inode));
    c.delete(Grants.key(inode, held.epoch()));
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

  /** Drops the chunks that were staged under an epoch, deferring those beyond the budget. */
  public void dropStaged(Continuation.DropStaged rest) {
    byte[] from = Table.STAGED.key(rest.inode(), rest.slot());
    int limit = (int) Math.min(Integer.MAX_VALUE, c.budget() + 1L);
    for (Found<StagedRow> staged :
        c.page(StagedRow.class, Table.STAGED.key(rest.inode()), from, limit)) {
      if (c.budget() == 0) {
        c.cleanUpLater(
            new Continuation.DropStaged(rest.inode(), rest.epoch(), Tables.index(staged.key())));
        return;
      }
      c.spend(1);
      if (staged.row().epoch() <= rest.epoch()) { // otherwise it belongs to the next writer
        dropStaged(staged);
      }
    }
  }

  void dropStaged(Found<StagedRow> staged) {
    Staging.dropStaged(c, Keys.number(staged.key(), 0), Tables.index(staged.key()), staged.row());
  }
}
