package dev.ashlar.master.state.posix;

import dev.ashlar.master.state.access.Grants;
import dev.ashlar.master.state.bucket.Drafts;
import dev.ashlar.master.state.content.WriteAdmission;
import dev.ashlar.master.state.file.FileContents;
import dev.ashlar.master.state.file.LeaseTable;
import dev.ashlar.master.state.lease.Holds;
import dev.ashlar.master.state.lease.Holds.HoldRow;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.LeaseRow;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.PosixCommand.Hold;
import dev.ashlar.protocol.message.PosixCommand.LeaseWish;
import java.util.List;

/** Opens and closes the {@link Holds} of clients, with the write leases that they want. */
public final class HoldCommands {
  private final Changes c;
  private final Holds holds;
  private final LeaseTable leases;

  public HoldCommands(Changes c) {
    this.c = c;
    holds = new Holds(c);
    leases = new LeaseTable(c);
  }

  /** See {@link dev.ashlar.protocol.message.PosixCommand.HoldFile}. */
  public MasterReply.Opened hold(
      long client, Hold hold, long inode, LeaseWish wish, long retiredEpoch) {
    Attr file = Inodes.writableFile(c, inode).attr();
    if (file.links() == 0 && !Holds.isHeld(c, inode)) {
      throw new Refusal(ErrorCode.NOT_FOUND, "inode " + inode + ": the file has no name yet");
    }
    holds.register(client, hold, inode);
    if (retiredEpoch != 0 && holds.row(inode, hold).epoch() == retiredEpoch) {
      leases.end(inode);
    }
    if (wish != LeaseWish.NONE) {
      new WriteAdmission(c).requireWritable(inode);
      requestLease(inode, holds.row(inode, hold), wish);
    }
    return new MasterReply.Opened(file, holds.row(inode, hold).epoch(), List.of());
  }

  private void requestLease(long inode, HoldRow row, LeaseWish wish) {
    LeaseRow lease = c.lease(inode);
    if (lease == null && holds.isSettling(inode)) {
      if (wish == LeaseWish.RECALL && row.ticket() == 0) {
        holds.update(inode, row, 0, c.counters().nextEpoch());
      }
      return; // the lease is passed on afterwards
    }
    if (lease == null) {
      holds.update(inode, row, leases.open(inode, row.client()), 0);
      return;
    }
    HoldRow writer =
        holds
            .writer(inode)
            .orElseThrow(() ->
                new Refusal(
                    ErrorCode.CONFLICT,
                    Inodes.path(c, inode)
                        + ": is open for exclusive writing by client "
                        + Long.toHexString(lease.client())
                        + ": close it there first"));
    if (wish == LeaseWish.RECALL && row.epoch() == 0 && row.ticket() == 0) {
      holds.update(inode, row, 0, c.counters().nextEpoch());
      holds.recall(writer.hold(), writer.epoch());
    }
  }

  /** Ends a hold and its write lease. An unlinked file is deleted with its last hold. */
  public void drop(Hold hold) {
    long inode = Holds.target(c, hold);
    if (inode == 0) {
      return;
    }
    if (c.bytes(Table.DELEGATIONS.key(inode)) != null) {
      holds.unregisterDelegation(hold, inode);
      return;
    }
    if (holds.row(inode, hold).epoch() != 0) {
      leases.end(inode);
    }
    holds.unregister(hold, inode);
    c.delete(Grants.key(inode, hold));
    new Drafts(c).finishIfClosed(inode);
    new FileContents(c).deleteIfUnused(inode);
  }

  /** Drops the holds of a client lease within the budget, and returns whether none is left. */
  public boolean dropAll(long clientLease) {
    return c.forEachKey(
        Table.CLIENT_HOLDS.key(clientLease),
        key -> drop(new Hold(clientLease, Keys.number(key, 1))));
  }
}
