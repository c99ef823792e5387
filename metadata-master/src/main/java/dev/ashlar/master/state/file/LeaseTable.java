package dev.ashlar.master.state.file;

import dev.ashlar.master.state.access.Grants;
import dev.ashlar.master.state.bucket.Drafts;
import dev.ashlar.master.state.extent.Staging;
import dev.ashlar.master.state.lease.Holds;
import dev.ashlar.master.state.lease.Holds.HoldRow;
import dev.ashlar.master.state.protection.ReplicaGuard;
import dev.ashlar.master.state.protection.StoreGuard;
import dev.ashlar.master.state.quota.PendingCharges;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Continuation;
import dev.ashlar.master.state.table.ExtentRows.WriterPolicy;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.LeaseOwner;
import dev.ashlar.master.state.table.Rows.LeaseRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ErrorReply;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;

/**
 * The replicated table of write leases. An inode has at most one lease, whose epoch comes from a
 * global counter and is never reused. A second request by the holder is refused like any other,
 * because two writers in one client would overwrite each other. The client must share or release
 * the lease that it has.
 */
public record LeaseTable(Changes c) {

  public long open(long inode, long client) {
    long epoch = c.counters().nextEpoch();
    c.put(Table.LEASES.key(inode), new LeaseRow(epoch, client));
    c.put(Table.LEASE_EPOCHS.key(epoch), new LeaseOwner(inode, client));
    c.put(Table.CLIENT_LEASES.key(client, epoch), new byte[0]);
    return epoch;
  }

  /** Refuses while the next version of a file is being built in steps. */
  public void requireIdle(long inode) {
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

  public void requireHeld(long inode, long epoch, long client) {
    requireHolder(inode, epoch, client);
    new StoreGuard(c).requireWritable(inode);
    new ReplicaGuard(c).requireWritable(inode);
  }

  /** Like {@link #requireHeld}, also for a file that the holder may no longer change. */
  public void requireHolder(long inode, long epoch, long client) {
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
    new Staging(c).dropStaged(new Continuation.DropStaged(inode, held.epoch(), 0));
    if (!c.isBeingEdited(inode)) {
      dropPendingEdits(inode);
    }
    new PendingCharges(c).release(inode);
    c.delete(Table.WRITER_POLICIES.key(inode));
    c.delete(Table.WRITER_VERSIONS.key(inode));
    c.delete(Grants.key(inode, held.epoch()));
    passOn(inode);
  }

  public void dropPendingEdits(long inode) {
    c.keys(Table.PENDING_EDITS.key(inode), Integer.MAX_VALUE).forEach(c::delete);
  }

  /** The policy that a file had when it was leased, which the commands of level 1 imply. */
  public static Policy writerPolicy(Tables t, Attr file) {
    WriterPolicy known = t.get(WriterPolicy.class, Table.WRITER_POLICIES.key(file.inode()));
    return Inodes.policy(known == null ? file.policy() : known.policy());
  }

  /** Passes a write lease that just ended to the first hold in the queue. */
  public void passOn(long inode) {
    Holds holds = new Holds(c);
    List<HoldRow> queue = new ArrayList<>();
    for (HoldRow row : holds.of(inode)) {
      if (row.epoch() != 0) {
        holds.update(inode, row, 0, 0);
        holds.endRecall(row.hold());
      } else if (row.ticket() != 0) {
        queue.add(row);
      }
    }
    if (!queue.isEmpty() && !holds.isSettling(inode)) {
      HoldRow next = Collections.min(queue, Comparator.comparingLong(HoldRow::ticket));
      long epoch = open(inode, next.client());
      holds.update(inode, next, epoch, 0);
      if (queue.size() > 1) {
        holds.recall(next.hold(), epoch);
      }
    }
    new Drafts(c).finishIfClosed(inode);
  }
}
